about: 8 bits; the sky is clipped to a constant.
instrument: amateur telescope, ZWO ASI6200MM
credit:
  package: Debian source package kstars 3.6.2-2
  licence: none for this file; the package is mostly GPL-2.0-or-later
  archive: https://deb.debian.org/debian/pool/main/k/kstars/kstars_3.6.2.orig.tar.xz
labels: model-labelled
frames:
- file: Kocab.fits
  path: Tests/kstars_ui/Kocab.fits
  checksum: aceed55e2c6207d3a96e3de5b5cdfc7b
  seen: about 50 sharp, undersampled stars
  fwhm_px: 1.24
  axis_ratio: 1.06
  check_fwhm: false
  allowed: [good, usable, cannot_tell]
  must_not_say: [no_stars, dome, cloud_or_light]
