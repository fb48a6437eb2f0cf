# The summit in small, on top of a site's own overlay: pinned science workers, a backlog worker, the elastic controller, TLS.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../site]
replicas:
  - {name: rapid-worker-science, count: 2}
  - {name: rapid-worker-backlog, count: 1}
configMapGenerator:
  - name: rapid-pipelines
    behavior: merge
    literals: ["sizes.txt=[{group: rapid-worker-backlog, pools: [science], min_workers: 1, max_workers: 1}]"]
components: [../k8s/components/elastic, ../k8s/components/valkey-tls]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: rapid-worker-science, namespace: rapid}
      spec:
        template:
          spec:
            containers:
              - name: rapid
                env: [{name: RAPID_PINNED, value: ordinal/2}, {name: RAPID_POOLS, value: science}]
  # All pods fit on one node.
  - target: {kind: StatefulSet, name: rapid-worker-.*}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/resources/requests, value: {cpu: 200m, memory: 512Mi}}
  - target: {kind: Deployment, name: rapid-elastic}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --policy=/site/pipelines/sizes.txt}
