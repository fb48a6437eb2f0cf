# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: rapid-worker-backlog}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: rapid-worker-backlog}
  minReplicaCount: 1
  maxReplicaCount: 50
  pollingInterval: 15
  cooldownPeriod: 300
  fallback: {failureThreshold: 4, replicas: 4}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleDown:
          stabilizationWindowSeconds: 300
          policies:
          - {type: Percent, value: 50, periodSeconds: 60}
  triggers:
  - type: prometheus
    metricType: AverageValue
    metadata: {serverAddress: 'http://prometheus-operated.monitoring:9090', query: 'max(sum by (pod) (rapid_queue_jobs{namespace="rapid",
        class="backlog", pool=~"science|build"})) or 0 * max(up{namespace="rapid", pod=~"rapid-head-.*"} == 1)', ignoreNullValues: 'false',
      threshold: '60', activationThreshold: '0'}
