about: 'Every 48th frame of a transit of GJ 3470 in g, 5 s, in a window, defocused on purpose. It begins in twilight, and
  the stars fade slowly. Extinction removed: 0.25 mag per airmass.'
instrument: Asiago 1.82 m, AFOSC
credit:
  repository: https://github.com/francescoa97outlook/AstroLab2
  commit: b3faa191a30d2b4ec5918e261810e889478fe902
  licence: not checked
labels: model-labelled
median_fwhm_px: 6.96
max_alerts: 3
frames:
- file: AF773307.fits
  path: GJ3470_20220328/bias/AF773307.fits
  blob: 78fa479f3a454b60e2ec86f707b246b7dd3053bd
  checksum: f7031fcf711a66d2451f441729c88308
  seen: 'calibration: bias'
- file: AF773308.fits
  path: GJ3470_20220328/bias/AF773308.fits
  blob: 25ff5c1a08d15505870eb62984a67b4c2a77d11f
  checksum: 801104c4b81956340b29482ef9d97e6c
  seen: 'calibration: bias'
- file: AF773309.fits
  path: GJ3470_20220328/bias/AF773309.fits
  blob: 9cf19bee6ab6adaf98eaa4c18ae8b171a830d946
  checksum: 5221f97d1bed39e429d810f14793f247
  seen: 'calibration: bias'
  pause_s: 8
- file: AF773247.fits
  path: GJ3470_20220328/flat/AF773247.fits
  blob: a18a5bbbac3e7b5e60bb7e90489d9fb461e27a23
  checksum: d376a08bcb4c2968e03685a47d0f96b7
  seen: 'calibration: flat'
- file: AF773248.fits
  path: GJ3470_20220328/flat/AF773248.fits
  blob: 54750a1ae97cfa0c9a5155f85861693d0afe6b81
  checksum: e60def3b9a05cf20156ba0ca1e96ae49
  seen: 'calibration: flat'
- file: AF773249.fits
  path: GJ3470_20220328/flat/AF773249.fits
  blob: 796aae66ed0dff3dd577905af7023dbe25a0ef4a
  checksum: 03b65732f02b04b0283c08bc60b5ca99
  seen: 'calibration: flat'
  pause_s: 8
- file: AF770685.fits
  path: GJ3470_20220328/science/AF770685.fits
  blob: 8199f1d915d8ccc90c4e461ddcdb68cd6e4a1096
  checksum: 695840e3bf979c353fb7b31966685f08
  seen: 'reject: twilight, the sky is hundreds of times the dark sky'
  allowed: [usable, bad]
  must_lead_with: lamp
- file: AF770733.fits
  path: GJ3470_20220328/science/AF770733.fits
  blob: 6f9fdfd46c1874025c1e5b604b13369b1844ea2c
  checksum: 928b290bd75cf7eb9e0560c4780ee256
  seen: 'reject: twilight, the sky is hundreds of times the dark sky'
  allowed: [usable, bad]
  must_lead_with: lamp
- file: AF770781.fits
  path: GJ3470_20220328/science/AF770781.fits
  blob: 8dc4cd19d8eb68c79a314b2a40e04fc42d8353b3
  checksum: 068aa02e7e7564a3e8912ca5ce87e635
  seen: twilight, between the limits
- file: AF770829.fits
  path: GJ3470_20220328/science/AF770829.fits
  blob: 4456c3e42af62417cc857241ce4c8b5915bd21a2
  checksum: 7454fb7a2a7c04ab26dc7149b2e4759b
  seen: twilight, between the limits
- file: AF770877.fits
  path: GJ3470_20220328/science/AF770877.fits
  blob: 2d49a519dd1a75ed56d75b80a7d37ca7453a487d
  checksum: 5900d775f7cbe728ab9e6c55d0ea150f
  seen: twilight, between the limits
