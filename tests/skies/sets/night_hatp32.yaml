about: 'A transit of HAT-P-32, 60 s, photometric. The unguided mount trails a frame now and then. Stars are undersampled.
  No AIRMASS, but TELALT; the user has corrected the sign of the longitude. Extinction removed: 0.11 mag per airmass.'
instrument: MicroObservatory 0.15 m, unguided
credit:
  repository: https://github.com/rzellem/EXOTIC_sampledata
  commit: e48fda38ff0d245d961369528f1ab71cd643de22
  licence: none stated
labels: model-labelled
camera_edits:
  plate_scale_arcsec_per_mm: null
  pixel_arcsec: 5.21
  longitude_deg: -110.88
median_fwhm_px: 2.12
max_alerts: 5
frames:
- file: HATP-32171220013343.FITS
  path: HatP32Dec202017/HATP-32171220013343.FITS
  blob: 532a52d9f2030e7f814c370b38ec2680e3d3bb0f
  checksum: a8eb1b4458f9e5a0fc5230bbf97a7aa0
  seen: 'reject: trailed'
  fwhm_px: 2.38
  axis_ratio: 1.72
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220013612.FITS
  path: HatP32Dec202017/HATP-32171220013612.FITS
  blob: c179dcfa69970e57574b1cca6f2e1e915b22ca4c
  checksum: cd4eca37e8a5d32072e175fe0580147b
  seen: 'keep: among the best of the night'
  fwhm_px: 1.85
  axis_ratio: 1.1
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220013912.FITS
  path: HatP32Dec202017/HATP-32171220013912.FITS
  blob: 366fb89b4ff156a5e854593024396f4ee0db774c
  checksum: 598ffc74aff86f0aa533a29ec59f124e
  seen: 'keep: among the best of the night'
  fwhm_px: 1.87
  axis_ratio: 1.11
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220014212.FITS
  path: HatP32Dec202017/HATP-32171220014212.FITS
  blob: 47f04f093eeab119d7b08bd6f61eb7a348ea05e2
  checksum: 51be5ef17677c97883f001af02e639f0
  seen: free
  fwhm_px: 2.05
  axis_ratio: 1.41
  relative_flux: 0.99
- file: HATP-32171220014512.FITS
  path: HatP32Dec202017/HATP-32171220014512.FITS
  blob: 12b81917f87dd2136dc8fdbb0c2d1f2e7293e72f
  checksum: 7227a69bc0595e1c94175ce96582e919
  seen: 'keep: among the best of the night'
  fwhm_px: 2.0
  axis_ratio: 1.21
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220014812.FITS
  path: HatP32Dec202017/HATP-32171220014812.FITS
  blob: abf3e160ca5354ad9b51f293173070a0a12d2ecd
  checksum: dfe65784d84236e0ae52b96fff6dfd88
  seen: 'keep: among the best of the night'
  fwhm_px: 1.96
  axis_ratio: 1.18
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220015112.FITS
  path: HatP32Dec202017/HATP-32171220015112.FITS
  blob: 88e8e040eca95a90c341607a40c3e8fd731b7cbf
  checksum: 27c839844821c8d8dfabd867636439f8
  seen: 'keep: among the best of the night'
  fwhm_px: 1.86
  axis_ratio: 1.2
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220015412.FITS
  path: HatP32Dec202017/HATP-32171220015412.FITS
  blob: 6265ced803123f3cedb78a06a8861ad1323b5d67
  checksum: 3e6862247f4eaffbe9abfbe52e66c017
  seen: 'keep: among the best of the night'
  fwhm_px: 1.86
  axis_ratio: 1.29
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220015713.FITS
  path: HatP32Dec202017/HATP-32171220015713.FITS
  blob: 07b22bfcf25ad83487f9ce7a89c94fc71502b124
  checksum: bbd45b442063fa708142f9d28307ba45
  seen: free
  fwhm_px: 2.11
  axis_ratio: 1.67
  relative_flux: 1.0
- file: HATP-32171220020012.FITS
  path: HatP32Dec202017/HATP-32171220020012.FITS
  blob: 5fba1a9030dbe271319d6834d74e9d75cc3bc39f
  checksum: 8199baadc54902ee1ca97166215981ed
  seen: 'keep: among the best of the night'
  fwhm_px: 2.01
  axis_ratio: 1.28
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220020312.FITS
  path: HatP32Dec202017/HATP-32171220020312.FITS
  blob: a84c898796951e6dec063abc69ee9240e431a767
  checksum: 27ccbcbba24b4bf62abbf2c9d0408562
  seen: 'keep: among the best of the night'
  fwhm_px: 1.69
  axis_ratio: 1.19
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220020612.FITS
  path: HatP32Dec202017/HATP-32171220020612.FITS
  blob: d2b3823677d6558909d5b179b43c0cd701266b69
  checksum: 4c99bb7183b12432081498841077e5ad
  seen: free
  fwhm_px: 1.96
  axis_ratio: 1.58
  relative_flux: 0.99
  check_fwhm: false
- file: HATP-32171220020912.FITS
  path: HatP32Dec202017/HATP-32171220020912.FITS
  blob: f7f473820f808ed786404f7f5e64e474b6300f08
  checksum: e9562e83d9842c6c5778d1bc365c9498
  seen: 'keep: among the best of the night'
  fwhm_px: 1.68
  axis_ratio: 1.13
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220021212.FITS
  path: HatP32Dec202017/HATP-32171220021212.FITS
  blob: e8891fff093092d1269240dd3c845cc7700d7565
  checksum: 40708d02a7e9507b1b6eef2b899dd445
  seen: free
  fwhm_px: 2.18
  axis_ratio: 1.66
  relative_flux: 0.99
