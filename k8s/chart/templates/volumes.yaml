{{- $claims := dict "calibs" .Values.volumes.calibs }}
{{- if include "rapid.hasRawsVolume" . }}{{ $_ := set $claims "raws" .Values.volumes.raws }}{{ end }}
{{- if eq .Values.settings.RAPID_PRODUCTS_URL "/products" }}{{ $_ := set $claims "products" .Values.volumes.products }}{{ end }}
{{- if .Values.ingest.enabled }}{{ $_ := set $claims "butler" .Values.ingest.volume }}{{ end }}
{{- range $name, $claim := $claims }}
{{- if not (or $claim.server $claim.claimName) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: rapid-{{ $name }}
  # The data outlive the release.
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: "Prune=false,Delete=false"}
spec:
  {{- include "rapid.claim" $claim | nindent 2 }}
{{- end }}
{{- end }}
