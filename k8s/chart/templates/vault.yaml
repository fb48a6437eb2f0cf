{{- if .Values.vault.enabled }}
{{- $roles := include "rapid.valkeyUsers" . | splitList " " }}
{{- $scheme := .Values.valkey.tls | ternary "rediss" "redis" }}
{{- $options := .Values.valkey.tls | ternary "?ssl_ca_certs=/run/rapid/tls/ca.crt" "" }}
{{- $host := .Values.valkey.host }}
{{- include "rapid.vaultSecret" (dict "root" . "name" "rapid-redis" "application" $host) }}
    {{- range $roles }}
    {{ . }}: '{{ $scheme }}://rapid-{{ . }}:{{ include "rapid.entry" (printf "valkey-%s-password" .) }}@rapid-valkey{{ with $host }}.{{ . }}{{ end }}:6379/0{{ $options }}'
    {{- end }}
{{- if not $host }}
{{- include "rapid.vaultSecret" (dict "root" . "name" "rapid-valkey-passwords") }}
    {{- range $roles }}
    {{ . }}: '{{ include "rapid.entry" (printf "valkey-%s-password" .) }}'
    {{- end }}
    {{- if .Values.neighbours.enabled }}
    neighbours: '{{ include "rapid.entry" "redis-password" }}'
    {{- end }}
{{- end }}
{{- include "rapid.vaultSecret" (dict "root" . "name" "rapid-results") }}
    url: '{{ include "rapid.entry" "results-url" }}'
{{- include "rapid.vaultSecret" (dict "root" . "name" "rapid-display-token") }}
    tokens: '{{ include "rapid.entry" "display-token" }}'
{{- with .Values.telemetry }}
{{- include "rapid.vaultSecret" (dict "root" $ "name" "rapid-telemetry") }}
    setting: {{ include "rapid.jsonWithPassword" (dict "document" (merge (dict "password" "PASSWORD") .) "entry" "efd-password") }}
{{- end }}
{{- if .Values.butler.enabled }}
{{- include "rapid.vaultSecret" (dict "root" . "name" "rapid-observatory") }}
    {{- $login := empty (include "rapid.hasReadOnlyLogin" .) | ternary "butler" "read-only" }}
    pgpass: '{{ include "rapid.entry" (print $login "-postgres-credentials.txt") }}'
    aws: '{{ include "rapid.entry" (print $login "-aws-credentials.ini") }}'
    aws-publish: |
      {{ include "rapid.entry" (print $login "-aws-credentials.ini") }}
      {{- if or (not .Values.shadow) (has "rubintv" .Values.duties) }}
      {{ include "rapid.entry" "rubintv-aws-credentials.ini" }}
      {{- end }}
{{- end }}
{{- if has "pull-secret" .Values.imagePullSecrets }}
---
apiVersion: ricoberger.de/v1alpha1
kind: VaultSecret
metadata: {name: pull-secret}
spec:
  path: {{ .Values.global.vaultSecretsPath }}/pull-secret
  type: kubernetes.io/dockerconfigjson
{{- end }}
{{- end }}