- file: HATP-32171220021512.FITS
  path: HatP32Dec202017/HATP-32171220021512.FITS
  blob: 6a3fe6a262017b72ba9f51421ea65583d165d3a1
  checksum: cf390d8ad1b47b2497b6729fc369c61a
  seen: 'keep: among the best of the night'
  fwhm_px: 2.12
  axis_ratio: 1.16
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220021812.FITS
  path: HatP32Dec202017/HATP-32171220021812.FITS
  blob: 1c83b4d7bc1d2ec9b7ab0f6286de0fc7b00c35cb
  checksum: fbe9b314084437cd4ca9304059fce96e
  seen: 'keep: among the best of the night'
  fwhm_px: 1.8
  axis_ratio: 1.29
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220022112.FITS
  path: HatP32Dec202017/HATP-32171220022112.FITS
  blob: 53b8a1e7960e902387a793297dbf60ec70ae36be
  checksum: efbfac4ebe014f2a33601eb7068d775d
  seen: 'keep: among the best of the night'
  fwhm_px: 1.92
  axis_ratio: 1.12
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220022412.FITS
  path: HatP32Dec202017/HATP-32171220022412.FITS
  blob: 2075b2febb93a718fe917c34ab3eaab542f22c38
  checksum: 840ad63e41df896e574fa56683861978
  seen: free
  fwhm_px: 2.02
  axis_ratio: 1.44
  relative_flux: 0.99
- file: HATP-32171220022712.FITS
  path: HatP32Dec202017/HATP-32171220022712.FITS
  blob: eacda10968e761937bb457744b77c6499890510f
  checksum: 42379ee30d7803ca943e2b3aa6a2350f
  seen: free
  fwhm_px: 1.97
  axis_ratio: 1.39
  relative_flux: 0.99
  check_fwhm: false
- file: HATP-32171220023012.FITS
  path: HatP32Dec202017/HATP-32171220023012.FITS
  blob: 9ae2fe3383ff657076578a8dde9972bfe41b9623
  checksum: 0c1a0988b0c5e6cc645c82d186add3ba
  seen: 'keep: among the best of the night'
  fwhm_px: 1.78
  axis_ratio: 1.16
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220023312.FITS
  path: HatP32Dec202017/HATP-32171220023312.FITS
  blob: fc1bfe0519d3b368e1e24832530e3a09ccfb7821
  checksum: 97ebccb02d8058f47daef7a377df1c46
  seen: 'keep: among the best of the night'
  fwhm_px: 1.91
  axis_ratio: 1.16
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220023612.FITS
  path: HatP32Dec202017/HATP-32171220023612.FITS
  blob: 78c0e397616d0c9112d1a5b6f9b9f2d7bd37c7c8
  checksum: 0a3dcf776624769fb2029f55acc14d4f
  seen: 'keep: among the best of the night'
  fwhm_px: 1.88
  axis_ratio: 1.12
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220023912.FITS
  path: HatP32Dec202017/HATP-32171220023912.FITS
  blob: e6bcb04819f6f2de907f6b0ba443ac3d3a203dce
  checksum: 48ad2c3ece828633d9739508bb0b84da
  seen: 'reject: trailed'
  fwhm_px: 1.88
  axis_ratio: 1.75
  relative_flux: 1.0
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220024212.FITS
  path: HatP32Dec202017/HATP-32171220024212.FITS
  blob: 6c20ca9e64608911b3bc9687c3c3e712c9dd1165
  checksum: ba7bd2ca9a1779b7feaeb02cf380d982
  seen: free
  fwhm_px: 2.03
  axis_ratio: 1.62
  relative_flux: 1.0
- file: HATP-32171220024512.FITS
  path: HatP32Dec202017/HATP-32171220024512.FITS
  blob: f313c98a7e3223623b1a92031d0def00c74bb039
  checksum: 82121526962bc2af5c042353f1ede4ce
  seen: 'keep: among the best of the night'
  fwhm_px: 1.71
  axis_ratio: 1.2
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220024812.FITS
  path: HatP32Dec202017/HATP-32171220024812.FITS
  blob: 6bfae48a76877ed0a1f4797f38a75a3f71acad3c
  checksum: d32590aebbe47fb0d3db07236c16a082
  seen: 'keep: among the best of the night'
  fwhm_px: 1.77
  axis_ratio: 1.25
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220025112.FITS
  path: HatP32Dec202017/HATP-32171220025112.FITS
  blob: ed63dfd8558b06bcdda23a4f5054c24ef173aeb6
  checksum: 07490d73e0ba60e55943bd41cf891e40
  seen: 'keep: among the best of the night'
  fwhm_px: 1.7
  axis_ratio: 1.02
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220025412.FITS
  path: HatP32Dec202017/HATP-32171220025412.FITS
  blob: ca0a19bf5ef77cfc5d50eecfdff5b7636775dadb
  checksum: e9a57f3ec91ad1c554f925c0ec22de47
  seen: 'reject: trailed'
  fwhm_px: 2.13
  axis_ratio: 1.9
  relative_flux: 1.01
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220025712.FITS
  path: HatP32Dec202017/HATP-32171220025712.FITS
  blob: e96ad70fa8c99c72042ae34666f26aa898eb117f
  checksum: 84df08458322b02063c0bac8357ee034
  seen: keep
  fwhm_px: 1.84
  axis_ratio: 1.32
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220030012.FITS
  path: HatP32Dec202017/HATP-32171220030012.FITS
  blob: fd9d4bd8873489711dfe90201bb41be56255fe62
  checksum: 4ae1e18b57a14994cf8024d400906a99
  seen: 'keep: among the best of the night'
  fwhm_px: 1.89
  axis_ratio: 1.06
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220030312.FITS
  path: HatP32Dec202017/HATP-32171220030312.FITS
  blob: edb88139c10e9d3ee835d6967ac47ac8812ad5ab
  checksum: 17796fc12daae9fab3f31fb5df8ef523
  seen: 'keep: among the best of the night'
  fwhm_px: 1.77
  axis_ratio: 1.09
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220030612.FITS
  path: HatP32Dec202017/HATP-32171220030612.FITS
  blob: 04b68ca73d0fc528ac3d17157756c048063cea2e
  checksum: 1d9bcc40c88f55213721d6cb04082ecf
  seen: free
  fwhm_px: 2.13
  axis_ratio: 1.52
  relative_flux: 0.99
- file: HATP-32171220030912.FITS
  path: HatP32Dec202017/HATP-32171220030912.FITS
  blob: 5d3d3e1cb02a97bab8df852d26bb7686bacafd8f
  checksum: a8225e027e1ea56ef373c56974934f25
  seen: free
  fwhm_px: 2.04
  axis_ratio: 1.58
  relative_flux: 0.99
