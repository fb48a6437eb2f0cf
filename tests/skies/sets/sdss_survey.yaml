about: A corrected survey frame.
instrument: SDSS 2.5 m
credit:
  repository: https://github.com/lsst/obs_sdss
  commit: 631c6ba8ceb2c89b485f49cf055d12f50fdb9b55
  licence: none stated
labels: model-labelled
camera_edits:
  headers.time: TAIHMS
frames:
- file: fpC-005754-r3-0280.fit.gz
  path: tests/data/dr7/runs/5754/40/corr/3/fpC-005754-r3-0280.fit.gz
  blob: 534271ec95f9901b0ea2b8b29ccd9a2114af58f4
  checksum: 081a1b2e1cf060189e294a9d7ba44cfe
  seen: normal, with a bright star
  fwhm_px: 3.65
  axis_ratio: 1.06
  allowed: [good]
  must_not_say: [lamp, action]
