{{- if include "weir.enabled" (.Values.networkPolicy).enabled }}
{{- $name := include "weir.name" . }}
{{- /* For each component: the ports that only its own pods can reach, and the ports for clients. */}}
{{- $policies := dict
  "controller" (dict "internal" (list 7080) "ports" (list (dict "port" 7070) (dict "port" 1 "endPort" 7079) (dict "port" 7081 "endPort" 65535)))
  "worker" (dict "ports" (list (dict "port" 7070))) }}
{{- if .Values.nats.embedded }}
{{- $ports := list (dict "port" 7070) (dict "port" 4222) (dict "port" 1 "endPort" 6221) (dict "port" 6223 "endPort" 7079) (dict "port" 7081 "endPort" 65535) }}
{{- $_ := set $policies "controller" (dict "internal" (list 7080 6222) "ports" $ports) }}
{{- end }}
{{- if .Values.nats.install }}
{{- $_ := set $policies "nats" (dict "internal" (list 6222) "ports" (list (dict "port" 4222))) }}
{{- end }}
{{- range $component, $policy := $policies }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-{{ $component }}
  labels: {{ include "weir.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "weir.select" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  policyTypes: [Ingress]
  ingress:
    - ports: {{ toJson $policy.ports }}
      {{- with ($.Values.networkPolicy).from }}
      from:
        - podSelector:
            matchLabels: {{ include "weir.select" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- range $policy.internal }}
    - ports: [{port: {{ . }}}]
      from:
        - podSelector:
            matchLabels:
              {{- include "weir.select" $ | nindent 14 }}
              app.kubernetes.io/component: {{ $component }}
    {{- end }}
{{- end }}
{{- end }}
