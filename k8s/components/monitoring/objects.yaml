# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: rapid}
spec:
  selector:
    matchLabels: {app.kubernetes.io/part-of: rapid}
    matchExpressions:
    - key: app.kubernetes.io/component
      operator: NotIn
      values: [display]
  podMetricsEndpoints:
  - {port: http, path: /metrics, interval: 15s}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: rapid-display}
spec:
  selector:
    matchLabels: {app.kubernetes.io/component: display}
  endpoints:
  - {port: http, path: /metrics, interval: 15s}
