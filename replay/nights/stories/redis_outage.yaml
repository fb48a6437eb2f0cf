# The job queue's Redis server stops during an exposure, and restarts with data lost.
title: Redis outage
story: >
  The server is killed while an image arrives and is away for three seconds, and the head is killed with it; later the power
  fails with the third image in hand, and all that the server knew of that image is gone. The raw store and the results store
  know the rest: every image is complete, none is processed twice for nothing.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 24
  stars_per_detector: 5
  blocks: [{kind: science, n: 4, physical_filter: r_57}]
light: true
system:
  settings: {lease_ms: 2000, gather_lease_ms: 3000, leader_lease_s: 15.0, grace_ms: 200, gather_timeout_s: 20.0, regather_timeout_s: 40.0, drain_s: 2.0, build_calibs: false}
events:
  - {at_s: 0.0, kind: control, change: {shedding: {enabled: false}}, by: story, reason: all detectors}
  - {at_s: 66.5, fault: {kind: outage, target: valkey, for_s: 3.0}}
  - {at_s: 66.5, fault: {kind: kill, target: head}}
  # All raws have arrived before the first result, so only a rescan of the raw store can recover them. The head's
  # leader lease outlasts the outage, so only the server's restart tells the head to rescan.
  - {at_s: 0.0, fault: {kind: payload, behaviour: slow, for_s: 1.0, exposures: [3]}}
  - {at_s: 101.0, kind: await, exposure: 2026112000003, until: result}
  - {at_s: 101.0, fault: {kind: power_cut, lost_since: 2026112000003}}