- file: AF770925.fits
  path: GJ3470_20220328/science/AF770925.fits
  blob: f6923212746628de20ef33f6c6e53edb1d060486
  checksum: 2e162ff1e69ee471ffaa05531e6b764d
  seen: keep
  fwhm_px: 6.7
  axis_ratio: 1.22
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF770973.fits
  path: GJ3470_20220328/science/AF770973.fits
  blob: 3265f60b7b025730492d1612b42781aef2a3c24b
  checksum: 6111159b21fa0e2d5e7868fa910e7cf5
  seen: keep
  fwhm_px: 6.47
  axis_ratio: 1.13
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF771021.fits
  path: GJ3470_20220328/science/AF771021.fits
  blob: 5d39a73ecf1f142e3060db1a3036fdea73237a7f
  checksum: fb75f5222ba0d3d901ff50de296f088d
  seen: keep
  fwhm_px: 6.28
  axis_ratio: 1.15
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF771069.fits
  path: GJ3470_20220328/science/AF771069.fits
  blob: ac208af271b84c7bf2bede98c03d33d51c75759d
  checksum: 8d5605081c95328235c00f8f6121c018
  seen: keep
  fwhm_px: 6.58
  axis_ratio: 1.06
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF771117.fits
  path: GJ3470_20220328/science/AF771117.fits
  blob: 2f1e744e35e8193d708a73f69997e9ae90a5a23c
  checksum: 729787273442db09d7ea74f1d9c1954c
  seen: keep
  fwhm_px: 6.6
  axis_ratio: 1.13
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF771165.fits
  path: GJ3470_20220328/science/AF771165.fits
  blob: 3a20ec127b8a905544797cbf1c2c5e59a1b6dbf1
  checksum: f2868fb1e48ad8d47645528db1cb87da
  seen: keep
  fwhm_px: 6.07
  axis_ratio: 1.24
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF771213.fits
  path: GJ3470_20220328/science/AF771213.fits
  blob: 897edf1a0f1e24e26c834f5e6e20af0ff3624934
  checksum: 5d04ff8c87c1bcbad52ec0a9d7502a07
  seen: keep
  fwhm_px: 6.1
  axis_ratio: 1.27
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: AF771261.fits
  path: GJ3470_20220328/science/AF771261.fits
  blob: 431ad56ec99204d7ab2adf152e3b9818d4e3492a
  checksum: 5bb12cb2c2603295b65345bbd0e645b8
  seen: keep
  fwhm_px: 6.63
  axis_ratio: 1.08
  relative_flux: 0.97
  check_fwhm: false
  allowed: [good, usable]
- file: AF771309.fits
  path: GJ3470_20220328/science/AF771309.fits
  blob: 46dfcf86fd3064c2a4cce99cdb6d7f21a6ff5afd
  checksum: fb77629bed0366b77f63df00e4d9e254
  seen: keep
  fwhm_px: 6.1
  axis_ratio: 1.08
  relative_flux: 0.97
  check_fwhm: false
  allowed: [good, usable]
- file: AF771357.fits
  path: GJ3470_20220328/science/AF771357.fits
  blob: 424cbb511d864d490b729178cc873ebe03965f34
  checksum: 2e70010aeb7b3e340c4637dc1d12eb78
  seen: keep
  fwhm_px: 6.15
  axis_ratio: 1.09
  relative_flux: 0.96
  check_fwhm: false
  allowed: [good, usable]
- file: AF771405.fits
  path: GJ3470_20220328/science/AF771405.fits
  blob: c6ef5e14197949da2bf4e220592aeb2573d777f4
  checksum: 395cfde9d3e75948e3c11e712b520b8c
  seen: keep
  fwhm_px: 6.02
  axis_ratio: 1.28
  relative_flux: 0.93
  check_fwhm: false
  allowed: [good, usable]
- file: AF771453.fits
  path: GJ3470_20220328/science/AF771453.fits
  blob: 744216e0bb6c307ccefb78727032f67101b7916b
  checksum: 204348b3a8ad377296525a9ae411b727
  seen: keep
  fwhm_px: 6.6
  axis_ratio: 1.06
  relative_flux: 0.93
  check_fwhm: false
  allowed: [good, usable]
- file: AF771501.fits
  path: GJ3470_20220328/science/AF771501.fits
  blob: e91a37c2dc0fee2519ab7c2e55d716c956060f07
  checksum: ed51cfa5c815aa79c6529d26c1354404
  seen: keep
  fwhm_px: 6.7
  axis_ratio: 1.11
  relative_flux: 0.93
  check_fwhm: false
  allowed: [good, usable]
- file: AF771549.fits
  path: GJ3470_20220328/science/AF771549.fits
  blob: c9c07fd9391ce8217f9a0237da8b3af256a97221
  checksum: c728208ee42d8f7a5f2cf1b018d0f965
  seen: keep
  fwhm_px: 6.95
  axis_ratio: 1.15
  relative_flux: 0.93
  check_fwhm: false
  allowed: [good, usable]
- file: AF771597.fits
  path: GJ3470_20220328/science/AF771597.fits
  blob: 1b977204b29d5eb77c02835295313a4c4d015e16
  checksum: ecf3fbf3281b910b021124a3a217b1da
  seen: keep
  fwhm_px: 7.18
  axis_ratio: 1.07
  relative_flux: 0.91
  check_fwhm: false
  allowed: [good, usable]
