{{- if .Values.kafka.enabled }}
{{- $kafka := .Values.kafka }}
{{- $user := include "rapid.name" . }}
# Strimzi's operator sees users and their passwords only in the namespace of its cluster.
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata:
  name: {{ $user }}
  namespace: {{ $kafka.namespace }}
  labels: {strimzi.io/cluster: {{ $kafka.cluster }}}
spec:
  authentication:
    type: scram-sha-512
    password: {valueFrom: {secretKeyRef: {name: {{ $user }}-kafka-password, key: password}}}
  authorization:
    type: simple
    acls:
      - resource: {type: group, name: {{ $user }}., patternType: prefix}
        operations: [Read]
      {{- range concat $kafka.topics.notifications $kafka.topics.visits $kafka.topics.canceled }}
      - resource: {type: topic, name: {{ quote . }}, patternType: literal}
        operations: [Read, Describe]
      {{- end }}
{{- include "rapid.vaultSecret" (dict "root" . "name" (print $user "-kafka-password") "namespace" $kafka.namespace) }}
    password: '{{ include "rapid.entry" "kafka-password" }}'
{{- $login := dict "security.protocol" "SASL_PLAINTEXT" "sasl.mechanism" "SCRAM-SHA-512" "sasl.username" $user "sasl.password" "PASSWORD" }}
{{- $setting := merge (dict "servers" $kafka.servers "schemas" $kafka.schemas "options" $login) $kafka.topics }}
{{- if .Values.instance }}{{ $_ := set $setting "group" $user }}{{ end }}
{{- include "rapid.vaultSecret" (dict "root" . "name" "rapid-kafka") }}
    setting: {{ include "rapid.jsonWithPassword" (dict "document" $setting "entry" "kafka-password") }}
{{- end }}
