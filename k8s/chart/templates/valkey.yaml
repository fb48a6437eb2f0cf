{{- if and .Values.valkey.enabled (not .Values.valkey.host) }}
{{- $tls := .Values.valkey.tls }}
{{- $hasPlainPort := and $tls .Values.neighbours.enabled }}
{{- $isPersistent := .Values.valkey.persistent }}
{{- $pod := dict "root" . "values" .Values.valkey }}
{{- /* Without a volume, nothing needs to wait for a lost node, and a Deployment replaces its pod at once. */}}
{{- if not $isPersistent }}{{ $_ := set $pod "tolerationSeconds" 0 }}{{ end }}
apiVersion: apps/v1
kind: {{ $isPersistent | ternary "StatefulSet" "Deployment" }}
metadata:
  name: rapid-valkey
  labels: {app.kubernetes.io/name: valkey, app.kubernetes.io/component: valkey}
spec:
  # The job queue can be rebuilt from the raws and the results store. If a replaced pod runs on, the roles leave it.
  replicas: 1
  {{- if $isPersistent }}
  serviceName: rapid-valkey
  {{- else }}
  strategy: {type: Recreate}
  {{- end }}
  selector: {matchLabels: { {{- include "rapid.valkeySelector" . -}} }}
  template:
    metadata:
      labels: {app.kubernetes.io/name: valkey, {{ include "rapid.valkeySelector" . }}}
      {{- with .Values.valkey.maxMemory }}
      # Valkey reads its settings only when it starts.
      annotations: {rapid/max-memory: {{ quote . }}}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "rapid.everyPod" $pod | nindent 6 }}
      securityContext: {runAsNonRoot: true, runAsUser: 10002, runAsGroup: 10002, fsGroup: 10002, seccompProfile: {type: RuntimeDefault}}
      {{- if .Values.vault.enabled }}
      initContainers:
        # Vault has only the passwords. The rights are those of the image's version.
        - name: users
          image: {{ .Values.image }}
          args:
            - acl
            - --camera={{ .Values.settings.RAPID_CAMERA }}
            {{- range .Values.valkey.guests }}
            - --camera={{ . }}
            {{- end }}
            - --passwords=/run/passwords
            - --output=/run/valkey/users.acl
            {{- range include "rapid.valkeyUsers" . | splitList " " }}
            - --role={{ . }}
            {{- end }}
            {{- if .Values.neighbours.enabled }}
            - --neighbours
            {{- range .Values.neighbours.otherCameras }}
            - --camera={{ . }}
            {{- end }}
            {{- end }}
          env:
            - {name: RAPID_CAMERA_PATH, value: /site/cameras}
          resources: {requests: {cpu: 500m, memory: 128Mi}, limits: {cpu: "1", memory: 512Mi}}
          securityContext: {{ include "rapid.locked" . }}
          volumeMounts:
            - {name: passwords, mountPath: /run/passwords, readOnly: true}
            - {name: users, mountPath: /run/valkey}
            - {name: cameras, mountPath: /site/cameras, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      {{- end }}
      containers:
        - name: valkey
          image: {{ .Values.valkey.image }}
          command: [valkey-server, /etc/valkey/valkey.conf]
          {{- if .Values.neighbours.enabled }}
          # The append-only file would be replayed with the few rights of the neighbours, and its jobs would be lost.
          args: [--appendonly, "no", --save, "5", "1"{{ if $hasPlainPort }}, --port, "6380"{{ end }}]
          {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            {{- if $hasPlainPort }}
            - {name: plain, containerPort: 6380}
            {{- end }}
          startupProbe: {tcpSocket: {port: redis}, periodSeconds: 1, failureThreshold: 300}
          livenessProbe: {tcpSocket: {port: redis}, periodSeconds: 10, failureThreshold: 6}
          readinessProbe: {tcpSocket: {port: redis}, periodSeconds: 5}
          resources: {{ toJson .Values.valkey.resources }}
          securityContext: {{ include "rapid.locked" . }}
          volumeMounts:
            - {name: settings, mountPath: /etc/valkey, readOnly: true}
            - {name: users, mountPath: /run/valkey, readOnly: true}
            - {name: data, mountPath: /data}
            {{- if $tls }}
            - {name: tls, mountPath: /run/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: settings, configMap: {name: rapid-valkey-settings}}
        {{- if .Values.vault.enabled }}
        - {name: users, emptyDir: {sizeLimit: 1Mi}}
        - {name: tmp, emptyDir: {sizeLimit: 100Mi}}
        - {name: passwords, secret: {secretName: rapid-valkey-passwords}}
        - {name: cameras, configMap: {name: rapid-cameras, optional: true}}
        {{- else }}
        - {name: users, secret: {secretName: rapid-valkey-users, items: [{key: users.acl, path: users.acl}]}}
        {{- end }}
        {{- if $tls }}
        - {name: tls, secret: {secretName: rapid-valkey-tls}}
        {{- end }}
  {{- if $isPersistent }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        {{- include "rapid.claim" .Values.valkey.volume | nindent 8 }}
  {{- else }}
        - {name: data, emptyDir: {sizeLimit: {{ .Values.valkey.volume.size }}}}
  {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-valkey
  labels: {app.kubernetes.io/name: valkey, app.kubernetes.io/component: valkey}
spec:
  selector: { {{- include "rapid.valkeySelector" . -}} }
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rapid-valkey-settings}
data:
  valkey.conf: |
    {{- if $tls }}
    port 0
    tls-port 6379
    tls-cert-file /run/tls/tls.crt
    tls-key-file /run/tls/tls.key
    tls-ca-cert-file /run/tls/ca.crt
    tls-auth-clients no
    {{- else }}
    port 6379
    {{- end }}
    dir /data
    aclfile /run/valkey/users.acl
    appendonly yes
    appendfsync everysec
    aof-load-truncated yes
    save ""
    maxmemory {{ include "rapid.valkeyMaxMemory" .Values.valkey }}mb
    maxmemory-policy noeviction
    notify-keyspace-events K$
{{- include "rapid.budget" (dict "name" "valkey") }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-valkey}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/component: valkey}}
  policyTypes: [Ingress, Egress]
  egress: []
  ingress:
    - from:
        - podSelector: {matchLabels: {app.kubernetes.io/part-of: rapid}}
        - namespaceSelector: {matchLabels: {rapid/may-post: "true"}}
        {{- range .Values.scripts.enabled | ternary .Values.scripts.namespaces list }}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}}
        {{- end }}
        {{- range $namespace, $_ := .Values.valkey.guests }}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote $namespace }}}}
          podSelector: {matchLabels: {app.kubernetes.io/part-of: rapid}}
        {{- end }}
      ports: [{protocol: TCP, port: 6379}]
{{- end }}
