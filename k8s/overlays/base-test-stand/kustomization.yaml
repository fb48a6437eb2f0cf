# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid-test
resources: [../../base, objects.yaml]
components: [../../components/monitoring]
configMapGenerator:
- name: rapid-settings
  behavior: merge
  literals: [RAPID_CAMERA=LSSTComCam, 'RAPID_PRODUCTS_URL=s3://base-rapid-products/LSSTComCam', 'RAPID_RAWS=s3://base-raws/LSSTComCam',
    'RAPID_HOSTS=rapid-display,rapid-display.rapid-test,rapid-display.rapid-test.svc,rapid-display.rapid-test.svc.cluster.local']
patches:
- target: {kind: Deployment, name: rapid-display}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-display}
    spec:
      replicas: 1
      template:
        spec:
          containers:
          - name: rapid
            resources:
              requests: {memory: 384Mi}
- target: {kind: StatefulSet, name: rapid-worker-backlog}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-backlog}
    spec: {replicas: 1}
- target: {kind: StatefulSet, name: rapid-worker-science}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-science}
    spec:
      replicas: 5
      template:
        spec:
          containers:
          - name: rapid
            env:
            - {name: RAPID_PINNED, value: ordinal/5}
- target: {kind: StatefulSet, name: rapid-worker-wavefront}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-wavefront}
    spec: {replicas: 1}
