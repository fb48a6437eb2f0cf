# The default alert rules. An entry with the same name in a site's own file overrides individual fields.
# Good, Usable and Bad are the grades of an exposure's verdict. The fields are described in docs/reference/alerts.md.

- name: lasting_cloud
  description: It fires when three exposures in a row are not Good because of a low transparency.
  group: exposures
  formula: verdict
  by_cause: true
  causes: [transparency]
  when: [usable, bad]
  in_a_row: 3
  resolve_after: 3
  episode_gap_s: 1860  # 30 min plus a 1 min margin, so that exposures exactly 30 min apart stay in one episode
  during: [observing, paused]
  message: "Cloud in {n} exposures. Exposure {exposure}: {detail}"
  with_actions: true

- name: lasting_loss
  description: It fires when eight exposures in a row are not Good because of wide or elongated stars, a bright sky, or a limit of the site.
  group: exposures
  formula: verdict
  by_cause: true
  causes: [image_quality, tracking, sky_background, site_limit]
  when: [usable, bad]
  in_a_row: 8  # fewer occur by chance if the seeing is near its limit
  resolve_after: 3
  episode_gap_s: 1860
  during: [observing, paused]
  message: "A loss has lasted for {n} exposures. Exposure {exposure}: {detail}"
  with_actions: true

- name: bad_exposure
  description: It fires when an on-sky exposure is graded Bad.
  group: exposures
  formula: verdict
  by_cause: true
  when: bad
  until: good
  resolve_after: 3
  episode_gap_s: 1860
  during: [observing, paused]
  message: "Exposure {exposure}: {detail}"
  with_actions: true

- name: poor_exposures
  description: It fires when three exposures in a row are not Good, and at least one exposure since the problem began is Bad.
  group: exposures
  formula: verdict
  by_cause: true
  when: [usable, bad]
  in_a_row: 3
  only_while: bad_exposure
  severity: serious
  resolve_after: 3
  episode_gap_s: 1860
  during: [observing, paused]
  message: "{n} poor exposures. Exposure {exposure}: {detail}"
  with_actions: true

- name: failed_calibration
  description: It fires when a bias, dark, flat or master calibration has failed its verification.
  formula: verdict
  image_types: [bias, dark, flat, spot]
  when: bad
  episode_gap_s: 1860
  expire_after_s: 1800
  severity: serious
  message: "The {subject} {exposure} has failed. {detail}"
  with_actions: true

- name: unconfirmed_calib
  description: >-
    It fires when a new master is unlike the calib in use, so that each exposure of the sky must compare the two.
    If exposures of its series have failed, their alert says so instead.
  formula: n_unconfirmed_calibs
  image_types: [bias, dark, flat]
  when: {min: 1}
  episode_gap_s: 1860
  expire_after_s: 1800
  message: "{detail}"
  with_actions: true

- name: dead_amplifier
  description: It fires when a previously working amplifier stops working. The alert names it, and closes after 12 hours.
  system: n_new_dead_amps
  when: {min: 1}
  expire_after_s: 43200  # after 12 hours it counts as a known defect
  severity: serious
  message: "Dead amplifier since {exposure}: {detail}."
  action: Report it to camera support.

- name: missing_exposure
  description: >-
    It fires when no raw has arrived two minutes after the camera listed an exposure's expected sensors, or when an
    announced visit was neither cancelled nor received two minutes after a later one.
  group: no_image
  system: n_missing_exposures
  when: {min: 1}
  expire_after_s: 1800
  message: "Announced, but no raw has arrived: {detail}."
  action: Check the transfer of the raws, and repeat the lost exposures.

- name: absent_detectors
  description: >-
    It fires when two exposures in a row have no raw of any science CCD, or of any wavefront sensor, after two minutes,
    although the camera has read them out.
  system: n_absent_detector_kinds
  when: {min: 1}
  severity: serious
  message: "No raws of the {detail} arrive. The camera probably writes them to a bucket or folder that is not watched."
  action: Add their location to RAPID_RAWS, or check their transfer and the permission to read them.

- name: lost_notifications
  description: >-
    It fires when a bucket has sent notifications, but raws of two later exposures were found only by listing it. It
    is resolved when the notifications have arrived again for a minute.
  system: n_unannounced_exposures
  when: {min: 2}
  message: "Notifications of new raws in {detail} do not arrive. The raws are found by listing, a few seconds later."
  action: Check the notifications of the bucket, and Kafka if it carries them.

- name: no_image
  description: >-
    It fires when no image has arrived for the time of the longest recent exposure plus a pause of at least five
    minutes, and no announced visit explains that. It does not fire after dawn, after daytime calibrations, for an old
    night, or while the night is paused or ended.
  system: missed_cadences
  when: {min: 2}
  during: [observing]
  severity: serious
  message: "No image since {detail}."
  action: Check the camera and the transfer of its raws. If observing has stopped, pause or end the night.

- name: camera_clock
  description: It fires when the times in the headers of two live exposures differ from their arrival by 20 minutes or more.
  system: clock_error_minutes
  when: {min: 20}
  until: {max: 10}
  message: "The camera's clock is about {detail}. Alerts follow the arrival of the files, but airmass and moon may be wrong."
  action: Set the camera's computer to the right time, and let its program write UTC.

- name: failed_exposure
  description: It fires when no detector of an exposure could be processed.
  group: unreadable_raws
  system: n_failed_exposures
  when: {min: 1}
  episode_gap_s: 1860
  expire_after_s: 3600
  message: "Exposure {exposure} could not be processed ({detail})."
  action: 'List the reasons with: rapid jobs failed'

