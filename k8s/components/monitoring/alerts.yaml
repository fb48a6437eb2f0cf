# Made by `rapid cluster monitoring`; change rapid/system/cluster/monitoring.yaml instead.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: rapid
spec:
  groups:
  - name: rapid
    rules:
    - alert: RapidBoardAway
      expr: max(rapid_board_up) == 0 or absent(rapid_board_up)
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: Redis does not respond or refuses writes, so nothing is processed.
        description: Check the Redis or Valkey server. If its node is lost and the pod does not start elsewhere, delete the node. When it is back, the head queues
          missing jobs again.
    - alert: RapidNoLeader
      expr: max(rapid_board_has_leader) == 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: No head is the leader, so new raws are not processed.
        description: Check the logs of the head pods.
    - alert: RapidNoWorkers
      expr: max(rapid_board_up) == 1 unless sum(rapid_workers{state!="silent"}) > 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: There are no live workers.
        description: Run rapid cluster status. Check whether nodes are full and whether the image starts.
    - alert: RapidStoreAway
      expr: max by (source) (rapid_display_source_up{source=~"results store|products store|raws|calibs"}) == 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: The database or a store of files fails, so there are no verdicts.
        description: The display names the store and the reason. Jobs wait until it is back.
    - alert: RapidNoSummaries
      expr: max(rapid_finding_wait_seconds{kind="no_gather"} or rapid_finding_wait_seconds{stage="summaries",source="summaries"}) >= 45
      for: 0m
      labels:
        severity: critical
      annotations:
        summary: Exposures are waiting, but no gather makes their summaries.
        description: Check the gather pods and their logs.
    - alert: RapidWorkStopped
      expr: max by (stage) (rapid_finding_wait_seconds{kind=~"stopped|stuck_jobs",stage!="summaries",source!~"products store|raws|calibs"}) >= 60
      for: 0m
      labels:
        severity: critical
      annotations:
        summary: A stage of the work has not advanced for a minute.
        description: Run rapid status, which names the cause.
    - alert: RapidPoolStalled
      expr: max by (pool) (rapid_queue_jobs{class="current",pool!="build"}) > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: The jobs of a pool have been waiting for five minutes, so it has too few workers or none.
        description: Run rapid cluster status, and check the group that serves this pool.
    - alert: RapidNoPublisher
      expr: count(max_over_time(rapid_publish_unreadable_total[1d])) unless count(rapid_publish_unreadable_total)
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: No publisher is running, so no results or alerts are sent.
        description: Check the publish pods and their logs. A new one sends what is missing.
    - alert: RapidDestinationAway
      expr: max by (destination) (rapid_publish_up) == 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: A destination does not accept results.
        description: Check that service. The results are sent when it is back.
    - alert: RapidCalibImportFails
      expr: sum(increase(rapid_calib_import_failures_total[35m])) > 2
      for: 0m
      labels:
        severity: warning
      annotations:
        summary: Newly certified calibs cannot be imported from the Butler, so the present ones stay in use.
        description: The log of the active publisher has the reason.
    - alert: RapidSlowGather
      expr: histogram_quantile(0.9, sum by (le) (rate(rapid_arrival_to_gather_seconds_bucket{pipeline!~"single_frame.*"}[10m]))) > 60
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: Summaries take more than a minute from the first raw.
        description: Check the queues with rapid status -v. Add workers (rapid cluster scale), or enable load shedding.
    - alert: RapidBacklogGrows
      expr: max(sum by (pod) (rapid_queue_jobs{class="backlog"})) > 2000 and deriv(sum(rapid_queue_jobs{class="backlog"})[30m:1m]) > 0
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: The backlog has grown for half an hour.
        description: Add backlog workers, or choose a smaller pattern. Old jobs expire after RAPID_BACKLOG_AGE_S.
    - alert: RapidDeadLetters
      expr: max(rapid_dead_letters) > 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: There are failed jobs.
        description: Run rapid jobs failed and rapid jobs show JOB, then retry or discard them.
    - alert: RapidQuarantine
      expr: sum(increase(rapid_raws_quarantined_total[10m])) > 10
      for: 0m
      labels:
        severity: warning
      annotations:
        summary: Many raws cannot be read.
        description: The Cluster page lists them with their reasons.
    - alert: RapidJobsFail
      expr: sum by (pipeline) (rate(rapid_jobs_failed_total[10m])) > 0.1
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: Many jobs of a pipeline fail.
        description: Run rapid jobs failed. Check whether there was an update.
    - alert: RapidOddProcess
      expr: max by (process, host) (rapid_odd_process) > 0
      for: 1m
      labels:
        severity: warning
      annotations:
        summary: A process fails where others succeed, or has other definitions than the head.
        description: Run rapid status, which gives its error. Others do its work meanwhile.
    - alert: RapidWorkerSilent
      expr: max by (worker) (rapid_worker_heartbeat_age_seconds) > 60
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: A worker has sent no heartbeat for a minute; its job was given to another worker.
        description: Run rapid cluster status. The liveness probe restarts a pod that hangs.
    - alert: RapidLeasesLost
      expr: sum(increase(rapid_leases_lost_total[10m])) > 20
      for: 0m
      labels:
        severity: warning
      annotations:
        summary: Workers lose their leases, because they lack CPU time or the connection to Redis.
        description: Check CPU throttling and the network to Redis.
