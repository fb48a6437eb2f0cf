# Workers are killed and frozen while they run jobs, and so are the head and the gather.
title: worker massacre
story: >
  Three images. Both workers are hit with jobs in hand: one is killed, one loses its payload process. One is frozen until its
  job was given to the other, and wakes up a zombie with an answer in hand. Then a worker goes, the head, the gather. One CCD's
  payload crashes the first time and is done the second time; another's fails every time and ends as a dead letter. Nothing is
  lost, nothing counts twice.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 23
  stars_per_detector: 5
  blocks: [{kind: science, n: 3, physical_filter: r_57}]
light: true
system:
  settings: {lease_ms: 2000, gather_lease_ms: 3000, leader_lease_s: 2.0, grace_ms: 200, gather_timeout_s: 20.0, regather_timeout_s: 40.0, drain_s: 2.0, build_calibs: false}
events:
  - {at_s: 0.0, kind: control, change: {shedding: {enabled: false}}, by: story, reason: all detectors}
  # Make the job slow enough to be killed while it runs.
  - {at_s: 0.0, fault: {kind: payload, behaviour: die, exposures: [1], detectors: [R22_S02], times: 1}}
  - {at_s: 0.0, fault: {kind: payload, behaviour: fail, exposures: [3], detectors: [R22_S11]}}
  - {at_s: 0.0, fault: {kind: payload, behaviour: slow, for_s: 0.5}}
  - {at_s: 34.0, fault: {kind: kill, target: worker-0, what: all, busy: true}}
  - {at_s: 34.0, fault: {kind: kill, target: worker-1, what: payload, busy: true}}
  # The next jobs belong to the second exposure, and none of them fails.
  - {at_s: 60.0, kind: await, exposure: 2026112000001, until: complete}
  # The worker stays frozen until its job is reassigned; then it reports its stale result.
  - {at_s: 68.0, fault: {kind: freeze, target: worker-0, what: role, for_s: 60.0, until_reassigned: true}}
  # By then, both the frozen worker and the one that took over its job have reported.
  - {at_s: 99.0, kind: await, exposure: 2026112000002, until: complete}
  - {at_s: 102.0, fault: {kind: kill, target: worker-1, what: role, busy: true}}
  - {at_s: 102.0, fault: {kind: kill, target: head}}
  - {at_s: 102.0, fault: {kind: kill, target: gather}}
