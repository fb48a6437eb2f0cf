about: M31 in five filters, 5 and 10 s, unguided, automatic darks. The stars fade to 35 % of the first frame, by cloud or dew. DATE-OBS has dots for colons.
instrument: 0.2 m, SBIG STL-11000, binned
credit: {repository: 'https://github.com/rfinn/obsastro', commit: db3651cd6539b2aeb4144c9efd361f5e5e55e04b, licence: none stated}
labels: model-labelled
median_fwhm_px: 2.08
max_alerts: 2
frames:
- file: andromFilt3-5s.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromFilt3-5s.fits
  blob: 9364f8d46addb58bd49514b89720242b63bde0ab
  checksum: 296ad86cc5321a246b1b216186c8a8aa
  seen: 'keep: among the best of the night'
  fwhm_px: 2.17
  axis_ratio: 1.18
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: andromF4E5002.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF4E5002.fits
  blob: 6bde4c239741bc48f055df6bc1f363405296b690
  checksum: adecb132060e8e4e93d9bf7cc68588a6
  seen: 'narrow filter: the nucleus and two faint stars'
  allowed: [good, usable, cannot_tell]
  must_not_say: [flat, streak]
- file: andromF5E5001.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF5E5001.fits
  blob: 979e9d85b69325c77f1782814e53d282a40fc88a
  checksum: 555e023aadd7db6e559adb92e350f5dc
  seen: 'keep: among the best of the night'
  fwhm_px: 1.78
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: andromF5E5002.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF5E5002.fits
  blob: 7b0d28b632c5125b495e52d2e469d662e716c6ad
  checksum: b7107d72a31f98f39deddeee0387a965
  seen: 'keep: among the best of the night'
  fwhm_px: 1.92
  axis_ratio: 1.18
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: andromF5E5003.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF5E5003.fits
  blob: f0b5eee269aa050d2919e28d9c5abc9bde97b13d
  checksum: 032442d8a8b386d5bc5cf59b3eec923a
  seen: keep
  fwhm_px: 2.05
  axis_ratio: 1.17
  relative_flux: 0.85
  allowed: [good, usable]
- {file: andromF5S5004.fits, path: student_data/spectroscopy/2015Nov09/imaging/andromF5S5004.fits, blob: daaca213f95900099ed604dd116cc610011ad299, checksum: 6986288ac809eb368ddf66c4e2de73cf,
  seen: between the limits, fwhm_px: 1.94, axis_ratio: 1.24, relative_flux: 0.68}
- file: andromF1E5001.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF1E5001.fits
  blob: 0945f566053f73beba44acbf688575d542688148
  checksum: 226d9e09b69431b689aee89b5bf9ebce
  seen: 'keep: among the best of the night'
  fwhm_px: 1.94
  axis_ratio: 1.16
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- {file: andromF1E5002.fits, path: student_data/spectroscopy/2015Nov09/imaging/andromF1E5002.fits, blob: 990bc4f8f4ddd2b35db09cf20c4d5ec7ef3b624f, checksum: ec4c0f1f72c2cf7d70fd080e0f5c23d5,
  seen: between the limits, fwhm_px: 2.08, axis_ratio: 1.27, relative_flux: 0.73}
- file: andromF1E5003.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF1E5003.fits
  blob: d19db98af939321af5841f6f87bb208e32f56164
  checksum: 0a624a834ae0ee20fbf6c24c1f277651
  seen: keep
  fwhm_px: 2.08
  axis_ratio: 1.32
  relative_flux: 0.95
  allowed: [good, usable]
- {file: andromF1E5004.fits, path: student_data/spectroscopy/2015Nov09/imaging/andromF1E5004.fits, blob: 25a66869dbd6e81f5fc6288aa9daf7fc6dd8eea0, checksum: e02949636d2462d596fa525ec57ff93b,
  seen: between the limits, fwhm_px: 2.12, axis_ratio: 1.3, relative_flux: 0.82}
- {file: andromF2E5001.fits, path: student_data/spectroscopy/2015Nov09/imaging/andromF2E5001.fits, blob: 0b4c3e0efa9e20178f43949196e293efc5209a68, checksum: 387d79a72128bf484612b5b547efc3e0,
  seen: between the limits, fwhm_px: 2.07, axis_ratio: 1.39, relative_flux: 1.0}