- file: HATP-32171220031212.FITS
  path: HatP32Dec202017/HATP-32171220031212.FITS
  blob: afd45fd961391fa3dc17c746c9de12d49bbd266a
  checksum: 74f3eef7e1833aeb9af842fb2c7072f4
  seen: 'keep: among the best of the night'
  fwhm_px: 1.72
  axis_ratio: 1.17
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220031512.FITS
  path: HatP32Dec202017/HATP-32171220031512.FITS
  blob: f725b7a7e0b775aa938cbf36c629099a2ec77553
  checksum: d58b366f474ae055c7547b1d8838f8f6
  seen: 'keep: among the best of the night'
  fwhm_px: 1.61
  axis_ratio: 1.18
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220031812.FITS
  path: HatP32Dec202017/HATP-32171220031812.FITS
  blob: 124ea83f1b1d62ea419e2eec056dd63f6683fbb3
  checksum: f2d3a94d9df9981eb05dc43aa6c54b72
  seen: keep
  fwhm_px: 1.77
  axis_ratio: 1.31
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220032112.FITS
  path: HatP32Dec202017/HATP-32171220032112.FITS
  blob: 98f678268e7b220a6d1569fae2218f6681583234
  checksum: 586dd71e78ec74d853c8c9a80edda344
  seen: 'keep: among the best of the night'
  fwhm_px: 1.68
  axis_ratio: 1.11
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220032412.FITS
  path: HatP32Dec202017/HATP-32171220032412.FITS
  blob: 13e331cd97e29fc1fd6005fc2ac45af21212f7d8
  checksum: fae4d7ccd513957d26eda13c3a1604ab
  seen: 'reject: trailed'
  fwhm_px: 2.02
  axis_ratio: 1.87
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220032712.FITS
  path: HatP32Dec202017/HATP-32171220032712.FITS
  blob: f1128e7cbcfa808b91473b257e35b4c0fe042ccf
  checksum: e3c721f909d10a44b4d61d119c27070d
  seen: 'reject: trailed'
  fwhm_px: 2.16
  axis_ratio: 1.89
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220033012.FITS
  path: HatP32Dec202017/HATP-32171220033012.FITS
  blob: b0de89ea180c8431e795b6d7ffba64a3d6b86546
  checksum: 89c2d5bb951927c09977eab0614ec3a9
  seen: 'keep: among the best of the night'
  fwhm_px: 1.73
  axis_ratio: 1.24
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220033312.FITS
  path: HatP32Dec202017/HATP-32171220033312.FITS
  blob: d2850f7e48643d18a7ec105a5ff16d8015518f51
  checksum: c0b1d8ba8f091b70440e14c41ad55746
  seen: 'keep: among the best of the night'
  fwhm_px: 1.8
  axis_ratio: 1.22
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220033612.FITS
  path: HatP32Dec202017/HATP-32171220033612.FITS
  blob: 283e52b1cf8b39e40ad540703032a0f76acc55ee
  checksum: 20ce88ac00299729f5e80deb8155db85
  seen: 'keep: among the best of the night'
  fwhm_px: 1.77
  axis_ratio: 1.15
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220033912.FITS
  path: HatP32Dec202017/HATP-32171220033912.FITS
  blob: ddc3f3d95bde6a6b9b07de0af0864c1ebdea37c8
  checksum: 18da9e6b6b3a3d5c9fec26ea05845c19
  seen: free
  fwhm_px: 1.98
  axis_ratio: 1.62
  relative_flux: 0.99
  check_fwhm: false
- file: HATP-32171220034212.FITS
  path: HatP32Dec202017/HATP-32171220034212.FITS
  blob: 9f5daa2ba08d6c2f829b6ee7fc3c8abbde9c47fd
  checksum: 9d30d939a77f5211579a2874314d6faf
  seen: 'reject: trailed'
  fwhm_px: 2.19
  axis_ratio: 1.87
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220034512.FITS
  path: HatP32Dec202017/HATP-32171220034512.FITS
  blob: f92e81c9eca8090bf19abac90226f3af3eecf9ac
  checksum: a8d61adabc5290839a196e43988aadc9
  seen: 'keep: among the best of the night'
  fwhm_px: 1.81
  axis_ratio: 1.16
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220034812.FITS
  path: HatP32Dec202017/HATP-32171220034812.FITS
  blob: f2f30c15e4db93f6acf69e1864f9864792d66735
  checksum: 3f7ad75189499b1fa35b0a6e01574de9
  seen: 'keep: among the best of the night'
  fwhm_px: 1.85
  axis_ratio: 1.18
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220035112.FITS
  path: HatP32Dec202017/HATP-32171220035112.FITS
  blob: 225fc92f4ec3adaa78b1d8142888e4a063019efd
  checksum: 85cdce51e487ebd90b7986c969e6f164
  seen: keep
  fwhm_px: 1.96
  axis_ratio: 1.35
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220035412.FITS
  path: HatP32Dec202017/HATP-32171220035412.FITS
  blob: 6d15867abb3dbcd0080fb9200f9b7d32130cd61a
  checksum: f9d6f6171ff1b564e3804f56d9ada86d
  seen: 'reject: trailed'
  fwhm_px: 2.44
  axis_ratio: 2.16
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220035712.FITS
  path: HatP32Dec202017/HATP-32171220035712.FITS
  blob: e5d7f0a36b40a594b20d1896e9f4ab33708a35d8
  checksum: af623de4bdbeb1b3f1199363bbcfdff5
  seen: free
  fwhm_px: 1.99
  axis_ratio: 1.41
  relative_flux: 1.0
  check_fwhm: false
- file: HATP-32171220040012.FITS
  path: HatP32Dec202017/HATP-32171220040012.FITS
  blob: 3a295d2b048372cbdf78e0e8135afbab03d02ae8
  checksum: ff0f29cc3b4921f4efc187a8591f0a95
  seen: 'keep: among the best of the night'
  fwhm_px: 1.8
  axis_ratio: 1.14
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220040312.FITS
  path: HatP32Dec202017/HATP-32171220040312.FITS
  blob: c376f1f2149b365b1b341c7865952924e8479f7a
  checksum: 331a1758397b26c03c454fe34e9e5ee9
  seen: 'keep: among the best of the night'
  fwhm_px: 2.03
  axis_ratio: 1.25
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220040612.FITS
  path: HatP32Dec202017/HATP-32171220040612.FITS
  blob: 0463870be36c8c2dbff7c800ba80bca990cc807b
  checksum: 8b70058051858e9b51369e3677eb282f
  seen: free
  fwhm_px: 2.05
  axis_ratio: 1.61
  relative_flux: 0.99
