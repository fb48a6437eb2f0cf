# LSSTCam at the summit, as an application of Phalanx. Addresses are those of lsst-sqre/phalanx (650a0ef2c).
# Begin with `shadow: true`; see docs/howto/summit.md.

# It must have the versions of ts_wep and donut_viz that the summit uses, because they define the set point.
image: ghcr.io/rapid-analysis/rapid-stack:0.11.0
imagePullSecrets: [pull-secret]
userId: 73006

settings:
  # The corner sensors have a bucket of their own (lsst-it/k8s-cookbook, 6e928a1b). Both hold months of raws.
  RAPID_RAWS: s3://rubinobs-raw-lsstcam/LSSTCam,s3://rubinobs-wf-lsstcam
  RAPID_OLDEST_NIGHT: current
  RAPID_PRODUCTS_URL: s3://rubin-rapid-products/LSSTCam
  RAPID_PUBLISH_RUBINTV: s3://rubintv?endpoint_url=https://s3.rubintv.cp.lsst.org&profile=summit-data-summit
  # RubinTV at the USDF, through the present system's proxy (uploaders.py of lsst-so/rubintv_production, 3d256ff2).
  # RAPID_PUBLISH_RUBINTV_COPY: s3://rubin-rubintv-data-summit?endpoint_url=https://sdfembs3.sdf.slac.stanford.edu&profile=rubin-rubintv-data-summit-embargo&proxy=http://squid-service.rapid-analysis:3128
  RAPID_PUBLISH_CONSDB: http://consdb-pq.consdb:8080/consdb
  RAPID_PUBLISH_AOS: LSSTCam
  RAPID_PUBLISH_POINTING: /pointing
  RAPID_IMPORT_CALIBS: LSSTCam
  RAPID_PUBLISH_SASQUATCH: {url: "http://sasquatch-rest-proxy.sasquatch:8082", namespace: lsst.dm.rapid}
  RAPID_EXPOSURE_LOG: https://summit-lsp.lsst.codes/exposurelog/messages
  # A lost worker is given up after three leases, and a lost gather after one.
  RAPID_LEASE_MS: "5000"
  RAPID_GATHER_LEASE_MS: "10000"
  # The present system's visit workers have 10 GB. A gather's limit leaves 4 GiB beside this for the verdicts.
  RAPID_VISIT_MEMORY_MB: "12000"
  # RAPID_KEEP_DETAILS_DAYS: "14" # This halves the growth of the database; see "Bound the stores" in the manual.
  # RAPID_KEEP_BUTLER_OUTPUTS_DAYS: "30" # As the present system does, this removes our post_isr_image.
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
    # The catalogue, its columns and the pointing error are those of config/lsstCam in lsst/obs_lsst (0e84d755).
    quicklook.yaml: |
      pipelines:
        - name: quicklook
          extends: quicklook
          version: "1-monster"
          description: The quick look, with zero points and astrometry from the observatory's reference catalogue.
          steps:
            - payload: quality
              config:
                max_pointing_error_arcsec: 300
                reference_catalogue:
                  repository: LSSTCam
                  collections: [LSSTCam/defaults]
                  dataset_type: the_monster_20250219
                  flux_columns:
                    u: monster_ComCam_u_flux
                    g: monster_ComCam_g_flux
                    r: monster_ComCam_r_flux
                    i: monster_ComCam_i_flux
                    z: monster_ComCam_z_flux
                    y: monster_ComCam_y_flux
    # The summit's own pipelines (lsst-ts/donut_viz, 3998b2f) define its Zernike terms and its set point.
    wavefront.yaml: |
      pipelines:
        - name: wavefront
          version: "1"
          description: The wavefront of the corner sensors, by ts_wep with Danish.
          pool: wavefront
          time_limit_s: 300
          steps:
            - payload: butler_pipeline
              config:
                repository: LSSTCam
                collections: [LSSTCam/defaults]
                output_chain: LSSTCam/runs/quickLook
                n_cores: 4
                pipeline: $DONUT_VIZ_DIR/pipelines/production/lsstCamRapidAnalysisPipeline_Danish.yaml#step1a-detectors
                visit_pipeline: $DONUT_VIZ_DIR/pipelines/production/lsstCamRapidAnalysisPipeline_Danish.yaml#aggregateZernikeTablesTask,aggregateDonutTablesCwfsTask,aggregateAOSVisitTableCwfsTask,aggregateDonutStampsTask,plotAOSTask,plotDonutCwfsTask,plotPairingTask,plotPsfZernTask
                visit_overrides:
                  plotAOSTask: {doRubinTVUpload: false}
                  plotDonutCwfsTask: {doRubinTVUpload: false}
                  plotPairingTask: {doRubinTVUpload: false}
                  plotPsfZernTask: {doRubinTVUpload: false}
        - name: wavefront_fam
          version: "1"
          description: The wavefront of the science detectors in an intra/extra-focal pair, by ts_wep with Danish.
          pool: science
          urgent: true
          time_limit_s: 300
          steps:
            - payload: butler_pipeline
              config:
                repository: LSSTCam
                collections: [LSSTCam/defaults]
                output_chain: LSSTCam/runs/quickLook
                pipeline: $DONUT_VIZ_DIR/pipelines/production/lsstCamScienceSensorRapidAnalysisPipeline_Danish.yaml#step1a-detectors
                visit_pipeline: $DONUT_VIZ_DIR/pipelines/production/lsstCamScienceSensorRapidAnalysisPipeline_Danish.yaml#step1b-visits
                visit_overrides:
                  plotAOSTask: {doRubinTVUpload: false}
                  plotDonutTask: {doRubinTVUpload: false}
                  plotPsfZernTask: {doRubinTVUpload: false}
      rules:
        - {pipeline: wavefront, beside: true, purposes: [WAVEFRONT], image_types: [science, acq, engtest]}
        - {pipeline: wavefront_fam, beside: true, purposes: [SCIENCE], image_types: [cwfs]}

