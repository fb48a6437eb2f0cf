{{- range $kind, $work := dict "current" "the newest exposure" "backlog" "older exposures and calib builds" }}
{{- $class := include "rapid.priority" (dict "root" $ "kind" $kind) | fromJson }}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: {{ $class.name }}}
value: {{ int $class.value }}
preemptionPolicy: {{ $class.policy }}
description: Work of Rapid Analysis on {{ $work }}.
{{- end }}
{{- with (include "rapid.withSingleFrame" . | fromJson).quota }}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: rapid}
spec:
  hard: {{ toJson . }}
{{- end }}
