# Generated from k8s/chart by `make manifests`. Do not edit.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: rapid-backlog-minus-10}
value: -10
preemptionPolicy: Never
description: Work of Rapid Analysis on older exposures and calib builds.
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: rapid-current-0}
value: 0
preemptionPolicy: Never
description: Work of Rapid Analysis on the newest exposure.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-default-deny}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/part-of: rapid}
  policyTypes: [Ingress, Egress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-alert-rules}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: head}
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: TCP, port: 8086}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-names-and-stores}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/part-of: rapid}
  policyTypes: [Egress]
  egress:
  - to:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: kube-system}
      podSelector:
        matchLabels: {k8s-app: kube-dns}
    ports:
    - {protocol: UDP, port: 53}
    - {protocol: TCP, port: 53}
  - ports:
    - {protocol: TCP, port: 6379}
    - {protocol: TCP, port: 5432}
    - {protocol: TCP, port: 443}
    - {protocol: TCP, port: 8000}
    - {protocol: TCP, port: 9000}
    - {protocol: TCP, port: 9092}
    - {protocol: TCP, port: 9093}
    - {protocol: TCP, port: 8081}
    - {protocol: TCP, port: 3128}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-telemetry}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: publish}
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: TCP, port: 8086}
    - {protocol: TCP, port: 80}
    - {protocol: TCP, port: 8080}
    - {protocol: TCP, port: 8082}
    - {protocol: TCP, port: 25}
    - {protocol: TCP, port: 465}
    - {protocol: TCP, port: 587}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-upgrade}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: head}
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: TCP, port: 6443}
    - {protocol: TCP, port: 8443}
    - {protocol: TCP, port: 16443}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-notifications}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: head}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels: {rapid/may-notify: 'true'}
    ports:
    - {protocol: TCP, port: 9090}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-pages}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: display}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels: {rapid/may-browse: 'true'}
    ports:
    - {protocol: TCP, port: 9090}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-scrape}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/part-of: rapid}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels: {rapid/may-scrape: 'true'}
    ports:
    - {protocol: TCP, port: 9090}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rapid-rollback
  annotations: {argocd.argoproj.io/compare-options: IgnoreExtraneous, argocd.argoproj.io/sync-options: Prune=false}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: rollback}
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: TCP, port: 6443}
    - {protocol: TCP, port: 8443}
    - {protocol: TCP, port: 16443}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-display}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: display}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-gather}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: gather}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-head}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: head}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-publish}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: publish}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-rollback}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: rollback}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-worker-backlog}
spec:
  maxUnavailable: 50%
  selector:
    matchLabels: {rapid/group: backlog}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-worker-science}
spec:
  maxUnavailable: 10%
  selector:
    matchLabels: {rapid/group: science}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rapid-worker-wavefront}
spec:
  maxUnavailable: 25%
  selector:
    matchLabels: {rapid/group: wavefront}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-display}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-gather}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-head}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-publish}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: rapid-worker}
automountServiceAccountToken: false
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: rapid-calibs}
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 500Gi}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rapid-upgrade}
rules:
- apiGroups: ['']
  resources: [pods]
  verbs: [list, watch, deletecollection]
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  verbs: [list]
- apiGroups: [apps]
  resources: [replicasets, deployments]
  verbs: [deletecollection]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rapid-upgrade}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rapid-upgrade}
subjects:
- {kind: ServiceAccount, name: rapid-head}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-display
  labels: {app.kubernetes.io/component: display}
spec:
  selector: {app.kubernetes.io/component: display}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-head
  labels: {app.kubernetes.io/component: head}
