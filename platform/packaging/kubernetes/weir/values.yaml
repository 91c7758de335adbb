image:
  repository: weir
  tag: ''  # empty: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Controllers store the catalog and serve the API. A single controller also stores topics and checkpoints on its volume.
# Three controllers tolerate the loss of one, and require a shared NATS cluster and object store.
controllers:
  replicas: 1
  storage: 50Gi
  storageClass: ''
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 2Gi}
  extraArgs: []  # additional flags for weir server, such as --log-format=json
  env: []        # environment variables, such as object store credentials
  nodeSelector: {}
  tolerations: []
  affinity: {}

# Workers run the tasks of pipelines.
workers:
  replicas: 2
  maxReplicas: 0  # if greater than replicas, workers are autoscaled to the slots that running pipelines require
  slots: 8
  cache: 20Gi  # local disk space for cached objects and state on disk
  drainSeconds: 45  # how long a terminating worker waits for other workers to take over its tasks
  resources:
    requests: {cpu: '1', memory: 1Gi}
    limits: {memory: 4Gi}
  extraArgs: []
  env: []
  nodeSelector: {}
  tolerations: []
  affinity: {}

# An external NATS cluster for topics. By default, the controller uses its embedded NATS server.
nats:
  url: ''          # the URLs of an existing cluster: nats://HOST:4222,…
  loginSecret: ''  # the name of a Secret whose key login contains USER:PASSWORD or a token
  install: false   # deploy a NATS cluster with this chart instead
  replicas: 3
  image: nats:2.15-alpine
  storage: 50Gi
  storageClass: ''
  resources:
    requests: {cpu: 500m, memory: 512Mi}

# The object store for checkpoints: s3://BUCKET/PREFIX?region=NAME, gs://… or azblob://…
# By default, checkpoints are stored on the controller's volume.
blob: ''

serviceAccount:
  annotations: {}  # for example, the cloud IAM role that grants access to the bucket

# To enable TLS, name a Secret of type kubernetes.io/tls that includes ca.crt. Its certificate must be valid for
# *.RELEASE-controllers.NAMESPACE.svc.cluster.local and RELEASE.NAMESPACE.svc. Workers are verified with ca.crt.
tls:
  secret: ''

# The name of an existing Secret with API tokens. Its keys admin, worker and read each contain one token, and its key
# tokens lists all of them, one "ROLE TOKEN" per line. If this value is empty, the chart generates the Secret.
tokensSecret: ''

# Manage Weir pipelines as Pipeline resources, in any Kubernetes namespace.
pipelines:
  enabled: true

service:
  type: ClusterIP
  port: 7070
  annotations: {}

clusterDomain: cluster.local

# A PodMonitor for the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}
