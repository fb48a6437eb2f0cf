about: A raw, 20 s; perhaps defocused on purpose.
instrument: NITES 0.4 m
credit:
  repository: https://github.com/jmccormac01/Donuts
  commit: 94e291fd8b725b5f7094776f9ce2c6febeaa2c7c
  licence: MIT (README) for the repository; nothing separate for the data
labels: model-labelled
frames:
- file: J17490840-001.fit
  path: donuts/data/J17490840-001.fit
  blob: 3c84de4fb4069b86f5b65e70b497c60bf6edafbe
  checksum: 10ea862a6fd71b71b782fcefad3907a5
  seen: wide, long, flat-topped stars
  fwhm_px: 8.9
  axis_ratio: 1.54
  must_say: [focus|elongated_or_moved]
