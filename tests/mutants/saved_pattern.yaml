# A night whose differences a careless comparison would excuse.
title: a saved pattern under load
story: >
  An operator saves and selects a pattern, and the head must shed load. A script has an image processed again without a
  flat. There is none anyway, so that no value shows whether its settings have arrived.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 29
  stars_per_detector: 20
  blocks:
    - {kind: science, n: 2, physical_filter: r_57}
system:
  settings: {gather_timeout_s: 60.0, regather_timeout_s: 60.0, build_calibs: false}
events:
  - {at_s: 50.0, kind: request, request_id: 1-1, spec: {select: {exposures: [2026112000001]}, pipeline: quicklook, config: {isr: {flat: false}}}, by: script, door: redis}
  - {at_s: 55.0, kind: control, change: {patterns: {middle: "R22_S10, R22_S11"}, pattern: middle, shedding: {cadence_s: 1.0e-6, ladder: [R22_S11]}}, by: operator, reason: overload}
