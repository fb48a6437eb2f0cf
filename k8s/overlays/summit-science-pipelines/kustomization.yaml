# The summit, with the roles inside the LSST Science Pipelines. Build the image from k8s/stack.Dockerfile.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../summit]
images:
  - {name: ghcr.io/rapid-analysis/rapid, newName: ghcr.io/rapid-analysis/rapid-stack}
patches:
  - path: memory.yaml
    target: {kind: StatefulSet, name: rapid-worker-.*}
  - path: memory.yaml
    target: {kind: Deployment, name: rapid-gather}
