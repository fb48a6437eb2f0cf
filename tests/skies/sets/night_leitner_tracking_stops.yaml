about: One supernova on two nights. Lit cloud in the first; in the second, tracking stops at the meridian for three frames,
  then the mount flips.
instrument: college telescope, SBIG STL-1001
credit:
  repository: https://github.com/nathan-yan/YSPA-Team1
  commit: 19e968ee344013cff52fe0953007bf0cb11ed1a6
  licence: none stated
labels: model-labelled
camera_edits:
  pixel_arcsec: 1.383
max_alerts: 3
frames:
- file: 2019hsw_VV00000360.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000360.fit
  blob: ba69239f65a349ea0c46fffd51f5e86f82f4e22e
  checksum: a5a28e98c8eb88a583597f7c9edaf4c0
  seen: 'keep: among the best of the night'
  fwhm_px: 2.22
  axis_ratio: 1.1
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 2019hsw_VV00000361.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000361.fit
  blob: b90d86aebba6a247578a5f8fa957f15843e7afde
  checksum: 0656fe7e34674426a83f303a0585a07e
  seen: 'keep: among the best of the night'
  fwhm_px: 2.11
  axis_ratio: 1.13
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 2019hsw_VV00000362.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000362.fit
  blob: a511ce4ed9333699124fe25b2ac8f618094b5829
  checksum: 3ccea422fb843e5b180dd9193ef4db3f
  seen: keep
  fwhm_px: 2.15
  axis_ratio: 1.17
  relative_flux: 0.96
  allowed: [good, usable]
- file: 2019hsw_VV00000363.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000363.fit
  blob: 9d63d3e9a9caf3220c06109072e35b4637c7b66a
  checksum: 24c4c28e38357a42dd40e3dc74cb2a02
  seen: keep
  fwhm_px: 2.16
  axis_ratio: 1.2
  relative_flux: 0.91
  allowed: [good, usable]
- file: 2019hsw_VV00000364.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000364.fit
  blob: a950698e5765ee060bab9c00d71b26f25ae485cf
  checksum: 0ef83e6335c3e699a53ef1bad61f51ab
  seen: 'reject: cloud'
  fwhm_px: 2.09
  axis_ratio: 1.11
  relative_flux: 0.52
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VV00000365.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000365.fit
  blob: ff7d9048afa80ee8921d95e765f1b9919b2eaadd
  checksum: df1cd3d1d35ba88e8197b1a7f31938aa
  seen: 'reject: thick, lit cloud'
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|no_stars
- file: 2019hsw_VV00000366.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000366.fit
  blob: 1520d69efcb55879b4d7e313c13415fd03e4bf45
  checksum: 4065adf09dfc7603169a81def1e2f6f9
  seen: 'reject: thick, lit cloud'
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|no_stars
- file: 2019hsw_VV00000367.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000367.fit
  blob: f3452f14b77d4ba45c10d55107567b51f0c8fe01
  checksum: 4c94b5c14bc052104008f28c43fcd378
  seen: 'reject: thick, lit cloud'
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|no_stars
- file: 2019hsw_VV00000368.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000368.fit
  blob: 9a1f7be29f3a0cfa7ae1b041f265189810748d84
  checksum: 945b5e6a7720ce3301dae53e2c542900
  seen: 'reject: thick, lit cloud'
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|no_stars
- file: 2019hsw_VV00000369.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000369.fit
  blob: 36e926f306949a40004e77c6c7bd4fe06de639c8
  checksum: 242be20e52c0f0aa6df66ebd79ab4d61
  seen: 'reject: cloud'
  fwhm_px: 1.93
  axis_ratio: 1.13
  relative_flux: 0.36
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VV00000370.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000370.fit
  blob: 56c756cec6169f1a6b583b1593ac17412175db56
  checksum: 237f4ca93ed93bd5ac92ae8532740ab9
  seen: 'reject: thick, lit cloud'
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|no_stars
- file: 2019hsw_VV00000371.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000371.fit
  blob: 7630f0923d6ee0e84083567395586c4f5f97683d
  checksum: f13e64669df898a9260b0a8a2c2dbde6
  seen: 'reject: cloud'
  fwhm_px: 1.98
  axis_ratio: 1.12
  relative_flux: 0.19
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VV00000372.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000372.fit
  blob: 70e202ba76a70e9a19bfe96134e4fe56188db996
  checksum: 4bb8cbdf4a03d8e6460cf24eb2a59b28
  seen: 'reject: cloud'
  fwhm_px: 2.15
  axis_ratio: 1.1
  relative_flux: 0.62
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VV00000373.fit
  path: SN2019iee_data/july12/SN2019IEE_V/2019hsw_VV00000373.fit
  blob: 9626da2fad7bca44ad44d0c3f2cc99202ea58d7c
  checksum: 6dabd97bb1dd38276180e33c8260dd9f
  seen: 'reject: cloud'
  fwhm_px: 2.2
  axis_ratio: 1.26
  relative_flux: 0.47
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VB00000374.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000374.fit
  blob: 21332426f16385ea558b2a4da7fa0ae0f8cdc099
  checksum: 8d6ec00b14c4537da022631e7d962976
  seen: between the limits
  fwhm_px: 1.96
  axis_ratio: 1.12
  relative_flux: 0.35
