# A night in which observers, scripts and every destination are told something.
title: a troubled night
story: >
  A script asks for a master bias. After three good images the telescope loses its focus, which raises an alert with the
  advice to move the hexapod. Three good images resolve it. An operator selects a checkerboard, and two amplifiers die.
camera_yaml: |
  name: LSSTCam
  base: LSSTCam
  scale_down: 2
  only: [R02_S21, R20_S12, R22_S11, R33_S22]
plan:
  camera: LSSTCam
  day_obs: 20261120
  seed: 28
  stars_per_detector: 100
  blocks:
    - {kind: bias, n: 3}
    - &good {kind: science, n: 3, physical_filter: r_57, seeing_arcsec: 0.8}
    - {<<: *good, n: 2, causes: {focus_offset_um: 90}}
    - {<<: *good, n: 3}
    - {<<: *good, n: 1, causes: {dead_amps: {R22_S11: [C00, C01]}}}
system:
  settings: {gather_timeout_s: 60.0, regather_timeout_s: 60.0, build_calibs: false}
events:
  - {at_s: 0.0, kind: request, request_id: 1-1, spec: {select: {exposures: [2026112000001, 2026112000002, 2026112000003]}, combine: build_bias}, by: script, door: redis}
  - {at_s: 14655.0, kind: control, change: {pattern: ccd_checkerboard}, by: operator, reason: half will do}
