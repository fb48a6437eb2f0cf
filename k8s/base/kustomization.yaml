# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
- pairs: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid}
configMapGenerator:
- name: rapid-settings
  envs: [settings.env]
resources: [objects.yaml]
