# The values of the chart that define this overlay, after those of single-node.
ingest: {enabled: true}
