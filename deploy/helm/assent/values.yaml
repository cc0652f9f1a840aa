# Required values: origin, rootKey, image.repository, keys.secret, certificates and anchor.
# docs/operating/kubernetes.md describes the installation.

# The ledger's name, such as ledger.example/fleet. It appears in every proof and cannot be changed.
origin: ""

# The ledger's public root key: the content of root.pub, 64 hexadecimal digits. The nodes refuse a ledger with any other root key.
rootKey: ""

image:
  # The image in your registry; `make image` builds it.
  repository: ""
  # A tag or a digest (sha256:…). Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of image pull secrets, such as [registry].
  pullSecrets: []

# Number of voting nodes: 3 or 5. Remove nodes from the cluster before you lower it. 0 stops all nodes and keeps their volumes.
replicas: 3

# Number of pods that form the initial cluster. Do not change it after installation, even when you change replicas.
founders: 3

keys:
  # An existing secret with log.key and storage.key, shared by all nodes. The chart generates no keys, so that no upgrade can lose them.
  secret: ""
  # Earlier log keys in that secret, such as [log-1.key], after a rotation of the log key.
  earlier: []

# The nodes' certificate, from cert-manager or from an existing secret.
#
# Any certificate from the same certificate authority (CA) with a URI spiffe://assent/node/… can act as a node. Use a CA that is dedicated to
# this ledger.
certificates:
  # Let cert-manager issue and renew it. Without an issuer, the chart creates a CA, and the operator's certificate in the secret NAME-operator.
  certManager: false
  issuer:
    name: ""
    kind: Issuer
    group: cert-manager.io
  # Additional host names that clients use to reach the nodes, such as a load balancer's.
  dnsNames: []
  # Alternatively, an existing secret with ca.crt, tls.crt and tls.key. docs/operating/kubernetes.md lists the names that the certificate needs.
  secret: ""

# Each node's volume. It is kept when the pod, the node or the release is removed.
data:
  size: 20Gi
  # Use fast local or block storage: each decision waits for an fsync on a majority of the nodes. Default: the cluster's default class.
  storageClass: ""

# The archive for sealed spans: a bucket, or a volume shared by all nodes. See docs/operating/storage.md.
anchor:
  # Such as s3://bucket/prefix?region=eu-central-1, az://container/prefix?account=name or gs://bucket/prefix.
  url: ""
  # S3 Object Lock settings, such as {mode: compliance, days: 365}. A compliance lock cannot be removed.
  lock: {}
  # Days of the default retention class; 0 is permanent. With a lock, only lock.days or 0. Default: lock.days, or permanent without a lock.
  retainDays: null
  # An existing secret with variables such as AWS_ACCESS_KEY_ID. Default: the identity of serviceAccount.
  credentialsSecret: ""
  # PEM certificates to trust in addition to the public CAs, for storage and witnesses that use a private CA.
  ca: ""
  # Instead of a bucket: an existing claim, or a storage class that supports ReadWriteMany.
  claim: ""
  storageClass: ""
  size: 20Gi
  # Witnesses ([{url: …, key: …}]) and timestamp authorities ([{url: …, certificate: PEM}]) attest a checkpoint at most every attestSeconds.
  witnesses: []
  timeAuthorities: []
  attestSeconds: 60

# An existing service account for the pods, bound to a cloud role that can access the bucket.
serviceAccount: ""

# Pruning of old entries from the nodes' volumes. See docs/operating/pruning.md. Further keys go in settings.history.
history:
  # How long entries stay on the nodes, such as 7d; at least 2d. Default: nothing is pruned.
  keep: ""
  # Prunes even if the archive is not proven to be write-once.
  allowUnproven: false
  # Size of the cache for entries that are read from the archive. 0 selects the node's default.
  cacheBytes: 0

# Default: no backups. Tune them in settings.backup, such as {copy_hours: 6, copy_log_bytes: 536870912}.
backup:
  # A bucket without Object Lock, in the form of anchor.url. serviceAccount, anchor.credentialsSecret and anchor.ca apply to it too.
  url: ""
  # Instead of a bucket: an existing ReadWriteMany claim.
  claim: ""