roles:
  head:
    replicas: 2
    resources: {requests: {cpu: 250m}}
  gather:
    # Each also runs the visit step of the wavefronts, for which the present system has four workers.
    replicas: 4
    resources: {requests: {cpu: "2", memory: 8Gi}, limits: {memory: 16Gi}}
  display:
    replicas: 2
    resources: {requests: {cpu: 250m, memory: 768Mi}}
  publish:
    replicas: 2
    resources: {requests: {cpu: 250m}}

workers:
  science:
    # With 27 workers, the quick look takes a few seconds. For a full-array pair within MTAOS's timeout, each CCD has its own.
    replicas: 189
    shadowReplicas: 27
    pools: [science]
    pinned: true
    maxUnavailable: 25%
    resources: {requests: {cpu: "1", memory: 4Gi}, limits: {memory: 8Gi, ephemeral-storage: 2Gi}}
  # The guiders and the wavefronts have the pods, cores and memory of the present system (applications/rapid-analysis).
  guider:
    replicas: 8
    shadowReplicas: 2
    pools: [science]
    pinned: guiders
    maxUnavailable: 50%
    resources:
      requests: {cpu: "1", memory: 6Gi, ephemeral-storage: 200Mi}
      limits: {cpu: "2", memory: 8Gi, ephemeral-storage: 2Gi}
  wavefront:
    replicas: 32
    shadowReplicas: 8
    resources: {requests: {cpu: 4200m, memory: 6Gi}, limits: {cpu: 4200m, memory: 8Gi}}
  backlog:
    replicas: null
    resources: {requests: {memory: 4Gi}, limits: {memory: 8Gi}}

