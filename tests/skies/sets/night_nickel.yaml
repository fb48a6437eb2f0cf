about: 'What is public of two evenings of a class: biases, darks, flats typed OBJECT, and three fields in poor seeing. Three
  frames lack more than half of their light. In d3098 the telescope moved, which counts as one more episode. Fluxes are relative
  to the same field and filter.'
instrument: Lick Nickel 1 m, direct camera
credit:
  repository: https://github.com/murphyjm/ASTR257
  commit: ab3b31cd0e538d7b6d783ffbaa7a18ac9696deee
  licence: none stated
labels: model-labelled
camera_edits:
  latitude_deg: 37.3414
  longitude_deg: -121.6429
  elevation_m: 1283
median_fwhm_px: 9.11
max_alerts: 3
frames:
- file: d2051.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/biases/d2051.fits
  blob: 331aed945634d9391cd4df2e579db1c4cacb831b
  checksum: ff415ff2409b141be58bc8fdac2d9d6a
  seen: 'calibration: bias'
- file: d2052.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/biases/d2052.fits
  blob: ecb111d996ac519d4b9428ae7813ca3dc5b20b2d
  checksum: 96a1e11c4caaef24eb2a7baedc9ae7e0
  seen: 'calibration: bias'
- file: d2053.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/biases/d2053.fits
  blob: e0d3570df8d85005517909363d3e3ae80e1d2cbc
  checksum: 5c2cb8b5420936df360342942fe87b54
  seen: 'calibration: bias'
- file: d2054.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/darks/d2054.fits
  blob: 84759d02c81851f9b87d68a518978ad1c69142a4
  checksum: 2449709592ebbba413321ff49bc0cb71
  seen: 'calibration: dark'
- file: d2055.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/darks/d2055.fits
  blob: 054a7b56dbaeeeca2972da84e603d926d33f40ea
  checksum: 7a1f245e0b588aca202bb0a8dd62ecfb
  seen: 'calibration: dark'
- file: d2056.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/darks/d2056.fits
  blob: b28c06b2bc8899499019868fa9b637addc1e8fd0
  checksum: 14c87b8569cae4151bd9673f1323e9e2
  seen: 'calibration: dark'
- file: d2057.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/flats/d2057.fits
  blob: dd94a92342f29b4b7bc8a9085eaf225d8b5cc501
  checksum: 66825172f7b9a7b2d95d9551fb59bd28
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d2058.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/flats/d2058.fits
  blob: cdd986a030ae4140227cff583508c6ad41d4a3d7
  checksum: 407ab41d8413bcad77e02a400d150f72
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d2059.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/flats/d2059.fits
  blob: b204aff6d8c0613b5c1b59976b51bd0d3d2170e1
  checksum: 34d2b3e7d23fb5a64487169e524cd2a4
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d2090.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2090.fits
  blob: 1010eb50f3a1c76970eed84c20711ccaa3cc0f68
  checksum: 2dace0c1d1d7c2ad07443f646a244a73
  seen: keep
  fwhm_px: 9.94
  axis_ratio: 1.14
  relative_flux: 0.97
  allowed: [good, usable]
- file: d2091.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2091.fits
  blob: e86a63e0cc18ddbe082d4203214cfbe7d719342c
  checksum: 66304d1ba71c480ab82e52ae3063e0b4
  seen: keep
  fwhm_px: 10.3
  axis_ratio: 1.17
  relative_flux: 0.98
  allowed: [good, usable]
- file: d2092.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2092.fits
  blob: 6810c905021d5036e96411f899a8cfc79b7e3f19
  checksum: 871c30d7761e20c912f1940197099b97
  seen: keep
  fwhm_px: 9.58
  axis_ratio: 1.17
  relative_flux: 0.97
  allowed: [good, usable]
- file: d2093.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2093.fits
  blob: cc4f0d467279c4b1674428a6c1da3b92314d6455
  checksum: bdd74281aa739f4e33a1c20f66b85ea6
  seen: keep
  fwhm_px: 8.81
  axis_ratio: 1.24
  relative_flux: 0.97
  allowed: [good, usable]
