{{- if eq .Values.autoscaler "elastic" }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-elastic}
automountServiceAccountToken: false
---
# The minimum permissions: scale the two elastic worker groups, delete the pods of unreachable nodes, and evict outdated workers.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-elastic}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    verbs: [get, patch]
    resourceNames: [rapid-worker-backlog, rapid-worker-wavefront]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  - apiGroups: [apps]
    resources: [statefulsets, deployments]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rapid-elastic}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rapid-elastic}
subjects: [{kind: ServiceAccount, name: rapid-elastic, namespace: {{ .Release.Namespace }}}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-elastic
  labels: {app.kubernetes.io/component: elastic, app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid}
spec:
  replicas: 1
  revisionHistoryLimit: 5
  # Two controllers would undo each other's decisions.
  strategy: {type: Recreate}
  selector: {matchLabels: {app.kubernetes.io/component: elastic}}
  template:
    metadata:
      labels: {app.kubernetes.io/component: elastic, app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid}
      annotations:
        checksum/settings: {{ include "rapid.settings" . | sha256sum | quote }}
        {{- with .Values.scalingPolicies }}
        checksum/policies: {{ toJson . | sha256sum | quote }}
        {{- end }}
    spec:
      serviceAccountName: rapid-elastic
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      {{- include "rapid.everyPod" (dict "root" . "values" dict) | nindent 6 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: {{ int .Values.userId }}
        runAsGroup: {{ int .Values.userId }}
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: rapid
          image: {{ .Values.image }}
          imagePullPolicy: IfNotPresent
          args: [cluster, elastic{{ if .Values.scalingPolicies }}, --policy=/site/scaling/policies.yaml{{ end }}]
          envFrom:
            - configMapRef: {name: rapid-settings}
          env:
            - name: RAPID_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: RAPID_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
            - {name: RAPID_CAMERA_PATH, value: /site/cameras}
            - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
          ports:
            - {name: http, containerPort: 9090}
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 1, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: "/readyz?check_stores=false", port: http}, periodSeconds: 5, timeoutSeconds: 3}
          resources:
            requests: {cpu: 100m, memory: 256Mi, ephemeral-storage: 50Mi}
            limits: {cpu: "1", memory: 512Mi, ephemeral-storage: 200Mi}
          securityContext: {{ include "rapid.locked" . }}
          volumeMounts:
            - {name: redis-url, mountPath: /run/rapid/redis, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            - {name: cameras, mountPath: /site/cameras, readOnly: true}
            - {name: pipelines, mountPath: /site/pipelines, readOnly: true}
            {{- if .Values.scalingPolicies }}
            - {name: scaling, mountPath: /site/scaling, readOnly: true}
            {{- end }}
            {{- if .Values.valkey.tls }}
            - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
            {{- end }}
      volumes:
        {{- if .Values.valkey.tls }}
        - name: tls
          secret: {secretName: rapid-valkey-tls, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
        - name: cameras
          configMap: {name: rapid-cameras, optional: true}
        - name: pipelines
          configMap: {name: rapid-pipelines, optional: true}
        - name: redis-url
          secret: {secretName: rapid-redis, items: [{key: display, path: url}]}
        - name: tmp
          emptyDir: {sizeLimit: 100Mi}
{{- with .Values.scalingPolicies }}
        - name: scaling
          configMap: {name: rapid-scaling}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rapid-scaling}
data:
  policies.yaml: {{ toJson . | quote }}
{{- end }}
{{- end }}
