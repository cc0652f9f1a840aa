# What the chart needs from you stands first: origin, rootKey, image.repository, keys.secret, certificates and anchor.
# docs/operating/kubernetes.md goes through an installation.

# The ledger's name, such as ledger.example/fleet. It stands in every proof and never changes.
origin: ""

# The ledger's public root key: the content of root.pub, 64 hexadecimal digits. The nodes refuse a ledger of any other one.
rootKey: ""

image:
  # The image in your registry; `make image` makes it.
  repository: ""
  # Default: the chart's appVersion. A digest, sha256:…, is taken as well.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets, such as [registry].
  pullSecrets: []

# Nodes: 3 or 5, each with a vote. Take nodes out of the cluster before you lower it. 0 stops all of them and keeps their volumes.
replicas: 3

# The first pods, which begin the cluster; stays what it was at the installation, whatever replicas is.
founders: 3

keys:
  # An existing secret with log.key and storage.key, the same for all nodes. The chart makes no keys, so that no upgrade can lose them.
  secret: ""
  # Earlier log keys in that secret, such as [log-1.key], after the log key was replaced.
  earlier: []

# The nodes' certificate: either from cert-manager or from a secret of yours.
#
# Whoever gets a certificate with the URI spiffe://assent/node/… from the same authority can act as a node. Use an authority that signs for
# this ledger only.
certificates:
  # cert-manager signs and renews. Without an issuer the chart makes an authority of its own, and the operator's certificate in NAME-operator.
  certManager: false
  issuer:
    name: ""
    kind: Issuer
    group: cert-manager.io
  # More hosts under which clients find the nodes, such as a load balancer's.
  dnsNames: []
  # An existing secret with ca.crt, tls.crt and tls.key instead. The guide lists the names that the certificate needs.
  secret: ""

# The disk of each node. It stays when a pod, a node or the release goes.
data:
  size: 20Gi
  # Fast local or block storage: each decision waits for an fsync on two nodes. Default: the cluster's default class.
  storageClass: ""

# Where the sealed record goes: a bucket, or a folder that all nodes share. docs/operating/storage.md says more.
anchor:
  # Such as s3://bucket/prefix?region=eu-central-1, az://container/prefix?account=name or gs://bucket/prefix.
  url: ""
  # How S3 locks, such as {mode: compliance, days: 365}. Nobody can take a compliance lock back.
  lock: {}
  # An existing secret with variables such as AWS_ACCESS_KEY_ID. Default: the identity of serviceAccount.
  credentialsSecret: ""
  # Certificates in PEM to trust besides the public ones, for storage and witnesses under an authority of your own.
  ca: ""
  # Instead of a bucket: an existing claim, or a storage class that can do ReadWriteMany.
  claim: ""
  storageClass: ""
  size: 20Gi
  # Outsiders who attest checkpoints, at most every so many seconds: [{url: …, key: …}] and [{url: …, certificate: PEM}].
  witnesses: []
  timeAuthorities: []
  attestSeconds: 60

# An existing service account for the pods, which your cloud ties to a role for the bucket.
serviceAccount: ""

# An existing claim with ReadWriteMany for backups. Default: no backups. Its settings go into settings.backup, such as {copy_hours: 6}.
backup:
  claim: ""

# Restores the ledger after a majority of the volumes is lost. Needs replicas: 0; docs/operating/kubernetes.md has the steps.
restore:
  enabled: false
  # The lineage that the first job printed, signed with the root key. Setting it starts the second job.
  lineage: ""
  # The claim of a surviving node, such as data-fleet-2, to restore from. Default: the backup.
  fromClaim: ""
  # The number of the pod that gets the restored ledger.
  node: 0
  # Restores what a damaged backup still has, although later entries are lost: `assentd restore --accept-loss`.
  acceptLoss: false

# More of the node's configuration, by its tables, such as {limits: {connections_max: 8192}, raft: {election_ms_min: 1000}}.
# {erasure: {within_minutes: 60}} is the time within which erased text leaves all files and the backup.
settings: {}

# What is logged, such as debug or info,assent_node::seal=debug. Default: what an operator needs.
log: ""

# Where the nodes listen. Clusters with IPv6 only need [::].
listen: 0.0.0.0

# The domain of the cluster's DNS.
clusterDomain: cluster.local

# Whether callers of HTTP/JSON need a certificate. Without one their token alone says who they are.
httpCertificates: true

# The service for clients; it leads to nodes that are ready.
service:
  type: ClusterIP
  annotations: {}

# Memory holds the indexes and the queue. A limit for the processor would delay heartbeats, and with them everything.
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 2Gi

# Whether nodes must be apart (DoNotSchedule) or should be (ScheduleAnyway). Zones need labels on your machines before they can be a must.
spread:
  hosts: DoNotSchedule
  zones: ScheduleAnyway

nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# Added to the pods of the nodes and of a restore, in the form that Kubernetes has for each.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []

# Fields that replace the chart's, which meet the restricted Pod Security Standard with user and group 65532. null removes a field, such as
# {runAsUser: null, runAsGroup: null, fsGroup: null} on OpenShift. Files on existing volumes keep their owner when runAsUser changes.
podSecurityContext: {}
securityContext: {}

# Who reaches the nodes; the other nodes always do. Lists of peers as in a NetworkPolicy; an empty one admits everybody.
networkPolicy:
  enabled: true
  # Callers of gRPC and HTTP/JSON. They show a certificate and a token besides.
  clients: []
  # Readers of health and metrics, which have no TLS. Default: all pods of the cluster.
  monitoring:
    - namespaceSelector: {}
  # What nodes may reach besides each other and DNS: rules as in a NetworkPolicy.
  egress: []
  # Also opens the port of the collector, of each witness and time authority, and of the bucket's endpoint, unless a rule in egress names it.
  configured: true

# For the Prometheus operator, and for Grafana's sidecar.
monitoring:
  serviceMonitor: false
  rules: false
  dashboards: false
  # Labels by which your Prometheus finds the first two, such as {release: kube-prometheus-stack}.
  labels: {}
  # Label by which the sidecar finds the dashboards.
  dashboardLabels:
    grafana_dashboard: "1"

# The name of everything that is made. Default: the release's name.
name: ""
