about: One field on two evenings; raws of night_nickel.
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
- file: d2099.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2099.fits
  blob: 57d45c86d1848c744ba3839423a8ccd57c6cdeb9
  checksum: 7acff25db500a2a14b8559ba4d9d0129
  seen: clear; the evening before
  fwhm_px: 9.48
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3094.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3094.fits
  blob: 2b9408295b5d06dfaf6eb8758c59fd853dedf5c3
  checksum: a090c7f383c6d5f6dce6abe4361b260c
  seen: 'stars and sky have less than half of their light: something was in the beam'
  fwhm_px: 8.87
  axis_ratio: 1.12
  relative_flux: 0.42
  allowed: [bad]
  must_lead_with: cloud_or_light|dome
- file: d3098.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3098.fits
  blob: b334dcd1da56e15447d92f792eba8b4a5f8b92d9
  checksum: 6e41ada7e979318a299298b3786ac8ac
  seen: the light is back; the telescope moved
  fwhm_px: 13.95
  axis_ratio: 1.44
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|wide
  must_not_say: [cloud_or_light]
