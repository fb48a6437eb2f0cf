# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../summit]
patches:
- target: {kind: Deployment, name: rapid-elastic}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-elastic}
    spec:
      template:
        spec:
          containers:
          - {name: rapid, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
- target: {kind: Deployment, name: rapid-display}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-display}
    spec:
      template:
        spec:
          initContainers:
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - {name: rapid, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
- target: {kind: Deployment, name: rapid-gather}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-gather}
    spec:
      template:
        spec:
          initContainers:
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - name: rapid
            image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
            resources:
              limits: {memory: 8Gi}
              requests: {memory: 6Gi}
- target: {kind: Deployment, name: rapid-head}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-head}
    spec:
      template:
        spec:
          initContainers:
          - {name: migrate, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - {name: rapid, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
- target: {kind: Deployment, name: rapid-publish}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-publish}
    spec:
      template:
        spec:
          initContainers:
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - {name: rapid, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
- target: {kind: Deployment, name: rapid-rollback-0019-2}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-rollback-0019-2}
    spec:
      template:
        spec:
          containers:
          - {name: rapid, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
- target: {kind: StatefulSet, name: rapid-worker-backlog}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-backlog}
    spec:
      template:
        spec:
          initContainers:
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - name: rapid
            image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
            resources:
              limits: {memory: 8Gi}
              requests: {memory: 6Gi}
- target: {kind: StatefulSet, name: rapid-worker-science}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-science}
    spec:
      template:
        spec:
          initContainers:
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - name: rapid
            image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
            resources:
              limits: {memory: 8Gi}
              requests: {memory: 6Gi}
- target: {kind: StatefulSet, name: rapid-worker-wavefront}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-wavefront}
    spec:
      template:
        spec:
          initContainers:
          - {name: kernels, image: 'ghcr.io/rapid-analysis/rapid-stack:0.11.0'}
          containers:
          - name: rapid
            image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
            resources:
              limits: {memory: 8Gi}
              requests: {memory: 6Gi}