singleFrame:
  enabled: false
  # The steps are those of the present system (lsst-so/rubintv_production, 3d256ff2). It keeps all their outputs, but
  # a worker holds a connection of the pooler while it writes.
  pipeline: |
    pipelines:
      - name: single_frame
        version: "1"
        description: The observatory's single-frame processing, for its zero points, PSF models and images.
        pool: single_frame
        time_limit_s: 600
        steps:
          - payload: butler_pipeline
            config:
              repository: LSSTCam
              collections: [LSSTCam/defaults]
              output_chain: LSSTCam/runs/quickLook
              pipeline: $DRP_PIPE_DIR/pipelines/LSSTCam/quickLook.yaml#step1a-single-visit-detectors
              visit_pipeline: $DRP_PIPE_DIR/pipelines/LSSTCam/quickLook.yaml#step1b-single-visit-visits
              keep: [preliminary_visit_image, single_visit_star_footprints]
              outputs: []
    rules:
      - {pipeline: single_frame, beside: true, purposes: [SCIENCE], image_types: [science, acq, engtest, focus]}
  workers:
    # A CCD takes longer than a visit, so two workers take turns on each. The present system has 410.
    replicas: 378
    shares: 189
    pools: [single_frame]
    pinned: true
    maxUnavailable: 25%
    resources:
      requests: {cpu: "1", memory: 4Gi, ephemeral-storage: 200Mi}
      limits: {cpu: "2", memory: 8Gi, ephemeral-storage: 2Gi}
  settings:
    RAPID_KEEP_BUTLER_OUTPUTS_DAYS: "14"
    RAPID_EXPIRING_DATASET_TYPES: post_isr_image,preliminary_visit_*,single_visit_*,consolidateVisitSummary_*
  quota: {requests.cpu: "748", requests.memory: 2642Gi}

autoscaler: elastic
scalingPolicies:
  - {group: rapid-worker-backlog, pools: [science, build], min_workers: 8, max_workers: 16}

# The backlog workers also make the corners' quick look, and stand in for lost workers. So no ordinary pod may evict them.
priorities: {backlog: 0}

# All pods at their maximum number, and one more of each role during an upgrade.
quota: {requests.cpu: "370", requests.memory: 1130Gi}

volumes:
  # The summit has no storage class that several nodes can mount.
  calibs: {server: nfs-project.cp.lsst.org, path: /project/rapid/calibs}

valkey:
  # A block device would stay with a lost node for six minutes.
  persistent: false
  guests: {rapid-latiss: LATISS}
  volume: {storageClass: rook-ceph-block}
  # Both cameras need less than half of this, which leaves room for a whole night's backlog.
  maxMemory: 1Gi
  resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 2Gi, ephemeral-storage: 6Gi}}

pooler:
  # The cluster's own pooler works in session mode, and so saves no connections (lsst-it/k8s-cookbook, 6e928a1b).
  enabled: true
  namespace: cloudnativepg
  cluster: cnpg-cluster

scripts:
  enabled: true
  namespaces: [obssys] # the script queues

monitoringLabels: {lsst.io/monitor: "true", lsst.io/rule: "true"}

neighbours:
  enabled: true
  namespaces: [uws, rubintv]
  # The present system's remaining pods need their own redis-service. So there is no aliasNamespace.

vault:
  enabled: true

butler:
  enabled: true
  databaseUser: oods
  mounts:
    - {name: lsstcam-data, mountPath: /repo/LSSTCam, server: nfs-lsstcam.cp.lsst.org, path: /lsstcam/repo/LSSTCam}
    - {name: project-shared, mountPath: /project, server: nfs-project.cp.lsst.org, path: /project, readOnly: true}
    # The script correct_pointing reads this folder (lsst-ts/ts_externalscripts, 34c0557).
    - {name: pointing, mountPath: /pointing, server: nfs-project.cp.lsst.org, path: /project/rubintv/LSSTCam/sidecar_metadata}

kafka:
  enabled: true
  topics:
    notifications: [lsst.s3.raw.lsstcam, lsst.s3.wf.lsstcam]
    visits: [lsst.sal.ScriptQueue.logevent_nextVisit]
    canceled: [lsst.sal.ScriptQueue.logevent_nextVisitCanceled]

telemetry:
  url: http://sasquatch-influxdb-enterprise-data.sasquatch:8086
  user: efdreader

gafaelfawr:
  enabled: true
  steerScope: "write:rapid" # Gafaelfawr must give this scope to the observers.
