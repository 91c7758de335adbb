{{- /*
The values must never change, because the data on the volumes depends on them. If lookup works, existing values are
reused. Otherwise the Secrets are rendered without values, and the Job in secrets-job.yaml fills those that are empty.
*/}}
{{- define "weir.secret" -}}
{{- $root := index . 0 -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ index . 1 }}
  labels: {{ include "weir.labels" $root | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false,Replace=false,ServerSideApply=false
type: Opaque
{{- end }}

{{- define "weir.certificate" -}}
{{- $root := index . 0 -}}
{{ include "weir.secret" . }}
{{- if include "weir.online" $root }}
{{- $old := lookup "v1" "Secret" $root.Release.Namespace (index . 1) }}
{{- if $old.data }}
data: {{ toJson $old.data }}
{{- else }}
{{- $ca := genCA "Weir cluster CA" 3650 }}
{{- $pair := genSignedCert "weir" (list "127.0.0.1") (without (index . 2 | splitList ",") "127.0.0.1") 3650 $ca }}
data: {{ dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) | toJson }}
{{- end }}
{{- end }}
{{- end }}

{{- define "weir.newToken" -}}
{{ printf "weir_%sa_%sa" (randAlpha 9 | lower) (randAlpha 51 | lower) }}
{{- end }}

{{- $online := include "weir.online" . }}
{{- if not .Values.tokensSecret }}
---
{{ include "weir.secret" (list . (include "weir.tokens" .)) }}
{{- if $online }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "weir.tokens" .)).data | default dict }}
{{- $admin := $old.admin | default "" | b64dec | default (include "weir.newToken" .) }}
{{- $worker := $old.worker | default "" | b64dec | default (include "weir.newToken" .) }}
{{- $read := $old.read | default "" | b64dec | default (include "weir.newToken" .) }}
stringData:
  admin: {{ $admin }}
  worker: {{ $worker }}
  read: {{ $read }}
  tokens: |
    admin {{ $admin }}
    worker {{ $worker }}
    read {{ $read }}
{{- end }}
{{- end }}
{{- if not .Values.keySecret }}
---
{{ include "weir.secret" (list . (include "weir.key" .)) }}
{{- if $online }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "weir.key" .)).data | default dict }}
stringData:
  secrets.key: {{ index $old "secrets.key" | default "" | b64dec | default (randBytes 32) | quote }}
{{- end }}
{{- end }}
{{- if and .Values.nats.install (not .Values.nats.passwordSecret) }}
---
{{ include "weir.secret" (list . (include "weir.natsSecret" .)) }}
{{- if $online }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "weir.natsSecret" .)).data | default dict }}
{{- $password := $old.password | default "" | b64dec | default (printf "p%s" (randAlphaNum 31)) }}
stringData:
  password: {{ $password }}
  login: weir:{{ $password }}
{{- end }}
{{- end }}
{{- if and (include "weir.tls" .) (not .Values.tls.secret) }}
---
{{ include "weir.certificate" (list . (include "weir.tls" .) (include "weir.tlsHosts" .)) }}
{{- end }}
{{- if and (include "weir.natsTLS" .) (not .Values.nats.tlsSecret) }}
---
{{ include "weir.certificate" (list . (include "weir.natsTLS" .) (include "weir.natsHosts" .)) }}
{{- end }}
