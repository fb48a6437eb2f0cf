# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../single-node, objects.yaml]
