about: Cat's Eye nebula in H-alpha, 10 s.
instrument: ARCSAT 0.5 m
credit:
  repository: https://github.com/mayaya111/arcsat_data
  commit: c4aaae3345ffa0c8166f10a037ee0152cdff89a7
  licence: none stated
labels: model-labelled
frames:
- file: Cats_Eye_Nebula_H-Alpha_20250601_070015.fits
  path: scripts/data/Cats_Eye_Nebula_H-Alpha_20250601_070015.fits
  blob: 0da1b126d8c24a437f601be1907eecab07e08a22
  checksum: dcb84a8f17a51eda1a190e97c88c0384
  seen: a bright, sharp nebula, two or three faint stars, hot pixels
  fwhm_px: 3.51
  axis_ratio: 1.06
  check_fwhm: false
  allowed: [good, usable, cannot_tell]
  must_not_say: [cloud_or_light, focus, no_stars, flat]
