# LATISS at the summit, as the application rapid-latiss of Phalanx. Use this file in place of values-summit.yaml.
# Addresses are those of lsst-sqre/phalanx (650a0ef2c). See docs/howto/summit.md.
instance: latiss
shadow: true

image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
imagePullSecrets: [pull-secret]
userId: 73006

settings:
  RAPID_CAMERA: LATISS
  RAPID_RAWS: s3://rubinobs-raw-latiss/LATISS
  RAPID_OLDEST_NIGHT: current
  RAPID_PRODUCTS_URL: s3://rubin-rapid-products/LATISS
  RAPID_IMPORT_CALIBS: LATISS
  RAPID_PUBLISH_RUBINTV: s3://rubintv?endpoint_url=https://s3.rubintv.cp.lsst.org&profile=summit-data-summit
  # RubinTV at the USDF, through the present system's proxy (uploaders.py of lsst-so/rubintv_production, 3d256ff2).
  # RAPID_PUBLISH_RUBINTV_COPY: s3://rubin-rubintv-data-summit?endpoint_url=https://sdfembs3.sdf.slac.stanford.edu&profile=rubin-rubintv-data-summit-embargo&proxy=http://squid-service.rapid-analysis:3128
  RAPID_PUBLISH_CONSDB: http://consdb-pq.consdb:8080/consdb
  RAPID_PUBLISH_SASQUATCH: {url: "http://sasquatch-rest-proxy.sasquatch:8082", namespace: lsst.dm.rapid.latiss}
  RAPID_EXPOSURE_LOG: https://summit-lsp.lsst.codes/exposurelog/messages
  # RubinTV's admin page and cluster status name no camera, and belong to LSSTCam.
  RAPID_RUBINTV: "false"
  RAPID_PUBLISH_CLUSTER: "false"
  RAPID_KEEP_SHADOW_OUTPUTS_DAYS: "1" # It is set, so that the last ones also expire after the takeover.
  AWS_ENDPOINT_URL: https://s3-butler.cp.lsst.org
  AWS_PROFILE: butler
  AWS_REQUEST_CHECKSUM_CALCULATION: WHEN_REQUIRED
  LSST_RESOURCES_S3_PROFILE_butler: https://s3-butler.cp.lsst.org
  DAF_BUTLER_REPOSITORY_INDEX: /project/data-repos.yaml
  # By default, the Butler keeps four downloaded images in /tmp. That exceeds its limit, and the pod would be evicted.
  DAF_BUTLER_CACHE_EXPIRATION_MODE: size=50000000
  PGCONNECT_TIMEOUT: "10"
  USER: rapid # The image has no entry for this user id.

files:
  pipelines:
    # The script latiss_ra_align polls this chain (lsst-ts/ts_externalscripts, 41138d63). Enable the rule once the image
    # has LatissMonolithTask (lsst-ts/ts_wep, 19937319, and lsst-ts/donut_viz, 786f796).
    wavefront.yaml: |
      pipelines:
        - name: wavefront_latiss
          version: "1"
          description: The wavefront of an intra/extra-focal pair of LATISS, by ts_wep.
          urgent: true
          time_limit_s: 300
          steps:
            - payload: butler_pipeline
              config:
                repository: LATISS
                collections: [LATISS/defaults]
                output_chain: LATISS/quickLook
                pipeline: $DONUT_VIZ_DIR/pipelines/production/auxTelRapidAnalysisPipeline.yaml#step1a
      # rules: [{pipeline: wavefront_latiss, beside: true, image_types: [cwfs]}]

roles:
  head: {replicas: 2}
  publish: {replicas: 1}

workers:
  # One worker stays free for the newest exposure while the other builds a calib.
  science: {replicas: 2, maxUnavailable: 50%}

volumes:
  calibs: {server: nfs-project.cp.lsst.org, path: /project/rapid/calibs-latiss}

valkey:
  persistent: false
  resources: {limits: {ephemeral-storage: 6Gi}}
  # host: rapid # Beside LSSTCam, use its Valkey, because OCPS:101 knows only one.

scripts: {enabled: true, namespaces: [obssys]}
neighbours: {enabled: true, namespaces: [uws]}
vault: {enabled: true}
monitoringLabels: {lsst.io/monitor: "true", lsst.io/rule: "true"}

butler:
  enabled: true
  databaseUser: oods
  mounts:
    - {name: auxtel-data, mountPath: /repo/LATISS, server: nfs-auxtel.cp.lsst.org, path: /auxtel/repo/LATISS}
    - {name: project-shared, mountPath: /project, server: nfs-project.cp.lsst.org, path: /project, readOnly: true}

kafka:
  enabled: true
  topics:
    notifications: [lsst.s3.raw.latiss]
    visits: [lsst.sal.ScriptQueue.logevent_nextVisit]
    canceled: [lsst.sal.ScriptQueue.logevent_nextVisitCanceled]

telemetry: {url: "http://sasquatch-influxdb-enterprise-data.sasquatch:8086", user: efdreader}

gafaelfawr: {enabled: true, path: /rapid-latiss, steerScope: "write:rapid"}
