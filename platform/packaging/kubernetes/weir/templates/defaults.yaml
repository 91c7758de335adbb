{{- if include "weir.restricted" . }}
# Marks a release whose auto settings are enabled, so that upgrades and reinstallations keep them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}-defaults
  labels: {{ include "weir.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  auto: enabled
{{- end }}
