{{- $name := include "weir.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
---
# The API endpoint for clients. Any controller forwards requests to the leader.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "weir.select" . | nindent 4 }}
    app.kubernetes.io/component: controller
  ports:
    - {name: http, port: {{ .Values.service.port }}, targetPort: http}
---
# Stable DNS names, which let the controllers find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-controllers
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "weir.select" . | nindent 4 }}
    app.kubernetes.io/component: controller
  ports:
    - {name: http, port: 7070, targetPort: http}
    - {name: raft, port: 7080, targetPort: raft}
    {{- if .Values.nats.embedded }}
    - {name: nats, port: 4222, targetPort: nats}
    - {name: nats-route, port: 6222, targetPort: nats-route}
    {{- end }}
{{- $workers := max .Values.workers.replicas (include "weir.maxWorkers" .) }}
{{- $nats := ternary (int .Values.nats.replicas) 0 (not (not .Values.nats.install)) }}
{{- range $part, $n := dict "controller" (int .Values.controllers.replicas) "worker" (int $workers) "nats" $nats }}
{{- if gt $n 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-{{ trimSuffix "s" $part }}s
  labels: {{ include "weir.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "weir.select" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $part }}
{{- end }}
{{- end }}
{{- if .Values.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "weir.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{ include "weir.select" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      scheme: {{ include "weir.scheme" . }}
      {{- if include "weir.tls" . }}
      tlsConfig:
        ca: {secret: {name: {{ include "weir.tls" . }}, key: ca.crt}}
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
      {{- end }}
      authorization:
        credentials: {name: {{ include "weir.tokens" . }}, key: read}
{{- end }}