- name: missing_step
  description: >-
    It fires when one pipeline or step has failed on three science exposures in a row, or when they were taken for spectra
    although their pipeline measures stars.
  group: unreadable_raws
  system: n_exposures_without_step
  when: {min: 3}
  episode_gap_s: 1860
  expire_after_s: 3600
  message: "The last {value} science exposures were not fully analysed. {detail}"

- name: ungraded_exposures
  description: It fires when three science exposures in a row could not be graded, so that cloud or defocus would go unnoticed.
  system: n_ungraded_exposures
  when: {min: 3}
  episode_gap_s: 1860
  expire_after_s: 3600
  during: [observing, paused]
  severity: serious
  message: "The last {value} science exposures could not be graded. {detail}"

- name: stuck_jobs
  description: >-
    It fires when jobs wait and none has succeeded for a minute beyond their usual duration, when one has lacked a raw or a
    store for a minute, or when new raws have another number of amplifiers. Jobs that are given up count once a later
    exposure has lost one too, and until a success or for 15 minutes.
  group: stoppage
  system: n_stuck_jobs
  when: {min: 1}
  severity: serious
  message: "{detail}"

- name: stopped_work
  description: It fires when raws cannot be listed or enqueued, or summaries cannot be made, for 45 seconds.
  group: stoppage
  system: n_stopped_stages
  when: {min: 1}
  severity: critical
  message: "{detail}"

- name: system_down
  description: >-
    It fires when Redis or the results store has failed for 45 seconds, or no head has worked for that long. The publisher
    sends it without any store, so the display does not list it. Its pages name the problem in a banner.
  system: n_system_faults
  when: {min: 1}
  severity: critical
  message: "{detail}"

- name: failing_service
  description: It fires when a destination, a receiver of alerts, the publisher, a plugin or a file of limits has failed for a minute.
  system: n_failing_services
  when: {min: 1}
  message: "{detail}"

- name: odd_process
  description: It fires when a process has failed where others succeed, or has had other definitions, for 30 seconds.
  system: n_odd_processes
  when: {min: 1}
  episode_gap_s: 600
  message: "{detail}"

- name: no_worker
  description: >-
    It fires when no worker has run for a minute. Under `rapid up`, the first worker may take ten minutes to start.
  group: stoppage
  system: n_workers
  when: {max: 0}
  for_s: 60  # a worker is normally replaced sooner
  severity: critical
  message: No worker is running, so no image is processed.
  action: Start workers, or call support.

- name: no_gather
  description: It fires when an exposure summary is 90 s overdue, because no gather process has made it.
  group: stoppage
  system: n_overdue_summaries
  when: {min: 1}
  for_s: 30  # the overdue summaries have already waited a minute
  severity: critical
  message: No gather is responding, so images get no final verdict.
  action: Restart the gather, or call support.

- name: unreadable_raws
  description: It fires when five files in a row are damaged or cannot be read.
  system: n_unreadable
  when: {min: 5}
  for_s: 10  # if only one raft is affected, results from the other rafts reset the count within this time
  expire_after_s: 3600
  severity: critical
  message: "The last {value} files cannot be read ({detail})."
  action: Check the camera's readout and the disk of its raws.

- name: skipped_files
  description: >-
    It fires when three new files are skipped because they do not fit the camera, and no exposure is measured in between.
    Files like those that have arrived beside the camera's own, such as a guider's, count only after half an hour.
  system: n_skipped_files
  when: {min: 3}
  expire_after_s: 3600
  severity: serious
  message: "No new file is graded, because all are skipped: {detail}."
  action: If they are from this camera, restore its settings, or correct its definition and restart. A new name belongs in its aliases.

- name: full_disk
  description: It fires when a disk has only 2 % free.
  system: disk_free_percent
  when: {max: 2}
  until: {min: 2.5}
  severity: critical
  message: "The disk of {subject} has only {value} % free."
  action: Delete old nights, or results will be lost.

- name: low_space
  description: >-
    It fires a week before a disk is full or a store reaches the limit in its setting, and when Redis uses three quarters
    of its memory.
  system: nights_until_full
  when: {max: 7}
  until: {min: 10}
  message: "{detail}"

- name: trend_alarms
  description: It fires while a calibration trend has an open alarm.
  system: n_trend_alarms
  when: {min: 1}
  message: "Trends have changed (alarms: {value}). {detail}."
  action: Acknowledge them on the Calibrations page.

- name: board_evicts_keys
  description: It fires when Redis has a `maxmemory-policy` that may evict keys.
  system: eviction_policy
  when: [{like: "allkeys*"}, {like: "volatile*"}]
  message: "Redis may evict jobs and requests: its maxmemory-policy is {value}."
  action: Set it to noeviction.

- name: board_lost_data
  description: It fires for half an hour after Redis has lost its data, or the roles have moved to a new server.
  system: n_recent_data_losses
  when: {min: 1}
  message: "Redis has lost its data, or was replaced. Jobs, accepted requests and control settings were restored at {detail}."
  action: Check the Control page for the last change, and submit again any request that was not yet accepted.

- name: stuck_nights
  description: It fires when a night stays due, because its pass fails, or because no pass has ended for 15 minutes.
  system: n_stuck_nights
  when: {min: 1}
  for_s: 60  # a pass that met a short outage is repeated within this time
  message: "{detail}"

- name: rules_without_data
  description: It fires when a rule has been unable to get its data from telemetry or Kafka for two minutes.
  system: n_rules_without_data
  when: {min: 1}
  for_s: 120
  message: "Some alert rules get no data. {detail}."

- name: mixed_sensors
  description: >-
    It fires when a telemetry rule combines samples from several sensors. The alert is listed, but nobody is notified.
  system: n_mixed_sensors
  when: {min: 2}
  severity: none  # no notification, because a maximum over several sensors may be intended
  message: "The rule {subject} {detail}"
