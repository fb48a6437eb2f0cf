# Scale the worker groups with our own controller, by the predicted finish time, the cadence and the backlog's age.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [controller.yaml]
images:
  - {name: rapid, newName: ghcr.io/rapid-analysis/rapid, newTag: 0.4.0}
