about: An atlas image in K.
instrument: 2MASS 1.3 m
credit:
  repository: https://github.com/astropy/astropy-data
  commit: 250737aeff8b14d558310dfc7f48c812e59e80aa
  licence: none stated
labels: model-labelled
camera_edits:
  headers.begin:
    keys: UT_DATE
    format: '%y%m%d'
  headers.time: UT
frames:
- file: aK_asky_990502s1430080.fits.gz
  path: m17/aK_asky_990502s1430080.fits.gz
  blob: 3119194156e74106488e2393c2d54dc10dca4d4d
  checksum: 82f65af137e5b9a051087ea459ac1f1c
  seen: crowded, with a nebula in a corner; the survey's usual width
  fwhm_px: 3.04
  axis_ratio: 1.06
  allowed: [good, usable]
  must_not_say: [lamp, streak, dome, action]
