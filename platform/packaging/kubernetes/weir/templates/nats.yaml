{{- define "weir.natsConfig" -}}
server_name: $POD
port: 4222
http_port: 8222
max_payload: 8MB
lame_duck_duration: 30s
lame_duck_grace_period: 10s
jetstream { store_dir: /data, sync_interval: {{ include "weir.natsSync" . | quote }} }
authorization { user: weir, password: $PASSWORD }
{{- $tls := "" }}
{{- if include "weir.natsTLS" . }}
{{- $tls = "tls { cert_file: /etc/tls/tls.crt, key_file: /etc/tls/tls.key, ca_file: /etc/tls/ca.crt }" }}
{{ $tls }}
{{- end }}
{{- if gt (int .Values.nats.replicas) 1 }}
# The authorization of clients does not cover routes.
cluster { name: weir, port: 6222, authorization { user: weir, password: $PASSWORD }, routes: $ROUTES{{ with $tls }}, {{ . }}{{ end }} }
{{- end }}
{{- end }}

{{- if .Values.nats.install }}
{{- $name := printf "%s-nats" (include "weir.name" .) }}
{{- $routes := list }}
{{- range $i := until (int .Values.nats.replicas) }}
{{- $routes = append $routes (printf "nats://weir:$(PASSWORD)@%s-%d.%s.%s.svc.%s:6222" $name $i $name $.Release.Namespace $.Values.clusterDomain) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
data:
  nats.conf: | {{- include "weir.natsConfig" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "weir.select" . | nindent 4 }}
    app.kubernetes.io/component: nats
  ports:
    - {name: nats, port: 4222}
    - {name: cluster, port: 6222}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.nats.replicas }}
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "weir.select" . | nindent 6 }}
      app.kubernetes.io/component: nats
  template:
    metadata:
      labels:
        {{- include "weir.labels" . | nindent 8 }}
        app.kubernetes.io/component: nats
      annotations:
        checksum/config: {{ include "weir.natsConfig" . | sha256sum }}
    spec:
      {{- include "weir.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: {{ if include "weir.enabled" .Values.nats.requireSpread }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- include "weir.select" . | nindent 14 }}
              app.kubernetes.io/component: nats
      {{- include "weir.place" .Values.nats | nindent 6 }}
      containers:
        - name: nats
          image: {{ .Values.nats.image }}
          args: [--config, /etc/nats/nats.conf]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "weir.natsSecret" . }}, key: password}}
            # NATS does not expand variables inside a URL, so Kubernetes inserts the password.
            - name: ROUTES
              value: {{ toJson $routes | quote }}
          ports:
            - {name: nats, containerPort: 4222}
            - {name: cluster, containerPort: 6222}
            - {name: monitor, containerPort: 8222}
          startupProbe:
            httpGet: {path: /healthz, port: monitor}
            periodSeconds: 5
            failureThreshold: 90
          livenessProbe:
            httpGet: {path: '/healthz?js-enabled-only=true', port: monitor}
            periodSeconds: 30
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: '/healthz?js-server-only=true', port: monitor}
          resources: {{ toYaml .Values.nats.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/nats, readOnly: true}
            {{- if include "weir.natsTLS" . }}
            - {name: tls, mountPath: /etc/tls, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- with include "weir.natsTLS" . }}
        - name: tls
          secret: {secretName: {{ . }}, items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.nats.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.nats.storage }}}}
{{- end }}
