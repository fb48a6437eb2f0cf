about: Three frames in 45 minutes of 1996, in which the focus drifts.
instrument: small college telescope
credit:
  repository: https://github.com/icweaver/UCAN
  commit: f1540a40a231c8cdd59732d6c7f67cfcd6ce91d0
  licence: none stated
labels: model-labelled
frames:
- file: ELE_02.FTS
  path: asteroid_astrometry/data_CLEA/ELE_02.FTS
  blob: 4a962cf327aa5de7fa102418385dfec235119d36
  checksum: 8a283817b87a770f7a23e5677f0740e5
  seen: slightly long stars
  fwhm_px: 4.89
  axis_ratio: 1.39
- file: ELE_03.FTS
  path: asteroid_astrometry/data_CLEA/ELE_03.FTS
  blob: 411e56fce5a7c9539562c3b2016b4e4a0075de2d
  checksum: df00bb100aa0f1617cc8cf3ba72054f4
  seen: a hole begins to show
  fwhm_px: 5.41
  axis_ratio: 1.4
- file: ELE_04.FTS
  path: asteroid_astrometry/data_CLEA/ELE_04.FTS
  blob: efa82f9b831d82dbf34c12082232469247c59584
  checksum: 062e9160838797ed64b72b0515c3043f
  seen: 'out of focus: small rings'
  fwhm_px: 6.25
  axis_ratio: 1.28
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: focus|wide
