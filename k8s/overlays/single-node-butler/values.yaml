# The values with which the chart in k8s/chart gives the same objects as this overlay, after those of single-node.
ingest: {enabled: true}
