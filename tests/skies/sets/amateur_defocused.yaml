about: A frame of an autofocus run; a minute later the stars have 2.5 px.
instrument: amateur telescope, ZWO ASI1600MM
credit:
  package: Debian source package kstars 3.6.2-2
  licence: none for this file; the package is mostly GPL-2.0-or-later
  archive: https://deb.debian.org/debian/pool/main/k/kstars/kstars_3.6.2.orig.tar.xz
labels: model-labelled
frames:
- file: ngc4535-autofocus1.fits
  path: Tests/fitsviewer/ngc4535-autofocus1.fits
  checksum: 557a05f1eab0e0fa127fff22b00074f6
  seen: 'far out of focus: discs of 11 px'
  fwhm_px: 11.43
  axis_ratio: 1.05
  allowed: [bad]
  must_lead_with: focus
