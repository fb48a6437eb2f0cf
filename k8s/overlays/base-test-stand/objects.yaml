# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-observer}
rules:
- apiGroups: ['']
  resources: [pods]
  verbs: [list]
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-operator}
rules:
- apiGroups: ['']
  resources: [pods]
  verbs: [list, watch]
- apiGroups: ['']
  resources: [pods/eviction]
  verbs: [create]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [list, patch]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [list, patch]
- apiGroups: [apps]
  resources: [statefulsets/scale]
  verbs: [patch]
---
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
    metadata: {serverAddress: 'http://prometheus-operated.monitoring:9090', query: 'max(sum by (pod) (rapid_queue_jobs{namespace="rapid-test",
        class="backlog", pool=~"science|build"})) or 0 * max(up{namespace="rapid-test", pod=~"rapid-head-.*"} == 1)',
      ignoreNullValues: 'false', threshold: '60', activationThreshold: '0'}
