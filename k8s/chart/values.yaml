# The defaults are for a small site: one machine with two cores and 8 GB, storage in folders, and one worker.

# -- Image of all roles
image: ghcr.io/rapid-analysis/rapid:0.11.0

# -- Names of the secrets with which images are pulled
imagePullSecrets: []

# -- Name that tells this release from others in the cluster, each of which needs its own namespace. The objects outside
# that namespace, and the path in Vault, are then called rapid-INSTANCE instead of rapid.
instance: ""

# -- Whether to run beside another system, without acting on the observatory
shadow: false

# -- Duties that are taken over in shadow mode
duties: []

# -- Environment variables of all roles. A mapping is written as JSON.
settings:
  RAPID_CAMERA: LSSTCam
  RAPID_RAWS: /raws
  RAPID_PRODUCTS_URL: /products
  RAPID_CALIBS_PATH: /calibs
  RAPID_DATA: /scratch
  RAPID_METRICS_PORT: "9090"
  RAPID_LOG_FORMAT: json
  RAPID_DRAIN_S: "40"
  RAPID_OUTAGE_S: "300"
  RAPID_MIGRATE_AT_START: "false"
  NUMBA_CACHE_DIR: /cache/numba
  OMP_NUM_THREADS: "1"
  OPENBLAS_NUM_THREADS: "1"
  MPLCONFIGDIR: /tmp/matplotlib

# -- A site's own files, by name. They are mounted in /site/cameras, /site/pipelines and /site/limits.
files:
  cameras: {}
  pipelines: {}
  limits: {}

# -- User and group as which the roles run
userId: 10001

priorities:
  # -- Priority of all pods but the backlog workers. Ordinary pods have 0. In shadow mode, it is at most -1,
  # until the duty active_optics is taken over.
  current: 0
  # -- Priority of the backlog workers, which never preempt
  backlog: -10
  # -- Whether our other pods may evict pods of any application that have a lower priority. Never in shadow mode.
  preempt: false

# -- Placement of all pods. A role, a group of workers, Valkey and the pooler can each have their own.
nodeSelector: {}
affinity: {}
tolerations: []

# -- Limits of a ResourceQuota for the whole namespace, such as `requests.cpu`; there is none if it is empty
quota: {}

# -- Numbers and resources of the pods other than workers. Of two heads or two publishers, one stands by.
roles:
  head:
    replicas: 1
    resources:
      requests: {cpu: 100m, memory: 384Mi, ephemeral-storage: 100Mi}
      limits: {cpu: "2", memory: 1Gi, ephemeral-storage: 1Gi}
  gather:
    replicas: 1
    resources:
      requests: {cpu: 100m, memory: 1536Mi, ephemeral-storage: 100Mi}
      limits: {cpu: "4", memory: 4Gi, ephemeral-storage: 1Gi}
  display:
    replicas: 1
    resources:
      requests: {cpu: 100m, memory: 384Mi, ephemeral-storage: 100Mi}
      limits: {cpu: "2", memory: 1536Mi, ephemeral-storage: 1Gi}
  publish:
    replicas: 0
    resources:
      requests: {cpu: 100m, memory: 512Mi, ephemeral-storage: 200Mi}
      limits: {cpu: "2", memory: 2Gi, ephemeral-storage: 2Gi}

# -- The groups of workers. A pinned group divides the detectors among its replicas; `pinned` may be a CCD selection.
# With `shares`, it makes only that many parts, so that several replicas serve each.
# For a group that an autoscaler sizes, set `replicas` to null, so that neither Helm nor Argo CD resets its size.
# A group's optional `shadowReplicas` applies in shadow mode, until the duty active_optics is taken over.
workers:
  science:
    replicas: 1
    pools: [science, build, wavefront]
    pinned: false
    maxUnavailable: 10%
    resources:
      requests: {cpu: 500m, memory: 1536Mi, ephemeral-storage: 200Mi}
      limits: {cpu: "2", memory: 3Gi, ephemeral-storage: 6Gi}
  backlog:
    replicas: 0
    pools: [science, build]
    pinned: false
    maxUnavailable: 50%
    resources:
      requests: {cpu: "1", memory: 1536Mi, ephemeral-storage: 200Mi}
      limits: {cpu: "2", memory: 4Gi, ephemeral-storage: 6Gi}
  wavefront:
    replicas: 0
    pools: [wavefront]
    pinned: false
    maxUnavailable: 25%
    resources:
      requests: {cpu: "2", memory: 2Gi, ephemeral-storage: 200Mi}
      limits: {cpu: "4", memory: 4Gi, ephemeral-storage: 2Gi}

singleFrame:
  # -- Whether to run the observatory's single-frame pipeline beside the quick look. values-summit.yaml has its
  # `pipeline` file, its group of `workers`, defaults for `settings`, and the higher limits of the `quota`.
  enabled: false

# -- Ports at which the Kubernetes API may listen, besides 443. An upgrade, a rollback and the autoscaler elastic use it.
apiPorts: [6443, 8443, 16443]

# -- What scales the backlog workers: none, hpa, keda or elastic
autoscaler: none

# -- Maximum number of backlog workers for hpa and keda
maxBacklogWorkers: 50

