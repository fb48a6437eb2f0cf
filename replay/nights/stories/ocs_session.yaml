# A script and an operator submit requests while images arrive.
title: OCS session
story: >
  Visits are announced, one of them in vain. A script asks for the next images of a focus sweep to be told to it, and gets them; an operator changes the pattern while the
  second image is being read out, and it counts from the third on; an image is processed again, and a request for images that
  never come is cancelled.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 27
  stars_per_detector: 5
  blocks:
    - {kind: science, n: 3, physical_filter: r_57}
    - {kind: focus_sweep, positions_mm: [-0.05, 0.03, 0.11], physical_filter: r_57}
light: true
system:
  max_open: 1
  settings: {gather_timeout_s: 60.0, regather_timeout_s: 60.0, build_calibs: false, backlog_age_s: 36000.0}
events:
  - {at_s: 0.0, kind: control, change: {shedding: {enabled: false}}, by: story, reason: all detectors}
  - {at_s: 0.0, kind: visit, visit: {groupId: "2026-11-20T22:00:00.000", instrument: MiniCam9, filters: r_57, nimages: 1, duration: 30}}
  - {at_s: 20.0, kind: visit, visit: {groupId: "2026-11-20T22:10:00.000", instrument: MiniCam9, filters: g_6, detectors: [90, 94]}}
  - {at_s: 66.45, kind: visit_canceled, group: "2026-11-20T22:10:00.000"}
  - {at_s: 66.45, kind: await, exposure: 2026112000002, until: posted}
  - {at_s: 66.45, kind: control, change: {pattern: ccd_checkerboard}, by: operator, door: rubintv, reason: half will do}
  - {at_s: 103.0, kind: request, request_id: 1-1, spec: {select: {next: {n: 3, image_type: focus}}, pipeline: quicklook, label: sweep}, by: script, door: redis}
  - {at_s: 103.0, kind: request, request_id: 1-2, spec: {select: {exposures: [2026112000001]}, pipeline: quicklook, reuse: false}, by: script, door: redis}
  - {at_s: 103.0, kind: request, request_id: 1-3, spec: {select: {exposures: [2026112000099]}, deadline_s: 3000}, by: script, door: redis}
  - {at_s: 160.0, kind: cancel, request_id: 1-3, by: script}
