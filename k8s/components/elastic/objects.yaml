# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-elastic}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: elastic}
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: TCP, port: 6443}
    - {protocol: TCP, port: 8443}
    - {protocol: TCP, port: 16443}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-elastic}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-elastic}
rules:
- apiGroups: [apps]
  resources: [statefulsets/scale]
  verbs: [get, patch]
  resourceNames: [rapid-worker-backlog, rapid-worker-wavefront]
- apiGroups: ['']
  resources: [pods]
  verbs: [list, delete]
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  verbs: [list]
- apiGroups: ['']
  resources: [pods/eviction]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rapid-elastic}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rapid-elastic}
subjects:
- {kind: ServiceAccount, name: rapid-elastic}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-elastic
  labels: {app.kubernetes.io/component: elastic, app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid}
spec:
  replicas: 1
  revisionHistoryLimit: 5
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/component: elastic}
  template:
    metadata:
      labels: {app.kubernetes.io/component: elastic, app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid}
    spec:
      serviceAccountName: rapid-elastic
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      priorityClassName: rapid-current-0
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [cluster, elastic]
        envFrom:
        - configMapRef: {name: rapid-settings}
        env:
        - name: RAPID_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: RAPID_NAMESPACE
          valueFrom:
            fieldRef: {fieldPath: metadata.namespace}
        - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
        - {name: RAPID_CAMERA_PATH, value: /site/cameras}
        - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
        ports:
        - {name: http, containerPort: 9090}
        startupProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 1
          failureThreshold: 300
        livenessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet: {path: '/readyz?check_stores=false', port: http}
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          requests: {cpu: 100m, memory: 256Mi, ephemeral-storage: 50Mi}
          limits: {cpu: '1', memory: 512Mi, ephemeral-storage: 200Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: redis-url, mountPath: /run/rapid/redis, readOnly: true}
        - {name: tmp, mountPath: /tmp}
        - {name: cameras, mountPath: /site/cameras, readOnly: true}
        - {name: pipelines, mountPath: /site/pipelines, readOnly: true}
      volumes:
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: display, path: url}
      - name: tmp
        emptyDir: {sizeLimit: 100Mi}
