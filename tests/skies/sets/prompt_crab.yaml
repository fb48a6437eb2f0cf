about: Crab nebula. LATITUDE and LONGITUD are in radians, and the user has not noticed.
instrument: PROMPT 0.4 m
credit:
  repository: https://github.com/danessaruff/observational-astrophysics-analysis-CCD
  commit: 5b5961828ba49bde0ae7a4a41574be4789974efc
  licence: none stated
labels: model-labelled
frames:
- file: m1_V_raw.fits
  path: m1_V_raw (1).fits
  blob: cab34ec83eec34b0fdcd98e4f2a8a2be3d5befaf
  checksum: 70991348776341eaad7f3013a01dffa4
  seen: good frame
  fwhm_px: 4.43
  axis_ratio: 1.07
  allowed: [good, usable]
  must_not_say: [dome, lamp, action]
- file: m1_B_raw.fits
  path: m1_B_raw (1).fits
  blob: 6b71e9fe073e67bcab8e2129dbf0829c1a9fcc30
  checksum: 193f2b823698d08ff66dba66f211b553
  seen: good frame; stars look round
  fwhm_px: 4.45
  axis_ratio: 1.14
  allowed: [good, usable]
  must_not_say: [dome, lamp]
