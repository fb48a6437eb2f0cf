# Workers for the current exposure. Each of the 27 is pinned to seven neighbouring science CCDs.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-worker-science
  labels: {app.kubernetes.io/component: worker, rapid/group: science}
spec:
  replicas: 27
  serviceName: rapid-worker-science
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # maxUnavailable applies where the cluster supports it (beta from 1.35). Otherwise pods are updated one at a time.
    rollingUpdate: {partition: 0, maxUnavailable: 20%}
  selector: {matchLabels: {app.kubernetes.io/component: worker, rapid/group: science}}
  template:
    metadata:
      labels: {app.kubernetes.io/component: worker, rapid/group: science}
    spec:
      priorityClassName: rapid-current
      serviceAccountName: rapid-worker
      containers:
        - name: rapid
          args: [worker]
          envFrom:
            - configMapRef: {name: rapid-settings}
            - secretRef: {name: rapid-s3, optional: true}
            - secretRef: {name: rapid-s3-worker, optional: true}
          env:
            - {name: RAPID_POOLS, value: "science"}
            - {name: RAPID_PINNED, value: "ordinal/27"}
          resources:
            # 0.72 GB were measured with calibs. The rest is for a spare process and the page cache, 0.11 GB per CCD.
            requests: {cpu: "1", memory: 1536Mi, ephemeral-storage: 200Mi}
            limits: {cpu: "2", memory: 3Gi, ephemeral-storage: 2Gi}
          volumeMounts:
            - {name: calibs, mountPath: /calibs}
      volumes:
        - name: calibs
          persistentVolumeClaim: {claimName: rapid-calibs}
        - name: redis-url
          secret: {secretName: rapid-redis, items: [{key: worker, path: url}]}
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
