{{- include "rapid.account" "worker" }}
{{- range $group, $values := (include "rapid.withSingleFrame" . | fromJson).workers }}
{{- if and (not (include "rapid.closesLoop" $)) (hasKey $values "shadowReplicas") }}
{{- $values = set (deepCopy $values) "replicas" $values.shadowReplicas }}
{{- end }}
{{- $selector := printf "app.kubernetes.io/component: worker, rapid/group: %s" $group }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-worker-{{ $group }}
  labels: { {{- include "rapid.labels" $ }}, {{ $selector }}}
spec:
  {{- if not (kindIs "invalid" $values.replicas) }}
  replicas: {{ $values.replicas }}
  {{- end }}
  revisionHistoryLimit: 5
  serviceName: rapid-worker-{{ $group }}
  podManagementPolicy: Parallel
  # Most versions of Kubernetes ignore maxUnavailable, and replace one pod at a time. The controller elastic makes up for that.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0, maxUnavailable: 20%}}
  selector: {matchLabels: { {{- $selector -}} }}
  template:
    {{- include "rapid.pod" (dict "root" $ "role" "worker" "group" $group "values" $values) | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-worker-{{ $group }}
  labels: { {{- $selector -}} }
spec:
  clusterIP: None
  selector: { {{- $selector -}} }
  ports:
    - {name: http, port: 9090, targetPort: http}
{{- $budget := dict "name" (print "worker-" $group) "selector" (print "rapid/group: " $group) }}
{{- include "rapid.budget" (set $budget "maxUnavailable" $values.maxUnavailable) }}
{{- end }}
