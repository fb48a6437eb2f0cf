# The values of the chart that define this overlay, after those of summit.
image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
roles:
  gather: &large {resources: {requests: {memory: 6Gi}, limits: {memory: 8Gi}}}
workers: {science: *large, backlog: *large, wavefront: *large}