- file: 2019hsw_VB00000375.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000375.fit
  blob: 8af744a0da806b03b63b956c1d3df26854b3f210
  checksum: 0f404c7dd86e84c5cdc13c6878c6fa81
  seen: keep
  fwhm_px: 2.01
  axis_ratio: 1.18
  relative_flux: 0.86
  allowed: [good, usable]
- file: 2019hsw_VB00000376.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000376.fit
  blob: 55943b9a0e1930cf5f78a59ef28964cf15cffa90
  checksum: fedc4acc36fee77d7e7cc07c2cceaa5e
  seen: 'reject: cloud'
  fwhm_px: 2.34
  axis_ratio: 1.37
  relative_flux: 0.17
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VB00000377.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000377.fit
  blob: 55f42f03a7230ac3359b4c5c91dffabfcaa158ce
  checksum: 8cb6068a202252954c5d866250bf084a
  seen: 'reject: cloud'
  fwhm_px: 1.96
  axis_ratio: 1.16
  relative_flux: 0.29
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
  check_fwhm: false
- file: 2019hsw_VB00000378.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000378.fit
  blob: ff5ad9b23d4cf0cf20cb7ebdeaf0581a99c7f157
  checksum: 7f0ca6d3d2c7ab0a31f0c9eacdae36b5
  seen: between the limits
  fwhm_px: 2.0
  axis_ratio: 1.17
  relative_flux: 0.7
- file: 2019hsw_VB00000379.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000379.fit
  blob: 954fa7fa90ead54ae9102015ee79a41e8b2246e8
  checksum: 2690cd8d078d293b35252ecfbf20daf9
  seen: between the limits
  fwhm_px: 1.98
  axis_ratio: 1.16
  relative_flux: 0.71
- file: 2019hsw_VB00000380.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000380.fit
  blob: 3328d278d8e3030d810d509cf3655ef3aa10ca1e
  checksum: f7450bdbeff0ad444f72574ed7b3c875
  seen: keep
  fwhm_px: 1.98
  axis_ratio: 1.21
  relative_flux: 0.91
  allowed: [good, usable]
- file: 2019hsw_VB00000381.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000381.fit
  blob: 001013041f851879fca2444a155f461aa2cf6330
  checksum: 10bc8a5c3726f848076cafe4e89769d7
  seen: keep
  fwhm_px: 1.98
  axis_ratio: 1.25
  relative_flux: 0.95
  allowed: [good, usable]
