about: Biases, flats and a crowded nebula.
instrument: Pico dos Dias 0.6 m, Andor iKon
credit:
  repository: https://github.com/sparc4-dev/astropop-data
  commit: 1b77d9939fbc090c2e2c410e1be4a3c80ca25510
  licence: not checked
labels: model-labelled
frames:
- file: BIAS_2x2_0.fits
  path: raw_images/opd_ixon_bc_hd5980/BIAS_2x2_0.fits
  blob: a7ebfa967270f0f802b83e1879588c7447554db0
  checksum: d8c69814a030460b84bf912b8d146b1f
  seen: an ordinary calibration
  allowed: [good, usable]
- file: BIAS_2x2_1.fits
  path: raw_images/opd_ixon_bc_hd5980/BIAS_2x2_1.fits
  blob: 718884d99dc9d7c5024d69bceee8bf2ced9dfbff
  checksum: 1f61770eb4afbb3db0455705d79a11b9
  seen: an ordinary calibration
  allowed: [good, usable]
- file: BIAS_2x2_2.fits
  path: raw_images/opd_ixon_bc_hd5980/BIAS_2x2_2.fits
  blob: a9b6127dda5e18d157432c851e0878080c5aaa60
  checksum: 5e20aeaab72ef7abc5ac66b8ef3a0db0
  seen: an ordinary calibration
  allowed: [good, usable]
- file: BIAS_2x2_3.fits
  path: raw_images/opd_ixon_bc_hd5980/BIAS_2x2_3.fits
  blob: 4535d2441e807e62b1e1428428b242fdfd840984
  checksum: e636d1692b8d0a27ace7f0c9531e8d56
  seen: an ordinary calibration
  allowed: [good, usable]
- file: BIAS_2x2_4.fits
  path: raw_images/opd_ixon_bc_hd5980/BIAS_2x2_4.fits
  blob: 8ea3c2cd618167968fd6513f239beaeca1d1ae37
  checksum: f92d70b87a0d429692658652ed8cd47c
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: FLAT_2x2_V_0.fits
  path: raw_images/opd_ixon_bc_hd5980/FLAT_2x2_V_0.fits
  blob: 7111106a93bbcf061b9694dda550a85eecc2ac65
  checksum: 7106f17919dccbf400913c3e65a4b706
  seen: an ordinary calibration
  allowed: [good, usable]
- file: FLAT_2x2_V_1.fits
  path: raw_images/opd_ixon_bc_hd5980/FLAT_2x2_V_1.fits
  blob: 94bb3f4ddf5f3e74f644175779e88835fe27e319
  checksum: 1e071bb6aad5fe558637db514e65dc51
  seen: an ordinary calibration
  allowed: [good, usable]
- file: FLAT_2x2_V_2.fits
  path: raw_images/opd_ixon_bc_hd5980/FLAT_2x2_V_2.fits
  blob: bfb98d698dd41fb88dfd1dd3da6fbec5b6610c22
  checksum: e474130091195cecee576a908caadfe0
  seen: an ordinary calibration
  allowed: [good, usable]
- file: FLAT_2x2_V_3.fits
  path: raw_images/opd_ixon_bc_hd5980/FLAT_2x2_V_3.fits
  blob: 09568d8a468cea1f4c53d9a8431ae61255dac052
  checksum: 714b5e4baec4b2164a2065cd93695e5d
  seen: an ordinary calibration
  allowed: [good, usable]
- file: FLAT_2x2_V_4.fits
  path: raw_images/opd_ixon_bc_hd5980/FLAT_2x2_V_4.fits
  blob: 893987a403a0a50e7d0fd16f291a7f2e5839a481
  checksum: 33eb4d102b4a832562015fc0248c0a4d
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: HD5980_V_0.fits
  path: raw_images/opd_ixon_bc_hd5980/HD5980_V_0.fits
  blob: 2ee492a267d83ceead9e7dbed40f20b323e3a6ed
  checksum: a6e1a15c52d51ec1a993f8003177bbe0
  seen: keep
  fwhm_px: 4.23
  axis_ratio: 1.17
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HD5980_V_1.fits
  path: raw_images/opd_ixon_bc_hd5980/HD5980_V_1.fits
  blob: 9524175d1e340d6e7ea26d9407cea2e539414639
  checksum: cd40f632b68c6b6568a7974edce56f86
  seen: keep
  fwhm_px: 3.91
  axis_ratio: 1.17
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HD5980_V_2.fits
  path: raw_images/opd_ixon_bc_hd5980/HD5980_V_2.fits
  blob: 00230ec7496dc0c93cf11ca0ff6a41cbe7b33c50
  checksum: 1868f73098f268624e5b126a3e0e884f
  seen: keep
  fwhm_px: 3.84
  axis_ratio: 1.16
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HD5980_V_3.fits
  path: raw_images/opd_ixon_bc_hd5980/HD5980_V_3.fits
  blob: 34123f56d95148b17d381424f95c57f0546d3917
  checksum: 2cbf949206d6618659532aff598a4fb2
  seen: keep
  fwhm_px: 4.26
  axis_ratio: 1.17
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HD5980_V_4.fits
  path: raw_images/opd_ixon_bc_hd5980/HD5980_V_4.fits
  blob: 9bf93eb2e9737d1507979e9b8da4a5e9ffd6e54c
  checksum: f29e1595363828cc5f2d6141605895ab
  seen: keep
  fwhm_px: 4.0
  axis_ratio: 1.2
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
