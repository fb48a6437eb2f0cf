# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../../base, objects.yaml]
components: [../../components/monitoring]
configMapGenerator:
- name: rapid-settings
  behavior: merge
  literals: [RAPID_OLDEST_NIGHT=current, 'RAPID_PUBLISH_RUBINTV=s3://rubintv']
patches:
- target: {kind: Deployment, name: rapid-display}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-display}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
- target: {kind: Deployment, name: rapid-gather}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-gather}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
- target: {kind: Deployment, name: rapid-head}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-head}
    spec:
      template:
        spec:
          initContainers:
          - name: migrate
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
- target: {kind: Deployment, name: rapid-publish}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-publish}
    spec:
      replicas: 1
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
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
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              items:
              - {key: ca.crt, path: ca.crt}
              secretName: rapid-valkey-tls
- target: {kind: StatefulSet, name: rapid-worker-backlog}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-backlog}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
- target: {kind: StatefulSet, name: rapid-worker-science}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-science}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
- target: {kind: StatefulSet, name: rapid-worker-wavefront}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-worker-wavefront}
    spec:
      template:
        spec:
          containers:
          - name: rapid
            volumeMounts:
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
          volumes:
          - name: tls
            secret:
              secretName: rapid-valkey-tls
              items:
              - {key: ca.crt, path: ca.crt}
