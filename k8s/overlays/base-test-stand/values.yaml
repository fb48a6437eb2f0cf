# The values of the chart that define this overlay, after those of single-node.
settings:
  RAPID_CAMERA: LSSTComCam
  RAPID_RAWS: s3://base-raws/LSSTComCam
  RAPID_PRODUCTS_URL: s3://base-rapid-products/LSSTComCam
roles:
  head: {replicas: 2}
  gather: {replicas: 2}
workers:
  science: {replicas: 5, pinned: true}
autoscaler: keda
volumes:
  calibs: {size: 500Gi, accessMode: ReadWriteMany}
valkey: {enabled: false}
monitoring: true