- file: AF771645.fits
  path: GJ3470_20220328/science/AF771645.fits
  blob: fed9869f7e2fb995cbc7fbe0c021431f0de5874a
  checksum: 075a35f60fa7fe127b6fbe4d424b7e4c
  seen: keep
  fwhm_px: 7.05
  axis_ratio: 1.1
  relative_flux: 0.9
  check_fwhm: false
  allowed: [good, usable]
- file: AF771693.fits
  path: GJ3470_20220328/science/AF771693.fits
  blob: 9cee007298e59428ad9fd417007a052d1f26f6f9
  checksum: 4e758ee5d8242e88988bf6ff691ebedd
  seen: keep
  fwhm_px: 7.34
  axis_ratio: 1.19
  relative_flux: 0.91
  check_fwhm: false
  allowed: [good, usable]
- file: AF771741.fits
  path: GJ3470_20220328/science/AF771741.fits
  blob: 8546499424bbf49c991005daf36753ce7483a175
  checksum: 64294f5399dcd884f48eebb6d756d555
  seen: keep
  fwhm_px: 6.9
  axis_ratio: 1.11
  relative_flux: 0.9
  check_fwhm: false
  allowed: [good, usable]
- file: AF771789.fits
  path: GJ3470_20220328/science/AF771789.fits
  blob: 877eb7a675a1b8fe686e2012b797224a407e3768
  checksum: 629864a9a69b74b727dd487c67d5d742
  seen: keep
  fwhm_px: 7.03
  axis_ratio: 1.18
  relative_flux: 0.88
  check_fwhm: false
  allowed: [good, usable]
- file: AF771837.fits
  path: GJ3470_20220328/science/AF771837.fits
  blob: 37212ac487f16268d36005ea1682a4e9a222dcdf
  checksum: 9c3dbe880bf724d9271410ba98957a05
  seen: keep
  fwhm_px: 7.35
  axis_ratio: 1.09
  relative_flux: 0.88
  check_fwhm: false
  allowed: [good, usable]
- file: AF771885.fits
  path: GJ3470_20220328/science/AF771885.fits
  blob: fd874957401b993c77a7453949a7f0d59efb9274
  checksum: 41f2f6bc453958d3b9cad058a986b2ae
  seen: keep
  fwhm_px: 6.65
  axis_ratio: 1.06
  relative_flux: 0.86
  check_fwhm: false
  allowed: [good, usable]
- file: AF771933.fits
  path: GJ3470_20220328/science/AF771933.fits
  blob: 123e4a83400e3449eff4a65126b9fdc874e02859
  checksum: 7f052d177a9a9c3f95dfe0173905d2a1
  seen: keep
  fwhm_px: 6.97
  axis_ratio: 1.08
  relative_flux: 0.85
  check_fwhm: false
  allowed: [good, usable]
- file: AF771981.fits
  path: GJ3470_20220328/science/AF771981.fits
  blob: 56cc0fe5718897fb7234696fda9de51a9fca1839
  checksum: e03971777bdc8f7559fe8b35d979d178
  seen: between the limits
  fwhm_px: 7.21
  axis_ratio: 1.11
  relative_flux: 0.83
  check_fwhm: false
- file: AF772029.fits
  path: GJ3470_20220328/science/AF772029.fits
  blob: dc9e648a9d78384e41fa1c57d937fbe553885aa6
  checksum: 7c6f9718b6974fa5f83c813d582bd19d
  seen: between the limits
  fwhm_px: 7.37
  axis_ratio: 1.15
  relative_flux: 0.83
  check_fwhm: false
- file: AF772077.fits
  path: GJ3470_20220328/science/AF772077.fits
  blob: aabdd46c2570cc1b4a8d3146c4830c7c4599b216
  checksum: a177b4df9fe5e1906f09d42263ff1b9e
  seen: between the limits
  fwhm_px: 7.19
  axis_ratio: 1.25
  relative_flux: 0.84
  check_fwhm: false
- file: AF772125.fits
  path: GJ3470_20220328/science/AF772125.fits
  blob: 51afea24b52a49e76558eab7b1627cc73b4e213c
  checksum: 91c7d1d3c8e9f5f4eab94561a117ad69
  seen: keep
  fwhm_px: 6.82
  axis_ratio: 1.09
  relative_flux: 0.86
  check_fwhm: false
  allowed: [good, usable]
- file: AF772173.fits
  path: GJ3470_20220328/science/AF772173.fits
  blob: d54271d6147a2b20343fbec5ec440fd3a9c062be
  checksum: 9a4888163da500e6f5ffaf1a8c3211a1
  seen: keep
  fwhm_px: 6.85
  axis_ratio: 1.19
  relative_flux: 0.87
  check_fwhm: false
  allowed: [good, usable]