- file: d2094.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2094.fits
  blob: cf4d5e099bf5be117fb17581dfa2f4a3c2c94670
  checksum: 832cea84d8ff44c752de6e1c9efb47da
  seen: keep
  fwhm_px: 10.5
  axis_ratio: 1.2
  relative_flux: 0.96
  allowed: [good, usable]
- file: d2095.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2095.fits
  blob: 9002b8da1961a140a50089ed1b6a70d0e5dfbd62
  checksum: d434ecbe5a25e90205e6bdda524e9824
  seen: keep
  fwhm_px: 9.25
  axis_ratio: 1.2
  relative_flux: 0.98
  allowed: [good, usable]
- file: d2096.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2096.fits
  blob: ebf52a124d84b48818f13109d8681a05e233b3db
  checksum: ae4e02a1e9884255934070215eda786a
  seen: keep
  fwhm_px: 9.1
  axis_ratio: 1.26
  relative_flux: 0.97
  allowed: [good, usable]
- file: d2097.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2097.fits
  blob: 7627c9ba67da91d4e72eb7924a26ec31745e976d
  checksum: 17442e148fefb75c8bfa8af877483376
  seen: 'keep: among the best of the night'
  fwhm_px: 9.17
  axis_ratio: 1.15
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d2098.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2098.fits
  blob: 868b3a9c6f45f9651abd2dede411e0a4d9eb8398
  checksum: fdcad7047078ceffb94d7dfdb26dac47
  seen: keep
  fwhm_px: 9.11
  axis_ratio: 1.17
  relative_flux: 0.96
  allowed: [good, usable]
- file: d2099.fits
  path: Project 1--Pluto/data-2019-09-22-nickel-*/pluto/d2099.fits
  blob: 57d45c86d1848c744ba3839423a8ccd57c6cdeb9
  checksum: 7acff25db500a2a14b8559ba4d9d0129
  seen: 'keep: among the best of the night'
  fwhm_px: 9.48
  axis_ratio: 1.12
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: d3001.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3001.fits
  blob: 553ffecf907e24321d8755e6005ad613a84b7f6d
  checksum: 6c4fad6f4838bc18e355baa81245567c
  seen: 'free: a trial exposure for flats'
- file: d3002.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3002.fits
  blob: afffc24c49a541286a5c34cd677550fd87d0cf78
  checksum: dd1f412be4b0efbc63d1f1c322236572
  seen: 'free: a trial exposure for flats'
- file: d3003.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3003.fits
  blob: fb5f972a59dfc0188ecb0c07951a6d908de8c1ad
  checksum: bd2fc8c271987d184337dd3874d82802
  seen: 'free: a trial exposure for flats'
- file: d3004.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3004.fits
  blob: ee551c96c63b3b4db7ef6b3283b77e83e72ee3a4
  checksum: 58173ef75d09f8de0cfe5085a245b660
  seen: 'free: a trial exposure for flats'
- file: d3005.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3005.fits
  blob: ef8b72736254135cabe6f5cd88c229889cf9828a
  checksum: f611c9630d59d8d75c1acace747242f0
  seen: 'free: a trial exposure for flats'
- file: d3006.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3006.fits
  blob: 4b9a8c10c49acdc93ab075d839dd4e856be367ca
  checksum: abb66c27f3fd59eb9d257715340caeeb
  seen: 'free: a trial exposure for flats'
- file: d3007.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3007.fits
  blob: 40d609c708a83f3b50a9e74ca80ca8dc9ece79ae
  checksum: e4be8a83c1b2c18a2b48c678e69501bc
  seen: 'free: a trial exposure for flats'
- file: d3008.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/test_flats/d3008.fits
  blob: e8890d0fce3896555034c1cd5966677b051258e7
  checksum: cb4172227ce554cc09a58b9824c776b9
  seen: 'free: a trial exposure for flats'
