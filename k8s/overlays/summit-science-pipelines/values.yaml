# The values with which the chart in k8s/chart gives the same objects as this overlay, after those of summit.
image: ghcr.io/rapid-analysis/rapid-stack:0.4.0
roles:
  gather: &large {resources: {requests: {memory: 6Gi}, limits: {memory: 8Gi}}}
workers: {science: *large, backlog: *large, wavefront: *large}
