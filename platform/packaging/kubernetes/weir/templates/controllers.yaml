{{- $name := include "weir.name" . }}
{{- $n := int .Values.controllers.replicas }}
{{- $domain := printf "%s-controllers.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain }}
{{- $peers := list }}
{{- $routes := list }}
{{- range $i := until $n }}
{{- $routes = append $routes (printf "%s-%d.%s:6222" $name $i $domain) }}
{{- $peers = append $peers (printf "%s-%d=%s-%d.%s:7080" $name $i $name $i $domain) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  replicas: {{ $n }}
  serviceName: {{ $name }}-controllers
  # Controllers become ready only after a leader is elected, which requires a majority of them to be running.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "weir.select" . | nindent 6 }}
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels:
        {{- include "weir.labels" . | nindent 8 }}
        app.kubernetes.io/component: controller
    spec:
      {{- include "weir.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: {{ if .Values.nats.embedded }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
          labelSelector:
            matchLabels:
              {{- include "weir.select" . | nindent 14 }}
              app.kubernetes.io/component: controller
      {{- include "weir.place" .Values.controllers | nindent 6 }}
      containers:
        - name: weir
          {{- include "weir.container" . | nindent 10 }}
          args:
            - server
            - --role=controller,gateway{{ if .Values.nats.embedded }},worker{{ end }}
            - --data-dir=/var/lib/weir
            - --listen=0.0.0.0:7070
            - --advertise=$(POD).{{ $domain }}:7070
            - --auth=on
            - --initial-tokens=/etc/weir/tokens/tokens
            - --secrets-key-file=/etc/weir/key/secrets.key
            {{- if gt $n 1 }}
            - --node-id=$(POD)
            - --raft-listen=$(POD).{{ $domain }}:7080
            - --peers={{ join "," $peers }}
            {{- end }}
            {{- if .Values.nats.embedded }}
            - --nats-cluster-listen=$(POD).{{ $domain }}:6222
            - --nats-peers={{ join "," $routes }}
            - --nats-listen=0.0.0.0:4222
            - --slots={{ .Values.workers.slots }}
            {{- end }}
            {{- with include "weir.natsURL" . }}
            - --nats={{ . }}
            {{- with $.Values.nats.domain }}
            - {{ printf "--nats-domain=%v" . | quote }}
            {{- end }}
            {{- if or (and $.Values.nats.install (eq (include "weir.natsSync" $) "always")) (and $.Values.nats.url $.Values.nats.syncAlways) }}
            - --nats-sync-always
            {{- end }}
            {{- end }}
            {{- with .Values.blob }}
            - {{ printf "--blob=%s" . | quote }}
            {{- end }}
            {{- if include "weir.tls" . }}
            - --tls-cert=/etc/weir/tls/tls.crt
            - --tls-key=/etc/weir/tls/tls.key
            - --tls-ca=/etc/weir/tls/ca.crt
            {{- if and (gt $n 1) (or .Values.nats.embedded (include "weir.enabled" .Values.tls.raft)) }}
            - --raft-tls
            {{- end }}
            {{- else }}
            - --plain-http
            {{- end }}
            {{- if include "weir.natsTLS" . }}
            - --nats-ca=/etc/weir/nats/ca.crt
            {{- end }}
            {{- with .Values.controllers.extraArgs }}{{ toYaml . | nindent 12 }}{{ end }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: WEIR_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "weir.tokens" . }}, key: worker}}
            {{- include "weir.natsLogin" . | nindent 12 }}
            {{- with .Values.controllers.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: http, containerPort: 7070}
            - {name: raft, containerPort: 7080}
            {{- if .Values.nats.embedded }}
            - {name: nats, containerPort: 4222}
            - {name: nats-route, containerPort: 6222}
            {{- end }}
          {{- include "weir.probes" . | nindent 10 }}
          resources: {{ toYaml .Values.controllers.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/weir}
            - {name: tmp, mountPath: /tmp}
            - {name: tokens, mountPath: /etc/weir/tokens, readOnly: true}
            - {name: key, mountPath: /etc/weir/key, readOnly: true}
            {{- if include "weir.tls" . }}
            - {name: tls, mountPath: /etc/weir/tls, readOnly: true}
            {{- end }}
            {{- if include "weir.natsTLS" . }}
            - {name: nats-ca, mountPath: /etc/weir/nats, readOnly: true}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: tokens
          secret: {secretName: {{ include "weir.tokens" . }}, items: [{key: tokens, path: tokens}]}
        - name: key
          secret: {secretName: {{ include "weir.key" . }}, items: [{key: secrets.key, path: secrets.key}]}
        {{- if include "weir.tls" . }}
        {{- include "weir.tlsVolume" . | nindent 8 }}
        {{- end }}
        {{- if include "weir.natsTLS" . }}
        {{- include "weir.natsCAVolume" . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.controllers.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.controllers.storage }}}}
