# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [alerts.yaml, objects.yaml]
configMapGenerator:
- name: rapid-dashboard
  files: [rapid.json=dashboard.json]
  options:
    labels: {grafana_dashboard: '1'}
    disableNameSuffixHash: true
