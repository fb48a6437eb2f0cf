{{- /* Helm can see the cluster, and so refuses an upgrade that could not finish before it has changed anything. */}}
{{- $formats := .Files.Get "files/formats.txt" | trim }}
{{- $wanted := dict "rapid-ingest" .Values.ingest }}
{{- range $role, $values := .Values.roles }}{{ $_ := set $wanted (print "rapid-" $role) $values }}{{ end }}
{{- range $group, $values := (include "rapid.withSingleFrame" . | fromJson).workers }}{{ $_ := set $wanted (print "rapid-worker-" $group) $values }}{{ end }}
{{- range $kind := list "Deployment" "StatefulSet" }}
{{- range (lookup "apps/v1" $kind $.Release.Namespace "").items }}
{{- $name := .metadata.name }}
{{- $found := dig "rapid/formats" $formats (.spec.template.metadata.labels | default dict) }}
{{- if and (ne $found $formats) (gt (int .spec.replicas) 0) }}
{{- $image := (first .spec.template.spec.containers).image }}
{{- if hasKey $wanted $name }}
{{- if eq $image ((get $wanted $name).image | default $.Values.image) }}
{{- fail (printf "%s %s would keep the image %s of another version; give it this version's image" $kind $name $image) }}
{{- end }}
{{- else if ne (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name }}
{{- fail (printf "%s %s is of another version, and not a part of this release; delete it, or scale it to 0" $kind $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
# When a format of the stores changes, the init container of a new head stops the pods of the older version.
# The head itself has no token for these permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-upgrade}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch, deletecollection]}
  - {apiGroups: [apps], resources: [statefulsets, deployments], verbs: [list]}
  - {apiGroups: [apps], resources: [replicasets, deployments], verbs: [deletecollection]}
  # While an upgrade is blocked, the partition of a group keeps its older workers at work.
  - {apiGroups: [apps], resources: [statefulsets], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rapid-upgrade}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rapid-upgrade}
subjects: [{kind: ServiceAccount, name: rapid-head, namespace: {{ .Release.Namespace }}}]
