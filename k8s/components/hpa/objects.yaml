# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: rapid-worker-backlog}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: rapid-worker-backlog}
  minReplicas: 1
  maxReplicas: 50
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 70}
  behavior:
    scaleUp:
      policies:
      - {type: Pods, value: 8, periodSeconds: 30}
    scaleDown:
      stabilizationWindowSeconds: 300
      policies:
      - {type: Percent, value: 50, periodSeconds: 60}
