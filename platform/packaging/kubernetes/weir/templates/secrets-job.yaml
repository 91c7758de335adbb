{{- /* Fills the Secrets that secrets.yaml renders without values. The other pods wait until their keys exist. */}}
{{- $secrets := dict }}
{{- if not .Values.tokensSecret }}{{ $_ := set $secrets "tokens" (include "weir.tokens" .) }}{{ end }}
{{- if not .Values.keySecret }}{{ $_ := set $secrets "key" (include "weir.key" .) }}{{ end }}
{{- if and .Values.nats.install (not .Values.nats.passwordSecret) }}{{ $_ := set $secrets "nats" (include "weir.natsSecret" .) }}{{ end }}
{{- if and (include "weir.tls" .) (not .Values.tls.secret) }}{{ $_ := set $secrets "tls" (include "weir.tls" .) }}{{ end }}
{{- if and (include "weir.natsTLS" .) (not .Values.nats.tlsSecret) }}{{ $_ := set $secrets "nats-tls" (include "weir.natsTLS" .) }}{{ end }}

{{- define "weir.secretsPod" -}}
{{- $root := index . 0 -}}
metadata:
  labels:
    {{- include "weir.select" $root | nindent 4 }}
    app.kubernetes.io/component: secrets
spec:
  {{- include "weir.podSecurity" $root | nindent 2 }}
  serviceAccountName: {{ include "weir.name" $root }}-secrets
  restartPolicy: OnFailure
  {{- include "weir.place" (omit $root.Values.controllers "affinity") | nindent 2 }}
  containers:
    - name: weir
      {{- include "weir.container" $root | nindent 6 }}
      args:
        - kubernetes
        - init-secrets
        - {{ $root.Release.Namespace | quote }}
        {{- range $flag, $secret := index . 1 }}
        - --{{ $flag }}-secret={{ $secret }}
        {{- end }}
        {{- if (index . 1).tls }}
        - {{ printf "--tls-hosts=%s" (include "weir.tlsHosts" $root) | quote }}
        {{- end }}
        {{- if hasKey (index . 1) "nats-tls" }}
        - {{ printf "--nats-tls-hosts=%s" (include "weir.natsHosts" $root) | quote }}
        {{- end }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 256Mi}
{{- end }}

{{- if and $secrets (not (include "weir.online" .)) }}
{{- $name := printf "%s-secrets" (include "weir.name" .) }}
{{- $pod := include "weir.secretsPod" (list . $secrets) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
rules:
  - {apiGroups: [''], resources: [secrets], resourceNames: {{ values $secrets | sortAlpha | toJson }}, verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{ include "weir.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }}}
---
# The pod template of a Job is immutable, so the name changes with it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ sha256sum $pod | trunc 8 }}
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  template: {{ $pod | nindent 4 }}
{{- end }}
