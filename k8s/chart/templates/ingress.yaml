{{- if .Values.gafaelfawr.enabled }}
apiVersion: gafaelfawr.lsst.io/v1alpha1
kind: GafaelfawrIngress
metadata: {name: rapid}
config:
  service: rapid
  loginRedirect: true
  scopes:
    all: [{{ quote .Values.gafaelfawr.viewScope }}]
  # The delegated token has this scope only if the user has it. The display checks it at each change.
  delegate:
    internal:
      service: rapid
      scopes: [{{ quote .Values.gafaelfawr.steerScope }}]
template:
  metadata:
    name: rapid
    annotations:
      # The route /api/events is a stream.
      nginx.ingress.kubernetes.io/proxy-buffering: "off"
  spec:
    rules:
      - host: {{ quote .Values.global.host }}
        http:
          paths:
            - path: {{ .Values.gafaelfawr.path }}
              pathType: Prefix
              backend: {service: {name: rapid-display, port: {number: 80}}}
{{- end }}
