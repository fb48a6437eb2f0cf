{{- if .Values.monitoring }}
{{- $labels := empty .Values.monitoringLabels | ternary dict (dict "labels" .Values.monitoringLabels) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ merge (dict "name" "rapid") $labels | toJson }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/part-of: rapid}
    matchExpressions: [{key: app.kubernetes.io/component, operator: NotIn, values: [display]}]
  podMetricsEndpoints:
    - {port: http, path: /metrics, interval: 15s}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ merge (dict "name" "rapid-display") $labels | toJson }}
spec:
  selector: {matchLabels: {app.kubernetes.io/component: display}}
  endpoints:
    - {port: http, path: /metrics, interval: 15s}
---
{{ merge (.Files.Get "files/alerts.yaml" | fromYaml) (dict "metadata" $labels) | toYaml }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rapid-dashboard
  labels: {grafana_dashboard: "1"}
data:
  rapid.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
