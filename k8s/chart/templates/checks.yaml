{{- /* The rules between values that the schema cannot express. */}}
{{- with .Values }}
{{- range $name, $isUsed := dict "butler" .butler.enabled "kafka" .kafka.enabled "telemetry" .telemetry }}
{{- if and $isUsed (not $.Values.vault.enabled) }}
{{- fail (printf "%s needs vault.enabled, because its secrets come from Vault" $name) }}
{{- end }}
{{- end }}
{{- if and .vault.enabled (not .global.vaultSecretsPath) }}
{{- fail "global.vaultSecretsPath must be set" }}
{{- end }}
{{- if and (or .vault.enabled .neighbours.enabled .valkey.tls) (not .valkey.enabled) }}
{{- fail "vault.enabled, neighbours.enabled and valkey.tls need valkey.enabled" }}
{{- end }}
{{- if and .gafaelfawr.enabled (not .global.host) }}
{{- fail "global.host must be set" }}
{{- end }}
{{- if eq .gafaelfawr.viewScope .gafaelfawr.steerScope }}
{{- fail "gafaelfawr.steerScope must differ from viewScope, or every viewer could make changes" }}
{{- end }}
{{- if gt (int .priorities.backlog) (int .priorities.current) }}
{{- fail "priorities.backlog must not be above priorities.current" }}
{{- end }}
{{- if and .ingest.enabled .shadow (not (has "butler" .duties)) }}
{{- fail "in shadow mode, ingest.enabled needs the duty butler" }}
{{- end }}
{{- end }}
