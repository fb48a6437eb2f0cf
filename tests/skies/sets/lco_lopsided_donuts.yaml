about: Reduced frames; focus was off in r, and right in z.
instrument: LCO 0.4 m, SBIG camera
credit:
  repository: https://github.com/hposborn/pds110
  commit: 58761b5452cc85fe27804ef29fa5de5ec6557321
  licence: none stated
labels: model-labelled
frames:
- file: ogg0m404-kb82-20170815-1159-e91.fits.fz
  path: images/raw/20170815/ogg0m404-kb82-20170815-1159-e91.fits.fz
  blob: cab03b2f283df554daa2ebae0cb1314ecb9cd913
  checksum: f3ab283210493e72a6a89ed2469cf8a2
  seen: 'lopsided rings, 7 px (8 arcsec) across: defocus with coma, no trailing. The outside fit finds only the bright arc'
  fwhm_px: 2.66
  axis_ratio: 1.7
  check_fwhm: false
  allowed: [usable, bad]
  must_say: [focus]
- file: ogg0m404-kb82-20170815-1162-e91.fits.fz
  path: images/raw/20170815/ogg0m404-kb82-20170815-1162-e91.fits.fz
  blob: ba7a102375b407dd8c2eeab155c04e7871d54c02
  checksum: 42c09f94ec7985f8024a78fc66db7f58
  seen: 'a minute later: sharp stars'
  fwhm_px: 1.9
  axis_ratio: 1.09
  check_fwhm: false
  allowed: [good]
  must_not_say: [focus, action]
