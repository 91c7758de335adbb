{{- $c := int .Values.controllers.replicas }}
{{- if not (has $c (list 1 3 5)) }}
{{- fail "controllers.replicas must be 1, 3 or 5; an even number of controllers does not tolerate any additional failure" }}
{{- end }}
{{- if and (gt $c 1) (not (and .Values.blob (or .Values.nats.embedded .Values.nats.url .Values.nats.install))) }}
{{- fail "controllers.replicas: multiple controllers require a shared NATS cluster and object store; set blob and one of nats.embedded, nats.install and nats.url" }}
{{- end }}
{{- if and .Values.nats.embedded (or (ne $c 3) (not (include "weir.tls" .)) .Values.nats.url .Values.nats.install) }}
{{- fail "nats.embedded requires controllers.replicas=3 and TLS, and cannot be used with nats.url or nats.install" }}
{{- end }}
{{- if and .Values.tls.secret (not (include "weir.tls" .)) }}
{{- fail "tls.secret cannot be used with tls.enabled=false" }}
{{- end }}
{{- if and .Values.nats.url .Values.nats.install }}
{{- fail "nats.url and nats.install are mutually exclusive; set url to use an existing NATS cluster, or install to deploy one" }}
{{- end }}
