# The system cannot keep up: it skips detectors, reports that, and processes them later.
title: clouds, and more images than can be processed
story: >
  Clouds come and the observers take short images faster than two workers can process. From the third on the head steps down
  to a checkerboard; the CCDs left out wait in the backlog. When the rush is over it steps back up, and in the end every CCD of
  every image has its result.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 22
  stars_per_detector: 5
  transparency_history: [1.0, 0.3, 0.9]
  blocks: [{kind: science, n: 6, physical_filter: r_57}]
light: true
system:
  max_open: 1
  settings: {gather_timeout_s: 60.0, regather_timeout_s: 60.0, build_calibs: false, backlog_age_s: 36000.0}
events:
  # On any machine, a cadence of a day means no overload, and one of a millisecond means overload.
  - {at_s: 0.0, kind: control, change: {shedding: {cadence_s: 86400, calm_exposures: 1, ladder: [ccd_checkerboard]}}, by: story, reason: calm}
  - {at_s: 70.0, kind: await, exposure: 2026112000002, until: complete}
  - {at_s: 70.0, kind: control, change: {shedding: {cadence_s: 0.001}}, by: story, reason: the rush}
  - {at_s: 138.0, kind: await, exposure: 2026112000004, until: complete}
  - {at_s: 138.0, kind: control, change: {shedding: {cadence_s: 86400}}, by: story, reason: calm again}
