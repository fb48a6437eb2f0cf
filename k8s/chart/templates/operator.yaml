{{- if .Values.operatorRoles }}
# Only the permissions that `rapid cluster` needs. A test compares them with the requests that the client makes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-observer}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets, deployments], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-operator}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  # Eviction respects the disruption budgets; deletion would not.
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [apps], resources: [deployments], verbs: [list, patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list, patch]}
  - {apiGroups: [apps], resources: [statefulsets/scale], verbs: [patch]}
{{- end }}