- file: d3009.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/v/d3009.fits
  blob: f23fd8f58f5863b97940e50e782be962a29d65e3
  checksum: 5c444901b78ccd76d2e688c90f83fd2a
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d3010.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/v/d3010.fits
  blob: d3c967a1005e1b5e39278b5a238e9627d84bbe5c
  checksum: 90907284d9613461fbd7265250d6ece2
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d3011.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/v/d3011.fits
  blob: 2a7917d8259b7e93710fcf9a98c24bb5fd8bca9c
  checksum: 078a5319a64dd7c01d89e56c1787a598
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d3012.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/b/d3012.fits
  blob: c8201907b2c85dc4b7d41340555bb6a1e066cd6f
  checksum: 550605074d60f5f462424cd8b5a1cc33
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d3013.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/b/d3013.fits
  blob: a369373f9732a05ce50ba47bf9df7643830e5c09
  checksum: 76f7c55ece32f21d2ec4a7cf5bc876a7
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d3014.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/flats/b/d3014.fits
  blob: 82d7ef769897d9afb32240c7e48abc230657f2db
  checksum: 785caa042fe147ef70b616e5c4bda12d
  seen: a flat, typed OBJECT
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved]
- file: d3015.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/darks/10s/d3015.fits
  blob: a3a5387121af79d2fde4f9328f5c63c727497f41
  checksum: b844d5621e79c8280cbdca7dd89a7f1c
  seen: 'calibration: dark'
- file: d3016.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/darks/10s/d3016.fits
  blob: ec1bf95237c56ee4d7b505e4530441edd33ca8cc
  checksum: e5f4492cb7b786469141f7d305b95d6e
  seen: 'calibration: dark'
- file: d3017.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/darks/10s/d3017.fits
  blob: 1ff0437e39379fe7d3c2f6192fbef09577565826
  checksum: be8301eac3eabc80705011c9453593f2
  seen: 'calibration: dark'
- file: d3018.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/darks/30s/d3018.fits
  blob: b1366ba6f3c2083ec971d296546b707432c0ee18
  checksum: 5967b2aaf8394ffeca26e968e950c20a
  seen: 'calibration: dark'
- file: d3019.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/darks/30s/d3019.fits
  blob: c9dceb8bdf2666f481a1c48f82635107f1fcbbdf
  checksum: 649f4095bc74e07b8a299549fb4c0b62
  seen: 'calibration: dark'
- file: d3020.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/darks/30s/d3020.fits
  blob: 488a11994e40857269cceadd4e2acc44168d5b3b
  checksum: 75999f7574bfcd7c47cf39a3a234125f
  seen: 'calibration: dark'
- file: d3021.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/biases/d3021.fits
  blob: 1b0d8a8d34ec207b7bc768d154c7a8b129b59b7b
  checksum: cff57ba44985c89b6e5326f1a0da2273
  seen: 'calibration: bias'
- file: d3022.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/biases/d3022.fits
  blob: 9d185e7e8606f9a4c7be86e8920b7d3ba73f53cc
  checksum: 8221fd500e96b042d2d9f0ccbdc27022
  seen: 'calibration: bias'
- file: d3023.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/biases/d3023.fits
  blob: 55f285e0d0e681a2ea109a42fce69b7d8e261e61
  checksum: 22e54a5434a2499f73bae159546ffedc
  seen: 'calibration: bias'
- file: d3092.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3092.fits
  blob: a7acbee3d9440a1a3f0ce1989fbf0c33dd859ae2
  checksum: 0fbcbceb20a36d9171246837bda34403
  seen: 'reject: light is lost'
  fwhm_px: 8.48
  axis_ratio: 1.05
  relative_flux: 0.43
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: d3093.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3093.fits
  blob: 2edaf49cd36696985ea114fb7f2f3102324c4744
  checksum: 7742f04a452d2254ce3ba9a872e6bc7c
  seen: 'reject: light is lost'
  fwhm_px: 9.85
  axis_ratio: 1.12
  relative_flux: 0.45
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: d3094.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3094.fits
  blob: 2b9408295b5d06dfaf6eb8758c59fd853dedf5c3
  checksum: a090c7f383c6d5f6dce6abe4361b260c
  seen: 'reject: light is lost'
  fwhm_px: 8.87
  axis_ratio: 1.12
  relative_flux: 0.43
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: d3095.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3095.fits
  blob: 7a60a521c56e7a15d9147d84b19333fc1578697a
  checksum: 90b6d12f918e6b361722a4fcd735afff
  seen: keep
  fwhm_px: 8.85
  axis_ratio: 1.18
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: d3096.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3096.fits
  blob: 0b5ea8e871f58e17d2347895bdf6d18cb55787fe
  checksum: 340ef4c5f3fa0a49af01d90766f7dd00
  seen: 'keep: among the best of the night'
  fwhm_px: 8.82
  axis_ratio: 1.13
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3097.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3097.fits
  blob: a47634a9fbc762493cb91543494a1a806d119ad9
  checksum: fd44a1079abcb6e7c9b034388a3d08f7
  seen: keep
  fwhm_px: 8.27
  axis_ratio: 1.19
  relative_flux: 1.02
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: d3098.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3098.fits
  blob: b334dcd1da56e15447d92f792eba8b4a5f8b92d9
  checksum: 6e41ada7e979318a299298b3786ac8ac
  seen: free
  fwhm_px: 13.95
  axis_ratio: 1.44
  relative_flux: 1.01
