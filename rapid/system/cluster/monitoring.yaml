# Alert rules and panels of the dashboard; `rapid cluster monitoring` makes the files of Prometheus and Grafana from them.
alerts:
  - name: RapidBoardAway
    expression: max(rapid_board_up) == 0 or absent(rapid_board_up)
    for: 1m
    severity: critical
    summary: Redis does not respond or refuses writes, so nothing is processed.
    what_to_do: Check the Redis or Valkey server. If its node is lost and the pod does not start elsewhere, delete the node. When it is back, the head queues missing jobs again.
  - name: RapidNoLeader
    expression: max(rapid_board_has_leader) == 0
    for: 1m
    severity: critical
    summary: No head is the leader, so new raws are not processed.
    what_to_do: Check the logs of the head pods.
  # Without any worker there is no series to compare with 0.
  - name: RapidNoWorkers
    expression: 'max(rapid_board_up) == 1 unless sum(rapid_workers{state!="silent"}) > 0'
    for: 1m
    severity: critical
    summary: There are no live workers.
    what_to_do: Run rapid cluster status. Check whether nodes are full and whether the image starts.
  - name: RapidStoreAway
    expression: 'max by (source) (rapid_display_source_up{source=~"results store|products store|raws|calibs"}) == 0'
    for: 1m
    severity: critical
    summary: The database or a store of files fails, so there are no verdicts.
    what_to_do: The display names the store and the reason. Jobs wait until it is back.
  - name: RapidNoSummaries
    expression: 'max(rapid_finding_wait_seconds{kind="no_gather"} or rapid_finding_wait_seconds{stage="summaries",source="summaries"}) >= 45'
    for: 0m
    severity: critical
    summary: Exposures are waiting, but no gather makes their summaries.
    what_to_do: Check the gather pods and their logs.
  # The other findings have the rules above.
  - name: RapidWorkStopped
    expression: 'max by (stage) (rapid_finding_wait_seconds{kind=~"stopped|stuck_jobs",stage!="summaries",source!~"products store|raws|calibs"}) >= 60'
    for: 0m
    severity: critical
    summary: A stage of the work has not advanced for a minute.
    what_to_do: Run rapid status, which names the cause.
  - name: RapidPoolStalled
    expression: 'max by (pool) (rapid_queue_jobs{class="current",pool!="build"}) > 0'
    for: 5m
    severity: warning
    summary: The jobs of a pool have been waiting for five minutes, so it has too few workers or none.
    what_to_do: Run rapid cluster status, and check the group that serves this pool.
  # An installation that has never had a publisher needs none.
  - name: RapidNoPublisher
    expression: "count(max_over_time(rapid_publish_unreadable_total[1d])) unless count(rapid_publish_unreadable_total)"
    for: 2m
    severity: critical
    summary: No publisher is running, so no results or alerts are sent.
    what_to_do: Check the publish pods and their logs. A new one sends what is missing.
  - name: RapidDestinationAway
    expression: max by (destination) (rapid_publish_up) == 0
    for: 5m
    severity: warning
    summary: A destination does not accept results.
    what_to_do: Check that service. The results are sent when it is back.
  - name: RapidCalibImportFails
    expression: "sum(increase(rapid_calib_import_failures_total[35m])) > 2"
    for: 0m
    severity: warning
    summary: Newly certified calibs cannot be imported from the Butler, so the present ones stay in use.
    what_to_do: The log of the active publisher has the reason.
  # The single-frame pipeline takes minutes, and no verdict waits for it.
  - name: RapidSlowGather
    expression: 'histogram_quantile(0.9, sum by (le) (rate(rapid_arrival_to_gather_seconds_bucket{pipeline!~"single_frame.*"}[10m]))) > 60'
    for: 5m
    severity: warning
    summary: Summaries take more than a minute from the first raw.
    what_to_do: Check the queues with rapid status -v. Add workers (rapid cluster scale), or enable load shedding.
  - name: RapidBacklogGrows
    expression: 'max(sum by (pod) (rapid_queue_jobs{class="backlog"})) > 2000 and deriv(sum(rapid_queue_jobs{class="backlog"})[30m:1m]) > 0'
    for: 30m
    severity: warning
    summary: The backlog has grown for half an hour.
    what_to_do: Add backlog workers, or choose a smaller pattern. Old jobs expire after RAPID_BACKLOG_AGE_S.
  - name: RapidDeadLetters
    expression: max(rapid_dead_letters) > 0
    for: 10m
    severity: warning
    summary: There are failed jobs.
    what_to_do: Run rapid jobs failed and rapid jobs show JOB, then retry or discard them.
  - name: RapidQuarantine
    expression: "sum(increase(rapid_raws_quarantined_total[10m])) > 10"
    for: 0m
    severity: warning
    summary: Many raws cannot be read.
    what_to_do: The Cluster page lists them with their reasons.
  - name: RapidJobsFail
    expression: "sum by (pipeline) (rate(rapid_jobs_failed_total[10m])) > 0.1"
    for: 5m
    severity: warning
    summary: Many jobs of a pipeline fail.
    what_to_do: Run rapid jobs failed. Check whether there was an update.
  - name: RapidOddProcess
    expression: max by (process, host) (rapid_odd_process) > 0
    for: 1m
    severity: warning
    summary: A process fails where others succeed, or has other definitions than the head.
    what_to_do: Run rapid status, which gives its error. Others do its work meanwhile.
  - name: RapidWorkerSilent
    expression: max by (worker) (rapid_worker_heartbeat_age_seconds) > 60
    for: 2m
    severity: warning
    summary: A worker has sent no heartbeat for a minute; its job was given to another worker.
    what_to_do: Run rapid cluster status. The liveness probe restarts a pod that hangs.
  - name: RapidLeasesLost
    expression: "sum(increase(rapid_leases_lost_total[10m])) > 20"
    for: 0m
    severity: warning
    summary: Workers lose their leases, because they lack CPU time or the connection to Redis.
    what_to_do: Check CPU throttling and the network to Redis.
