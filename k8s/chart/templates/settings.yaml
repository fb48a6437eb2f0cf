apiVersion: v1
kind: ConfigMap
metadata: {name: rapid-settings}
data:
  {{- include "rapid.settings" . | indent 2 }}
{{- range $kind, $files := (include "rapid.withSingleFrame" . | fromJson).files }}
{{- if $files }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rapid-{{ $kind }}}
data:
  {{- toYaml $files | nindent 2 }}
{{- end }}
{{- end }}
