# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-ingest-notifications}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: ingest}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels: {rapid/may-notify: 'true'}
    ports:
    - {protocol: TCP, port: 9090}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-ingest}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: ingest}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-ingest}
automountServiceAccountToken: false
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: rapid-butler}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-ingest
  labels: {app.kubernetes.io/component: ingest}
spec:
  selector: {app.kubernetes.io/component: ingest}
  ports:
  - {name: http, port: 9090, targetPort: http}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-ingest
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: ingest}
spec:
  replicas: 1
  revisionHistoryLimit: 5
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/component: ingest}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: ingest, rapid/formats: 0019-2}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-ingest
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      priorityClassName: rapid-current-0
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid-butler:0.11.0
        imagePullPolicy: IfNotPresent
        args: [ingest]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-ingest, optional: true}
        - secretRef: {name: rapid-butler, optional: true}
        env:
        - name: RAPID_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: RAPID_NODE
          valueFrom:
            fieldRef: {fieldPath: spec.nodeName}
        - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
        - {name: RAPID_CAMERA_PATH, value: /site/cameras}
        - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
        - {name: RAPID_BUTLER_REPO, value: /butler}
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
          limits: {cpu: '2', ephemeral-storage: 1Gi, memory: 1Gi}
          requests: {cpu: 500m, ephemeral-storage: 100Mi, memory: 512Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: redis-url, mountPath: /run/rapid/redis, readOnly: true}
        - {name: scratch, mountPath: /scratch}
        - {name: tmp, mountPath: /tmp}
        - {name: cameras, mountPath: /site/cameras, readOnly: true}
        - {name: pipelines, mountPath: /site/pipelines, readOnly: true}
        - {name: butler, mountPath: /butler}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: ingest, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 500Mi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: butler
        persistentVolumeClaim: {claimName: rapid-butler}