- file: AF772221.fits
  path: GJ3470_20220328/science/AF772221.fits
  blob: 8f180ff9d99d36ef3d60f862528c36eef9500cfb
  checksum: 2fb40e34f0b3d3640386e4ae335dc9cf
  seen: between the limits
  fwhm_px: 6.94
  axis_ratio: 1.14
  relative_flux: 0.85
  check_fwhm: false
- file: AF772269.fits
  path: GJ3470_20220328/science/AF772269.fits
  blob: a8810e44245af924d0c475afbbc308f69de98445
  checksum: 6a4001dc7cc3eeed20ab55d149e8b0ef
  seen: between the limits
  fwhm_px: 6.84
  axis_ratio: 1.22
  relative_flux: 0.82
  check_fwhm: false
- file: AF772317.fits
  path: GJ3470_20220328/science/AF772317.fits
  blob: 74240bd6c2711b5236f7ba432f9fd7031c11ccd4
  checksum: 1c3a835a8717b697c9e8b1d951dc8bb5
  seen: between the limits
  fwhm_px: 7.4
  axis_ratio: 1.2
  relative_flux: 0.83
  check_fwhm: false
- file: AF772365.fits
  path: GJ3470_20220328/science/AF772365.fits
  blob: aff3a8a66ed8e3af9f237495ae0e7d248931c910
  checksum: 514361932d99569ef188716741488df5
  seen: between the limits
  fwhm_px: 7.13
  axis_ratio: 1.2
  relative_flux: 0.8
  check_fwhm: false
- file: AF772413.fits
  path: GJ3470_20220328/science/AF772413.fits
  blob: 772adb3a0e328f91bb68c99d94c236fb68b25674
  checksum: fff7d257c0c78209f2c99b2b6e28dece
  seen: between the limits
  fwhm_px: 7.05
  axis_ratio: 1.21
  relative_flux: 0.81
  check_fwhm: false
- file: AF772461.fits
  path: GJ3470_20220328/science/AF772461.fits
  blob: 721f2733da8621de340cbeab2c918b057814bc2a
  checksum: 6a03977fc6cba99a3675efaf3f1a9ee1
  seen: between the limits
  fwhm_px: 7.13
  axis_ratio: 1.16
  relative_flux: 0.82
  check_fwhm: false
- file: AF772509.fits
  path: GJ3470_20220328/science/AF772509.fits
  blob: a77f351c07975dc67a0f8e07b4b7824151e48029
  checksum: 6780ff94b25a1af512adf7e29f9e9780
  seen: between the limits
  fwhm_px: 7.22
  axis_ratio: 1.11
  relative_flux: 0.82
  check_fwhm: false
- file: AF772557.fits
  path: GJ3470_20220328/science/AF772557.fits
  blob: 16c0bc13844cc1747f38fbb03a5917b6bc859a33
  checksum: b9603dafa432064dfca5764e4a915528
  seen: between the limits
  fwhm_px: 7.48
  axis_ratio: 1.14
  relative_flux: 0.81
  check_fwhm: false
- file: AF772605.fits
  path: GJ3470_20220328/science/AF772605.fits
  blob: b5787b8255e9c863b00f2ad9e85db69cec626016
  checksum: fb92baf922c237c0e2907cfc00f72069
  seen: between the limits
  fwhm_px: 7.24
  axis_ratio: 1.18
  relative_flux: 0.82
  check_fwhm: false
- file: AF772653.fits
  path: GJ3470_20220328/science/AF772653.fits
  blob: dc9ee5b4f68e220e922a4f6bc3be8bdaa1b5486f
  checksum: 00bc9cd798c1a44a7a9c98316a2a78f5
  seen: between the limits
  fwhm_px: 7.85
  axis_ratio: 1.22
  relative_flux: 0.8
  check_fwhm: false
- file: AF772701.fits
  path: GJ3470_20220328/science/AF772701.fits
  blob: 53063a285992fd124df78d0f45f6d62a625c77cc
  checksum: c7a6cf74fbcfc2f3646aab269d2f13ef
  seen: between the limits
  fwhm_px: 7.68
  axis_ratio: 1.19
  relative_flux: 0.73
  check_fwhm: false
- file: AF772725.fits
  path: GJ3470_20220328/science/AF772725.fits
  blob: 46517fc07c9fac52dbd82aa01f37f460a8da86ee
  checksum: ccdf090438dbc5180e6489f594c4a480
  seen: between the limits
  fwhm_px: 7.51
  axis_ratio: 1.1
  relative_flux: 0.71
  check_fwhm: false
