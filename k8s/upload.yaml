# The only pod that may write raws, as a target for `kubectl cp`. It is in no overlay. Delete it after the upload.
apiVersion: v1
kind: Pod
metadata: {name: rapid-upload}
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: upload
      image: ghcr.io/rapid-analysis/rapid:0.11.0
      command: [sleep, infinity]
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      resources:
        requests: {cpu: 50m, memory: 32Mi}
        limits: {cpu: "1", memory: 256Mi}
      volumeMounts:
        - {name: raws, mountPath: /raws}
  volumes:
    - name: raws
      persistentVolumeClaim: {claimName: rapid-raws}