# Restores the ledger after a majority of the volumes is lost. Requires replicas: 0; see docs/operating/kubernetes.md.
restore:
  enabled: false
  # The lineage that the first job printed, signed with the root key. Setting it starts the second job.
  lineage: ""
  # The claim of a surviving node to restore from, such as data-fleet-2. Default: the backup.
  fromClaim: ""
  # The ordinal of the pod that receives the restored ledger.
  node: 0
  # The ordinals of other pods that get their volume and identity now, so that the root key can endorse them with the lineage.
  otherNodes: []
  # Restores a damaged backup up to its first gap, losing the later entries: `assentd restore --accept-loss`.
  acceptLoss: false
  # Leave out the entries from this seq or time on; 0 and "" leave out nothing. Both require acceptLoss.
  beforeEntry: 0
  beforeTime: ""
  # Lost entries that the second job must not apply again, such as "57,60-99".
  skipEntries: ""

# Tests the backup periodically with `assentd rehearse`, on a temporary volume of data.size.
rehearsal:
  # A cron schedule, such as "17 3 * * *". Default: no rehearsals.
  schedule: ""
  # A rehearsal that takes longer fails.
  deadlineSeconds: 21600

# Copies and verifies the archive's new spans periodically. A job fails on damage, a fork or a stale archive.
audit:
  # A cron schedule, such as "*/30 * * * *". Default: no verification.
  schedule: ""
  # An existing claim for the copy and the saved state. It needs the size of the archive.
  claim: ""
  # More options of assent-verify, such as [--approver-key=acme=FINGERPRINT].
  options: []
  # A job that takes longer fails.
  deadlineSeconds: 21600

# Additional node configuration, by TOML table, such as {limits: {connections_max: 8192}, raft: {election_ms_min: 1000}}.
# {erasure: {within_minutes: 60}} is the deadline for purging erased data from all files and the backup.
settings: {}

# The log filter, such as debug or info,assent_node::seal=debug. Default: info.
log: ""

# The nodes' listen address. IPv6-only clusters need [::].
listen: 0.0.0.0

# The cluster's DNS domain.
clusterDomain: cluster.local

# Whether HTTP/JSON callers need a client certificate. If false, the token alone authenticates them.
httpCertificates: true

# The same for gRPC callers.
grpcCertificates: true

# The token issuers that tenants may trust (docs/operating/issuers.md). Each has a url, and optionally keysUrl and tenants. With inCluster: true, the keys
# come from this cluster's API server, and the nodes get a service-account token to read them. keysFile is a SPIFFE bundle in one of extraVolumeMounts.
issuers: []

# The service for clients; it routes to ready nodes.
service:
  type: ClusterIP
  annotations: {}

# Memory holds the indexes and the queue. There is no CPU limit, because throttling would delay heartbeats and therefore every request.
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 2Gi

# Whether spreading the nodes is required (DoNotSchedule) or preferred (ScheduleAnyway). Requiring it for zones needs zone labels on your hosts.
spread:
  hosts: DoNotSchedule
  zones: ScheduleAnyway

nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# Added to the node and restore pods, in the standard Kubernetes formats.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []

# Overrides for the chart's defaults, which meet the restricted Pod Security Standard with user and group 65532. null removes a field, such as
# {runAsUser: null, runAsGroup: null, fsGroup: null} on OpenShift. Files on existing volumes keep their owner when runAsUser changes.
podSecurityContext: {}
securityContext: {}

# Which peers may connect to the nodes, in NetworkPolicy format. An empty list allows all. Nodes can always connect to each other.
networkPolicy:
  enabled: true
  # gRPC and HTTP/JSON callers. They still need a certificate and a token.
  clients: []
  # Readers of health and metrics, which are served without TLS. Default: all pods in the cluster.
  monitoring:
    - namespaceSelector: {}
  # NetworkPolicy egress rules for destinations other than the nodes and DNS.
  egress: []
  # Also opens the ports of the collector, witnesses, timestamp authorities and bucket endpoint, unless an egress rule already names the port.
  configured: true

# Resources for the Prometheus operator and for Grafana's sidecar.
monitoring:
  serviceMonitor: false
  rules: false
  dashboards: false
  # Labels by which your Prometheus selects the ServiceMonitor and the rules, such as {release: kube-prometheus-stack}.
  labels: {}
  # Labels by which the sidecar selects the dashboards.
  dashboardLabels:
    grafana_dashboard: "1"

