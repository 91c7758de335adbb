{{- /* Random values are generated at the first installation. Upgrades reuse the existing secrets. */}}
{{- $name := include "weir.name" . }}
{{- if not .Values.tokensSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "weir.tokens" .)).data | default dict }}
{{- $admin := $old.admin | default "" | b64dec | default (printf "weir_%sa_%sa" (randAlpha 9 | lower) (randAlpha 51 | lower)) }}
{{- $worker := $old.worker | default "" | b64dec | default (printf "weir_%sa_%sa" (randAlpha 9 | lower) (randAlpha 51 | lower)) }}
{{- $read := $old.read | default "" | b64dec | default (printf "weir_%sa_%sa" (randAlpha 9 | lower) (randAlpha 51 | lower)) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "weir.tokens" . }}
  labels: {{ include "weir.labels" . | nindent 4 }}
type: Opaque
stringData:
  admin: {{ $admin }}
  worker: {{ $worker }}
  read: {{ $read }}
  tokens: |
    admin {{ $admin }}
    worker {{ $worker }}
    read {{ $read }}
---
{{- end }}
{{- $oldKey := (lookup "v1" "Secret" .Release.Namespace (printf "%s-key" $name)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-key
  labels: {{ include "weir.labels" . | nindent 4 }}
type: Opaque
stringData:
  secrets.key: {{ index $oldKey "secrets.key" | default "" | b64dec | default (randBytes 32) | quote }}
{{- if .Values.nats.install }}
---
{{- $oldNats := (lookup "v1" "Secret" .Release.Namespace (printf "%s-nats" $name)).data | default dict }}
{{- $password := $oldNats.password | default "" | b64dec | default (printf "p%s" (randAlphaNum 31)) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-nats
  labels: {{ include "weir.labels" . | nindent 4 }}
type: Opaque
stringData:
  password: {{ $password }}
  login: weir:{{ $password }}
{{- end }}
