{{- if and .Values.neighbours.enabled (not .Values.valkey.host) }}
# OCPS and RubinTV connect to this name, with a password alone and without TLS.
apiVersion: v1
kind: Service
metadata: {name: redis-service}
spec:
  selector: { {{- include "rapid.valkeySelector" . -}} }
  ports:
    - {name: redis, port: 6379, targetPort: {{ .Values.valkey.tls | ternary "plain" "redis" }}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-neighbours}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/component: valkey}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector: {matchLabels: {rapid/may-post: "true"}}
        {{- range .Values.neighbours.namespaces }}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}}
        {{- end }}
      ports: [{protocol: TCP, port: {{ .Values.valkey.tls | ternary 6380 6379 }}}]
{{- $alias := .Values.neighbours.aliasNamespace }}
{{- if and $alias (ne $alias .Release.Namespace) (not .Values.shadow) }}
---
# This replaces the Service of the system that we have taken over from.
apiVersion: v1
kind: Service
metadata: {name: redis-service, namespace: {{ $alias }}}
spec:
  type: ExternalName
  externalName: redis-service.{{ .Release.Namespace }}.svc.cluster.local
{{- end }}
{{- if and .Values.shadow (eq $alias .Release.Namespace) }}
{{- fail (printf "in shadow mode, install in another namespace than %s, whose redis-service is in use" $alias) }}
{{- end }}
{{- end }}
