about: A crop of 512 px, 60 s.
instrument: YSTAR 0.5 m
credit:
  repository: https://github.com/dwkim78/ASTRiDE
  commit: 83d9bce5bc57503e656cd5bd26cbc309b2a3533a
  licence: MIT for the repository; nothing separate for the data
labels: model-labelled
frames:
- file: long.fits
  path: astride/datasets/samples/long.fits
  blob: 18bd53f80747ebaafc04d1267273f814f6a64ba0
  checksum: dae8f1857fb044a56b426c55cf0c4b92
  seen: a bright streak of 320 px that ends inside the field; stars are somewhat long
  fwhm_px: 3.97
  axis_ratio: 1.43
  must_say: [streak]
