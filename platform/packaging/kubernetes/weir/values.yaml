image:
  repository: weir
  tag: ''  # empty: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Controllers store the catalog and serve the API. A single controller also stores topics and checkpoints on its volume.
# Three controllers tolerate the loss of one, and require an object store and one of nats.embedded, nats.install
# and nats.url.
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
  cache: 20Gi  # disk space for cached objects, which include state on disk, and for temporary files
  # The storage class of a volume that is created for each worker. By default, workers use an emptyDir. Near its size
  # limit, the task with the most state fails, so that Kubernetes does not evict the worker.
  storageClass: ''
  drainSeconds: 45  # how long a terminating worker waits for other workers to take over its tasks
  resources:
    requests: {cpu: '1', memory: 1Gi}
    limits: {memory: 4Gi}
  extraArgs: []
  env: []
  nodeSelector: {}
  tolerations: []
  affinity: {}

# The NATS cluster for topics. By default, the single controller uses its embedded NATS server.
nats:
  # Three controllers cluster their embedded NATS servers and also run tasks, so workers.replicas can be 0. NATS clients
  # connect to port 4222 of the headless Service with a Weir token. Requires blob and TLS.
  embedded: false
  url: ''          # the URLs of an existing cluster: nats://HOST:4222,…
  loginSecret: ''  # the name of a Secret whose key login contains USER:PASSWORD or a token
  syncAlways: false  # declares that the existing cluster runs with sync_interval: always
  domain: ''       # the JetStream domain of the existing cluster, if url names its leaf nodes
  install: false   # deploy a NATS cluster with this chart instead
  # The name of an existing Secret for the installed cluster. Its key password contains letters and digits and starts
  # with a letter, and its key login contains weir:PASSWORD. If this value is empty, the chart generates the Secret.
  passwordSecret: ''
  # A Secret like tls.secret for *.RELEASE-nats.NAMESPACE.svc.cluster.local, with server and client authentication. Restart
  # the NATS pods when it changes. If this value is empty, the chart generates one.
  tlsSecret: ''
  syncInterval: always  # with a duration such as 2m, a power failure can lose acknowledged writes
  replicas: 3
  image: nats:2.15-alpine
  storage: 50Gi
  storageClass: ''
  resources:
    requests: {cpu: 500m, memory: 512Mi}
  requireSpread: true  # never put two servers on one node while another node has none
  nodeSelector: {}
  tolerations: []
  affinity: {}

# The object store for checkpoints: s3://BUCKET/PREFIX?region=NAME, gs://… or azblob://…
# By default, checkpoints are stored on the controller's volume.
blob: ''

serviceAccount:
  annotations: {}  # for example, the cloud IAM role that grants access to the bucket

tls:
  enabled: true  # disable it only if a service mesh encrypts the traffic
  # The name of an existing Secret of type kubernetes.io/tls that includes ca.crt. Its certificate must be valid for
  # *.RELEASE-controllers.NAMESPACE.svc.cluster.local and RELEASE.NAMESPACE.svc, where RELEASE is the name of the
  # chart's Service. Workers present the same certificate, so it needs no IP addresses. If this value is empty, the
  # chart generates a CA and a certificate.
  secret: ''
  # Controllers authenticate each other with the certificate, which must then allow client authentication. Otherwise,
  # they use the encryption key.
  raft: true

# The name of an existing Secret with API tokens. Its keys admin, worker and read each contain one token, and its key
# tokens lists all of them, one "ROLE TOKEN" per line. If this value is empty, the chart generates the Secret.
tokensSecret: ''

# The name of an existing Secret whose key secrets.key contains the encryption key (openssl rand -base64 32). If this
# value is empty, the chart generates the Secret.
keySecret: ''

# Manage pipelines and topics as Pipeline and Topic resources.
pipelines:
  enabled: true
  # Maps each Kubernetes namespace whose resources are deployed to a Weir namespace: {team-a: team-a, ops: '*'}. The
  # value '*' lets resources choose, and the key '*' matches all other namespaces. If this value is empty, only
  # the release's own namespace is managed.
  namespaces: {}

# Network policies that admit only controllers to the Raft port, and only NATS servers to the NATS route port.
networkPolicy:
  enabled: true
  from: []  # the NetworkPolicy peers that can connect to the other ports, besides Weir's pods; empty: all clients

service:
  type: ClusterIP
  port: 7070
  annotations: {}

clusterDomain: cluster.local

# A PodMonitor for the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}
