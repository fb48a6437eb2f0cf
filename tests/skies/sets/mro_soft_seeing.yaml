about: Reduced frame. The pixel scale is not verified.
instrument: Magdalena Ridge 2.4 m
credit:
  repository: https://github.com/LCOGT/neoexchange
  commit: 0f552b079c7e4c7e6d39b1bc282c0658260ef5e0
  licence: GPL-3.0 for the repository; nothing separate for the data
labels: model-labelled
camera_edits:
  plate_scale_arcsec_per_mm: null
  pixel_arcsec: 0.52
frames:
- file: neoexchange_mro_test_frame.fits
  path: neoexchange/photometrics/tests/mro_test_frame.fits
  blob: bdd77fe03ab6cd7b41cc155b47707863238359d9
  checksum: 94f7ca81c6d56f0c814e41d5eb91717c
  seen: soft seeing, nearly round stars
  fwhm_px: 4.94
  axis_ratio: 1.13
  allowed: [good, usable]
  must_not_say: [action]
