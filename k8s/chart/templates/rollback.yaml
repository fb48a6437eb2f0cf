{{- /* An earlier release cannot read the stores after a migration. This pod takes them back if its manifests return. */}}
{{- $formats := .Files.Get "files/formats.txt" | trim }}
{{- $selector := dict "app.kubernetes.io/component" "rollback" "rapid/follows" $formats }}
{{- $labels := merge (include "rapid.labels" . | printf "{%s}" | fromYaml) $selector }}
{{- /* Argo CD leaves these objects when it rolls back, and deletes them with the application. */}}
{{- $kept := dict "argocd.argoproj.io/sync-options" "Prune=false" "argocd.argoproj.io/compare-options" "IgnoreExtraneous" }}
{{- /* Helm would keep them even after `helm uninstall`, so they belong to an account that every version has. */}}
{{- /* A first installation does not find that account, and has no version to go back to. Argo CD looks nothing up. */}}
{{- $owners := list }}
{{- with (lookup "v1" "ServiceAccount" .Release.Namespace "rapid-head").metadata }}
{{- $_ := set $kept "helm.sh/resource-policy" "keep" }}
{{- $owners = list (dict "apiVersion" "v1" "kind" "ServiceAccount" "name" .name "uid" .uid) }}
{{- end }}
{{- /* It has the account, the image and the mounts with which a head migrates, and the probes of a head. */}}
{{- $pod := (include "rapid.pod" (dict "root" . "role" "head" "values" .Values.roles.head) | fromYaml).spec }}
{{- $container := merge (first $pod.initContainers) (pick (first $pod.containers) "ports" "startupProbe" "livenessProbe" "readinessProbe") }}
{{- $resources := dict "requests" (dict "cpu" "50m" "memory" "128Mi") "limits" $container.resources.limits }}
{{- $container = merge (dict "name" "rapid" "args" (list "migrate" "--follow-rollbacks") "resources" $resources) (omit $container "resources") }}
{{- $mounted := list }}
{{- range $container.volumeMounts }}{{ $mounted = append $mounted .name }}{{ end }}
{{- $volumes := list }}
{{- range $pod.volumes }}{{ if has .name $mounted }}{{ $volumes = append $volumes . }}{{ end }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-rollback-{{ $formats }}
  labels: {{ toJson $labels }}
  annotations: {{ toJson $kept }}
  {{- with $owners }}
  ownerReferences: {{ toJson . }}
  {{- end }}
spec:
  replicas: 1
  revisionHistoryLimit: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {{ toJson $selector }}}
  template:
    metadata:
      labels: {{ toJson $labels }}
    spec:
      {{- merge (dict "containers" (list $container) "volumes" $volumes) (omit $pod "initContainers" "containers" "volumes" "topologySpreadConstraints") | toYaml | nindent 6 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rapid-rollback
  annotations: {{ toJson $kept }}
  {{- with $owners }}
  ownerReferences: {{ toJson . }}
  {{- end }}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/component: rollback}}
  policyTypes: [Egress]
  egress:
    - ports:
        {{- range .Values.apiPorts }}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
{{- include "rapid.budget" (dict "name" "rollback") }}
