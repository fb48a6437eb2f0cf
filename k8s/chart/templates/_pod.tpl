{{/* The pod of a role. It takes root, role and values, and for a worker also group. */}}
{{- define "rapid.pod" -}}
{{- $all := .root.Values }}
{{- $role := .role }}
{{- $isIngest := eq $role "ingest" }}
{{- $image := .values.image | default $all.image }}
{{- $hasRaws := and (include "rapid.hasRawsVolume" .root) (ne $role "gather") }}
{{- $hasProducts := and (eq $all.settings.RAPID_PRODUCTS_URL "/products") (not $isIngest) }}
{{- $hasCalibs := has $role (list "worker" "display" "publish") }}
{{- $hasAlerts := has $role (list "head" "publish") }}
{{- $hasButler := and $all.butler.enabled (has $role (list "worker" "gather" "publish")) }}
{{- $mayWriteButler := include "rapid.mayWriteButler" .root }}
{{- $singleFrame := and ($all.singleFrame).enabled $all.singleFrame.pipeline | default "" }}
{{- $builds := has "build" (.values.pools | default list) -}}
metadata:
  labels: { {{- include "rapid.labels" . }}, app.kubernetes.io/component: {{ $role }}, rapid/formats: {{ .root.Files.Get "files/formats.txt" | trim | quote }}{{ with .group }}, rapid/group: {{ . }}{{ end }}}
  annotations:
    prometheus.io/scrape: "true"
    checksum/settings: {{ print (include "rapid.settings" .root) (toJson (pick $all "files" "kafka" "telemetry")) ($all.valkey.host | default "") $singleFrame | sha256sum | quote }}
