# Beside Valkey's port with TLS, open one without it for OCPS and RubinTV. Use it only together with valkey-tls, and make
# the secret rapid-valkey-users with `rapid acl --neighbours`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [service.yaml]
patches:
  - target: {kind: StatefulSet, name: rapid-valkey}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args, value: [--port, "6380"]}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: plain, containerPort: 6380}}