- file: 2019hsw_VB00000382.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000382.fit
  blob: f15059573b3e3abf6c50200fca514eafc52c20c5
  checksum: a6dfd21446a0a3f0cf7dec2157408209
  seen: keep
  fwhm_px: 2.05
  axis_ratio: 1.07
  relative_flux: 0.94
  allowed: [good, usable]
- file: 2019hsw_VB00000383.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000383.fit
  blob: 34e4bd193e689e7c895623ae7080999db735c3d0
  checksum: 6ab8725cc19795b54b3b66d27606e182
  seen: keep
  fwhm_px: 2.05
  axis_ratio: 1.24
  relative_flux: 0.94
  allowed: [good, usable]
- file: 2019hsw_VB00000384.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000384.fit
  blob: 6f981244fafb7a58b3b8b1350ede280188a769c3
  checksum: 2e0e071a5f459901365d2dbf5aeac564
  seen: keep
  fwhm_px: 1.97
  axis_ratio: 1.12
  relative_flux: 0.94
  allowed: [good, usable]
- file: 2019hsw_VB00000385.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000385.fit
  blob: e912991c3a0534556ac84d78bcfddbd6bba07385
  checksum: 40d5d23d1e7b22f3e0204f6b9eb08c33
  seen: a satellite crosses the frame
  must_say: [streak]
- file: 2019hsw_VB00000386.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000386.fit
  blob: 7e7446695f92ae687be68eaf4bca6a798ac487b8
  checksum: 9e1af11246f6f145198b0e87318572ac
  seen: keep
  fwhm_px: 2.09
  axis_ratio: 1.21
  relative_flux: 0.95
  allowed: [good, usable]
- file: 2019hsw_VB00000387.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000387.fit
  blob: 82d97c195cb66792ae78ced2c9e539b4d3c626ab
  checksum: 95cbee52177bbe9f6d16e54fec04ee03
  seen: keep
  fwhm_px: 1.95
  axis_ratio: 1.14
  relative_flux: 0.95
  allowed: [good, usable]
- file: 2019hsw_VB00000388.fit
  path: SN2019iee_data/july12/SN2019IEE_B/2019hsw_VB00000388.fit
  blob: cf02ad5d99147cb717258bfaae023a379e780d91
  checksum: dd704cbbb1edf2e27e46fe0d62b3ad60
  seen: keep
  fwhm_px: 2.16
  axis_ratio: 1.16
  relative_flux: 0.94
  allowed: [good, usable]
- file: sn2019ieeEntered_Coordinates_V00000304.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000304.fit
  blob: cdf4bb35e6e2c1d91ec36f299bcce7f1f69fab9b
  checksum: 53d9605534d44a8129a015498839bb1b
  seen: 'keep: among the best of the night'
  fwhm_px: 2.29
  axis_ratio: 1.07
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: sn2019ieeEntered_Coordinates_V00000305.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000305.fit
  blob: 5cce0c35ccb68f2ed557e620062014d80e64565f
  checksum: 040e28ddce16df5f39f760f7cc2256e6
  seen: 'keep: among the best of the night'
  fwhm_px: 2.25
  axis_ratio: 1.07
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
- file: sn2019ieeEntered_Coordinates_V00000306.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000306.fit
  blob: df7d15708f83922c8c003cc0bbb6d4751fc9dd75
  checksum: e7972ff708bc7b383a014a72b9b478e0
  seen: 'keep: among the best of the night'
  fwhm_px: 2.43
  axis_ratio: 1.08
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
- file: sn2019ieeEntered_Coordinates_V00000307.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000307.fit
  blob: 93b8231d6c7312424da1b788c1aa1af8bc4d087b
  checksum: 98845a4b60cd02c2bfee667cbeb79ae7
  seen: keep
  fwhm_px: 2.35
  axis_ratio: 1.22
  relative_flux: 0.98
  allowed: [good, usable]