- file: d3099.fits
  path: Project 1--Pluto/data-2019-09-23-nickel-*/pluto/d3099.fits
  blob: 12e5ae62829ca01cab4e718e7dd12b9dee09e5a0
  checksum: 1c457efa540809aaeea9609d2f3c0d1b
  seen: 'keep: among the best of the night'
  fwhm_px: 7.94
  axis_ratio: 1.15
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3162.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/ngc6819/v/d3162.fits
  blob: 23c316845be9b63a1524f3e7f86b0802adb30eae
  checksum: acf72fcc33404b5a65b55dff335296d5
  seen: 'keep: among the best of the night'
  fwhm_px: 6.5
  axis_ratio: 1.03
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3163.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/ngc6819/v/d3163.fits
  blob: 13c2bfdd66f23ba535473b375314202324b39b7a
  checksum: 5e2cf444ca9bece326f955836f7d1907
  seen: 'keep: among the best of the night'
  fwhm_px: 6.83
  axis_ratio: 1.04
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3164.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/ngc6819/v/d3164.fits
  blob: 92fb980068f961e88b3bec65def3b42cf5a849b2
  checksum: acc7d4fe260758ec46efb7acbd8f0310
  seen: 'keep: among the best of the night'
  fwhm_px: 7.05
  axis_ratio: 1.06
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3166.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/ngc6819/b/d3166.fits
  blob: bf78117c3092c1b0efb6d1ec5620c9496030eef7
  checksum: 1c8a8fb9367d13e5f0ca7ece7e465e85
  seen: 'keep: among the best of the night'
  fwhm_px: 9.2
  axis_ratio: 1.05
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3168.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/b/d3168.fits
  blob: 93e1a0dbab4bf078b8884ee140e08960a59d0549
  checksum: e259bc46b41ae90c0d9695c873382161
  seen: keep
  fwhm_px: 9.74
  axis_ratio: 1.04
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: d3169.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/b/d3169.fits
  blob: 02401692b94a440bc47ddb232c14d14e6d6a6d59
  checksum: b3081a09b66961bd37dd3d99a361c01a
  seen: 'keep: among the best of the night'
  fwhm_px: 9.38
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3170.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/v/d3170.fits
  blob: 0ced1c39de6b42eda891a868ecae26ebeab897d2
  checksum: 117be2fdce1317fcfb20794fe9e82165
  seen: 'keep: among the best of the night'
  fwhm_px: 8.93
  axis_ratio: 1.11
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3171.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/v/d3171.fits
  blob: 96d2b5a2ff4e491c5aeda5cfda73a5d7a124eb47
  checksum: 9c8861fe8212c1ac8e8d403c0abebb1c
  seen: 'keep: among the best of the night'
  fwhm_px: 9.06
  axis_ratio: 1.09
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3172.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/v/d3172.fits
  blob: 1b52221670e3c5dc24bdc7e609dcb844da33ab04
  checksum: 3eccb979c8451200cb353f45b0074bd9
  seen: 'keep: among the best of the night'
  fwhm_px: 8.19
  axis_ratio: 1.05
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d3173.fits
  path: Project 2--HR Diagram/data-2019-09-23-nickel-*/landolt/b/d3173.fits
  blob: 6fff84f4fdcccfdd361d35256eef94831376041c
  checksum: 26446c2fe84d45a75e297334c11eade6
  seen: keep
  fwhm_px: 9.66
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
