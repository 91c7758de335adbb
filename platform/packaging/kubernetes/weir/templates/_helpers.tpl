{{- define "weir.name" -}}
{{- if contains "weir" .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}{{ else }}{{ printf "%s-weir" .Release.Name | trunc 40 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "weir.select" -}}
app.kubernetes.io/name: weir
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "weir.labels" -}}
{{ include "weir.select" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end }}

{{- define "weir.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "weir.tokens" -}}
{{ .Values.tokensSecret | default (printf "%s-tokens" (include "weir.name" .)) }}
{{- end }}

{{- define "weir.scheme" -}}
{{ if .Values.tls.secret }}https{{ else }}http{{ end }}
{{- end }}

{{- define "weir.natsURL" -}}
{{- if .Values.nats.install }}
{{- $name := include "weir.name" . }}
{{- $hosts := list }}
{{- range $i := until (int .Values.nats.replicas) }}
{{- $hosts = append $hosts (printf "nats://%s-nats-%d.%s-nats.%s.svc.%s:4222" $name $i $name $.Release.Namespace $.Values.clusterDomain) }}
{{- end }}
{{- join "," $hosts }}
{{- else }}{{ .Values.nats.url }}{{ end }}
{{- end }}

{{- define "weir.natsLogin" -}}
{{- $secret := .Values.nats.loginSecret }}
{{- if .Values.nats.install }}{{ $secret = printf "%s-nats" (include "weir.name" .) }}{{ end }}
{{- if $secret }}
- name: WEIR_NATS_LOGIN
  valueFrom: {secretKeyRef: {name: {{ $secret }}, key: login}}
{{- end }}
{{- end }}

{{- define "weir.pod" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
enableServiceLinks: false
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toYaml . | nindent 2 }}
{{- end }}
serviceAccountName: {{ include "weir.name" . }}
automountServiceAccountToken: false
{{- end }}

{{- define "weir.container" -}}
image: {{ include "weir.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "weir.probes" -}}
{{- $get := dict "port" "http" "scheme" (include "weir.scheme" . | upper) }}
startupProbe:
  httpGet: {{ merge (dict "path" "/livez") $get | toJson }}
  periodSeconds: 2
  failureThreshold: 150
livenessProbe:
  httpGet: {{ merge (dict "path" "/livez") $get | toJson }}
  periodSeconds: 10
  failureThreshold: 6
  timeoutSeconds: 5
readinessProbe:
  httpGet: {{ merge (dict "path" "/readyz") $get | toJson }}
  periodSeconds: 2
{{- end }}

{{- define "weir.place" -}}
{{- with .nodeSelector }}
nodeSelector: {{ toYaml . | nindent 2 }}
{{- end }}
{{- with .tolerations }}
tolerations: {{ toYaml . | nindent 2 }}
{{- end }}
{{- with .affinity }}
affinity: {{ toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* workers.most is an alias of workers.maxReplicas. */}}
{{- define "weir.maxWorkers" -}}
{{ .Values.workers.maxReplicas | default .Values.workers.most | default 0 }}
{{- end }}
