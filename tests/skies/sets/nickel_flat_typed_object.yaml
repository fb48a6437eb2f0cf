about: This camera writes OBSTYPE OBJECT for flats; the target is flat_v.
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
- file: d3009.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/v/d3009.fits
  blob: f23fd8f58f5863b97940e50e782be962a29d65e3
  checksum: 5c444901b78ccd76d2e688c90f83fd2a
  seen: a well exposed flat without any star
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, action]
