about: A standard field, twice 10 s in B. The width is usual for that night.
instrument: Lick Nickel 1 m, direct camera
credit:
  repository: https://github.com/murphyjm/ASTR257
  commit: ab3b31cd0e538d7b6d783ffbaa7a18ac9696deee
  licence: none stated
labels: model-labelled
camera_edits:
  latitude_deg: 37.3414
  longitude_deg: -121.6429
  elevation_m: 1283
frames:
- file: d3168.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/b/d3168.fits
  blob: 93e1a0dbab4bf078b8884ee140e08960a59d0549
  checksum: e259bc46b41ae90c0d9695c873382161
  seen: three bright stars
  fwhm_px: 9.74
  axis_ratio: 1.04
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3169.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/b/d3169.fits
  blob: 02401692b94a440bc47ddb232c14d14e6d6a6d59
  checksum: b3081a09b66961bd37dd3d99a361c01a
  seen: 'a minute later: same focus and light, stars 4 % narrower'
  fwhm_px: 9.38
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, focus, action]