- file: HATP-32171220040912.FITS
  path: HatP32Dec202017/HATP-32171220040912.FITS
  blob: a65bcabf5d1393586263732a605adfc1300dc99e
  checksum: 080a359e418ed7659dc3599f3eaaeaa3
  seen: keep
  fwhm_px: 1.89
  axis_ratio: 1.31
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220041212.FITS
  path: HatP32Dec202017/HATP-32171220041212.FITS
  blob: c7f1d28ec36b06e9b4b1d8f392416b9e706717a3
  checksum: 790ba70389667f2cc6bccc79e8ea05f7
  seen: free
  fwhm_px: 2.04
  axis_ratio: 1.58
  relative_flux: 0.99
- file: HATP-32171220041512.FITS
  path: HatP32Dec202017/HATP-32171220041512.FITS
  blob: 3feff28a398b42c44b8c0d9bd1b897038cb2c2ea
  checksum: 01aa2b5f2b5f053b0fc2d21d52cff2bf
  seen: 'keep: among the best of the night'
  fwhm_px: 1.81
  axis_ratio: 1.26
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220041812.FITS
  path: HatP32Dec202017/HATP-32171220041812.FITS
  blob: ae7eadda2a42ee743d140856c2f77ec4c700cc0a
  checksum: 140b41b0367567f25d02e8f3e9f9d6d1
  seen: free
  fwhm_px: 2.01
  axis_ratio: 1.47
  relative_flux: 0.99
- file: HATP-32171220042112.FITS
  path: HatP32Dec202017/HATP-32171220042112.FITS
  blob: 1640eff7e6f8e6851933463ba4f65cbbaee5f99a
  checksum: 6e7626b1649afafc2ce6610f5b31350a
  seen: free
  fwhm_px: 2.2
  axis_ratio: 1.62
  relative_flux: 0.99
- file: HATP-32171220042412.FITS
  path: HatP32Dec202017/HATP-32171220042412.FITS
  blob: 37107bb0109e4ef971743c4da55ceed74d540b86
  checksum: c79068b243e2a2de9bea5383ffd15395
  seen: free
  fwhm_px: 2.12
  axis_ratio: 1.48
  relative_flux: 0.99
- file: HATP-32171220042712.FITS
  path: HatP32Dec202017/HATP-32171220042712.FITS
  blob: c24196e2894e010f9f97b6c20a927748c78238d0
  checksum: 3ae584c0f4af00e5f089cadc949ef71c
  seen: 'keep: among the best of the night'
  fwhm_px: 1.99
  axis_ratio: 1.28
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220043012.FITS
  path: HatP32Dec202017/HATP-32171220043012.FITS
  blob: 8ae26f633ea46522327f3271adfaa70f40d6d64b
  checksum: 706f02654f43b8019f9bb16d0683b622
  seen: 'keep: among the best of the night'
  fwhm_px: 1.85
  axis_ratio: 1.25
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220043312.FITS
  path: HatP32Dec202017/HATP-32171220043312.FITS
  blob: 031bb51e38336c7f073b0b6390150ee4f5ad68eb
  checksum: c961de75f48c160b0d0945a80468caa0
  seen: 'keep: among the best of the night'
  fwhm_px: 1.94
  axis_ratio: 1.09
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220043612.FITS
  path: HatP32Dec202017/HATP-32171220043612.FITS
  blob: fe9f885d28be65436eb2fc63a90de6b84d8c7950
  checksum: 82fa95fdc496503ff910799b92ece33b
  seen: keep
  fwhm_px: 2.01
  axis_ratio: 1.32
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220043912.FITS
  path: HatP32Dec202017/HATP-32171220043912.FITS
  blob: e1a1ef8eab028cd7ff480b5b1d524c931a9bb3bc
  checksum: 1b8186c0647766434ee1237903333815
  seen: 'reject: trailed'
  fwhm_px: 2.43
  axis_ratio: 1.8
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220044212.FITS
  path: HatP32Dec202017/HATP-32171220044212.FITS
  blob: d49d400cf2f33a1922b2d8895e01d69b9c2c87b2
  checksum: ff6bb987898f7e6f3bc0f9f707fdce04
  seen: keep
  fwhm_px: 2.21
  axis_ratio: 1.34
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220044512.FITS
  path: HatP32Dec202017/HATP-32171220044512.FITS
  blob: 805602fcfadf270e81ba7637ca3e629695982582
  checksum: 87fd4d86722873a344a217706a19a8dd
  seen: 'keep: among the best of the night'
  fwhm_px: 2.08
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220044812.FITS
  path: HatP32Dec202017/HATP-32171220044812.FITS
  blob: e5e03e405c481100b0c2afa238638e640a5c407e
  checksum: 6ea9dbf2f95ed6d6bca917a90b8b55eb
  seen: 'keep: among the best of the night'
  fwhm_px: 1.95
  axis_ratio: 1.1
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220045112.FITS
  path: HatP32Dec202017/HATP-32171220045112.FITS
  blob: f8c629a16190c7a365edb357b397d583d174c2bd
  checksum: aaf4b00b4207c783890dbac5cc9fb5b4
  seen: free
  fwhm_px: 2.27
  axis_ratio: 1.45
  relative_flux: 0.98
