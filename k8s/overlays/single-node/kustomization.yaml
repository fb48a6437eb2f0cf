# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../../base, objects.yaml]
configMapGenerator:
- name: rapid-settings
  behavior: merge
  literals: [RAPID_PRODUCTS_URL=/products, RAPID_RAWS=/raws]
patches:
- target: {kind: PersistentVolumeClaim, name: rapid-calibs}
  patch: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: rapid-calibs}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 50Gi}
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
            volumeMounts:
            - {name: raws, mountPath: /raws, readOnly: true}
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
          - name: raws
            persistentVolumeClaim: {claimName: rapid-raws}
- target: {kind: Deployment, name: rapid-gather}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-gather}
    spec:
      replicas: 1
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
- target: {kind: Deployment, name: rapid-head}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-head}
    spec:
      replicas: 1
      template:
        spec:
          initContainers:
          - name: migrate
            volumeMounts:
            - {name: products, mountPath: /products}
          containers:
          - name: rapid
            volumeMounts:
            - {name: raws, mountPath: /raws, readOnly: true}
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
          - name: raws
            persistentVolumeClaim: {claimName: rapid-raws}
- target: {kind: Deployment, name: rapid-publish}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-publish}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: raws, mountPath: /raws, readOnly: true}
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
          - name: raws
            persistentVolumeClaim: {claimName: rapid-raws}
- target: {kind: Deployment, name: rapid-rollback-0019-2}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-rollback-0019-2}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
- target: {kind: StatefulSet, name: rapid-worker-backlog}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-backlog}
    spec:
      replicas: 1
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: raws, mountPath: /raws, readOnly: true}
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
          - name: raws
            persistentVolumeClaim: {claimName: rapid-raws}
- target: {kind: StatefulSet, name: rapid-worker-science}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-science}
    spec:
      replicas: 2
      template:
        spec:
          containers:
          - name: rapid
            env:
            - {name: RAPID_PINNED, value: ''}
            volumeMounts:
            - {name: raws, mountPath: /raws, readOnly: true}
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
          - name: raws
            persistentVolumeClaim: {claimName: rapid-raws}
- target: {kind: StatefulSet, name: rapid-worker-wavefront}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-wavefront}
    spec:
      replicas: 1
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: raws, mountPath: /raws, readOnly: true}
            - {name: products, mountPath: /products}
          volumes:
          - name: products
            persistentVolumeClaim: {claimName: rapid-products}
          - name: raws
            persistentVolumeClaim: {claimName: rapid-raws}
