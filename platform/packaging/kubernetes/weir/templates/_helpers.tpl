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

{{- define "weir.key" -}}
{{ .Values.keySecret | default (printf "%s-key" (include "weir.name" .)) }}
{{- end }}

{{- define "weir.natsSecret" -}}
{{ .Values.nats.passwordSecret | default (printf "%s-nats" (include "weir.name" .)) }}
{{- end }}

{{/* Non-empty if lookup works. Even an empty list has fields, whereas helm template returns nothing. */}}
{{- define "weir.online" -}}
{{ if lookup "v1" "Secret" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* Non-empty unless a setting is false. After helm upgrade --reuse-values, the value can be missing or auto. */}}
{{- define "weir.enabled" -}}
{{- if or (kindIs "invalid" .) (has (toString .) (list "true" "auto")) }}true
{{- else if ne (toString .) "false" }}{{ fail (printf "invalid value %v: expected true or false" .) }}{{ end }}
{{- end }}

{{/* The name of the TLS Secret; empty without TLS. */}}
{{- define "weir.tls" -}}
{{- if include "weir.enabled" .Values.tls.enabled }}{{ .Values.tls.secret | default (printf "%s-tls" (include "weir.name" .)) }}{{ end }}
{{- end }}

{{/* The comma-separated names of the generated certificate. The last ones are for kubectl port-forward. */}}
{{- define "weir.tlsHosts" -}}
{{- $name := include "weir.name" . }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $pods := printf "%s-controllers.%s.svc" $name .Release.Namespace }}
{{- $domain := .Values.clusterDomain }}
{{- list $name $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service $domain) $pods (printf "%s.%s" $pods $domain) (printf "*.%s.%s" $pods $domain) "localhost" "127.0.0.1" | join "," }}
{{- end }}

{{/* Pods wait until the Secret has these keys. */}}
{{- define "weir.tlsVolume" -}}
- name: tls
  secret: {secretName: {{ include "weir.tls" . }}, items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
{{- end }}

{{/* The name of the Secret with the certificate of the installed NATS cluster; empty without one. It is separate from
tls.secret, because NATS does not reload a renewed certificate. */}}
{{- define "weir.natsTLS" -}}
{{- if and .Values.nats.install (include "weir.tls" .) }}{{ .Values.nats.tlsSecret | default (printf "%s-nats-tls" (include "weir.name" .)) }}{{ end }}
{{- end }}

{{- define "weir.natsHosts" -}}
*.{{ include "weir.name" . }}-nats.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "weir.natsCAVolume" -}}
- name: nats-ca
  secret: {secretName: {{ include "weir.natsTLS" . }}, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}

{{/* The namespace mapping as KUBERNETES=WEIR pairs. */}}
{{- define "weir.namespaces" -}}
{{- $pairs := list }}
{{- range $from, $to := .Values.pipelines.namespaces }}{{ $pairs = append $pairs (printf "%s=%v" $from $to) }}{{ end }}
{{- join "," $pairs | default (printf "%s=*" .Release.Namespace) }}
{{- end }}

{{- define "weir.natsSync" -}}
{{ .Values.nats.syncInterval | default "always" }}
{{- end }}

{{/* workers.cache in MiB. */}}
{{- define "weir.cacheMiB" -}}
{{- $size := toString .Values.workers.cache }}
{{- $unit := regexFind "[A-Za-z]*$" $size }}
{{- $units := dict "" 0.00000095 "Ki" 0.00097 "k" 0.00095 "Mi" 1 "M" 0.95 "Gi" 1024 "G" 953 "Ti" 1048576 "T" 953674 }}
{{- mulf (trimSuffix $unit $size | float64) (get $units $unit) | int }}
{{- end }}

{{/* The size of a worker's object cache in MiB. */}}
{{- define "weir.blobCache" -}}
{{- div (include "weir.cacheMiB" .) 5 | min 4096 }}
{{- end }}

{{- define "weir.scheme" -}}
{{ if include "weir.tls" . }}https{{ else }}http{{ end }}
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
{{- if .Values.nats.install }}{{ $secret = include "weir.natsSecret" . }}{{ end }}
{{- if $secret }}
- name: WEIR_NATS_LOGIN
  valueFrom: {secretKeyRef: {name: {{ $secret }}, key: login}}
{{- end }}
{{- end }}

{{- define "weir.pod" -}}
{{ include "weir.podSecurity" . }}
serviceAccountName: {{ include "weir.name" . }}
automountServiceAccountToken: false
{{- end }}

{{- define "weir.podSecurity" -}}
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

{{- define "weir.maxWorkers" -}}
{{- if hasKey .Values.workers "most" }}{{ fail "unknown value workers.most; use workers.maxReplicas instead" }}{{ end -}}
{{ .Values.workers.maxReplicas | default 0 }}
{{- end }}
