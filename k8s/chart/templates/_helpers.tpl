{{/* The labels of all our pods but Valkey's. The network policies select them. */}}
{{- define "rapid.labels" -}}
app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid
{{- end }}

{{/* The settings that all roles share. */}}
{{- define "rapid.settings" -}}
{{- range $name, $value := .Values.settings }}
{{- if not (kindIs "invalid" $value) }}
{{ $name }}: {{ kindIs "string" $value | ternary $value (toRawJson $value) | quote }}
{{- end }}
{{- end }}
{{- if .Values.shadow }}
RAPID_SHADOW: "true"
RAPID_DUTIES: {{ join "," .Values.duties | quote }}
{{- end }}
{{- if and .Values.gafaelfawr.enabled (not .Values.settings.RAPID_PUBLISH_DISPLAY_URL) }}
RAPID_PUBLISH_DISPLAY_URL: https://{{ .Values.global.host }}{{ .Values.gafaelfawr.path }}
{{- end }}
{{- end }}

{{- define "rapid.claim" -}}
accessModes: [{{ .accessMode }}]
resources: {requests: {storage: {{ .size }}}}
{{- with .storageClass }}
storageClassName: {{ . }}
{{- end }}
{{- end }}

{{- define "rapid.locked" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, runAsNonRoot: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* The fields that every pod has. The pods of an unreachable node are rescheduled after half a minute. */}}
{{- define "rapid.everyPod" -}}
enableServiceLinks: false
tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Do not use minAvailable: with a single replica, it would prevent every drain. */}}
{{- define "rapid.budget" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-{{ .name }}}
spec:
  maxUnavailable: {{ .maxUnavailable | default 1 }}
  selector: {matchLabels: { {{- .selector | default (printf "app.kubernetes.io/component: %s" .name) -}} }}
{{- end }}

{{- define "rapid.account" }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-{{ . }}}
automountServiceAccountToken: false
{{- end }}

{{/* An expression of the Vault Secrets Operator for an entry of secrets.yaml. */}}
{{- define "rapid.entry" -}}
{% index .Secrets "{{ . }}" %}
{{- end }}

{{/* JSON in which the Vault Secrets Operator replaces the value "PASSWORD" with an entry. */}}
{{- define "rapid.jsonWithPassword" -}}
{{ toRawJson .document | replace `"PASSWORD"` (printf `{%% index .Secrets %q | toJson %%}` .entry) | quote }}
{{- end }}

{{- define "rapid.vaultSecret" }}
---
apiVersion: ricoberger.de/v1alpha1
kind: VaultSecret
metadata:
  name: {{ .name }}
  {{- with .namespace }}
  namespace: {{ . }}
  {{- end }}
spec:
  path: {{ .root.Values.global.vaultSecretsPath }}/{{ .root.Chart.Name }}
  type: Opaque
  templates:
{{- end }}
