# Jobs of the Science Pipelines were measured at up to 5.0 GB. The gather runs the tasks of whole visits.
apiVersion: apps/v1
kind: Any
metadata: {name: any}
spec:
  template:
    spec:
      containers:
        - name: rapid
          resources:
            requests: {memory: 6Gi}
            limits: {memory: 8Gi}
