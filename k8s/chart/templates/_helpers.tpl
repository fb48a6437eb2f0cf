{{/* The labels of all our pods but Valkey's. The network policies select them. */}}
{{- define "rapid.labels" -}}
app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid
{{- end }}

{{/* The start of the names of everything outside our namespace. */}}
{{- define "rapid.name" -}}
rapid{{ with .Values.instance }}-{{ . }}{{ end }}
{{- end }}

{{/* A query of Prometheus, restricted to our namespace. It takes root and query. */}}
{{- define "rapid.ownQuery" -}}
{{- $selector := printf `${1}{namespace=%q}` .root.Release.Namespace }}
{{- regexReplaceAll `\b(rapid_\w+)` .query $selector | replace "}{" "," }}
{{- end }}

{{/* The values settings, files, workers and quota as JSON, with what the single-frame pipeline adds if it is enabled. */}}
{{- define "rapid.withSingleFrame" -}}
{{- $values := pick .Values "settings" "files" "workers" "quota" | deepCopy }}
{{- with .Values.singleFrame }}
{{- if .enabled }}
{{- $pipeline := required "singleFrame.pipeline must be set, as in values-summit.yaml" .pipeline }}
{{- $values = merge $values (dict "files" (dict "pipelines" (dict "single_frame.yaml" $pipeline))) }}
{{- $_ := set $values.workers "single-frame" (required "singleFrame.workers must be set" .workers) }}
{{- range $name, $value := .settings }}
{{- if not (hasKey $values.settings $name) }}{{ $_ := set $values.settings $name $value }}{{ end }}
{{- end }}
{{- if $values.quota }}{{ $_ := mergeOverwrite $values.quota (.quota | default dict) }}{{ end }}
{{- end }}
{{- end }}
{{- toJson $values }}
{{- end }}

{{/* The settings that all roles share. */}}
{{- define "rapid.settings" -}}
{{- range $name, $value := (include "rapid.withSingleFrame" . | fromJson).settings }}
{{- if and (eq $name "RAPID_RAWS") (kindIs "slice" $value) }}{{ $value = join "," $value }}{{ end }}
{{- if not (or (kindIs "invalid" $value) (eq $name "RAPID_HOSTS")) }}
{{ $name }}: {{ kindIs "string" $value | ternary $value (toRawJson $value) | quote }}
{{- end }}
{{- end }}
{{- $service := print "rapid-display." .Release.Namespace }}
RAPID_HOSTS: {{ list "rapid-display" $service (print $service ".svc") (print $service ".svc.cluster.local") .Values.settings.RAPID_HOSTS | compact | join "," | quote }}
{{- if .Values.pooler.enabled }}
RAPID_POOLER_HOST: {{ .Values.pooler.address | default (printf "%s-pooler.%s.svc" (include "rapid.name" .) .Values.pooler.namespace) | quote }}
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

{{/* Not empty unless another system closes the loop of the active optics. */}}
{{- define "rapid.closesLoop" -}}
{{- if or (not .Values.shadow) (has "active_optics" .Values.duties) }}true{{ end }}
{{- end }}

{{/* The priority class of "current" or "backlog" work, as JSON. Until we close the loop, it is below that of every ordinary pod.
Its name has the value and the policy, because Kubernetes lets neither change in an upgrade. */}}
{{- define "rapid.priority" -}}
{{- $all := .root.Values }}
{{- $value := int (get $all.priorities .kind) }}
{{- if not (include "rapid.closesLoop" .root) }}{{ $value = min $value (eq .kind "current" | ternary -1 -10) }}{{ end }}
{{- $preempts := and (eq .kind "current") $all.priorities.preempt (not $all.shadow) }}
{{- $name := printf "%s-%s-%s%s" (include "rapid.name" .root) .kind (toString $value | replace "-" "minus-") ($preempts | ternary "-preempting" "") }}
{{- dict "name" $name "value" $value "policy" ($preempts | ternary "PreemptLowerPriority" "Never") | toJson }}
{{- end }}

{{/* Not empty if raws are read from the volume /raws. */}}
{{- define "rapid.hasRawsVolume" -}}
{{- regexFind `(^|[,\[ ])/raws([/,\] ]|$)` (toString .Values.settings.RAPID_RAWS) }}
{{- end }}

{{/* The source of a pod's volume: the claim that is named, else an NFS path, else our own claim. */}}
{{- define "rapid.share" -}}
{{- if and .server (not .claimName) -}}
nfs: {server: {{ quote .server }}, path: {{ quote .path }}}
{{- else -}}
persistentVolumeClaim: {claimName: {{ .claimName | default .ownClaim | quote }}}
{{- end }}
{{- end }}

