# Unpinned workers for older exposures, calib builds and leftover jobs. This group is scaled, and is preempted first.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rapid-worker-backlog
  labels: {app.kubernetes.io/component: worker, rapid/group: backlog}
spec:
  replicas: 4
  serviceName: rapid-worker-backlog
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # maxUnavailable applies where the cluster supports it (beta from 1.35). Otherwise pods are updated one at a time.
    rollingUpdate: {partition: 0, maxUnavailable: 20%}
  selector: {matchLabels: {app.kubernetes.io/component: worker, rapid/group: backlog}}
  template:
    metadata:
      labels: {app.kubernetes.io/component: worker, rapid/group: backlog}
    spec:
      priorityClassName: rapid-backlog
      serviceAccountName: rapid-worker
      containers:
        - name: rapid
          args: [worker]
          envFrom:
            - configMapRef: {name: rapid-settings}
            - secretRef: {name: rapid-s3, optional: true}
            - secretRef: {name: rapid-s3-worker, optional: true}
          env:
            - {name: RAPID_POOLS, value: "science,build"}
            - {name: RAPID_PINNED, value: ""}
            - {name: TMPDIR, value: /stacks}
          resources:
            # 0.72 GB were measured with calibs. The rest is for a spare process and the page cache, 0.11 GB per CCD.
            requests: {cpu: "1", memory: 1536Mi, ephemeral-storage: 200Mi}
            limits: {cpu: "2", memory: 4Gi, ephemeral-storage: 6Gi}
          volumeMounts:
            - {name: calibs, mountPath: /calibs}
            - {name: stacks, mountPath: /stacks}
      volumes:
        # A build keeps its calibrated exposures here, 66 MB each for an LSSTCam CCD.
        - name: stacks
          emptyDir: {sizeLimit: 4Gi}
        - name: calibs
          persistentVolumeClaim: {claimName: rapid-calibs}
        - name: redis-url
          secret: {secretName: rapid-redis, items: [{key: worker, path: url}]}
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
