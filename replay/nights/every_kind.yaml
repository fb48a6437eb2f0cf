# A short night of the 9-CCD LSSTComCam with every kind of exposure. `rapid replay simulate` uses it by default.
camera: LSSTComCam
day_obs: 20261120
seed: 2026
cadence_s: 34
stars_per_detector: 400
best_focus_mm: 0.030
blocks:
  # Start with a science exposure, processed without calibs, so that there is something to look at.
  # Two exposures are enough for a calib.
  - {kind: science, n: 1, physical_filter: r_03, seeing_arcsec: 0.88, field: FIRST_LIGHT, ra_deg: 52.0}
  - {kind: bias, n: 2}
  - {kind: dark, n: 2, exposure_time_s: 30}
  - {kind: flat, n: 2, physical_filter: r_03, level_e: 20000}
  - {kind: science, n: 2, physical_filter: r_03, seeing_arcsec: 0.82, field: DEEP_F12}
  # The donuts' wavefronts take longest. They are computed while the following exposures are processed.
  - {kind: donut_pair, physical_filter: r_03, seeing_arcsec: 0.85}
  - kind: focus_sweep
    positions_mm: [-0.050, -0.010, 0.030, 0.070, 0.110]
    physical_filter: r_03
    seeing_arcsec: 0.85
  - {kind: science, n: 1, physical_filter: r_03, seeing_arcsec: 0.74, field: DEEP_F12, transparency: 0.9}