{{/* Not empty if pods may write to the observatory's Butler. */}}
{{- define "rapid.mayWriteButler" -}}
{{- if or (not .Values.shadow) (has "butler" .Values.duties) (has "active_optics" .Values.duties) }}true{{ end }}
{{- end }}

{{/* Not empty if pods get the read-only credentials of the Butler. */}}
{{- define "rapid.hasReadOnlyLogin" -}}
{{- if and .Values.butler.readOnlyUser (not (include "rapid.mayWriteButler" .)) }}true{{ end }}
{{- end }}

{{/* The priority and the placement of a pod. It takes root, the pod's own values, for a worker also group, and optionally tolerationSeconds. */}}
{{- define "rapid.scheduling" -}}
{{- $kind := eq (.group | default "") "backlog" | ternary "backlog" "current" }}
{{- $placement := mergeOverwrite (pick .root.Values "nodeSelector" "affinity" "tolerations" | deepCopy) (pick .values "nodeSelector" "affinity" "tolerations") -}}
priorityClassName: {{ (include "rapid.priority" (dict "root" .root "kind" $kind) | fromJson).name }}
{{- range $field := list "nodeSelector" "affinity" }}
{{- with get $placement $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- $seconds := hasKey . "tolerationSeconds" | ternary .tolerationSeconds 30 }}
# The pod is rescheduled this long after Kubernetes has found its node unreachable.
tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: {{ $seconds }}}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: {{ $seconds }}}
  {{- range $placement.tolerations }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The fields that every pod in our namespace has. It takes the same as rapid.scheduling. */}}
{{- define "rapid.everyPod" -}}
{{ include "rapid.scheduling" . }}
enableServiceLinks: false
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The labels by which Services select Valkey. A StatefulSet that an upgrade has left behind must get no clients. */}}
{{- define "rapid.valkeySelector" -}}
app.kubernetes.io/component: valkey{{ if not .Values.valkey.persistent }}, rapid/storage: ephemeral{{ end }}
{{- end }}

{{/* A quantity of memory in whole MiB. */}}
{{- define "rapid.mebibytes" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- divf (mulf (trimSuffix $unit (toString .)) (get $units $unit)) 1048576 | int }}
{{- end }}

{{/* Valkey's maxmemory in MiB. The rest of the pod's memory is for fragmentation, and for the process that saves the data. */}}
{{- define "rapid.valkeyMaxMemory" -}}
{{- $podLimit := dig "limits" "memory" "" .resources }}
{{- $largest := div (mul 7 (include "rapid.mebibytes" ($podLimit | default "1Gi"))) 10 }}
{{- $wanted := include "rapid.mebibytes" (.maxMemory | default (printf "%dMi" $largest)) | int }}
{{- if and $podLimit (gt $wanted $largest) }}
{{- fail (printf "valkey.maxMemory must be at most %dMi, which is 70 %% of valkey.resources.limits.memory" $largest) }}
{{- end }}
{{- $wanted }}
{{- end }}

{{/* The users of Valkey whose passwords are in Vault, separated by spaces. */}}
{{- define "rapid.valkeyUsers" -}}
head worker gather display publish ingest operator{{ if .Values.scripts.enabled }} script{{ end }}
{{- end }}

{{/* Fail if a name is not among the known ones, but one added, missing, wrong or moved letter away from one.
Other names are accepted, because a plugin may define them. It takes name, known and where. */}}
{{- define "rapid.refuseMisspelling" -}}
{{- if not (has .name .known) }}
{{- $variants := include "rapid.withoutOneLetter" .name | splitList " " }}
{{- range $candidate := .known }}
{{- range include "rapid.withoutOneLetter" $candidate | splitList " " }}
{{- if has . $variants }}{{ fail (printf "%s: %s is unknown; did you mean %s?" $.where $.name $candidate) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* A word, followed by all words that lack one of its letters. */}}
{{- define "rapid.withoutOneLetter" -}}
{{ . }}{{ range $index := until (len .) }} {{ substr 0 $index $ }}{{ substr (add1 $index | int) (len $) $ }}{{ end }}
{{- end }}

{{/* Do not use minAvailable: with a single replica, it would prevent every drain. */}}
{{- define "rapid.budget" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ .prefix | default "rapid" }}-{{ .name }}{{ with .namespace }}, namespace: {{ . }}{{ end }}}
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
{{- $ownApplication := empty .root.Values.instance | ternary .root.Chart.Name (include "rapid.name" .root) }}
---
apiVersion: ricoberger.de/v1alpha1
kind: VaultSecret
metadata:
  name: {{ .name }}
  {{- with .namespace }}
  namespace: {{ . }}
  {{- end }}
spec:
  path: {{ .root.Values.global.vaultSecretsPath }}/{{ .application | default $ownApplication }}
  type: Opaque
  templates:
{{- end }}
