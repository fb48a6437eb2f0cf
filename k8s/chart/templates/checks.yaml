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
{{- if .valkey.host }}
{{- if eq .valkey.host $.Release.Namespace }}
{{- fail "valkey.host must be another namespace, because each release needs its own" }}
{{- end }}
{{- range $name := list "RAPID_RUBINTV" "RAPID_PUBLISH_CLUSTER" }}
{{- if ne (get $.Values.settings $name | toString | lower) "false" }}
{{- fail (printf "with valkey.host, settings.%s must be false, because RubinTV's keys name no camera" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .instance .gafaelfawr.enabled (eq .gafaelfawr.path "/rapid") }}
{{- fail "with instance, gafaelfawr.path must not be /rapid, which belongs to the release without one" }}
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
{{- if and .pooler.enabled (not (and .pooler.cluster .pooler.namespace)) }}
{{- fail "pooler.cluster and pooler.namespace must be set" }}
{{- end }}
{{- $all := include "rapid.withSingleFrame" $ | fromJson }}
{{- $settings := $.Files.Lines "files/settings.txt" }}
{{- range $name, $_ := $all.settings }}
{{- if hasPrefix "RAPID" $name }}
{{- include "rapid.refuseMisspelling" (dict "name" (trimSuffix "_FILE" $name) "known" $settings "where" "settings") }}
{{- end }}
{{- end }}
{{- range $former, $name := $.Files.Get "files/former-settings.yaml" | fromYaml }}
{{- if and (hasKey $all.settings $former) (not (hasKey $all.settings $name)) }}
{{- fail (printf "settings: rename %s to %s" $former $name) }}
{{- end }}
{{- end }}
{{- if eq (toString .roles.publish.replicas) "0" }}
{{- range $name, $value := $all.settings }}
{{- if and $value (regexMatch "^RAPID_(ALERTS|NOTIFY|PUBLISH_(AOS|BUTLER|CONSDB|INFLUX|POINTING|RUBINTV|SASQUATCH|WEBHOOK))(_FILE)?$" $name) }}
{{- fail (printf "settings.%s needs roles.publish.replicas of 1 or more, because only a publisher sends alerts and results" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- $pools := list "science" "wavefront" "build" }}
{{- range $file, $_ := $all.files.pipelines }}
{{- with (fromYaml .).Error }}{{ fail (printf "files.pipelines: %s is not valid YAML: %s" $file .) }}{{ end }}
{{- range (fromYaml .).pipelines }}{{ $pools = append $pools (.pool | default "science") }}{{ end }}
{{- end }}
{{- range $group, $values := $all.workers }}
{{- range $values.pools }}
{{- include "rapid.refuseMisspelling" (dict "name" . "known" $pools "where" (printf "workers.%s.pools" $group)) }}
{{- end }}
{{- if and $values.pinned (kindIs "invalid" $values.replicas) }}
{{- fail (printf "workers.%s is pinned, so it needs replicas" $group) }}
{{- end }}
{{- end }}
{{- range .scalingPolicies }}
{{- range .pools }}
{{- include "rapid.refuseMisspelling" (dict "name" . "known" $pools "where" "scalingPolicies") }}
{{- end }}
{{- /* The defaults are those of ScalingPolicy. */}}
{{- if gt (dig "min_workers" 1 . | int) (dig "max_workers" 50 . | int) }}
{{- fail (printf "scalingPolicies: min_workers of %s is greater than max_workers" .group) }}
{{- end }}
{{- end }}
{{- if and .duties (not .shadow) }}
{{- fail "duties needs shadow; without it, the release has all duties, so remove the list" }}
{{- end }}
{{- if and (ne (int .maxBacklogWorkers) 50) (not (has .autoscaler (list "hpa" "keda"))) }}
{{- fail "maxBacklogWorkers needs autoscaler: hpa or keda; elastic takes max_workers from scalingPolicies" }}
{{- end }}
{{- range $name, $limit := .quota }}
{{- $own := toString $limit }}
{{- $used := get $all.quota $name | toString }}
{{- $hasSameUnit := eq (regexFind "[A-Za-z]*$" $own) (regexFind "[A-Za-z]*$" $used) }}
{{- if and $hasSameUnit (gt (regexFind "^[0-9.]+" $own | float64) (regexFind "^[0-9.]+" $used | float64)) }}
{{- fail (printf "singleFrame.quota replaces quota, so raise %s there too" $name) }}
{{- end }}
{{- end }}
{{- if and .ingest.enabled .shadow (not (has "butler" .duties)) }}
{{- fail "in shadow mode, ingest.enabled needs the duty butler" }}
{{- end }}
{{- end }}