spec:
  selector: {app.kubernetes.io/component: head}
  ports:
  - {name: http, port: 9090, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-worker-backlog
  labels: {app.kubernetes.io/component: worker, rapid/group: backlog}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/component: worker, rapid/group: backlog}
  ports:
  - {name: http, port: 9090, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-worker-science
  labels: {app.kubernetes.io/component: worker, rapid/group: science}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/component: worker, rapid/group: science}
  ports:
  - {name: http, port: 9090, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: rapid-worker-wavefront
  labels: {app.kubernetes.io/component: worker, rapid/group: wavefront}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/component: worker, rapid/group: wavefront}
  ports:
  - {name: http, port: 9090, targetPort: http}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-display
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: display}
spec:
  replicas: 2
  revisionHistoryLimit: 5
  selector:
    matchLabels: {app.kubernetes.io/component: display}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: display,
        rapid/formats: 0019-2}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-display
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [display, --host, 0.0.0.0, --port, '9090']
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-display, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - name: RAPID_TOKEN
          valueFrom:
            secretKeyRef: {name: rapid-display-token, key: tokens, optional: true}
        - {name: RAPID_IMAGES_MB, value: '420'}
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
          httpGet: {path: /healthz, port: http}
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits: {cpu: '2', ephemeral-storage: 1Gi, memory: 1536Mi}
          requests: {cpu: 250m, ephemeral-storage: 100Mi, memory: 768Mi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        - {name: calibs, mountPath: /calibs, readOnly: true}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: display, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
      - name: calibs
        persistentVolumeClaim: {claimName: rapid-calibs}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-gather
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: gather}
spec:
  replicas: 2
  revisionHistoryLimit: 5
  selector:
    matchLabels: {app.kubernetes.io/component: gather}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: gather, rapid/formats: 0019-2}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-gather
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [gather]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-gather, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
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
          limits: {cpu: '4', ephemeral-storage: 1Gi, memory: 4Gi}
          requests: {cpu: '1', ephemeral-storage: 100Mi, memory: 1536Mi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: gather, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-head
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: head}
spec:
  replicas: 2
  revisionHistoryLimit: 5
  selector:
    matchLabels: {app.kubernetes.io/component: head}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: head, rapid/formats: 0019-2}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-head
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: migrate
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [migrate, --stop-pods]
        envFrom:
        - configMapRef: {name: rapid-settings}
        env:
        - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - {name: RAPID_CAMERA_PATH, value: /site/cameras}
        - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
        resources:
          limits: {cpu: '2', ephemeral-storage: 1Gi, memory: 1Gi}
          requests: {cpu: 250m, ephemeral-storage: 100Mi, memory: 384Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        - {name: redis-url, mountPath: /run/rapid/redis, readOnly: true}
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: scratch, mountPath: /scratch}
        - {name: tmp, mountPath: /tmp}
        - {name: cache, mountPath: /cache}
        - {name: cameras, mountPath: /site/cameras, readOnly: true}
        - {name: pipelines, mountPath: /site/pipelines, readOnly: true}
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [head]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-head, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - name: RAPID_TOKEN
          valueFrom:
            secretKeyRef: {name: rapid-display-token, key: tokens, optional: true}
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
          requests: {cpu: 250m, ephemeral-storage: 100Mi, memory: 384Mi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        - {name: alerts, mountPath: /site/alerts, readOnly: true}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: head, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
      - name: api-token
        projected:
          sources:
          - serviceAccountToken: {path: token}
          - configMap:
              name: kube-root-ca.crt
              items:
              - {key: ca.crt, path: ca.crt}
          - downwardAPI:
              items:
              - path: namespace
                fieldRef: {fieldPath: metadata.namespace}
      - name: alerts
        secret: {secretName: rapid-alerts, optional: true}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-publish
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: publish}
spec:
  replicas: 0
  revisionHistoryLimit: 5
  selector:
    matchLabels: {app.kubernetes.io/component: publish}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: publish,
        rapid/formats: 0019-2}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-publish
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [publish]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-publish, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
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
          limits: {cpu: '2', ephemeral-storage: 2Gi, memory: 2Gi}
          requests: {cpu: 250m, ephemeral-storage: 200Mi, memory: 512Mi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        - {name: calibs, mountPath: /calibs, readOnly: true}
        - {name: alerts, mountPath: /site/alerts, readOnly: true}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: publish, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
      - name: calibs
        persistentVolumeClaim: {claimName: rapid-calibs}
      - name: alerts
        secret: {secretName: rapid-alerts, optional: true}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rapid-rollback-0019-2
  labels: {app.kubernetes.io/component: rollback, app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, rapid/follows: 0019-2}
  annotations: {argocd.argoproj.io/compare-options: IgnoreExtraneous, argocd.argoproj.io/sync-options: Prune=false}
spec:
  replicas: 1
  revisionHistoryLimit: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/component: rollback, rapid/follows: 0019-2}
  template:
    metadata:
      labels: {app.kubernetes.io/component: rollback, app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid,
        rapid/follows: 0019-2}
    spec:
      automountServiceAccountToken: false
      containers:
      - args: [migrate, --follow-rollbacks]
        env:
        - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - {name: RAPID_CAMERA_PATH, value: /site/cameras}
        - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
        envFrom:
        - configMapRef: {name: rapid-settings}
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet: {path: /healthz, port: http}
          periodSeconds: 10
          timeoutSeconds: 5
        name: rapid
        ports:
        - {containerPort: 9090, name: http}
        readinessProbe:
          httpGet: {path: '/readyz?check_stores=false', port: http}
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits: {cpu: '2', ephemeral-storage: 1Gi, memory: 1Gi}
          requests: {cpu: 50m, memory: 128Mi}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
          readOnlyRootFilesystem: true
          runAsNonRoot: true
        startupProbe:
          failureThreshold: 300
          httpGet: {path: /healthz, port: http}
          periodSeconds: 1
        volumeMounts:
        - {mountPath: /var/run/secrets/kubernetes.io/serviceaccount, name: api-token, readOnly: true}
        - {mountPath: /run/rapid/redis, name: redis-url, readOnly: true}
        - {mountPath: /run/rapid/results, name: results-url, readOnly: true}
        - {mountPath: /scratch, name: scratch}
        - {mountPath: /tmp, name: tmp}
        - {mountPath: /cache, name: cache}
        - {mountPath: /site/cameras, name: cameras, readOnly: true}
        - {mountPath: /site/pipelines, name: pipelines, readOnly: true}
      enableServiceLinks: false
      priorityClassName: rapid-current-0
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: rapid-head
      terminationGracePeriodSeconds: 60
      tolerations:
      - {effect: NoExecute, key: node.kubernetes.io/unreachable, operator: Exists, tolerationSeconds: 30}
      - {effect: NoExecute, key: node.kubernetes.io/not-ready, operator: Exists, tolerationSeconds: 30}
      volumes:
      - name: redis-url
        secret:
          items:
          - {key: head, path: url}
          secretName: rapid-redis
      - emptyDir: {sizeLimit: 1Gi}
        name: scratch
      - emptyDir: {sizeLimit: 500Mi}
        name: tmp
      - configMap: {name: rapid-cameras, optional: true}
        name: cameras
      - configMap: {name: rapid-pipelines, optional: true}
        name: pipelines
      - name: results-url
        secret:
          items:
          - {key: url, path: url}
          secretName: rapid-results
      - emptyDir: {sizeLimit: 500Mi}
        name: cache
      - name: api-token
        projected:
          sources:
          - serviceAccountToken: {path: token}
          - configMap:
              items:
              - {key: ca.crt, path: ca.crt}
              name: kube-root-ca.crt
          - downwardAPI:
              items:
              - fieldRef: {fieldPath: metadata.namespace}
                path: namespace
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-worker-backlog
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: worker, rapid/group: backlog}
spec:
  replicas: 4
  revisionHistoryLimit: 5
  serviceName: rapid-worker-backlog
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0, maxUnavailable: 20%}
  selector:
    matchLabels: {app.kubernetes.io/component: worker, rapid/group: backlog}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: worker, rapid/formats: 0019-2,
        rapid/group: backlog}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-worker
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      priorityClassName: rapid-backlog-minus-10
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [worker]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-worker, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - {name: RAPID_POOLS, value: 'science,build'}
        - {name: RAPID_PINNED, value: ''}
        - {name: TMPDIR, value: /stacks}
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
          limits: {cpu: '2', ephemeral-storage: 6Gi, memory: 4Gi}
          requests: {cpu: '1', ephemeral-storage: 200Mi, memory: 1536Mi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        - {name: calibs, mountPath: /calibs}
        - {name: stacks, mountPath: /stacks}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: worker, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
      - name: calibs
        persistentVolumeClaim: {claimName: rapid-calibs}
      - name: stacks
        emptyDir: {sizeLimit: 4Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-worker-science
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: worker, rapid/group: science}
spec:
  replicas: 27
  revisionHistoryLimit: 5
  serviceName: rapid-worker-science
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0, maxUnavailable: 20%}
  selector:
    matchLabels: {app.kubernetes.io/component: worker, rapid/group: science}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: worker, rapid/formats: 0019-2,
        rapid/group: science}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-worker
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [worker]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-worker, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - {name: RAPID_POOLS, value: science}
        - {name: RAPID_PINNED, value: ordinal/27}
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
          limits: {cpu: '2', ephemeral-storage: 2Gi, memory: 3Gi}
          requests: {cpu: '1', ephemeral-storage: 200Mi, memory: 1536Mi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        - {name: calibs, mountPath: /calibs}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: worker, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
      - name: calibs
        persistentVolumeClaim: {claimName: rapid-calibs}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-worker-wavefront
  labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: worker, rapid/group: wavefront}