- file: HATP-32171220045412.FITS
  path: HatP32Dec202017/HATP-32171220045412.FITS
  blob: 49e72dd724d4b0ac55deca32a193f55a11d7a950
  checksum: 9359a825e39531f81fc13694209188c8
  seen: 'reject: trailed'
  fwhm_px: 2.47
  axis_ratio: 1.85
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220045715.FITS
  path: HatP32Dec202017/HATP-32171220045715.FITS
  blob: 007df3c427a6ced64feadf6a0caf1b33aa4998a6
  checksum: cfb71d13d3ea610798f99802fea16afb
  seen: 'keep: among the best of the night'
  fwhm_px: 2.16
  axis_ratio: 1.22
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220050012.FITS
  path: HatP32Dec202017/HATP-32171220050012.FITS
  blob: 5b2459a71f5236d4eb6c1a31df443fb89151a0ea
  checksum: f1740391b7af5633aa2fbc8b32a667b6
  seen: 'keep: among the best of the night'
  fwhm_px: 2.21
  axis_ratio: 1.23
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220050312.FITS
  path: HatP32Dec202017/HATP-32171220050312.FITS
  blob: 2538e8c7b55013f85c7ed92fc82de9b0fd8b26f9
  checksum: 40a9008c9cce0f84abfa7203eda571c5
  seen: 'keep: among the best of the night'
  fwhm_px: 2.18
  axis_ratio: 1.28
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220050612.FITS
  path: HatP32Dec202017/HATP-32171220050612.FITS
  blob: f6a5f398d95e5879e713f481b3421cfa667aafde
  checksum: 74a4f8f7f9307f952a88d03adc7261b3
  seen: 'reject: trailed'
  fwhm_px: 2.75
  axis_ratio: 2.01
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220050912.FITS
  path: HatP32Dec202017/HATP-32171220050912.FITS
  blob: 8a1b5f33fb93678c8595764fa3715c8eb861ea73
  checksum: 2668c32253b6d62eb589e3c031de07aa
  seen: free
  fwhm_px: 2.33
  axis_ratio: 1.55
  relative_flux: 0.99
- file: HATP-32171220051212.FITS
  path: HatP32Dec202017/HATP-32171220051212.FITS
  blob: a67042117c41ebf9356a52a590468b06ad07a42c
  checksum: 1040860c2d9b7976d92b09bf930d89ca
  seen: 'keep: among the best of the night'
  fwhm_px: 2.24
  axis_ratio: 1.25
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220051512.FITS
  path: HatP32Dec202017/HATP-32171220051512.FITS
  blob: 87431b5b946c7800cba8d2c00fa97a094a697888
  checksum: f489bd2120e81e988326c928b0c10824
  seen: 'keep: among the best of the night'
  fwhm_px: 2.16
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220051812.FITS
  path: HatP32Dec202017/HATP-32171220051812.FITS
  blob: 4e03725b7ba7df73480583690a931a0d8146259a
  checksum: c8e1ab219fc6312696a44cf236c508cd
  seen: free
  fwhm_px: 2.32
  axis_ratio: 1.48
  relative_flux: 1.0
- file: HATP-32171220052112.FITS
  path: HatP32Dec202017/HATP-32171220052112.FITS
  blob: da086a126ca207ba69d968ef04c9335cd0f64bd1
  checksum: 272269774f65fa7d9f80bb573e06aa3f
  seen: keep
  fwhm_px: 2.21
  axis_ratio: 1.33
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220052415.FITS
  path: HatP32Dec202017/HATP-32171220052415.FITS
  blob: f06314cd0c250132a1c4145f54d11709ed8cf1d8
  checksum: 64ce60d0431a86865fcbdac33eb4c631
  seen: 'keep: among the best of the night'
  fwhm_px: 2.09
  axis_ratio: 1.15
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220052712.FITS
  path: HatP32Dec202017/HATP-32171220052712.FITS
  blob: 08cd7a8caa84109ffc39e10738af8596ac2d4f49
  checksum: 5a7f9ba6315ddb83f8132f55d538cd75
  seen: 'keep: among the best of the night'
  fwhm_px: 2.09
  axis_ratio: 1.09
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220053012.FITS
  path: HatP32Dec202017/HATP-32171220053012.FITS
  blob: a8b58f156e2a2942ffdc332011de7f516a7558af
  checksum: df2c36e065addc32cd4fb10c085f7a38
  seen: 'keep: among the best of the night'
  fwhm_px: 2.25
  axis_ratio: 1.3
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220053312.FITS
  path: HatP32Dec202017/HATP-32171220053312.FITS
  blob: 2ddda105a25a80c5dc07d98f1c8288e5d414082b
  checksum: 8385bbe9ff59ae9ca9d3cd24b942a84b
  seen: 'reject: trailed'
  fwhm_px: 2.53
  axis_ratio: 1.71
  relative_flux: 1.01
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220053612.FITS
  path: HatP32Dec202017/HATP-32171220053612.FITS
  blob: e5880e843db8ea49f39e3b59bdcf57aae1c2b3b1
  checksum: b6a6f309ff4b32f39ad026c95dcf76db
  seen: free
  fwhm_px: 2.33
  axis_ratio: 1.47
  relative_flux: 0.99
- file: HATP-32171220053912.FITS
  path: HatP32Dec202017/HATP-32171220053912.FITS
  blob: 0b4dffed0c4227926c311ec73fb1ceeeb6f0179d
  checksum: aa41661e626259c11652015dd61bd6ae
  seen: 'keep: among the best of the night'
  fwhm_px: 2.19
  axis_ratio: 1.19
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220054212.FITS
  path: HatP32Dec202017/HATP-32171220054212.FITS
  blob: 850743c2a9a18ba6fe1495bf05fb03a18c64ba15
  checksum: bebc3df892ab556cc0e179cced17b562
  seen: free
  fwhm_px: 2.21
  axis_ratio: 1.36
  relative_flux: 1.0
- file: HATP-32171220054512.FITS
  path: HatP32Dec202017/HATP-32171220054512.FITS
  blob: 6b6ac687923fbd9e9bac6907c76a888687c9d104
  checksum: 530aa8af0899b99e6ed266cbf4763d3f
  seen: 'keep: among the best of the night'
  fwhm_px: 2.24
  axis_ratio: 1.21
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220054812.FITS
  path: HatP32Dec202017/HATP-32171220054812.FITS
  blob: c773eeaa869032a4f149154b25ed77bbb2e408b4
  checksum: 48518833b7a35dff19011248f7be57c4
  seen: free
  fwhm_px: 2.24
  axis_ratio: 1.42
  relative_flux: 1.0
- file: HATP-32171220055112.FITS
  path: HatP32Dec202017/HATP-32171220055112.FITS
  blob: 482e367b845ba98585818686dd9de760da353737
  checksum: 79185967dc4faa7a649b1bff18a49049
  seen: keep
  fwhm_px: 2.35
  axis_ratio: 1.34
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220055412.FITS
  path: HatP32Dec202017/HATP-32171220055412.FITS
  blob: bfb66ec58b8e228e2b34c5269739d42c8f199cd5
  checksum: c1b34f479e6dd12140fcdf473efc7074
  seen: 'keep: among the best of the night'
  fwhm_px: 2.21
  axis_ratio: 1.24
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220055712.FITS
  path: HatP32Dec202017/HATP-32171220055712.FITS
  blob: bb000b60eb68ef4845a799cabbcbf362d6cdf333
  checksum: 56d6a5b197173eb5d8faf600dd659437
  seen: free
  fwhm_px: 2.22
  axis_ratio: 1.39
  relative_flux: 0.99
