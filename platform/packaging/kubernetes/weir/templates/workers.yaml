{{- $name := include "weir.name" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-workers
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  {{- if le (int (include "weir.maxWorkers" .)) 0 }}
  replicas: {{ .Values.workers.replicas }}
  {{- end }}
  # Start a new worker before stopping an old one, so that its tasks can move.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  selector:
    matchLabels:
      {{- include "weir.select" . | nindent 6 }}
      app.kubernetes.io/component: worker
  template:
    metadata:
      labels:
        {{- include "weir.labels" . | nindent 8 }}
        app.kubernetes.io/component: worker
    spec:
      {{- include "weir.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.workers.drainSeconds 15 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "weir.select" . | nindent 14 }}
              app.kubernetes.io/component: worker
      {{- include "weir.place" .Values.workers | nindent 6 }}
      containers:
        - name: weir
          {{- include "weir.container" . | nindent 10 }}
          args:
            - worker
            - --join={{ include "weir.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
            - --id=$(POD)
            - --data-dir=/var/cache/weir
            - --listen=0.0.0.0:7070
            - --advertise=$(POD_IP):7070
            - --slots={{ .Values.workers.slots }}
            - --drain-timeout={{ .Values.workers.drainSeconds }}s
            - --blob-cache={{ include "weir.blobCache" . }}
            - --blob-cache-percent=80
            {{- if not .Values.workers.storageClass }}
            - --disk-limit={{ include "weir.cacheMiB" . }}MiB
            {{- end }}
            - --auth=on
            {{- if include "weir.tls" . }}
            - --tls-cert=/etc/weir/tls/tls.crt
            - --tls-key=/etc/weir/tls/tls.key
            - --tls-ca=/etc/weir/tls/ca.crt
            {{- else }}
            - --plain-http
            {{- end }}
            {{- if include "weir.natsTLS" . }}
            - --nats-ca=/etc/weir/nats/ca.crt
            {{- end }}
            {{- with .Values.workers.extraArgs }}{{ toYaml . | nindent 12 }}{{ end }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: WEIR_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "weir.tokens" . }}, key: worker}}
            {{- include "weir.natsLogin" . | nindent 12 }}
            {{- with .Values.workers.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: http, containerPort: 7070}
          {{- include "weir.probes" . | nindent 10 }}
          resources: {{ toYaml .Values.workers.resources | nindent 12 }}
          volumeMounts:
            - {name: cache, mountPath: /var/cache/weir}
            - {name: tmp, mountPath: /tmp}
            {{- if include "weir.tls" . }}
            - {name: tls, mountPath: /etc/weir/tls, readOnly: true}
            {{- end }}
            {{- if include "weir.natsTLS" . }}
            - {name: nats-ca, mountPath: /etc/weir/nats, readOnly: true}
            {{- end }}
      volumes:
        - name: cache
          {{- if .Values.workers.storageClass }}
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                storageClassName: {{ .Values.workers.storageClass }}
                resources: {requests: {storage: {{ .Values.workers.cache }}}}
          {{- else }}
          emptyDir: {sizeLimit: {{ .Values.workers.cache }}}
          {{- end }}
        - name: tmp
          emptyDir: {}
        {{- if include "weir.tls" . }}
        {{- include "weir.tlsVolume" . | nindent 8 }}
        {{- end }}
        {{- if include "weir.natsTLS" . }}
        {{- include "weir.natsCAVolume" . | nindent 8 }}
        {{- end }}