- file: sn2019ieeEntered_Coordinates_V00000308.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000308.fit
  blob: 943461ff0f00e98e94707cba9ad7d99fc99a9b0f
  checksum: 0722ab7bc6050f724fd21b5a3572b34c
  seen: keep
  fwhm_px: 2.48
  axis_ratio: 1.23
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: sn2019ieeEntered_Coordinates_R00000310.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000310.fit
  blob: 7079cf224e0471103c75ebfd58fcfd1845300672
  checksum: 8149711c804b2495cbb19ed046c1c09b
  seen: between the limits
  fwhm_px: 2.61
  axis_ratio: 1.54
  relative_flux: 0.99
- file: sn2019ieeEntered_Coordinates_R00000311.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000311.fit
  blob: fa2c94fce2c42b910b62f8cd62a24ce90ef5a5b2
  checksum: d43ff3b267455774919ff54d48434ddf
  seen: 'keep: among the best of the night'
  fwhm_px: 2.17
  axis_ratio: 1.11
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_R00000312.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000312.fit
  blob: 7250bba952f7aeee075566f3c3b37b32f1fcbc1b
  checksum: bc8646a647a40e64e73d2b8259b47912
  seen: 'keep: among the best of the night'
  fwhm_px: 2.09
  axis_ratio: 1.07
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_R00000313.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000313.fit
  blob: 8b9b41eff10de093a3c21b0c21dcea1a9211214f
  checksum: cb33cff12e4ffec484bf7c5730a37b5f
  seen: 'keep: among the best of the night'
  fwhm_px: 2.13
  axis_ratio: 1.07
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_R00000314.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000314.fit
  blob: 7c2e2adc392bc8a668ed2d12ab4a49e777c081cf
  checksum: d9e5d98535225492095100548b5aadef
  seen: 'keep: among the best of the night'
  fwhm_px: 2.18
  axis_ratio: 1.15
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_R00000315.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000315.fit
  blob: 3d2bab47f9667b1f05f12d5e11c9be382c4d8c4f
  checksum: 0a9fb1dbdd3b31b26a500e049e4d35cb
  seen: keep
  fwhm_px: 2.35
  axis_ratio: 1.24
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: sn2019ieeEntered_Coordinates_R00000316.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000316.fit
  blob: bb2a9d35506b27ea40aac2720ffdcfb57c3557c2
  checksum: 9be3dd26a83b459cf970efd6d79f6c61
  seen: keep
  fwhm_px: 2.34
  axis_ratio: 1.3
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: sn2019ieeEntered_Coordinates_R00000317.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000317.fit
  blob: 38a7670ff0f886ce75685419a3719231f5e60574
  checksum: 2bc778f7829842bbc0e4e86afc0a24d1
  seen: keep
  fwhm_px: 2.3
  axis_ratio: 1.27
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: sn2019ieeEntered_Coordinates_R00000318.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000318.fit
  blob: 6d16685a64947c0072eb71655d84bd3add7fe6ad
  checksum: 9270bfce3f8012d39dfe3b35f80a2339
  seen: 'keep: among the best of the night'
  fwhm_px: 2.05
  axis_ratio: 1.07
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_R00000319.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_R00000319.fit
  blob: d00d7cbf640d233abaab8cb8ac281a2a745ccb52
  checksum: 9bae173bb31cca05c1f6d6f5ef6cff36
  seen: between the limits
  fwhm_px: 2.51
  axis_ratio: 1.67
  relative_flux: 1.0
- file: sn2019ieeEntered_Coordinates_V00000320.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000320.fit
  blob: 85bcf23e653e7dfebb8d49692ad0a39024908996
  checksum: 19253fc17570d0dfc4cd28f2d54e92ba
  seen: 'keep: among the best of the night'
  fwhm_px: 2.19
  axis_ratio: 1.1
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_V00000321.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000321.fit
  blob: 9a8a65df26c9572d42ffd3f41ff96efe838214cc
  checksum: fe2bdc44cf6cb86798a3a9d5b8b7c7ef
  seen: keep
  fwhm_px: 2.36
  axis_ratio: 1.16
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: sn2019ieeEntered_Coordinates_V00000322.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000322.fit
  blob: 709ca46719e77a1ea29932c2033bbffbfb821c90
  checksum: acda267b760fedc3ba498c6a2f05eeab
  seen: between the limits
  fwhm_px: 2.84
  axis_ratio: 1.58
  relative_flux: 0.99
