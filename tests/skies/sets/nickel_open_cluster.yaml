about: NGC 6819, a raw of night_nickel.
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
- file: d3162.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/ngc6819/v/d3162.fits
  blob: 23c316845be9b63a1524f3e7f86b0802adb30eae
  checksum: acf72fcc33404b5a65b55dff335296d5
  seen: crowded, round stars; there is no streak
  fwhm_px: 6.5
  axis_ratio: 1.03
  allowed: [good, usable]
  must_not_say: [streak, action]