- file: HATP-32171220060012.FITS
  path: HatP32Dec202017/HATP-32171220060012.FITS
  blob: 06cd7c444d9c21440f7efe280c33398eb8a65eae
  checksum: 91b8244d0d31505bed6f7370a87362d0
  seen: 'keep: among the best of the night'
  fwhm_px: 2.21
  axis_ratio: 1.3
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220060312.FITS
  path: HatP32Dec202017/HATP-32171220060312.FITS
  blob: 57ce046193e5f1be894f4319bbbbb2dae4f4e43a
  checksum: 5f29e9ffe76168a0ddded30e14d85e16
  seen: free
  fwhm_px: 2.42
  axis_ratio: 1.63
  relative_flux: 1.0
- file: HATP-32171220060612.FITS
  path: HatP32Dec202017/HATP-32171220060612.FITS
  blob: bfe26742233115ea71e370438e8d6346fabe259a
  checksum: 4ea3cdefffa1c78c03d24df11d5cea10
  seen: keep
  fwhm_px: 2.28
  axis_ratio: 1.31
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220060912.FITS
  path: HatP32Dec202017/HATP-32171220060912.FITS
  blob: cfd35555948ca0ca4821f75eb5ba1878994d676b
  checksum: c465f931923413d0504e78519c67d36e
  seen: free
  fwhm_px: 2.28
  axis_ratio: 1.4
  relative_flux: 0.99
- file: HATP-32171220061212.FITS
  path: HatP32Dec202017/HATP-32171220061212.FITS
  blob: bc2c6c2d5646c1e6400c57f11064928b8c3de3d7
  checksum: 70e9ad77be7f0dd5d366bd70d3fd5030
  seen: free
  fwhm_px: 2.29
  axis_ratio: 1.48
  relative_flux: 0.99
- file: HATP-32171220061512.FITS
  path: HatP32Dec202017/HATP-32171220061512.FITS
  blob: d6ac20acce3632916baec49b4150ebe01d346789
  checksum: f2caeacc9e4510b1c88d433bf114e4a3
  seen: free
  fwhm_px: 2.25
  axis_ratio: 1.55
  relative_flux: 0.99
- file: HATP-32171220061812.FITS
  path: HatP32Dec202017/HATP-32171220061812.FITS
  blob: 2b07db46fd85b5b03dfaeda389fbf5a610b5c9da
  checksum: 8f7a0e1c4980a4d8d2269c9a9ff17cda
  seen: 'reject: trailed'
  fwhm_px: 2.6
  axis_ratio: 1.99
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220062112.FITS
  path: HatP32Dec202017/HATP-32171220062112.FITS
  blob: 14093800b197fba478652515c72fc43750138abb
  checksum: 9659f2fd42fc5cd578e9ea1c30f3fffb
  seen: keep
  fwhm_px: 2.16
  axis_ratio: 1.35
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220062412.FITS
  path: HatP32Dec202017/HATP-32171220062412.FITS
  blob: 9d13e1aba42cfa53d8f0abfe895c6b7a3f4b6b98
  checksum: 4469eed1f823eda36e779b3aff151411
  seen: 'keep: among the best of the night'
  fwhm_px: 2.15
  axis_ratio: 1.19
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220062712.FITS
  path: HatP32Dec202017/HATP-32171220062712.FITS
  blob: 902c4fca441da68bfc8bc46be09e42eb130590a2
  checksum: 632f177bed27323403eb5d6c0e443b77
  seen: free
  fwhm_px: 2.18
  axis_ratio: 1.45
  relative_flux: 1.0
- file: HATP-32171220063012.FITS
  path: HatP32Dec202017/HATP-32171220063012.FITS
  blob: 42ee9c9c60226f19e29da6efa661dafe670ea3f4
  checksum: 5f95ba0f22cfa09d2f79bce8ee11c93f
  seen: 'reject: trailed'
  fwhm_px: 2.56
  axis_ratio: 2.11
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220063312.FITS
  path: HatP32Dec202017/HATP-32171220063312.FITS
  blob: 47aa4bf3cc5247546b78cb9b096e7022d819bf67
  checksum: ef7103be79de4aa7ad34d1c1c20a4ac3
  seen: 'keep: among the best of the night'
  fwhm_px: 2.18
  axis_ratio: 1.25
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220063612.FITS
  path: HatP32Dec202017/HATP-32171220063612.FITS
  blob: 40fe164d8b1b51d14d9aa05d1887124f23ce82f6
  checksum: 38af7c754db338aaded55d7278d170bf
  seen: 'keep: among the best of the night'
  fwhm_px: 2.06
  axis_ratio: 1.18
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220063912.FITS
  path: HatP32Dec202017/HATP-32171220063912.FITS
  blob: 9aff145eae7e66715e961451fc9c261cde0b14c0
  checksum: e6f4021f4d9845781cbd50b7d473b98d
  seen: free
  fwhm_px: 2.3
  axis_ratio: 1.51
  relative_flux: 0.99
- file: HATP-32171220064212.FITS
  path: HatP32Dec202017/HATP-32171220064212.FITS
  blob: af2e13ae5d7a928c143223f3ee1624baad2cafed
  checksum: 1bed703c4406c0298f00a28214c7b696
  seen: free
  fwhm_px: 2.39
  axis_ratio: 1.62
  relative_flux: 1.0
- file: HATP-32171220064512.FITS
  path: HatP32Dec202017/HATP-32171220064512.FITS
  blob: 19dc86bd8c9f6610fc49e8dfa6e1b590a0e7dbed
  checksum: cda33bec275ff4856e5a03051b13cc31
  seen: 'reject: trailed'
  fwhm_px: 2.68
  axis_ratio: 2.05
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220064812.FITS
  path: HatP32Dec202017/HATP-32171220064812.FITS
  blob: 72731695acfd0f413fd64ff828f3431e7796bed8
  checksum: 84325e264dda6fab7e9f778e1b2c5758
  seen: 'keep: among the best of the night'
  fwhm_px: 2.08
  axis_ratio: 1.17
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220065112.FITS
  path: HatP32Dec202017/HATP-32171220065112.FITS
  blob: 94d9f4661d0b1b28da78290a00379c1535e53416
  checksum: f0389725964d2d7d98ab905f2d8561fd
  seen: free
  fwhm_px: 2.13
  axis_ratio: 1.38
  relative_flux: 0.99
