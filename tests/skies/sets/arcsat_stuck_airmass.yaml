about: Nine frames of night_xo1, without its calibrations. From 04:56 the header has AIRMASS 13.37, beside an altitude above
  70 degrees.
instrument: ARCSAT 0.5 m
credit:
  repository: https://github.com/jbostock03/uw-astr480-arcsat
  commit: f1e90f441815831f25b65a040f6ae0843ad9df93
  licence: none stated
labels: model-labelled
frames:
- file: XO1-b_z_20250602_041008.fits
  path: data/20250601/XO1-b_z_20250602_041008.fits
  blob: 992415cec652a5c2c0c67d8489e4cf82b7a06e66
  checksum: 70bf02578908bb084c00d644272306e3
  seen: clear, round stars, fringes
  fwhm_px: 3.82
  axis_ratio: 1.04
  relative_flux: 0.96
  allowed: [good, usable]
  must_not_say: [camera_fault, action]
- file: XO1-b_z_20250602_043233.fits
  path: data/20250601/XO1-b_z_20250602_043233.fits
  blob: e17184339b265fa702b88bf846db3cce38790c03
  checksum: bc8d77d0ccf30c6b505704a7b3b07bf7
  seen: clear, stars visibly long
  fwhm_px: 4.12
  axis_ratio: 1.75
  relative_flux: 1.01
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_045253.fits
  path: data/20250601/XO1-b_z_20250602_045253.fits
  blob: fe3c78a528dfb49d6135662d29c2676e31456a03
  checksum: 78be57e3f40e778cf12c62cceba165bf
  seen: clear, round
  fwhm_px: 3.45
  axis_ratio: 1.09
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_045514.fits
  path: data/20250601/XO1-b_z_20250602_045514.fits
  blob: 91938c733022347ed7460ac9f22266ebb42b9cf8
  checksum: 1bbcc7f42dd5ca60503c9ad9e8b8f70b
  seen: a satellite trail across the frame; clear
  fwhm_px: 3.6
  axis_ratio: 1.18
  relative_flux: 1.05
  allowed: [good, usable]
  must_say: [streak]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_045623.fits
  path: data/20250601/XO1-b_z_20250602_045623.fits
  blob: f1c3d395ce8ff43aa33d6da7d15f11d834c0cd24
  checksum: 1ebe2e23830eb426e78dad0178afec03
  seen: two fifths of the starlight are lost; first frame with the wrong AIRMASS
  fwhm_px: 3.51
  axis_ratio: 1.11
  relative_flux: 0.58
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_050433.fits
  path: data/20250601/XO1-b_z_20250602_050433.fits
  blob: 95ba049e12641f54dbcdb8ef19e715e81e65dc5b
  checksum: 5315bb9e468b3e4800f2fbb25b364845
  seen: three tenths of the starlight are lost
  fwhm_px: 3.12
  axis_ratio: 1.08
  relative_flux: 0.7
  must_say: [cloud_or_light|dome]
- file: XO1-b_z_20250602_052140.fits
  path: data/20250601/XO1-b_z_20250602_052140.fits
  blob: f78bc88fb1d075683eb45e12a7894aad1ddabc59
  checksum: 0165b633b20ca8a8e62ac24ca7615369
  seen: clear again
  fwhm_px: 3.25
  axis_ratio: 1.11
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_054558.fits
  path: data/20250601/XO1-b_z_20250602_054558.fits
  blob: 0a3871bda035ea4bbf8d5222e5b1f572ffbf1f14
  checksum: 2760766e9573b421df96fb9a6c6ba13a
  seen: thin cloud, round stars
  fwhm_px: 3.57
  axis_ratio: 1.09
  relative_flux: 0.78
  must_say: [cloud_or_light]
  must_not_say: [elongated_or_moved]
- file: XO1-b_z_20250602_060822.fits
  path: data/20250601/XO1-b_z_20250602_060822.fits
  blob: 4328426e4eccaa524920f0981d6848c49fed9993
  checksum: bbe3b5c521ada6d714ad17d12bb29df9
  seen: thick cloud; stars a little long
  fwhm_px: 3.73
  axis_ratio: 1.36
  relative_flux: 0.2
  allowed: [bad]
  must_lead_with: cloud_or_light
