# The values that define the base, after those of the overlays single-node and summit. Components add what is off here.
settings: {RAPID_PUBLISH_RUBINTV: null, RAPID_OLDEST_NIGHT: null}
roles:
  publish: {replicas: 0}
autoscaler: none
valkey: {enabled: false, tls: false}
neighbours: {enabled: false}
monitoring: false
operatorRoles: false