# The web console; see docs/guides/console.md. Enable it after you have created the ledger, because it needs a credential.
console:
  enabled: false
  # The address that people open, such as https://assent.example.com or https://example.com/assent. Default: reachable only with `kubectl port-forward`.
  url: ""
  # More than one needs sharedClaim, and turns the Deployment into a StatefulSet with a volume for each replica.
  replicas: 1
  # An existing ReadWriteMany claim that supports file locks, for encrypted sign-ins and the record of sent notifications.
  sharedClaim: ""
  # An existing secret whose key `token` is a credential with the role monitor, which reads entries and never payloads.
  monitorSecret: ""
  # An existing secret with notify.toml and the files that it names; see docs/guides/notifications.md.
  notificationsSecret: ""
  # An existing secret with a client certificate for the nodes: ca.crt, tls.crt and tls.key. Default: cert-manager issues one.
  certificateSecret: ""
  # An existing secret with tls.crt and tls.key, with which the pod itself serves HTTPS. Default: plain HTTP from the ingress to the pod.
  tlsSecret: ""
  # Days of activity that the index keeps.
  indexDays: 30
  # Time after which a person must sign in again.
  sessionLifetime: 12h
  # Single sign-on; see docs/operating/login.md. Also list the provider in `issuers`, and allow it in console.networkPolicy.egress.
  oidc:
    issuer: ""
    clientId: ""
    # The tenants that people can sign in to; "-" is the whole ledger.
    tenants: []
    # An existing secret with the key `client-secret`. Default: a public client.
    existingSecret: ""
    # An existing secret with the provider's ca.crt. Default: the system's CAs.
    caSecret: ""
    # Default: email and profile, and groups and offline_access if the provider accepts them.
    scopes: []
    # More parameters of the authorization request, such as {prompt: consent}.
    parameters: {}
  # The volume for the index, sign-ins and undelivered notifications.
  data:
    size: 10Gi
    storageClass: ""
  # An ingress for the host and path of url. It always terminates TLS, with this secret or with the controller's default certificate.
  ingress:
    enabled: false
    className: ""
    tlsSecret: ""
    annotations: {}
  networkPolicy:
    # Peers that may connect, such as the ingress controller. An empty list allows all.
    clients: []
    # Egress rules for the destinations of notifications, and for the identity provider.
    egress: []
  # Default: requests of 100m CPU and 256Mi, and a limit of 2Gi.
  resources: {}

# The gateway as a service; see docs/operating/kubernetes-gateway.md. Enable it after you have created the ledger, because it needs a credential.
gateway:
  enabled: false
  replicas: 2
  # The gateway's name as an executor. Default: the name of its service.
  name: ""
  # The environment whose policy applies.
  environment: prod
  workloadIdentity:
    # Accepts the callers' own tokens from the issuers that this tenant trusts. Then neither tokenSecret nor callers is needed.
    tenant: ""
  # For callers: an existing secret whose key `token` is a tenant-wide credential with the role agent.
  tokenSecret: ""
  # Agents with static tokens, each with an existing secret whose key `token` it sends, such as [{subject: spiffe://acme/agent/a, secret: agent-a}].
  callers: []
  # The rest of gateway.toml: further top-level keys, then the tools and MCP servers.
  config: ""
  # The service's affinity, ClientIP or None. Default: ClientIP if config has a stdio or HTTP+SSE server, whose sessions exist on one replica.
  sessionAffinity: ""
  # An existing secret with the tools' credentials, mounted at /tools.
  toolsSecret: ""
  # An existing secret with ca.crt, tls.crt and tls.key, for both the service's TLS and the connection to the nodes. Default: cert-manager issues one.
  certificateSecret: ""
  # Volumes for file, shell and SQLite tools, in the standard Kubernetes formats.
  extraVolumes: []
  extraVolumeMounts: []
  networkPolicy:
    # Peers that may call. An empty list allows all; they still need a token.
    clients: []
    # Egress rules for the tools, and for a trace collector.
    egress: []
  # Default: requests of 100m CPU and 128Mi, and a limit of 1Gi.
  resources: {}

# The base name of all resources. Default: the release's name.
name: ""
