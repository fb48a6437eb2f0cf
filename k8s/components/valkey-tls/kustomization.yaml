# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: ConfigMap, name: rapid-valkey-settings}
  patch: |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: rapid-valkey-settings}
    data:
      valkey.conf: |
        port 0
        tls-port 6379
        tls-cert-file /run/tls/tls.crt
        tls-key-file /run/tls/tls.key
        tls-ca-cert-file /run/tls/ca.crt
        tls-auth-clients no
        dir /data
        aclfile /run/valkey/users.acl
        appendonly yes
        appendfsync everysec
        aof-load-truncated yes
        save ""
        maxmemory 716mb
        maxmemory-policy noeviction
        notify-keyspace-events K$
- target: {kind: Deployment, name: rapid-elastic}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-elastic}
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
- target: {kind: Deployment, name: rapid-ingest}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: rapid-ingest}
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
- target: {kind: StatefulSet, name: rapid-valkey}
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: rapid-valkey}
    spec:
      template:
        spec:
          containers:
          - name: valkey
            volumeMounts:
            - {name: tls, mountPath: /run/tls, readOnly: true}
          volumes:
          - name: tls
            secret: {secretName: rapid-valkey-tls}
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
