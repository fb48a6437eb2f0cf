# An afternoon's flats are too dark: they fail verification, and the night continues without a master flat.
title: a bad flat
story: >
  Three biases, and three flats with the lamp almost off. The master bias is certified, the flats fail their verification and
  what is combined from them is not used; the images of the night are calibrated with what there is.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 26
  stars_per_detector: 25
  blocks:
    - {kind: bias, n: 3}
    - {kind: flat, n: 3, physical_filter: r_57, level_e: 40}
    - {kind: science, n: 1, physical_filter: r_57}
system:
  settings: {gather_timeout_s: 60.0, regather_timeout_s: 60.0, build_calibs: true}
events:
  - {at_s: 0.0, kind: control, change: {shedding: {enabled: false}}, by: story, reason: all detectors}
  # Wait until the afternoon's calibs are built.
  - {at_s: 80.0, kind: await, exposure: 2026112000003, until: complete, pipeline: build_bias}
  - {at_s: 14000.0, kind: await, exposure: 2026112000006, until: complete, pipeline: build_flat}
