about: M27, 6 s, Bayer mosaic. A glow along the bottom edge stays all night.
instrument: amateur telescope, ZWO ASI224MC
credit:
  repository: https://github.com/deufrai/als
  commit: a568b3f6d929bc8f0f1e3627b071db621b40c42e
  licence: GPL-3.0 for the repository; nothing separate for the data
labels: model-labelled
frames:
- file: Light_1069.fits
  path: image_samples/Light_1069.fits
  blob: eb017337b5ae8557d673f56f11a81dbefcca0da3
  checksum: c40d9b2d43465d79febf675f39157422
  seen: good frame
  fwhm_px: 2.43
  axis_ratio: 1.09
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [elongated_or_moved]
- file: Light_1254.fits
  path: image_samples/Light_1254.fits
  blob: bf5c130f9e6f81b0efe10c8e464c90735ddf6449
  checksum: 96154947fc232b6a8c93063da2e3feeb
  seen: good frame, stars a little long
  fwhm_px: 2.64
  axis_ratio: 1.18
  check_fwhm: false
  allowed: [good, usable]
