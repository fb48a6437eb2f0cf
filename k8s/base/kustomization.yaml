apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid}
    includeSelectors: false
    includeTemplates: true
resources:
  - accounts.yaml
  - priorities.yaml
  - volumes.yaml
  - head.yaml
  - gather.yaml
  - display.yaml
  - publish.yaml
  - worker-science.yaml
  - worker-backlog.yaml
  - worker-wavefront.yaml
  - budgets.yaml
  - network.yaml
configMapGenerator:
  - name: rapid-settings
    envs: [settings.env]
patches:
  - path: every-pod.yaml
    target: {kind: Deployment}
  - path: every-pod.yaml
    target: {kind: StatefulSet}
  # A display stays in its Service during an outage of a store, because its pages report the outage.
  - target: {kind: Deployment, name: rapid-display}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/httpGet/path, value: /healthz}
images:
  - name: rapid
    newName: ghcr.io/rapid-analysis/rapid
    newTag: 0.4.0
