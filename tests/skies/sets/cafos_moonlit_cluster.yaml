about: NGC 2420 at full moon in B and V, with two biases and one flat for each filter. The last three frames lose light.
instrument: Calar Alto 2.2 m, CAFOS
credit:
  repository: https://github.com/paranoya/data_reduction
  commit: fa5f0c03fbd56b8856ab176ff0b3e602dbc066f0
  licence: not checked
labels: model-labelled
frames:
- file: uamA_0001.fits
  path: photometry/raw/calib/bias/uamA_0001.fits
  blob: c22514baa1618beb9c075f5f9af1d72c514a50f4
  checksum: 34fe8581d1fdef70a639c3563388b2a2
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: uamA_0002.fits
  path: photometry/raw/calib/bias/uamA_0002.fits
  blob: d9061bbb13639b6aa720447522694cbe928574c6
  checksum: 115cd0666711eea6c166c6677fa7b7a3
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: uamA_0043.fits
  path: photometry/raw/calib/flat/B/uamA_0043.fits
  blob: 5f0c4de629f8bb7cc7b417446bc33553c65e9f15
  checksum: 88e8f05101d1c348147e681ed4f3a4bf
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: uamA_0048.fits
  path: photometry/raw/calib/flat/V/uamA_0048.fits
  blob: 65afa3e8540df2970d66e2fea823deaea3a43bef
  checksum: 2a5d7723a73d07e4ef4bbc3337ca8a9d
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: uamA_0023.fits
  path: photometry/raw/science/NGC2420/B/uamA_0023.fits
  blob: 044206719eeb0546511476e869e1e3d7f483ce2f
  checksum: f91065722d9f1fc2ed518c74bc2f89a3
  seen: keep
  fwhm_px: 4.73
  axis_ratio: 1.04
  check_fwhm: false
  relative_flux: 0.96
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: uamA_0024.fits
  path: photometry/raw/science/NGC2420/B/uamA_0024.fits
  blob: 92f9fab633361b9fd9eabea1dd8b6da9b2565e60
  checksum: a522cf660d9d2cdd57c6f0f8d5a6c52d
  seen: keep
  fwhm_px: 4.13
  axis_ratio: 1.04
  check_fwhm: false
  relative_flux: 0.88
  allowed:
  - good
  - usable
- file: uamA_0025.fits
  path: photometry/raw/science/NGC2420/B/uamA_0025.fits
  blob: b532ab652805176cbd4b8009e461ea7e468a314b
  checksum: 779731e47902085d39f786b2cdcb1f65
  seen: keep
  fwhm_px: 5.13
  axis_ratio: 1.05
  check_fwhm: false
  relative_flux: 0.95
  allowed:
  - good
  - usable
- file: uamA_0026.fits
  path: photometry/raw/science/NGC2420/B/uamA_0026.fits
  blob: 0d92b46d2726cc9f1a02f12a94adb13beab493ac
  checksum: db26b1480b76321f5362a83e9c14d4d6
  seen: keep
  fwhm_px: 4.63
  axis_ratio: 1.08
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: uamA_0027.fits
  path: photometry/raw/science/NGC2420/B/uamA_0027.fits
  blob: 9b5d0c347276f65ed0bc6ef0fcd64524506c38bc
  checksum: d14c006aec3886969799e95687cb4506
  seen: keep
  fwhm_px: 4.95
  axis_ratio: 1.04
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: uamA_0028.fits
  path: photometry/raw/science/NGC2420/B/uamA_0028.fits
  blob: 38fb1df287b8083e462dd975e311c5683bdb57c9
  checksum: 7e2ff15986279b39ccff3464a461c5ee
  seen: keep
  fwhm_px: 4.86
  axis_ratio: 1.05
  check_fwhm: false
  relative_flux: 1.01
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: uamA_0029.fits
  path: photometry/raw/science/NGC2420/V/uamA_0029.fits
  blob: b18137b67467c0054a7aa2b7b234e05c2d33f3e7
  checksum: ee8a99e3f9081e7f9a5315d6ff429a1f
  seen: keep
  fwhm_px: 3.98
  axis_ratio: 1.06
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: uamA_0030.fits
  path: photometry/raw/science/NGC2420/V/uamA_0030.fits
  blob: 5dd1fd93ef021341d0dc5c57516ca066509e3cd4
  checksum: 493d44985fc358f95d2058ca0111206f
  seen: keep
  fwhm_px: 3.66
  axis_ratio: 1.11
  check_fwhm: false
  relative_flux: 1.01
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: uamA_0031.fits
  path: photometry/raw/science/NGC2420/V/uamA_0031.fits
  blob: d605ab484e233ea43d4192119cce33b3b85e6f7a
  checksum: 57aabae1f52b2963c7657929efc6c337
  seen: sharp, with 16 to 25 % less light
  allowed:
  - good
  - usable
- file: uamA_0032.fits
  path: photometry/raw/science/NGC2420/V/uamA_0032.fits
  blob: 4920ae0e5e0e12f272c20b65b2a89844c820aad5
  checksum: 9fcaede524be060559846e646aed1a6a
  seen: sharp, with 16 to 25 % less light
  allowed:
  - good
  - usable
- file: uamA_0033.fits
  path: photometry/raw/science/NGC2420/V/uamA_0033.fits
  blob: b5d54ee7e854d933058ea6fe83b49591756588d9
  checksum: 8e0ec21c5aacb8421b9bb61fd3191f9d
  seen: sharp, with 16 to 25 % less light
  allowed:
  - good
  - usable
