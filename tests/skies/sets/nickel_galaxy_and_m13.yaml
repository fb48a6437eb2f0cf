about: Two good raws of one night.
instrument: Lick Nickel 1 m, direct camera
credit:
  repository: https://github.com/altair-above/nickelpipeline
  commit: 117a60b6c5d08831c14951821e5208ddc18bb209
  licence: none stated
labels: model-labelled
camera_edits:
  latitude_deg: 37.3414
  longitude_deg: -121.6429
  elevation_m: 1283
frames:
- file: d1052.fits
  path: examples/data_example/raw/d1052.fits
  blob: 1a98834d57187ef64e317fc901877114f517b083
  checksum: 8799197d9e04f22b2d0c72369de0057f
  seen: NGC 3982, a few round stars, dust rings, a hot column
  fwhm_px: 6.57
  axis_ratio: 1.02
  allowed: [good]
  must_not_say: [dome, lamp, streak, action]
- file: d1059.fits
  path: examples/data_example/raw/d1059.fits
  blob: faa6d88b865e7871be3db05a1332cd0a3024b702
  checksum: 5c736b41d33e336ba040c52d33bec1d2
  seen: M13 fills the field; round stars; the sky is even in the corners
  fwhm_px: 6.42
  axis_ratio: 1.05
  allowed: [good]
  must_not_say: [dome, lamp, action]