spec:
  serviceAccountName: rapid-{{ $role }}
  automountServiceAccountToken: false
  # Within RAPID_DRAIN_S, a stopping worker finishes or releases its job.
  terminationGracePeriodSeconds: {{ add (float64 $all.settings.RAPID_DRAIN_S | default 25 | ceil | int) 20 }}
  {{- include "rapid.everyPod" . | nindent 2 }}
  securityContext:
    runAsNonRoot: true
    runAsUser: {{ int $all.userId }}
    runAsGroup: {{ int $all.userId }}
    fsGroup: {{ int $all.userId }}
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  {{- if not $isIngest }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app.kubernetes.io/part-of: rapid}}
      matchLabelKeys: [app.kubernetes.io/component, rapid/group, pod-template-hash]
  initContainers:
    {{- if eq $role "head" }}
    # After a change of the stores' formats, stop the pods of the older version and migrate. All new pods wait for that.
    - name: migrate
      image: {{ $image }}
      imagePullPolicy: IfNotPresent
      args: [migrate, --stop-pods]
      envFrom:
        - configMapRef: {name: rapid-settings}
      env:
        - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        - {name: RAPID_CAMERA_PATH, value: /site/cameras}
        - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
      resources: {{ toJson .values.resources }}
      securityContext: {{ include "rapid.locked" . }}
      volumeMounts:
        - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        - {name: redis-url, mountPath: /run/rapid/redis, readOnly: true}
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: scratch, mountPath: /scratch}
        - {name: tmp, mountPath: /tmp}
        - {name: cache, mountPath: /cache}
        - {name: cameras, mountPath: /site/cameras, readOnly: true}
        - {name: pipelines, mountPath: /site/pipelines, readOnly: true}
        {{- if $hasProducts }}
        - {name: products, mountPath: /products}
        {{- end }}
        {{- if $all.valkey.tls }}
        - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
        {{- end }}
    {{- end }}
    # Copy the kernels that were compiled into the image to a writable folder, where plugins can add theirs.
    - name: kernels
      image: {{ $image }}
      command: [cp, -a, /opt/rapid/kernels, /cache/numba]
      securityContext: {{ include "rapid.locked" . }}
      resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: "1", memory: 128Mi}}
      volumeMounts:
        - {name: cache, mountPath: /cache}
    {{- if $hasButler }}
    # PostgreSQL's client ignores a password file that the group can read, as it can every mounted secret.
    - name: pgpass
      image: {{ $image }}
      command: [install, -m, "600", /run/rapid/butler/pgpass, /cache/pgpass]
      securityContext: {{ include "rapid.locked" . }}
      resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: "1", memory: 128Mi}}
      volumeMounts:
        - {name: cache, mountPath: /cache}
        - {name: pgpass, mountPath: /run/rapid/butler, readOnly: true}
    {{- end }}
  {{- end }}
  containers:
    - name: rapid
      image: {{ $image }}
      imagePullPolicy: IfNotPresent
      args: [{{ $role }}{{ if eq $role "display" }}, --host, 0.0.0.0, --port, "9090"{{ end }}]
      envFrom:
        - configMapRef: {name: rapid-settings}
        - secretRef: {name: rapid-s3, optional: true}
        - secretRef: {name: rapid-s3-{{ $role }}, optional: true}
        {{- if $isIngest }}
        - secretRef: {name: rapid-butler, optional: true}
        {{- end }}
      env:
        - {name: RAPID_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: RAPID_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: RAPID_REDIS_URL_FILE, value: /run/rapid/redis/url}
        - {name: RAPID_CAMERA_PATH, value: /site/cameras}
        - {name: RAPID_PIPELINE_PATH, value: /site/pipelines}
        {{- if $isIngest }}
        - {name: RAPID_BUTLER_REPO, value: /butler}
        {{- else }}
        - {name: RAPID_RESULTS_URL_FILE, value: /run/rapid/results/url}
        {{- end }}
        {{- if has $role (list "head" "display") }}
        - {name: RAPID_TOKEN, valueFrom: {secretKeyRef: {name: rapid-display-token, key: tokens, optional: true}}}
        {{- end }}
        {{- if eq $role "display" }}
        # This holds five CCDs at full resolution. A pod cannot see the limit of its /tmp.
        - {name: RAPID_IMAGES_MB, value: "420"}
        {{- if $all.gafaelfawr.enabled }}
        - {name: RAPID_BASE_PATH, value: {{ $all.gafaelfawr.path }}}
        - {name: RAPID_HOSTS, value: {{ quote $all.global.host }}}
        - {name: RAPID_PROXY_HEADER, value: X-Auth-Request-User}
        # The sender's address proves nothing here. Gafaelfawr itself confirms the user of each change.
        - {name: RAPID_TRUSTED_PROXIES, value: "0.0.0.0/0,::/0"}
        - name: RAPID_PROXY_SCOPE
          value: {{ dict "scope" $all.gafaelfawr.steerScope "url" (printf "https://%s/auth/api/v1/token-info" $all.global.host) | toJson | quote }}
        {{- end }}
        {{- end }}
        {{- if eq $role "worker" }}
        - {name: RAPID_POOLS, value: {{ join "," .values.pools | quote }}}
        {{- $shares := min (.values.replicas | default 0) (.values.shares | default .values.replicas | default 0) }}
        {{- $selection := kindIs "string" .values.pinned | ternary (print " of " .values.pinned) "" }}
        - {name: RAPID_PINNED, value: {{ empty .values.pinned | ternary "" (print "ordinal/" $shares $selection) | quote }}}
        {{- end }}
        {{- if $builds }}
        - {name: TMPDIR, value: /stacks}
        {{- end }}
        {{- if and $all.kafka.enabled (has $role (list "head" "ingest")) }}
        - {name: RAPID_KAFKA, valueFrom: {secretKeyRef: {name: rapid-kafka, key: setting}}}
        {{- end }}
        {{- if and $all.telemetry $hasAlerts }}
        - {name: RAPID_TELEMETRY, valueFrom: {secretKeyRef: {name: rapid-telemetry, key: setting}}}
        {{- end }}
        {{- if $all.butler.enabled }}
        - {name: AWS_SHARED_CREDENTIALS_FILE, value: /run/rapid/aws/credentials}
        {{- end }}
        {{- if $hasButler }}
        - {name: PGPASSFILE, value: /cache/pgpass}
        {{- $user := required "butler.databaseUser must be set" $all.butler.databaseUser }}
        - {name: PGUSER, value: {{ empty (include "rapid.hasReadOnlyLogin" .root) | ternary $user $all.butler.readOnlyUser | quote }}}
        {{- end }}
      ports:
        - {name: http, containerPort: 9090}
      startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 1, failureThreshold: 300}
      livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
      # Pods stay in their Services during an outage of a store: displays report it, and heads keep notifications.
      readinessProbe: {httpGet: {path: {{ eq $role "display" | ternary "/healthz" "/readyz?check_stores=false" | quote }}, port: http}, periodSeconds: 5, timeoutSeconds: 3}
      resources: {{ toJson .values.resources }}
      securityContext: {{ include "rapid.locked" . }}
      volumeMounts:
        - {name: redis-url, mountPath: /run/rapid/redis, readOnly: true}
        - {name: scratch, mountPath: /scratch}
        - {name: tmp, mountPath: /tmp}
        - {name: cameras, mountPath: /site/cameras, readOnly: true}
        - {name: pipelines, mountPath: /site/pipelines, readOnly: true}
        {{- if $isIngest }}
        - {name: butler, mountPath: /butler}
        {{- else }}
        - {name: results-url, mountPath: /run/rapid/results, readOnly: true}
        - {name: cache, mountPath: /cache}
        - {name: limits, mountPath: /site/limits, readOnly: true}
        {{- end }}
        {{- if $hasRaws }}
        - {name: raws, mountPath: /raws, readOnly: true}
        {{- end }}
        {{- if $hasProducts }}
        - {name: products, mountPath: /products}
        {{- end }}
        {{- if $hasCalibs }}
        {{- $importsCalibs := and (eq $role "publish") $all.settings.RAPID_IMPORT_CALIBS }}
        - {name: calibs, mountPath: /calibs{{ if not (or (eq $role "worker") $importsCalibs) }}, readOnly: true{{ end }}}
        {{- end }}
        {{- if $hasAlerts }}
        - {name: alerts, mountPath: /site/alerts, readOnly: true}
        {{- end }}
        {{- if $builds }}
        - {name: stacks, mountPath: /stacks}
        {{- end }}
        {{- if $all.valkey.tls }}
        - {name: tls, mountPath: /run/rapid/tls, readOnly: true}
        {{- end }}
        {{- if $all.butler.enabled }}
        - {name: aws, mountPath: /run/rapid/aws, readOnly: true}
        {{- end }}
        {{- range $hasButler | ternary $all.butler.mounts list }}
        - {name: {{ .name }}, mountPath: {{ quote .mountPath }}, readOnly: {{ or .readOnly (not $mayWriteButler) }}}
        {{- end }}
  volumes:
    - {name: redis-url, secret: {secretName: rapid-redis, items: [{key: {{ $role }}, path: url}]}}
    - {name: scratch, emptyDir: {sizeLimit: {{ $isIngest | ternary "500Mi" "1Gi" }}}}
    - {name: tmp, emptyDir: {sizeLimit: 500Mi}}
    - {name: cameras, configMap: {name: rapid-cameras, optional: true}}
    - {name: pipelines, configMap: {name: rapid-pipelines, optional: true}}
    {{- if $isIngest }}
    - {name: butler, persistentVolumeClaim: {claimName: rapid-butler}}
    {{- else }}
    - {name: results-url, secret: {secretName: rapid-results, items: [{key: url, path: url}]}}
    - {name: cache, emptyDir: {sizeLimit: 500Mi}}
    - {name: limits, configMap: {name: rapid-limits, optional: true}}
    {{- end }}
    {{- range $name, $isMounted := dict "raws" $hasRaws "products" $hasProducts "calibs" $hasCalibs }}
    {{- if $isMounted }}
    {{- $share := merge (dict) (get $all.volumes $name) (dict "ownClaim" (print "rapid-" $name)) }}
    - {name: {{ $name }}, {{ include "rapid.share" $share }}}
    {{- end }}
    {{- end }}
    {{- if eq $role "head" }}
    - name: api-token
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
          - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
    {{- end }}
    {{- if $hasAlerts }}
    - {name: alerts, secret: {secretName: rapid-alerts, optional: true}}
    {{- end }}
    {{- if $builds }}
    # A build keeps its calibrated exposures here, 66 MB each for an LSSTCam CCD.
    - {name: stacks, emptyDir: {sizeLimit: 4Gi}}
    {{- end }}
    {{- if $all.valkey.tls }}
    - {name: tls, secret: {secretName: rapid-valkey-tls, items: [{key: ca.crt, path: ca.crt}]}}
    {{- end }}
    {{- if $all.butler.enabled }}
    # Only the publisher gets the key of RubinTV's bucket.
    - {name: aws, secret: {secretName: rapid-observatory, items: [{key: {{ eq $role "publish" | ternary "aws-publish" "aws" }}, path: credentials}]}}
    {{- end }}
    {{- if $hasButler }}
    - {name: pgpass, secret: {secretName: rapid-observatory, items: [{key: pgpass, path: pgpass}]}}
    {{- range $all.butler.mounts }}
    - {name: {{ .name }}, {{ include "rapid.share" . }}}
    {{- end }}
    {{- end }}
{{- end }}
