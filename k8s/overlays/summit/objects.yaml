# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-neighbours}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: valkey}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels: {rapid/may-post: 'true'}
    ports:
    - {protocol: TCP, port: 6380}
---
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
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-valkey}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: valkey}
  policyTypes: [Ingress, Egress]
  egress: []
  ingress:
  - from:
    - podSelector:
        matchLabels: {app.kubernetes.io/part-of: rapid}
    - namespaceSelector:
        matchLabels: {rapid/may-post: 'true'}
    ports:
    - {protocol: TCP, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-valkey}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: valkey}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-elastic}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rapid-valkey-settings}
data:
  valkey.conf: |
    port 0
    tls-port 6379
    tls-cert-file /run/tls/tls.crt
    tls-key-file /run/tls/tls.key
    tls-ca-cert-file /run/tls/ca.crt
    tls-auth-clients no
    dir /data
    aclfile /run/valkey/users.acl
    appendonly yes
    appendfsync everysec
    aof-load-truncated yes
    save ""
    maxmemory 716mb
    maxmemory-policy noeviction
    notify-keyspace-events K$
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
kind: Role
metadata: {name: rapid-observer}
rules:
- apiGroups: ['']
  resources: [pods]
  verbs: [list]
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-operator}
rules:
- apiGroups: ['']
  resources: [pods]
  verbs: [list, watch]
- apiGroups: ['']
  resources: [pods/eviction]
  verbs: [create]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [list, patch]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [list, patch]
- apiGroups: [apps]
  resources: [statefulsets/scale]
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rapid-elastic}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rapid-elastic}
subjects:
- {kind: ServiceAccount, name: rapid-elastic}
---
apiVersion: v1
kind: Service
metadata: {name: redis-service}
spec:
  selector: {app.kubernetes.io/component: valkey}
  ports:
  - {name: redis, port: 6379, targetPort: plain}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-valkey
  labels: {app.kubernetes.io/name: valkey, app.kubernetes.io/component: valkey}
spec:
  selector: {app.kubernetes.io/component: valkey}
  ports:
  - {name: redis, port: 6379, targetPort: redis}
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
        - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
      volumes:
      - name: tls
        secret:
          secretName: rapid-valkey-tls
          items:
          - {key: ca.crt, path: ca.crt}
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
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-valkey
  labels: {app.kubernetes.io/name: valkey, app.kubernetes.io/component: valkey}
spec:
  replicas: 1
  serviceName: rapid-valkey
  selector:
    matchLabels: {app.kubernetes.io/component: valkey}
  template:
    metadata:
      labels: {app.kubernetes.io/name: valkey, app.kubernetes.io/component: valkey}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      priorityClassName: rapid-current-0
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10002
        runAsGroup: 10002
        fsGroup: 10002
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: valkey
        image: docker.io/valkey/valkey:9.0.6
        command: [valkey-server, /etc/valkey/valkey.conf]
        args: [--appendonly, 'no', --save, '5', '1', --port, '6380']
        ports:
        - {name: redis, containerPort: 6379}
        - {name: plain, containerPort: 6380}
        startupProbe:
          tcpSocket: {port: redis}
          periodSeconds: 1
          failureThreshold: 300
        livenessProbe:
          tcpSocket: {port: redis}
          periodSeconds: 10
          failureThreshold: 6
        readinessProbe:
          tcpSocket: {port: redis}
          periodSeconds: 5
        resources:
          limits: {cpu: '2', ephemeral-storage: 1Gi, memory: 1Gi}
          requests: {cpu: 500m, ephemeral-storage: 100Mi, memory: 384Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: settings, mountPath: /etc/valkey, readOnly: true}
        - {name: users, mountPath: /run/valkey, readOnly: true}
        - {name: data, mountPath: /data}
        - {name: tls, mountPath: /run/tls, readOnly: true}
      volumes:
      - name: settings
        configMap: {name: rapid-valkey-settings}
      - name: users
        secret:
          secretName: rapid-valkey-users
          items:
          - {key: users.acl, path: users.acl}
      - name: tls
        secret: {secretName: rapid-valkey-tls}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 5Gi}
