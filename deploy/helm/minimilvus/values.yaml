# See docs/operating/cluster.md. Unknown keys are rejected by values.schema.json.

# No image is published. Build the repository's Dockerfile and push it to a registry that your nodes can reach.
# With --build-arg BUILD=Native, it contains the native server (docs/operating/running.md).
image: minimilvus:local
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# A Secret with the keys roleSecret and rootPassword, and for the bundled services etcdPassword and minioPassword.
# The optional key alternateRoleSecret is used to rotate roleSecret (docs/operating/access-control.md).
# If empty, the chart generates one and keeps it across upgrades and uninstallation.
existingSecret: ""

# Mutual TLS between roles. Enabling or disabling it later interrupts service until all pods have been replaced.
internalTls:
  # A Secret with the keys tls.crt, tls.key and ca.crt, such as one that cert-manager renews. If empty, roles use plaintext.
  secretName: ""
  # The DNS name in that certificate.
  sni: minimilvus

# An existing service account, for example one that grants access to the bucket.
serviceAccountName: ""

# Server settings for all roles (docs/operating/configuration.md), such as "Coordinator:PChannels": 32.
settings: {}

# Admits traffic to the role ports, the bundled etcd and the bundled MinIO only from this release's pods.
networkPolicy: true

# The pods of each role prefer different zones. If true, a log store waits for a node in a zone that keeps the spread even.
requireZones: false

# A CronJob that backs up the whole deployment. It also accepts image, settings, extraEnv, secretMounts, nodeSelector and tolerations.
backup:
  # An existing PersistentVolumeClaim with space for keep + 2 backups: the complete ones, an incomplete one and the one
  # being written. If empty, no backups are taken.
  claimName: ""
  schedule: "0 3 * * *"
  # The number of complete backups.
  keep: 7
  # A job that runs longer is stopped and fails.
  deadlineHours: 20
  resources:
    requests: { cpu: 100m }
    limits: { memory: 4Gi }

# A PodMonitor and a PrometheusRule, which need the Prometheus Operator.
alerts:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
  searchLatencyMs: 1000
  # Raise it if a consumer runs periodically, or acknowledges with a delay.
  subscriptionLagSeconds: 300
  # More than the interval of backup.schedule. This alert needs kube-state-metrics, and fires without it.
  backupAgeHours: 36
  # A little below QueryNode:GrowingBytesMax, which is a fifth of a query node's memory limit by default, up to 2 GiB.
  growingBytes: 700MiB
  # The working set includes mapped files, so it can approach the memory limit without harm. 0 omits the alert.
  workingSetBytes: 0

etcd:
  # A single member, for evaluation. In production, set this to false and list your endpoints.
  bundled: true
  endpoints: []
  image: quay.io/coreos/etcd:v3.5.18
  storage: { size: 4Gi, className: "" }
  resources:
    requests: { cpu: 100m, memory: 256Mi }

s3:
  # A single MinIO server, for evaluation. In production, set this to false and describe your store (docs/backends.md).
  bundled: true
  bucket: minimilvus
  provider: minio
  address: ""
  region: ""
  # A Secret with the keys accessKeyId and secretAccessKey. If empty, the server uses the AWS default credential chain.
  credentialsSecret: ""
  # Silo is a maintained fork of MinIO, which no longer publishes images.
  image: docker.io/pgsty/silo:RELEASE.2026-11-12T00-00-00Z
  storage: { size: 20Gi, className: "" }
  resources:
    requests: { cpu: 100m, memory: 512Mi }

# Each role also accepts:
#   image          overrides the global image, to upgrade one role at a time (docs/operating/upgrading.md)
#   settings       server settings that override the global ones
#   extraEnv       further environment variables, such as a password from a Secret
#   secretMounts   names of Secrets to mount at /etc/minimilvus/NAME, such as certificates
#   podAnnotations, nodeSelector, tolerations
# The server sizes its buffers and caches from the memory limit, and fills them. Leave out the memory request: it then equals the limit.
coordinator:
  replicas: 2
  resources:
    requests: { cpu: 100m }
    limits: { memory: 1Gi }

proxy:
  replicas: 2
  resources:
    requests: { cpu: 100m }
    limits: { memory: 2Gi }

streamingNode:
  replicas: 2
  resources:
    requests: { cpu: 100m }
    limits: { memory: 2Gi }

# Each pod caches up to 16 GiB of the bucket in an emptyDir volume, which is sized from the setting "Cache:DiskBytesMax".
queryNode:
  replicas: 2
  resources:
    requests: { cpu: 100m }
    limits: { memory: 4Gi }

dataNode:
  replicas: 2
  resources:
    requests: { cpu: 100m }
    limits: { memory: 4Gi }

logStore:
  # At least 3, or 0 to write the log directly to the bucket.
  replicas: 3
  storage: { size: 10Gi, className: "" }
  resources:
    requests: { cpu: 100m }
    limits: { memory: 1Gi }

service:
  type: ClusterIP
  annotations: {}
