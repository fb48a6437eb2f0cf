# Generated from k8s/chart by `make manifests`. Do not edit.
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
kind: ConfigMap
metadata: {name: rapid-valkey-settings}
data:
  valkey.conf: |
    port 6379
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
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: rapid-products}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 100Gi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: rapid-raws}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 200Gi}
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
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: rapid-worker-backlog}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: rapid-worker-backlog}
  minReplicas: 1
  maxReplicas: 50
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 70}
  behavior:
    scaleUp:
      policies:
      - {type: Pods, value: 8, periodSeconds: 30}
    scaleDown:
      stabilizationWindowSeconds: 300
      policies:
      - {type: Percent, value: 50, periodSeconds: 60}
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
        ports:
        - {name: redis, containerPort: 6379}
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
          requests: {cpu: 500m, ephemeral-storage: 100Mi, memory: 128Mi}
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
      volumes:
      - name: settings
        configMap: {name: rapid-valkey-settings}
      - name: users
        secret:
          secretName: rapid-valkey-users
          items:
          - {key: users.acl, path: users.acl}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 5Gi}
