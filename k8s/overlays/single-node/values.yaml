# The values of the chart that define this overlay.
roles:
  head: {resources: {requests: {cpu: 250m}}}
  gather: {resources: {requests: {cpu: "1"}}}
  display: {resources: {requests: {cpu: 250m}}}
  publish: {resources: {requests: {cpu: 250m}}}
workers:
  science:
    replicas: 2
    pools: [science]
    resources: {requests: {cpu: "1"}, limits: {ephemeral-storage: 2Gi}}
  backlog: {replicas: 1}
  wavefront: {replicas: 1}
autoscaler: hpa
valkey: {resources: {requests: {cpu: 500m}}}
