{{- if .Values.monitoring }}
{{- $labels := empty .Values.monitoringLabels | ternary dict (dict "labels" .Values.monitoringLabels) }}
{{- $alerts := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- $dashboard := .Files.Get "files/dashboard.json" }}
{{- /* Among several releases, the healthy one must not hide the failure of another. */}}
{{- if or .Values.instance .Values.valkey.guests }}
{{- range $alerts.spec.groups }}
{{- range .rules }}
{{- $_ := set . "expr" (include "rapid.ownQuery" (dict "root" $ "query" .expr)) }}
{{- $_ := set .labels "namespace" $.Release.Namespace }}
{{- end }}
{{- end }}
{{- $parsed := fromJson $dashboard }}
{{- range $parsed.panels }}
{{- range .targets }}{{ $_ := set . "expr" (include "rapid.ownQuery" (dict "root" $ "query" .expr)) }}{{ end }}
{{- end }}
{{- with .Values.instance }}
{{- $_ := set $parsed "uid" (print $parsed.uid "-" .) }}
{{- $_ := set $parsed "title" (printf "%s (%s)" $parsed.title .) }}
{{- end }}
{{- $dashboard = toJson $parsed }}
{{- end }}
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
{{ merge $alerts (dict "metadata" $labels) | toYaml }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rapid-dashboard
  labels: {grafana_dashboard: "1"}
data:
  {{ include "rapid.name" . }}.json: {{ toJson $dashboard }}
{{- end }}