spec:
  replicas: 8
  revisionHistoryLimit: 5
  serviceName: rapid-worker-wavefront
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0, maxUnavailable: 20%}
  selector:
    matchLabels: {app.kubernetes.io/component: worker, rapid/group: wavefront}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rapid, app.kubernetes.io/part-of: rapid, app.kubernetes.io/component: worker, rapid/formats: 0019-2,
        rapid/group: wavefront}
      annotations: {prometheus.io/scrape: 'true'}
    spec:
      serviceAccountName: rapid-worker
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/part-of: rapid}
        matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
      initContainers:
      - name: kernels
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        command: [cp, -a, /opt/rapid/kernels, /cache/numba]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          capabilities:
            drop: [ALL]
        resources:
          requests: {cpu: 100m, memory: 64Mi}
          limits: {cpu: '1', memory: 128Mi}
        volumeMounts:
        - {name: cache, mountPath: /cache}
      containers:
      - name: rapid
        image: ghcr.io/rapid-analysis/rapid:0.11.0
        imagePullPolicy: IfNotPresent
        args: [worker]
        envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-worker, optional: true}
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
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - {name: RAPID_POOLS, value: wavefront}
        - {name: RAPID_PINNED, value: ''}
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
          limits: {cpu: '4', ephemeral-storage: 2Gi, memory: 4Gi}
          requests: {cpu: '2', ephemeral-storage: 200Mi, memory: 2Gi}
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
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        - {name: calibs, mountPath: /calibs}
      volumes:
      - name: redis-url
        secret:
          secretName: rapid-redis
          items:
          - {key: worker, path: url}
      - name: scratch
        emptyDir: {sizeLimit: 1Gi}
      - name: tmp
        emptyDir: {sizeLimit: 500Mi}
      - name: cameras
        configMap: {name: rapid-cameras, optional: true}
      - name: pipelines
        configMap: {name: rapid-pipelines, optional: true}
      - name: results-url
        secret:
          secretName: rapid-results
          items:
          - {key: url, path: url}
      - name: cache
        emptyDir: {sizeLimit: 500Mi}
      - name: limits
        configMap: {name: rapid-limits, optional: true}
      - name: calibs
        persistentVolumeClaim: {claimName: rapid-calibs}
