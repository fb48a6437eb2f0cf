{{- with .Values.pooler }}
{{- if .enabled }}
{{- $prefix := include "rapid.name" $ }}
# CloudNativePG runs this PgBouncer, and checks the logins. The setting RAPID_POOLER_HOST leads all our connections to it.
apiVersion: postgresql.cnpg.io/v1
kind: Pooler
metadata: {name: {{ $prefix }}-pooler, namespace: {{ .namespace }}}
spec:
  cluster: {name: {{ .cluster }}}
  type: rw
  instances: {{ .replicas }}
  {{- with .address }}
  serviceTemplate:
    spec: {clusterIP: {{ quote . }}}
  {{- end }}
  template:
    spec:
      {{- include "rapid.scheduling" (dict "root" $ "values" .) | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {cnpg.io/poolerName: {{ $prefix }}-pooler}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - {name: pgbouncer, resources: {{ toJson .resources }}}
  pgbouncer:
    poolMode: transaction
    parameters:
      max_client_conn: "4000"
      default_pool_size: {{ quote .connections }}
      max_db_connections: {{ quote .connections }}
      # A client on a lost node gives up its connection and its locks after about ten seconds.
      tcp_keepidle: "4"
      tcp_keepintvl: "2"
      tcp_keepcnt: "3"
      tcp_user_timeout: "10000"
{{- include "rapid.budget" (dict "name" "pooler" "namespace" .namespace "selector" (printf "cnpg.io/poolerName: %s-pooler" $prefix) "prefix" $prefix) }}
{{- end }}
{{- end }}
