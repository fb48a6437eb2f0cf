# The values of the chart that define this overlay, after those of single-node.
settings:
  RAPID_RAWS: s3://rubin-summit-raws/LSSTCam
  RAPID_PRODUCTS_URL: s3://rubin-rapid-products/LSSTCam
  RAPID_PUBLISH_RUBINTV: s3://rubintv
  RAPID_OLDEST_NIGHT: current
roles:
  head: {replicas: 2}
  gather: {replicas: 2}
  display: {replicas: 2, resources: {requests: {memory: 768Mi}}}
  publish: {replicas: 1}
workers:
  science: {replicas: 27, pinned: true}
  backlog: {replicas: 4}
  wavefront: {replicas: 8}
autoscaler: elastic
volumes:
  calibs: {size: 500Gi, accessMode: ReadWriteMany}
valkey: {tls: true, resources: {requests: {memory: 384Mi}}}
neighbours: {enabled: true}
monitoring: true
