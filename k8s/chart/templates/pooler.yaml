{{- with .Values.pooler }}
{{- if .enabled }}
# CloudNativePG runs this PgBouncer, and checks the logins. The setting PGHOSTADDR leads all our connections to it.
apiVersion: postgresql.cnpg.io/v1
kind: Pooler
metadata: {name: rapid-pooler, namespace: {{ .namespace }}}
spec:
  cluster: {name: {{ .cluster }}}
  type: rw
  instances: {{ .replicas }}
  serviceTemplate:
    spec: {clusterIP: {{ quote .address }}}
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
{{- end }}
{{- end }}
