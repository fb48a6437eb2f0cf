# A night without faults, which checks the values that the pipelines measure.
title: a clean night
story: >
  Four images of one field under a steady sky, nine CCDs each. Every detector is measured, every summary is complete, and the
  numbers are those of the sky that was put in.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 21
  stars_per_detector: 25
  seeing_history_arcsec: [0.75, 0.95]
  blocks: [{kind: science, n: 4, physical_filter: r_57}]
system:
  settings: {gather_timeout_s: 60.0, regather_timeout_s: 60.0, build_calibs: false}
events:
  - {at_s: 0.0, kind: control, change: {shedding: {enabled: false}}, by: story, reason: all detectors}