- file: HATP-32171220065412.FITS
  path: HatP32Dec202017/HATP-32171220065412.FITS
  blob: a9a61f6b91613fcc7ba6c00a7fb545935b07d075
  checksum: 0cf346c49d05986c200fee9e61ee3358
  seen: free
  fwhm_px: 2.26
  axis_ratio: 1.45
  relative_flux: 1.0
- file: HATP-32171220065712.FITS
  path: HatP32Dec202017/HATP-32171220065712.FITS
  blob: a8d7b1816ec227577476190f672a31a32a5ed9e2
  checksum: 2bb53ab170e56d45db8781f236bb1147
  seen: free
  fwhm_px: 2.35
  axis_ratio: 1.58
  relative_flux: 1.0
- file: HATP-32171220070012.FITS
  path: HatP32Dec202017/HATP-32171220070012.FITS
  blob: 75962dbd91bd84af8e49f784e137406ea33f60ad
  checksum: 99783fcb963617221e669303c939cab8
  seen: free
  fwhm_px: 2.19
  axis_ratio: 1.45
  relative_flux: 1.0
- file: HATP-32171220070312.FITS
  path: HatP32Dec202017/HATP-32171220070312.FITS
  blob: a80182d9cea4a26e1fe2d5dce099876168db7929
  checksum: 213d33e8e365ffe18d9eac8be0b05df6
  seen: 'keep: among the best of the night'
  fwhm_px: 1.99
  axis_ratio: 1.16
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220070612.FITS
  path: HatP32Dec202017/HATP-32171220070612.FITS
  blob: 464ef84a34ed9b93e2de75a2755c204c0c25d0fa
  checksum: 40f89fa9656b7e111db28c2273991164
  seen: free
  fwhm_px: 2.34
  axis_ratio: 1.49
  relative_flux: 1.0
- file: HATP-32171220070912.FITS
  path: HatP32Dec202017/HATP-32171220070912.FITS
  blob: 3ba8c3ff806ee3e005fe0750808219dc8ee3df65
  checksum: ca01dbbf50b1bd64ecef7b21306b6e06
  seen: free
  fwhm_px: 2.37
  axis_ratio: 1.6
  relative_flux: 0.99
- file: HATP-32171220071212.FITS
  path: HatP32Dec202017/HATP-32171220071212.FITS
  blob: 5d0246c498bb49c07e4ffb67d6caa032cdc113d5
  checksum: 340bb93bf26ef55a9b932bbb2d37eaa4
  seen: 'reject: trailed'
  fwhm_px: 2.34
  axis_ratio: 1.7
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220071512.FITS
  path: HatP32Dec202017/HATP-32171220071512.FITS
  blob: b8afaf565b04bb17d0b5adc84599b8cb263debda
  checksum: cbf1d26974beaf8fed89e72287cae2c6
  seen: 'keep: among the best of the night'
  fwhm_px: 2.08
  axis_ratio: 1.19
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220071812.FITS
  path: HatP32Dec202017/HATP-32171220071812.FITS
  blob: b9211f193ec354472839769ec82652a90a5c1e60
  checksum: b921604bbb9c9c19b4d9c6ddb9d48b93
  seen: 'keep: among the best of the night'
  fwhm_px: 2.03
  axis_ratio: 1.24
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220072112.FITS
  path: HatP32Dec202017/HATP-32171220072112.FITS
  blob: d76369c6d4f8efed21101a4c0480f098150bbd6d
  checksum: 4172e565b802b63b57173fb2d1c93ea5
  seen: 'keep: among the best of the night'
  fwhm_px: 2.14
  axis_ratio: 1.28
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220072412.FITS
  path: HatP32Dec202017/HATP-32171220072412.FITS
  blob: 7bd283ec94087e228bcfafcb625082e44de97e7b
  checksum: 0e29fb2f908f1caf3717ee5e45eb18ad
  seen: 'reject: trailed'
  fwhm_px: 2.54
  axis_ratio: 1.87
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220072712.FITS
  path: HatP32Dec202017/HATP-32171220072712.FITS
  blob: 41b902eefad29087f6887d9368caef791a7c6327
  checksum: 82cfda631574b1120cd4de0838a71f3c
  seen: free
  fwhm_px: 2.28
  axis_ratio: 1.41
  relative_flux: 1.0
- file: HATP-32171220073012.FITS
  path: HatP32Dec202017/HATP-32171220073012.FITS
  blob: 4e928afc1d1d285c3b11e626488929d754e36f30
  checksum: 5123a9b4c34592934b30cdbe3284344e
  seen: 'keep: among the best of the night'
  fwhm_px: 2.12
  axis_ratio: 1.2
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220073312.FITS
  path: HatP32Dec202017/HATP-32171220073312.FITS
  blob: 16c51c6e6d62b4e442c37b177b8821675fc8c003
  checksum: 5ce81795952526d483975d5d349c45bd
  seen: free
  fwhm_px: 2.29
  axis_ratio: 1.54
  relative_flux: 1.0
