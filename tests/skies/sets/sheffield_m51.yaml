about: A sound series of M51 with biases, darks and twilight flats.
instrument: 0.25 m, QSI 532
credit: {repository: 'https://github.com/StuartLittlefair/PHY241', commit: c094a134d0a3ff96eeff791a730b0b619bb43d29, licence: none stated}
labels: model-labelled
frames:
- file: M51_I_001.fit
  path: data/Session5/raw_data/M51_I_001.fit
  blob: 5128e6e8b5c0daf5d06b4808da2f502992ccc86b
  checksum: 75cf5e38d50afb94e374de3e5b6182f0
  seen: galaxy, round sharp stars, many hot pixels
  fwhm_px: 2.42
  axis_ratio: 1.07
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak, action]
- file: M51_I_002.fit
  path: data/Session5/raw_data/M51_I_002.fit
  blob: 0ef1975807586ad0e34c2aed37cc21dd8ff2b081
  checksum: be81acccec7f61764fdbdc0e4f331809
  seen: galaxy, round sharp stars, many hot pixels
  fwhm_px: 2.42
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak, action]
- file: M51_I_003.fit
  path: data/Session5/raw_data/M51_I_003.fit
  blob: b4e6c84799b132a89a516fecbd70f3bb73df8623
  checksum: 26189b66db884b087dc3b1c09733e1aa
  seen: galaxy, round sharp stars, many hot pixels
  fwhm_px: 2.47
  axis_ratio: 1.08
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak, action]
- file: M51_I_004.fit
  path: data/Session5/raw_data/M51_I_004.fit
  blob: 6aba9f0446ef26512ceb13df9e7168198b7e62ef
  checksum: 7acd89f91fe342b6b4b7eeada8e5c227
  seen: galaxy, round sharp stars, many hot pixels
  fwhm_px: 2.33
  axis_ratio: 1.09
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak, action]
- file: M51_I_005.fit
  path: data/Session5/raw_data/M51_I_005.fit
  blob: 1c0148a33533b20b88b39033e0eb2d0f0ed9f932
  checksum: 4f28c15b874eca21b930b7ce00c72911
  seen: galaxy, round sharp stars, many hot pixels
  fwhm_px: 2.44
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak, action]
- file: M51_I_006.fit
  path: data/Session5/raw_data/M51_I_006.fit
  blob: 9c6a590a520c88caf8fc64b5eceec7f8a9175f92
  checksum: ea01048a4ff56648106a9a9410eb8e63
  seen: galaxy, round sharp stars, many hot pixels
  fwhm_px: 2.41
  axis_ratio: 1.17
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak, action]
- file: dark1.fit
  path: data/Session5/raw_data/dark1.fit
  blob: 65bae6b87a46d75ada4e6d84d359d9c2c0609c85
  checksum: d0d5f0439d435ae804f5c578beb95db6
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: dark2.fit
  path: data/Session5/raw_data/dark2.fit
  blob: ebf75d61483a1d0de6a2647e0f32eb5a592e88a5
  checksum: 115d68bdf76394bae1ee6531791f3027
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: dark3.fit
  path: data/Session5/raw_data/dark3.fit
  blob: 71d6378202b6ca864b7670caf2904a653983d050
  checksum: 589c4acef2478078de67476789ca1118
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: bias1.fit
  path: data/Session5/raw_data/bias1.fit
  blob: 34a0238561459e9edc695a2a8f485104d1f48e30
  checksum: afaef53ceec4a83f3e03172a51fb7bac
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: bias2.fit
  path: data/Session5/raw_data/bias2.fit
  blob: 5d5d045e4461d4028fffcf18159246612fe00a83
  checksum: 2c499f080600dbb2ef97b831c2eb85ea
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: bias3.fit
  path: data/Session5/raw_data/bias3.fit
  blob: 61a1bbadcc00c73c7a2333acf3b1ec7c35a31ce0
  checksum: b3bf13251bb0f3c339e05945f931acff
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: twiflat_I1.fit
  path: data/Session5/raw_data/twiflat_I1.fit
  blob: 658f6b710a67ee24b3e9c23648ed30ec7d04132d
  checksum: 2e95ccf6691c428236c7b2d8b8c09999
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: twiflat_I2.fit
  path: data/Session5/raw_data/twiflat_I2.fit
  blob: 4cf483656bd5069f5ffb8dfd1c8cc94b5e6dc2c7
  checksum: d0ad8514f567c97d5ca4d64803b9dd42
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: twiflat_I3.fit
  path: data/Session5/raw_data/twiflat_I3.fit
  blob: 809416ea74ee969cfee16eb3715105dd0f0cb4bd
  checksum: 08b13189a2c33c080c31ae35b3a0b837
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
