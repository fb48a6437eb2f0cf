# The demo's story: a clear sky, a passing cloud, a loss of focus, its correction, and a CCD that fails.
# `rapid demo` bins the nine CCDs 2 x 2 unless it is given --full-size.
camera: LSSTComCam
telescope: as_built
day_obs: 20260614
seed: 2026
cadence_s: 60
stars_per_detector: 400
header_cards: {PROGRAM: Deep fields}
blocks:
  # The first exposures of the sky establish the baselines of the telescope.
  - &clear {kind: science, n: 2, physical_filter: r_03, seeing_arcsec: 0.80, sky_e_s: 30, field: DEEP_F12, ra_deg: 222.0, dec_deg: -36.0, sky_angle_deg: 103, target: galaxy}
  - {kind: bias, n: 2}
  - {kind: flat, n: 2, physical_filter: r_03, level_e: 30000}
  - {<<: *clear, n: 4}
  - {<<: *clear, n: 1, transparency: 0.42, causes: {cloud_patchiness: 1.0}}
  - {<<: *clear, n: 2, transparency: 0.32, causes: {cloud_patchiness: 1.0}}
  - {<<: *clear, n: 2}
  - {<<: *clear, n: 2, causes: {focus_offset_um: 130}}
  # Here the demo moves the hexapod by the offset that it has measured. Any error of that offset remains in the images.
  - {<<: *clear, n: 2}
  - {<<: *clear, n: 2, causes: {dead_amps: {R22_S12: [C00, C01, C02, C03, C04, C05, C06, C07]}}}