# -- The policies of the autoscaler elastic, as for `rapid cluster elastic --policy`. If empty, it has its built-in ones.
scalingPolicies: []

# -- Claims for storage. Those for raws and products exist only if the settings name /raws and /products.
# To use existing storage instead, give the `server` and `path` of NFS, or a `claimName`, which takes precedence.
volumes:
  calibs: {size: 50Gi, accessMode: ReadWriteOnce}
  raws: {size: 200Gi, accessMode: ReadWriteOnce}
  products: {size: 100Gi, accessMode: ReadWriteOnce}

valkey:
  # -- Whether to run a Valkey server. Switch it off for an external one.
  enabled: true
  # -- Another release whose Valkey and logins this one uses: its namespace, which must also be its name in Vault
  host: ""
  # -- The releases that may use this Valkey: the camera of each, by its namespace
  guests: {}
  image: docker.io/valkey/valkey:9.0.6
  # -- Whether the roles connect with TLS, with the certificate in the secret rapid-valkey-tls
  tls: false
  # -- Whether the data are on a volume. Without one, Valkey leaves a lost node sooner, and the head rebuilds the data.
  persistent: true
  # -- The memory beyond which Valkey refuses new work, such as 1Gi. The default and maximum is 70 % of the pod's limit.
  maxMemory: ""
  volume: {size: 5Gi, accessMode: ReadWriteOnce}
  resources:
    requests: {cpu: 100m, memory: 128Mi, ephemeral-storage: 100Mi}
    limits: {cpu: "2", memory: 1Gi, ephemeral-storage: 1Gi}

pooler:
  # -- Whether all connections to PostgreSQL, also the Butler's, go through a PgBouncer that CloudNativePG runs for us
  enabled: false
  # -- Namespace and name of the CloudNativePG cluster, which must have all databases that the pods use
  namespace: ""
  cluster: ""
  # -- A fixed IP address for the pooler's Service. If it is empty, the pods find the Service by its name.
  address: ""
  replicas: 2
  # -- Maximum number of connections of each replica to each database
  connections: 24
  resources:
    requests: {cpu: 500m, memory: 256Mi, ephemeral-storage: 200Mi}
    limits: {cpu: "2", memory: 1Gi, ephemeral-storage: 1Gi}

scripts:
  # -- Whether observing scripts can reach Valkey. With Vault, this also adds their user, rapid-script.
  enabled: false
  # -- Their namespaces. Those with the label rapid/may-post are admitted too.
  namespaces: []

neighbours:
  # -- Whether OCPS and RubinTV can reach Valkey, without TLS, through the Service redis-service
  enabled: false
  # -- Their namespaces. Those with the label rapid/may-post are admitted too.
  namespaces: []
  # -- Other cameras for which OCPS may push requests. This deployment does not read them.
  otherCameras: []
  # -- Another namespace in which redis-service leads here. It is left alone in shadow mode.
  aliasNamespace: ""

ingest:
  # -- Whether to ingest raws into a Butler repository on a volume
  enabled: false
  image: ghcr.io/rapid-analysis/rapid-butler:0.11.0
  volume: {size: 20Gi, accessMode: ReadWriteOnce}
  resources:
    requests: {cpu: 500m, memory: 512Mi, ephemeral-storage: 100Mi}
    limits: {cpu: "2", memory: 1Gi, ephemeral-storage: 1Gi}

# -- Whether to add scrape targets and alert rules for the Prometheus operator, and a dashboard
monitoring: false

# -- Labels by which Prometheus selects those targets and rules
monitoringLabels: {}

# -- Whether to add the Kubernetes roles rapid-observer and rapid-operator
operatorRoles: true

vault:
  # -- Whether all secrets come from Vault, which needs the entries of secrets.yaml. The following sections need it.
  enabled: false

butler:
  # -- Whether workers, gathers and the publisher can use the observatory's Butler, and all roles its buckets
  enabled: false
  # -- User of the Butler's database
  databaseUser: ""
  # -- If set, pods get this user and the secrets read-only-* in shadow mode, until a duty needs to write
  readOnlyUser: ""
  # -- Shares, each with name, mountPath, either the server and path of NFS or a claimName, and optionally readOnly
  mounts: []

kafka:
  # -- Whether to create a Kafka user with SCRAM-SHA-512, as which heads read the announcements of raws and visits
  enabled: false
  # -- Namespace and name of the Strimzi cluster
  namespace: sasquatch
  cluster: sasquatch
  servers: sasquatch-kafka-bootstrap.sasquatch:9092
  schemas: http://sasquatch-schema-registry.sasquatch:8081
  topics: {notifications: [], visits: [], canceled: []}

# -- The setting RAPID_TELEMETRY without its password, which comes from Vault
telemetry: {}

gafaelfawr:
  # -- Whether to offer the display at global.host, behind Gafaelfawr
  enabled: false
  path: /rapid
  # -- Scope that is needed to view
  viewScope: "read:image"
  # -- Scope that is also needed to make changes
  steerScope: "exec:admin"

# Argo CD sets these under Phalanx.
global:
  host: null
  baseUrl: null
  vaultSecretsPath: null
