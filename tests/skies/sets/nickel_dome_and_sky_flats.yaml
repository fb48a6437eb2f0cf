about: Biases, darks, and dome and twilight flats typed OBJECT.
instrument: Lick Nickel 1 m, direct camera
credit:
  repository: https://github.com/askemer/ASTR257_2021
  commit: 644ee893df81777b4c1e6464a074ee296743b599
  licence: not checked
labels: model-labelled
frames:
- file: d1071.fits
  path: student_work/*/Pluto/d1071.fits
  blob: 955af409e5fb3e6ee2fbcb365db8735b7d65e971
  checksum: 3ab558a4dc5056ec11c6865ac9d23577
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1072.fits
  path: student_work/*/Pluto/d1072.fits
  blob: 34c6a27530d9ad7bec1cfaf67923efd29228eec4
  checksum: 744a5a1641791177a41838414fbd523e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1073.fits
  path: student_work/*/Pluto/d1073.fits
  blob: a4c4ec121b1cc9d422bd558f9b344285ed98ca35
  checksum: f6893a81a233c55ef6d6999867f0ccc1
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1074.fits
  path: student_work/*/Pluto/d1074.fits
  blob: 6f77eaab8d005259bbcaea15fd1bac342ad1bd2d
  checksum: 9646feb7d62b2b9c5a3dec3e7bb6cabf
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1075.fits
  path: student_work/*/Pluto/d1075.fits
  blob: 8ea0c1868c2849e9aa78bc5dba101b86932481de
  checksum: 4421fd6e74c9f9f4a2375ea8ac14cc51
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: d1076.fits
  path: student_work/*/Pluto/d1076.fits
  blob: 373837761e11e11665a4b91519e99680331b10c3
  checksum: 89cc48b603c8ea2d8aeb25000155a64a
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1077.fits
  path: student_work/*/Pluto/d1077.fits
  blob: 4cbda57443b503ff6d19d3dbfe1f48f2c1686d71
  checksum: c119e30c7c1e16ee86393d1c4c71ff73
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1078.fits
  path: student_work/*/Pluto/d1078.fits
  blob: 0ec9148383240e48b5dc7d3c45cb289ed390817c
  checksum: f857afc3eeada4a0689c7a8a8ea09deb
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1079.fits
  path: student_work/*/Pluto/d1079.fits
  blob: d4a098c1e50752a5b8b325d6775fe2aeee264542
  checksum: c0ce7ad7b72a02d07411de5adc211356
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1080.fits
  path: student_work/*/Pluto/d1080.fits
  blob: 155fe53ca2e179c2df2454bec972b54f01620fcd
  checksum: e5df12a540c8c083a2fb251932a26eb5
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: d1081.fits
  path: student_work/*/Pluto/d1081.fits
  blob: fffc20cae0d3cb256416903bf20d294f284f13a9
  checksum: 78894c631276c8fb730a84143a5291b2
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1082.fits
  path: student_work/*/Pluto/d1082.fits
  blob: 95f19ee2611b9163f5914eaad04b5e0c65ef18e5
  checksum: 73a5ae6b62ed1c808454993c3d5342cb
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1083.fits
  path: student_work/*/Pluto/d1083.fits
  blob: 58ffb6efa0d751ba5b5da5382dcda0b0fb249b43
  checksum: 04317534c087d3d9704a3bfc5bbc73cf
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1084.fits
  path: student_work/*/Pluto/d1084.fits
  blob: e389a4c69f7757677f505140e1782d0e9294cc70
  checksum: 4207960b595b74e21dfc2ed3a453943a
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1085.fits
  path: student_work/*/Pluto/d1085.fits
  blob: 3dbdd3ecb5508dbb3d90a2bade285c3ac3719ecb
  checksum: 2156061f7adb87632a2e2bcd84a0a5b5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1142.fits
  path: student_work/*/Pluto/d1142.fits
  blob: 8ddeee5f30425561b80dbb2489c16c8f4557bcfd
  checksum: a67c4bb74dc9e5553e9b698be4dc8364
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1143.fits
  path: student_work/*/Pluto/d1143.fits
  blob: 7ff38f21a1edd22b6864d40b93a8c820e8d4840a
  checksum: 4177d031a697f8d32406d5db13915c8b
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1144.fits
  path: student_work/*/Pluto/d1144.fits
  blob: c9d4a4311ba8cd73f58316f092d364a7e539f82c
  checksum: 4c23fe5cc1297ceac7ec1553e2c153c4
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1145.fits
  path: student_work/*/Pluto/d1145.fits
  blob: 0fa9d38a747b1a0f6efaaa6036a45d507d39f040
  checksum: 391a9c434cb0eeac38d2ecfc271b4919
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1146.fits
  path: student_work/*/Pluto/d1146.fits
  blob: 9b60712039927b75e80ff8af35a66de0b91100eb
  checksum: aec41a090e0ef818f71257c735219432
  seen: an ordinary calibration
  allowed: [good, usable]