- file: HATP-32171220073612.FITS
  path: HatP32Dec202017/HATP-32171220073612.FITS
  blob: 9b690e0d6cabad576096eb91d704aabf59bb356a
  checksum: f98d6f9670af68067fcdca7686eac692
  seen: 'keep: among the best of the night'
  fwhm_px: 2.13
  axis_ratio: 1.26
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220073912.FITS
  path: HatP32Dec202017/HATP-32171220073912.FITS
  blob: fee97364c02a8e76050178383351aae907305f08
  checksum: 7c51c3d3ed50740de08cd89b3a6629d7
  seen: 'reject: trailed'
  fwhm_px: 2.35
  axis_ratio: 1.71
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220074212.FITS
  path: HatP32Dec202017/HATP-32171220074212.FITS
  blob: 937868a034ecfcaee04f5ed553f3734b5e15697b
  checksum: 204df323080a1a9f8831669c134facb2
  seen: 'keep: among the best of the night'
  fwhm_px: 2.1
  axis_ratio: 1.24
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220074512.FITS
  path: HatP32Dec202017/HATP-32171220074512.FITS
  blob: 106d3c992ce0e69d2694143c919ea6466f15313b
  checksum: 87ed550aad0d0f3f397519b96798dcaf
  seen: keep
  fwhm_px: 2.19
  axis_ratio: 1.33
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220074812.FITS
  path: HatP32Dec202017/HATP-32171220074812.FITS
  blob: cc840756b219814f668df08d0c4b78a4a2cbf605
  checksum: 88d3a2c46112636c9af816717ac943dd
  seen: 'keep: among the best of the night'
  fwhm_px: 2.12
  axis_ratio: 1.22
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220075112.FITS
  path: HatP32Dec202017/HATP-32171220075112.FITS
  blob: a9a3218d337d515ebd7a5c3a52228d1e895e2679
  checksum: cb18c4971e58900098570ff6d755abd0
  seen: free
  fwhm_px: 2.26
  axis_ratio: 1.45
  relative_flux: 1.0
- file: HATP-32171220075412.FITS
  path: HatP32Dec202017/HATP-32171220075412.FITS
  blob: a23fae8631aa1cca6d6a7725d2044a3d29eb8438
  checksum: eceead329f457af1686b15d1ad6b9428
  seen: keep
  fwhm_px: 2.2
  axis_ratio: 1.35
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220075712.FITS
  path: HatP32Dec202017/HATP-32171220075712.FITS
  blob: 46b3623b4b7fbc78e6681e0a7bae751c265f8fc0
  checksum: f1a5f67a85522f1e91838bc491475a56
  seen: 'keep: among the best of the night'
  fwhm_px: 2.17
  axis_ratio: 1.17
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220080012.FITS
  path: HatP32Dec202017/HATP-32171220080012.FITS
  blob: 1b3fc26ffdbe074e6cf6de82ef3fc68e2f94b234
  checksum: 81c8b0d0003f904077ced35972b1d8e6
  seen: 'keep: among the best of the night'
  fwhm_px: 2.04
  axis_ratio: 1.14
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220080312.FITS
  path: HatP32Dec202017/HATP-32171220080312.FITS
  blob: 63b2db68da293f4cd830d735fa1930a991e261c4
  checksum: 8e0bb91034ecc527d93a2d7e275ffdb1
  seen: 'keep: among the best of the night'
  fwhm_px: 2.22
  axis_ratio: 1.26
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220080612.FITS
  path: HatP32Dec202017/HATP-32171220080612.FITS
  blob: 200ae603e1257db731bde3486ef6206d5d4a5f86
  checksum: 58f750237594bf03db0b0de538bc4933
  seen: 'reject: trailed'
  fwhm_px: 2.91
  axis_ratio: 2.22
  relative_flux: 0.99
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220080912.FITS
  path: HatP32Dec202017/HATP-32171220080912.FITS
  blob: cb93298e077ec169b2ac62693f48a297c156ec2b
  checksum: 1c956baafeacad76c0d79801d9b4ed4b
  seen: 'keep: among the best of the night'
  fwhm_px: 2.17
  axis_ratio: 1.08
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220081212.FITS
  path: HatP32Dec202017/HATP-32171220081212.FITS
  blob: 8cdc028ed7e05824961b7e9ffae18d0c84664097
  checksum: 44a288d518ab67684dca369545c80052
  seen: 'keep: among the best of the night'
  fwhm_px: 2.21
  axis_ratio: 1.14
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220081512.FITS
  path: HatP32Dec202017/HATP-32171220081512.FITS
  blob: 077eb7a5b13d17c8df0bdb508d32bde48f2201da
  checksum: a3876ea0ce11ee968e37d1142da63b93
  seen: 'keep: among the best of the night'
  fwhm_px: 2.09
  axis_ratio: 1.21
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220081812.FITS
  path: HatP32Dec202017/HATP-32171220081812.FITS
  blob: 1bea276f8745103c88e32ad6f79f472677fb2a63
  checksum: c9d32425bd382d0e78af78dc2c24e435
  seen: keep
  fwhm_px: 2.26
  axis_ratio: 1.35
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220082112.FITS
  path: HatP32Dec202017/HATP-32171220082112.FITS
  blob: a8691922c2768b03bd6b2e2dd5e743cb889e7f64
  checksum: 5012951d1a4045b99f60b305538e9ae8
  seen: 'reject: trailed'
  fwhm_px: 2.54
  axis_ratio: 1.74
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: HATP-32171220082412.FITS
  path: HatP32Dec202017/HATP-32171220082412.FITS
  blob: dca69ba6091ef2449f20ba187cfabcc2694bc735
  checksum: 7965fb3722af43d95acb28270414ccc6
  seen: 'keep: among the best of the night'
  fwhm_px: 2.05
  axis_ratio: 1.03
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220082712.FITS
  path: HatP32Dec202017/HATP-32171220082712.FITS
  blob: 89321eda8687909bf85d089a51e95111adac8c92
  checksum: f13245f811a85813fe5810fdfa19eaa2
  seen: 'keep: among the best of the night'
  fwhm_px: 2.08
  axis_ratio: 1.2
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220083012.FITS
  path: HatP32Dec202017/HATP-32171220083012.FITS
  blob: aa4cae981a7168c0083f474d3312f2c331543fbf
  checksum: 44b96035d49cb630add2dcd3d3fe1b24
  seen: 'keep: among the best of the night'
  fwhm_px: 2.16
  axis_ratio: 1.17
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220083312.FITS
  path: HatP32Dec202017/HATP-32171220083312.FITS
  blob: e68ef4397a053f8397cc4b08ad403810fbcd0e01
  checksum: 9b14f6434ff67013ca48502b0ade6812
  seen: 'keep: among the best of the night'
  fwhm_px: 2.08
  axis_ratio: 1.23
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: HATP-32171220083612.FITS
  path: HatP32Dec202017/HATP-32171220083612.FITS
  blob: 51270bcfe12c658978bf75a3cfaed04c07bab73b
  checksum: 60983a459681ab3a41d1c53c81c035c2
  seen: 'keep: among the best of the night'
  fwhm_px: 2.16
  axis_ratio: 1.14
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
