# Raws arrive late, twice, truncated or corrupted.
title: late detectors
story: >
  Two CCDs of the first image arrive only after its summary is out, and the picture is drawn again with them. Of the second,
  one comes twice, one is cut off for good, one is cut off and mended once that was seen, one has a damaged header. Of the
  third one is no FITS file at all.
camera_yaml: |
  name: MiniCam9
  base: TestCam205
  only: R22
  code: MN
plan:
  camera: MiniCam9
  day_obs: 20261120
  seed: 25
  stars_per_detector: 5
  blocks: [{kind: science, n: 3, physical_filter: r_57}]
light: true
system:
  max_open: 1
  settings: {grace_ms: 200, gather_timeout_s: 2.0, regather_timeout_s: 6.0, deadline_s: 60.0, build_calibs: false}
events:
  - {at_s: 0.0, kind: control, change: {shedding: {enabled: false}}, by: story, reason: all detectors}
  - {at_s: 0.0, fault: {kind: delay, exposures: [1], detectors: [R22_S00, R22_S22], by_s: 20, after_summary: true}}
  - {at_s: 0.0, fault: {kind: duplicate, exposures: [2], detectors: [R22_S01]}}
  - {at_s: 0.0, fault: {kind: truncate, exposures: [2], detectors: [R22_S02]}}
  - {at_s: 0.0, fault: {kind: truncate, exposures: [2], detectors: [R22_S10], replaced_after_s: 5, after_quarantine: true}}
  - {at_s: 0.0, fault: {kind: corrupt, exposures: [2], detectors: [R22_S12]}}
  - {at_s: 0.0, fault: {kind: corrupt, what: everything, exposures: [3], detectors: [R22_S20]}}
  # From here on, only the truncated raw is outstanding; it takes a while to be rejected.
  - {at_s: 60.0, kind: await, exposure: 2026112000001, until: complete}
  - {at_s: 60.0, kind: control, change: {timeouts: {gather_s: 60, regather_s: 60}}, by: story, reason: patience}
