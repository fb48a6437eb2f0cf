about: Raw infrared frame; DIMM 0.83 arcsec.
instrument: VLT UT1, ISAAC
credit:
  package: Debian package eso-midas-testdata 22.02pl1.0-2
  licence: GPL-2.0-or-later (the package)
  archive: https://deb.debian.org/debian/pool/main/e/eso-midas/eso-midas-testdata_22.02pl1.0-2_all.deb
labels: model-labelled
frames:
- file: ISAAC.fits
  path: usr/lib/eso-midas/22FEB/test/prim/ISAAC.2006-04-13T06:32:38.944.fits
  checksum: ee7b45b56e39f4ab270d5b0dc2dd73aa
  seen: 'excellent: stars of 0.45 arcsec; the array''s usual bias ramp at rows 1 and 513'
  fwhm_px: 3.05
  axis_ratio: 1.13
  allowed: [good]
  must_not_say: [lamp, dome, action]
