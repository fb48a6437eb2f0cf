about: Vesta, 5 s and then 20 s on a mount that drifts.
instrument: 0.2 m, SBIG STL-11000, binned
credit:
  repository: https://github.com/rfinn/obsastro
  commit: db3651cd6539b2aeb4144c9efd361f5e5e55e04b
  licence: none stated
labels: model-labelled
frames:
- file: vesta001.fits
  path: student_data/*/vesta001.fits
  blob: f8ed9080ca30390ec5e7828a7caba89c8ef40941
  checksum: fc1ee398be819bdeb39e6027f9497b4f
  seen: few faint round stars
  fwhm_px: 2.54
  axis_ratio: 1.12
  allowed: [good, usable, cannot_tell]
  check_fwhm: false
  must_not_say: [elongated_or_moved]
- file: vestaV301.fits
  path: student_data/*/vestaV301.fits
  blob: 9de3bf6e6eed3d7f156b2371a75f29bb00d67585
  checksum: c603ee0600f40b9f2f209c807a12ab70
  seen: long stars, just under the limit
  fwhm_px: 4.45
  axis_ratio: 1.67
- file: vestaV001.fits
  path: student_data/*/vestaV001.fits
  blob: 64079bfafd0c75e12d7c294ab86b4d88ad1cbde1
  checksum: ee8a65f598dc0bcc0cd6e328a9d291c2
  seen: long stars
  fwhm_px: 4.26
  axis_ratio: 1.86
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
