{{- if eq .Values.autoscaler "hpa" }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: rapid-worker-backlog}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: rapid-worker-backlog}
  minReplicas: 1
  maxReplicas: {{ .Values.maxBacklogWorkers }}
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}
  behavior:
    scaleUp:
      policies: [{type: Pods, value: 8, periodSeconds: 30}]
    scaleDown:
      stabilizationWindowSeconds: 300
      policies: [{type: Percent, value: 50, periodSeconds: 60}]
{{- else if eq .Values.autoscaler "keda" }}
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: rapid-worker-backlog}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: rapid-worker-backlog}
  minReplicaCount: 1
  maxReplicaCount: {{ .Values.maxBacklogWorkers }}
  pollingInterval: 15
  cooldownPeriod: 300
  # If Prometheus is unavailable, run the usual number of workers.
  fallback: {failureThreshold: 4, replicas: 4}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleDown:
          stabilizationWindowSeconds: 300
          policies: [{type: Percent, value: 50, periodSeconds: 60}]
  triggers:
    - type: prometheus
      metricType: AverageValue  # the fallback needs it
      metadata:
        serverAddress: http://prometheus-operated.monitoring:9090
        # Both heads report the same queue lengths. The target of 60 jobs per worker is about 20 s of work.
        # The second term makes an empty queue 0. If no head is scraped, the result is empty and the fallback applies.
        query: >-
          max(sum by (pod) (rapid_queue_jobs{namespace="{{ .Release.Namespace }}", class="backlog", pool=~"science|build"}))
          or 0 * max(up{namespace="{{ .Release.Namespace }}", pod=~"rapid-head-.*"} == 1)
        ignoreNullValues: "false"
        threshold: "60"
        activationThreshold: "0"
{{- end }}
