{{- /* The Kubernetes operator, which reconciles Pipeline and Topic resources and autoscales the workers. */}}
{{- if or .Values.pipelines.enabled (gt (int (include "weir.maxWorkers" .)) 0) }}
{{- $name := include "weir.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-keeper
  labels: {{ include "weir.labels" . | nindent 4 }}
---
{{- if .Values.pipelines.enabled }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}-keeper
  labels: {{ include "weir.labels" . | nindent 4 }}
rules:
  - {apiGroups: [weirstream.github.io], resources: [pipelines, topics], verbs: [get, list, watch, patch]}
  - {apiGroups: [weirstream.github.io], resources: [pipelines/status, pipelines/finalizers, topics/status, topics/finalizers], verbs: [patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}-keeper
  labels: {{ include "weir.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ .Release.Namespace }}-{{ $name }}-keeper}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-keeper, namespace: {{ .Release.Namespace }}}
---
{{- end }}
{{- if gt (int (include "weir.maxWorkers" .)) 0 }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-keeper
  labels: {{ include "weir.labels" . | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [deployments/scale], resourceNames: [{{ $name }}-workers], verbs: [get, patch]}
  - {apiGroups: [''], resources: [pods], verbs: [patch]}  # to set the deletion cost of workers
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-keeper
  labels: {{ include "weir.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-keeper}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-keeper, namespace: {{ .Release.Namespace }}}
---
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-keeper
  labels: {{ include "weir.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "weir.select" . | nindent 6 }}
      app.kubernetes.io/component: keeper
  template:
    metadata:
      labels:
        {{- include "weir.labels" . | nindent 8 }}
        app.kubernetes.io/component: keeper
    spec:
      {{- include "weir.podSecurity" . | nindent 6 }}
      serviceAccountName: {{ $name }}-keeper
      automountServiceAccountToken: true
      containers:
        - name: weir
          {{- include "weir.container" . | nindent 10 }}
          args:
            - kubernetes
            - --server={{ include "weir.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
            {{- if .Values.pipelines.enabled }}
            - --instance={{ .Release.Namespace }}/{{ .Release.Name }}
            - {{ printf "--namespaces=%s" (include "weir.namespaces" .) | quote }}
            {{- else }}
            - --resources=false
            {{- end }}
            {{- if include "weir.tls" . }}
            - --tls-ca=/etc/weir/tls/ca.crt
            {{- end }}
            {{- if gt (int (include "weir.maxWorkers" .)) 0 }}
            - --workers={{ .Release.Namespace }}/{{ $name }}-workers
            - --min-workers={{ .Values.workers.replicas }}
            - --max-workers={{ include "weir.maxWorkers" . }}
            - --slots={{ .Values.workers.slots }}
            {{- end }}
          env:
            - name: WEIR_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "weir.tokens" . }}, key: admin}}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
          {{- if include "weir.tls" . }}
          volumeMounts:
            - {name: tls, mountPath: /etc/weir/tls, readOnly: true}
      volumes:
        {{- include "weir.tlsVolume" . | nindent 8 }}
          {{- end }}
{{- end }}
