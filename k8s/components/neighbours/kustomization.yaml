# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [objects.yaml]
patches:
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
            args: [--appendonly, 'no', --save, '5', '1', --port, '6380']
            ports:
            - {name: plain, containerPort: 6380}
