about: 'The file had no keys: date, type, target and an invented EXPTIME were added.'
instrument: Rubin AuxTel, test camera of January 2020
credit:
  repository: https://github.com/bxin/cwfs
  commit: a6971dc991db73fd064f1a46e0638c35da0e1063
  licence: GPL-3.0 for the repository; nothing separate for the data
labels: model-labelled
frames:
- file: 1579925613-16Pup_intra-0-1.fits
  path: tests/testImages/AuxTel2001/1579925613-16Pup_intra-0-1.fits
  blob: 95c73f4eddf0096bb2841e17c62374fc7b8b1791
  checksum: 873b39f70e4e910fd3aaafbd11d96bf0
  seen: one very bright donut of 75 px
  must_say: [focus]
  must_not_say: [cloud_or_light, flat]
