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
apiVersion: v1
kind: Service
metadata: {name: redis-service}
spec:
  selector: {app.kubernetes.io/component: valkey}
  ports:
  - {name: redis, port: 6379, targetPort: plain}