- file: sn2019ieeEntered_Coordinates_V00000323.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000323.fit
  blob: e0e4e1241236c628ea20710638e93b8538eb9ffc
  checksum: 9472764832be526f028c5ff641b2cbc9
  seen: between the limits
  fwhm_px: 2.85
  axis_ratio: 1.54
  relative_flux: 0.99
- file: sn2019ieeEntered_Coordinates_V00000324.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_V00000324.fit
  blob: dc832b67212060f2168ddf9fe10d7da6a07923b6
  checksum: 74322edd1e3bde75bddf2451b625af53
  seen: 'keep: among the best of the night'
  fwhm_px: 2.38
  axis_ratio: 1.09
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
- file: sn2019ieeEntered_Coordinates_B00000325.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000325.fit
  blob: f91d1b16a355cb7ae2bf48365f8fd8f106f54175
  checksum: a2a577f9d39d77e452d3eeb2274d56a1
  seen: 'keep: among the best of the night'
  fwhm_px: 2.59
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: sn2019ieeEntered_Coordinates_B00000326.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000326.fit
  blob: 33aa2021b704faf21b2a3a26f4ecb1f017d5e5d1
  checksum: 3378893e54b26aaf7a6c4b16d175d95c
  seen: 'reject: tracking stops after a third of the exposure: each star has a trail of 600 px'
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: sn2019ieeEntered_Coordinates_B00000327.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000327.fit
  blob: 0493bda4343b39d2409684a6e1236b36aeae5f76
  checksum: c7c70f996224cda5a9158cd390ec9e14
  seen: 'reject: no tracking: only star trails'
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: sn2019ieeEntered_Coordinates_B00000328.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000328.fit
  blob: 27583e8540833267b8f47f4d593d1faeec8943a9
  checksum: e16afff08e7592d7baa701021224cc20
  seen: 'reject: no tracking: only star trails'
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: sn2019ieeEntered_Coordinates_B00000331.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000331.fit
  blob: 101a0f829bbc464135c93c04c0dab34a30c680fa
  checksum: b16585b7b672f233f706aa164f286f0b
  seen: keep
  fwhm_px: 2.63
  axis_ratio: 1.32
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: sn2019ieeEntered_Coordinates_B00000332.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000332.fit
  blob: ed856df64378f3b8f9f1f6f2df905e9e6817b75a
  checksum: 94e4df58534c497b4ef3a7705b29969d
  seen: keep
  fwhm_px: 2.55
  axis_ratio: 1.33
  relative_flux: 0.98
  allowed: [good, usable]
- file: sn2019ieeEntered_Coordinates_B00000333.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000333.fit
  blob: 698e67b1317d3ccf82a3be8f9eff2a4aecf1e269
  checksum: 7affe18a265842f8193340f05d8341c2
  seen: 'keep: among the best of the night'
  fwhm_px: 2.24
  axis_ratio: 1.12
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: sn2019ieeEntered_Coordinates_B00000334.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000334.fit
  blob: d9e2abd46b65cd8b5097688513afd3e5099d393f
  checksum: 1b6d5ff3267b79aa57940708dd2ee72e
  seen: 'keep: among the best of the night'
  fwhm_px: 2.32
  axis_ratio: 1.14
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: sn2019ieeEntered_Coordinates_B00000335.fit
  path: SN2019iee_data/july25/sn2019ieeEntered_Coordinates_B00000335.fit
  blob: 2593abf52131e06da488cf7de16db263e0d57584
  checksum: acb4651380f858eb3414d01a21e6511c
  seen: 'keep: among the best of the night'
  fwhm_px: 2.34
  axis_ratio: 1.14
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
