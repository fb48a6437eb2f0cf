{{- $roles := deepCopy .Values.roles }}
{{- if .Values.ingest.enabled }}{{ $_ := set $roles "ingest" (merge (dict "replicas" 1) .Values.ingest) }}{{ end }}
{{- range $role, $values := $roles }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-{{ $role }}
  labels: { {{- include "rapid.labels" $ }}, app.kubernetes.io/component: {{ $role }}}
spec:
  replicas: {{ $values.replicas }}
  revisionHistoryLimit: 5
  {{- if eq $role "ingest" }}
  strategy: {type: Recreate}
  {{- end }}
  selector: {matchLabels: {app.kubernetes.io/component: {{ $role }}}}
  template:
    {{- include "rapid.pod" (dict "root" $ "role" $role "values" $values) | nindent 4 }}
{{- include "rapid.account" $role }}
{{- include "rapid.budget" (dict "name" $role) }}
{{- if has $role (list "head" "display" "ingest") }}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-{{ $role }}
  labels: {app.kubernetes.io/component: {{ $role }}}
spec:
  selector: {app.kubernetes.io/component: {{ $role }}}
  ports:
    - {name: http, port: {{ eq $role "display" | ternary 80 9090 }}, targetPort: http}
{{- end }}
{{- end }}
