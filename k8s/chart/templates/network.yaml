# All traffic to and from our pods is denied, except for what the following policies allow.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-default-deny}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/part-of: rapid}}
  policyTypes: [Ingress, Egress]
{{- $all := "app.kubernetes.io/part-of: rapid" }}
{{- $role := "app.kubernetes.io/component: " }}
{{- /* The manual names the service of each port. A policy sees the port of the pod behind a Service. */}}
{{- $outgoing := dict
  "names-and-stores" (list $all 6379 5432 443 8000 9000 9092 9093 8081 3128)
  "telemetry" (list (print $role "publish") 8086 80 8080 8082 25 465 587)
  "alert-rules" (list (print $role "head") 8086)
  "upgrade" (prepend .Values.apiPorts (print $role "head")) }}
{{- if eq .Values.autoscaler "elastic" }}{{ $_ := set $outgoing "elastic" (prepend .Values.apiPorts (print $role "elastic")) }}{{ end }}
{{- range $name, $rule := $outgoing }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-{{ $name }}}
spec:
  podSelector: {matchLabels: { {{- first $rule -}} }}
  policyTypes: [Egress]
  egress:
    {{- if eq (first $rule) $all }}
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{protocol: UDP, port: 53}, {protocol: TCP, port: 53}]
    {{- end }}
    - ports:
        {{- range rest $rule }}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
{{- end }}
{{- $incoming := dict
  "scrape" (list $all "may-scrape")
  "pages" (list (print $role "display") "may-browse")
  "notifications" (list (print $role "head") "may-notify") }}
{{- if .Values.ingest.enabled }}{{ $_ := set $incoming "ingest-notifications" (list (print $role "ingest") "may-notify") }}{{ end }}
{{- range $name, $rule := $incoming }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rapid-{{ $name }}}
spec:
  podSelector: {matchLabels: { {{- first $rule -}} }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector: {matchLabels: {rapid/{{ last $rule }}: "true"}}
        {{- if and (eq $name "pages") $.Values.gafaelfawr.enabled }}
        - namespaceSelector: {}
          podSelector: {matchLabels: {gafaelfawr.lsst.io/ingress: "true"}}
        {{- end }}
      ports: [{protocol: TCP, port: 9090}]
{{- end }}