panels:
  - title: Job queue
    unit: none
    kind: stat
    series:
      up: max(rapid_board_up)
      leader: max(rapid_board_has_leader)
  - title: Failed jobs
    unit: none
    kind: stat
    series:
      failed jobs: max(rapid_dead_letters)
  - title: Workers
    unit: none
    series:
      "{{state}}": max by (state) (rapid_workers)
  - title: Waiting jobs
    unit: none
    series:
      "{{pool}} {{class}}": max by (pool, class) (rapid_queue_jobs)
  - title: First raw to summary
    unit: s
    histogram: rapid_arrival_to_gather_seconds
    by: [pipeline]
  - title: Raw to job queue
    unit: s
    histogram: rapid_arrival_to_dispatch_seconds
  - title: Wait in the queue
    unit: s
    histogram: rapid_queue_wait_seconds
    by: [priority]
  - title: Run time of pipelines
    unit: s
    histogram: rapid_job_run_seconds
    by: [pipeline]
  - title: Run time of payloads
    unit: s
    histogram: rapid_payload_run_seconds
    by: [payload]
  - title: Gather
    unit: s
    histogram: rapid_gather_run_seconds
    by: [reason]
  - title: CPU used by jobs
    unit: none
    series:
      "{{pipeline}} cores": "sum by (pipeline) (rate(rapid_job_cpu_seconds_total[5m]))"
  - title: Peak memory of jobs
    unit: bytes
    histogram: rapid_job_peak_memory_bytes
    by: [pipeline]
  - title: Raws
    unit: none
    series:
      arrived /s: "sum(rate(rapid_arrivals_total[5m]))"
      "quarantined {{code}} /s": "sum by (code) (rate(rapid_raws_quarantined_total[5m]))"
  - title: Failures
    unit: none
    series:
      "{{pipeline}} {{code}} /s": "sum by (pipeline, code) (rate(rapid_jobs_failed_total[5m]))"
      leases lost /s: "sum(rate(rapid_leases_lost_total[5m]))"
      pre-emptions /s: "sum(rate(rapid_preemptions_total[5m]))"
