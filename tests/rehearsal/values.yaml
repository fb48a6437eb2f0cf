# What the rehearsal changes in values-summit.yaml, apart from the camera's size and the addresses of the neighbours.

# Our fit takes the place of ts_wep, which needs the image with the Science Pipelines and CCDs of full size.
files:
  pipelines:
    wavefront.yaml: |
      pipelines:
        - name: wavefront_fam
          version: "1"
          description: Our fit of a full-array pair, on the science workers as at the summit.
          pool: science
          urgent: true
          time_limit_s: 300
          steps: [{payload: isr}, {payload: wavefront, config: {n_donuts: 1}}]

# These services do not take part.
settings:
  RAPID_PUBLISH_SASQUATCH: null
  RAPID_EXPOSURE_LOG: null
  RAPID_IMPORT_CALIBS: null
  AWS_EC2_METADATA_DISABLED: "true"
telemetry: null
kafka: {schemas: ""}

# All pods fit on one node with two cores.
roles:
  head: {replicas: 1, resources: &little {requests: {cpu: 100m, memory: 256Mi}}}
  gather: {replicas: 1, resources: *little}
  display: {replicas: 1, resources: *little}
  publish: {replicas: 1, resources: *little}
workers:
  science: {replicas: 1, shadowReplicas: 1, resources: *little}
  backlog: {replicas: 1, resources: *little}
  wavefront: {replicas: 1, shadowReplicas: 1, resources: *little}
  guider: {replicas: 0, shadowReplicas: 0}
valkey: {resources: *little}
scalingPolicies:
  - {group: rapid-worker-backlog, pools: [science, build], min_workers: 1, max_workers: 1}
