# When a format of the stores changes, the init container of a new head stops the pods of the older version.
# The head itself has no token for these permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-upgrade}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch, deletecollection]}
  - {apiGroups: [apps], resources: [statefulsets, deployments], verbs: [list]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [deletecollection]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rapid-upgrade}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rapid-upgrade}
subjects: [{kind: ServiceAccount, name: rapid-head, namespace: {{ .Release.Namespace }}}]
