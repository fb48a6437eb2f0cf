about: A raw. The pixel scale is not verified.
instrument: SAAO 1.0 m, STE3
credit:
  repository: https://github.com/astropy/ccdproc
  commit: 5e7e21d472a5038a359f3fc5b9ccfa89f0f1ae7f
  licence: BSD for the repository; nothing separate for the data
labels: model-labelled
camera_edits:
  plate_scale_arcsec_per_mm: null
  pixel_arcsec: 0.31
frames:
- file: ccdproc_a8280271.fits
  path: ccdproc/tests/data/a8280271.fits
  blob: b7a93af58b4753ddfcd85767955a13c3db441c53
  checksum: e9acc74961014af071470371bbf746b5
  seen: three stars, a little long; any observer would keep it
  fwhm_px: 8.32
  axis_ratio: 1.17
  allowed: [good, usable]
