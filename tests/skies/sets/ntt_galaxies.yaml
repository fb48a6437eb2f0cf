about: Sum of three reduced frames. The pixel scale is not verified.
instrument: NTT, EMMI
credit:
  repository: https://github.com/astromatic/sextractor
  commit: 1fd40628fec352b8ca394dee111696299bddfcb6
  licence: GPL-3.0 for the repository; nothing separate for the data
labels: model-labelled
camera_edits:
  plate_scale_arcsec_per_mm: null
  pixel_arcsec: 0.44
frames:
- file: sextractor_galaxies.fits
  path: tests/galaxies.fits
  blob: e77a515af80123db6fae369c1dc0aa45361f928d
  checksum: fb9259fb8856c30c2ff48ab6ad3710d0
  seen: a good deep field with far more galaxies than stars; stars are sharp everywhere
  fwhm_px: 2.24
  axis_ratio: 1.12
  allowed: [good]
  must_not_say: [elongated_or_moved, action]