- file: andromF2E5002.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF2E5002.fits
  blob: 8393f5432758f06ea554e894b4383662ed6382a5
  checksum: 5084010fd1798398b699b0781f4af655
  seen: keep
  fwhm_px: 2.27
  axis_ratio: 1.26
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: andromF2E5003.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF2E5003.fits
  blob: 6358f31ec754c69ab6aa8ef3f7dd22d2d20990e9
  checksum: 7d6396eb1d6f32f7a6156e6f9497e86f
  seen: keep
  fwhm_px: 1.91
  axis_ratio: 1.17
  relative_flux: 0.9
  allowed: [good, usable]
- file: andromF2E5004.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF2E5004.fits
  blob: cf9253bad90dd8c3b816bb745fec3146da2a8677
  checksum: 57cf70b18ac4a27477c2f3e15d8fede5
  seen: keep
  fwhm_px: 2.01
  axis_ratio: 1.18
  relative_flux: 0.94
  allowed: [good, usable]
- file: andromF2E5005.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF2E5005.fits
  blob: 9eaa72ac43557ae8b144e8d8e0a650bf4de5be79
  checksum: 7e4ccd589a33889ac7bca45e49234f22
  seen: 'keep: among the best of the night'
  fwhm_px: 1.88
  axis_ratio: 1.16
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: andromF2E5006.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF2E5006.fits
  blob: 958e95f89fdac4ad42411864222c53d8b2375476
  checksum: 842bdd4dd583b158b3d2f9c7f0e5b16a
  seen: 'keep: among the best of the night'
  fwhm_px: 2.02
  axis_ratio: 1.15
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: andromF3E5001.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E5001.fits
  blob: b73dd19e4844dfbaede4e0262887eb6e668f74ac
  checksum: 50aca0595bb7dbf113b6519ff5281645
  seen: 'reject: light is lost'
  fwhm_px: 2.08
  axis_ratio: 1.12
  relative_flux: 0.55
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: andromF3E5002.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E5002.fits
  blob: 2201d49b73b5ffde288a3c15430f6239e415bcae
  checksum: 19414eeff6857863a7593d4ca6026748
  seen: 'reject: light is lost'
  fwhm_px: 1.79
  axis_ratio: 1.21
  relative_flux: 0.55
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: andromF3E10-001.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E10-001.fits
  blob: bc0ee1685aa2973031da77fcbbed324086ff082f
  checksum: 9925739d8d0eb8de85b3d0189c8190e8
  seen: 'reject: light is lost'
  fwhm_px: 2.17
  axis_ratio: 1.37
  relative_flux: 0.46
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: andromF3E10-002.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E10-002.fits
  blob: 7ec2c13c468cff3b8098330ebd2484c292e597fa
  checksum: 2ec3731e2e692f34f10dc0c3e576e040
  seen: 'reject: light is lost'
  fwhm_px: 2.42
  axis_ratio: 1.38
  relative_flux: 0.51
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: andromF3E10-003.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E10-003.fits
  blob: 0e20ef2a96f62a0bd212effd43f9328ff623a11c
  checksum: 81e03b2802a17c11127a613a9bcfe7fe
  seen: 'reject: light is lost'
  fwhm_px: 2.14
  axis_ratio: 1.35
  relative_flux: 0.45
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: andromF3E10-004.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E10-004.fits
  blob: 37b7da2db91866e49820975920721f1770b4b484
  checksum: ae71ac29510f4c2a0b8a4c2f2f5e11c0
  seen: 'reject: light is lost'
  fwhm_px: 2.41
  axis_ratio: 1.44
  relative_flux: 0.41
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: andromF3E10-005.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E10-005.fits
  blob: 52e1222e3787a3b10d3b2cf00d1c449f9bae0800
  checksum: 2d5ccb69731a424fb6b8875f9cdb34ee
  seen: 'reject: light is lost'
  fwhm_px: 2.34
  axis_ratio: 1.44
  relative_flux: 0.35
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: andromF3E10-006.fits
  path: student_data/spectroscopy/2015Nov09/imaging/andromF3E10-006.fits
  blob: 7b61367284e5874b1e388635fdc5d6f97834d1a9
  checksum: f7ba9cf87bccf52b0e186a59b419aff8
  seen: 'reject: light is lost'
  fwhm_px: 2.29
  axis_ratio: 1.36
  relative_flux: 0.4
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
