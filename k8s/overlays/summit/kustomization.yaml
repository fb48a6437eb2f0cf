# The summit: 189 science CCDs of LSSTCam at 34 s, raws and products in the summit's object store.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rapid
resources: [../../base]
components:
  - ../../components/valkey
  - ../../components/monitoring
  - ../../components/elastic
  - ../../components/operator
  - ../../components/neighbours
  - ../../components/valkey-tls  # last: it changes the pods of the others
configMapGenerator:
  - name: rapid-settings
    behavior: merge
    literals:
      - RAPID_PUBLISH_RUBINTV=s3://rubintv
replicas:
  - {name: rapid-publish, count: 1}
