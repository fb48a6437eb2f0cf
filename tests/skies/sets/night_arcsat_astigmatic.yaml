about: 'Two clear nights of galaxies and clusters in six filters, without darks. Focus drifts in astigmatic optics: stars
  grow long, whatever the exposure time, and end as hollow ovals.'
instrument: ARCSAT 0.5 m
credit:
  repository: https://github.com/Astr480/FinalProject
  commit: ef04a99e082f092536c2dc259072dd8027380ac3
  licence: none stated
labels: model-labelled
max_alerts: 6
frames:
- file: M82_sdss_r_20190501_050012.fits
  path: '*/ResearchProjectData/M82_sdss_r_20190501_050012.fits'
  blob: 2b5884fe2a93ab78aa4a8a5dbd7db938a7acd534
  checksum: e6716fbc9d0ffef0518818b689a94c54
  seen: 'keep: among the best of the night'
  fwhm_px: 3.84
  axis_ratio: 1.03
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 2841_sdss_r_20190501_051308.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_r_20190501_051308.fits'
  blob: 5ab5f031e6e8434e2f5926f78461e8274b52344e
  checksum: 4f7ef38a87529fb4a7bdb0a8d33081b9
  seen: 'keep: among the best of the night'
  fwhm_px: 4.0
  axis_ratio: 1.05
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 2841_sdss_r_20190501_051735.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_r_20190501_051735.fits'
  blob: 42646c200bf9c8520fa0e9180cdb85d9fa7d7b0b
  checksum: 45d77e21dad55d605eec44a0270b39d1
  seen: 'keep: among the best of the night'
  fwhm_px: 4.2
  axis_ratio: 1.14
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 2841_sdss_g_20190501_053223.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_g_20190501_053223.fits'
  blob: 5e46ac5fa5bad407c0192de38fc975b4fe55c1a0
  checksum: b44576407fb37885a96dea5164144196
  seen: 'keep: among the best of the night'
  fwhm_px: 4.36
  axis_ratio: 1.25
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 2841_sdss_r_20190501_053716.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_r_20190501_053716.fits'
  blob: 41031c1c7497e62d5508d710e55d6cc892b9305c
  checksum: 7b76bc88853ce3b93569bdd6869a3353
  seen: 'keep: among the best of the night'
  fwhm_px: 4.24
  axis_ratio: 1.14
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 2841_sdss_i_20190501_054230.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_i_20190501_054230.fits'
  blob: 0fcabce0919e648e9f6f61354cae442a0124f7fd
  checksum: d45748ef518015d9cebbee05df66cbfe
  seen: between the limits
  fwhm_px: 4.26
  axis_ratio: 1.42
  relative_flux: 1.0
- file: NGC 2841_sdss_z_20190501_054751.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_z_20190501_054751.fits'
  blob: 3de66eb7d168dd4cd033348ffd61ca281be8529b
  checksum: 4ff6b28ea3cf4754ce1467046b03987b
  seen: 'keep: among the best of the night'
  fwhm_px: 3.91
  axis_ratio: 1.32
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 2841_halpha_20190501_055307.fits
  path: '*/ResearchProjectData/NGC 2841_halpha_20190501_055307.fits'
  blob: c89fe90314531f004556f4f1ccbee9e98afc20eb
  checksum: 402f400e0a9f814aa31de43003115034
  seen: 'keep: among the best of the night'
  fwhm_px: 4.35
  axis_ratio: 1.16
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
  check_fwhm: false
- file: NGC 2841_sdss_u_20190501_060138.fits
  path: '*/ResearchProjectData/NGC 2841_sdss_u_20190501_060138.fits'
  blob: 9d04b8479b6d55d598560c996a967551df9a475c
  checksum: 5cad3851fdb4b56e437cfbb72b44b045
  seen: 'keep: among the best of the night'
  fwhm_px: 4.2
  axis_ratio: 1.28
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
  check_fwhm: false
- file: M 81_sdss_r_20190501_061120.fits
  path: '*/ResearchProjectData/M 81_sdss_r_20190501_061120.fits'
  blob: 7af7834ff513899aed8e71fbeff0f18afd82b783
  checksum: eff3d7f41ac4389cb24e9d429e2bc39d
  seen: 'keep: among the best of the night'
  fwhm_px: 3.83
  axis_ratio: 1.22
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M 81_sdss_r_20190501_061629.fits
  path: '*/ResearchProjectData/M 81_sdss_r_20190501_061629.fits'
  blob: 9d58d6c032a265d3941f88add2fb2351d8a89aa5
  checksum: 13c1567283009188a3e124cc2f16e16b
  seen: 'keep: among the best of the night'
  fwhm_px: 3.62
  axis_ratio: 1.1
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M 81_sdss_g_20190501_062204.fits
  path: '*/ResearchProjectData/M 81_sdss_g_20190501_062204.fits'
  blob: 6a59d090f714ab84b57bcf4b57baa21a7d11f36c
  checksum: f6ccd8e760e4f5bfbe48418f75109b13
  seen: 'keep: among the best of the night'
  fwhm_px: 3.79
  axis_ratio: 1.1
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M 81_sdss_i_20190501_062650.fits
  path: '*/ResearchProjectData/M 81_sdss_i_20190501_062650.fits'
  blob: e85f57ed5aa63eb41647bfaca7c5d8dcea9354d5
  checksum: 8136076441281cc1d06775877a457797
  seen: 'keep: among the best of the night'
  fwhm_px: 3.75
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M 81_sdss_z_20190501_063218.fits
  path: '*/ResearchProjectData/M 81_sdss_z_20190501_063218.fits'
  blob: 41d6d40dcd2bf7b21c672c1312f99f709c74131c
  checksum: 9bdaa880821b9304be373b9b37abc072
  seen: between the limits
  fwhm_px: 3.61
  axis_ratio: 1.38
  relative_flux: 1.0
- file: M 81_sdss_u_20190501_063746.fits
  path: '*/ResearchProjectData/M 81_sdss_u_20190501_063746.fits'
  blob: 976d4b81770010c17d04f05b693a7982b7eb0432
  checksum: 6d907adee47aeec41a2bbf9864d3e906
  seen: between the limits
  fwhm_px: 4.43
  axis_ratio: 1.5
  relative_flux: 1.0
- file: M 81_halpha_20190501_064545.fits
  path: '*/ResearchProjectData/M 81_halpha_20190501_064545.fits'
  blob: 62b19d941d0d386a2981f33a4d2fe7c69c466af6
  checksum: 4662a9fe807ddf1dba2315f644892087
  seen: between the limits
  fwhm_px: 6.85
  axis_ratio: 1.39
  relative_flux: 1.0
- file: M 81_sdss_r_20190501_065428.fits
  path: '*/ResearchProjectData/M 81_sdss_r_20190501_065428.fits'
  blob: a00742ecbad6624f272c0b437eba1110d02d9d88
  checksum: a5a4450301ef03ec0a08d6ffb7631918
  seen: between the limits
  fwhm_px: 3.97
  axis_ratio: 1.41
  relative_flux: 0.99
- file: NGC 3310_sdss_r_20190501_070238.fits
  path: '*/ResearchProjectData/NGC 3310_sdss_r_20190501_070238.fits'
  blob: 2e8023d264fe64553563cb3caeeecded49b671d3
  checksum: 6d7e6191eec7588d15558fe13278f92e
  seen: between the limits
  fwhm_px: 3.8
  axis_ratio: 1.57
  relative_flux: 1.0
- file: NGC 3310_sdss_g_20190501_070853.fits
  path: '*/ResearchProjectData/NGC 3310_sdss_g_20190501_070853.fits'
  blob: 7374b526dd5efa4ce305fe7d3eb3e3412181a9be
  checksum: 6b85d87af68ac2dd38e6d7df4016707b
  seen: 'keep: among the best of the night'
  fwhm_px: 3.8
  axis_ratio: 1.34
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 3310_sdss_i_20190501_071415.fits
  path: '*/ResearchProjectData/NGC 3310_sdss_i_20190501_071415.fits'
  blob: 58aa9c5ec7ad5484c3115f478dcb453d1ab9672f
  checksum: 191ec692d11c6a2f41b8d6109e31883f
  seen: 'keep: among the best of the night'
  fwhm_px: 3.65
  axis_ratio: 1.3
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 3310_sdss_z_20190501_071930.fits
  path: '*/ResearchProjectData/NGC 3310_sdss_z_20190501_071930.fits'
  blob: c40fb72d290c4b03e05f937545e27776664e6ecd
  checksum: 14ecbdbd36a7d8052abcdbd7f3d2d6e0
  seen: between the limits
  fwhm_px: 3.63
  axis_ratio: 1.6
  relative_flux: 1.0
- file: NGC 3310_sdss_r_20190501_072445.fits
  path: '*/ResearchProjectData/NGC 3310_sdss_r_20190501_072445.fits'
  blob: 83610d94d6d455b9c92fc6a95b59778699d74a35
  checksum: a68bf85c737d16ef286cfa39a9cd6a15
  seen: 'keep: among the best of the night'
  fwhm_px: 3.6
  axis_ratio: 1.33
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: NGC 3310_sdss_u_20190501_073232.fits
  path: '*/ResearchProjectData/NGC 3310_sdss_u_20190501_073232.fits'
  blob: ec2a3ec42aacafe7d1e48dfc520387ea7d910feb
  checksum: e7bae43eb65b7af62f849b441921928d
  seen: between the limits
  fwhm_px: 4.63
  axis_ratio: 1.63
  relative_flux: 1.0
- file: NGC 3310_halpha_20190501_074024.fits
  path: '*/ResearchProjectData/NGC 3310_halpha_20190501_074024.fits'
  blob: f31027cb32b2454a9513df955054c64de04b4e43
  checksum: 9ee49a2821627a61b63605508c09206b
  seen: 'reject: long stars'
  fwhm_px: 3.88
  axis_ratio: 1.75
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M51_sdss_r_20190501_080359.fits
  path: '*/ResearchProjectData/M51_sdss_r_20190501_080359.fits'
  blob: b6661e21e16e4fe32398da50545c4536a8679dfa
  checksum: 547cde9f2382fa3f26f38875a3d219fd
  seen: between the limits
  fwhm_px: 3.33
  axis_ratio: 1.58
  relative_flux: 1.0
- file: M51_sdss_g_20190501_081040.fits
  path: '*/ResearchProjectData/M51_sdss_g_20190501_081040.fits'
  blob: 2b3de0fa502b97a9c05c682213e4a7166d51dbd2
  checksum: 1eb8a5cf4a22ae997447afa090ae8ec3
  seen: 'keep: among the best of the night'
  fwhm_px: 3.42
  axis_ratio: 1.28
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M51_sdss_i_20190501_081609.fits
  path: '*/ResearchProjectData/M51_sdss_i_20190501_081609.fits'
  blob: d40efeec6667533d04f8639fbce835daaba4a5fd
  checksum: 4138053d2e78c25a8ab67f3e6ebd4558
  seen: 'keep: among the best of the night'
  fwhm_px: 2.89
  axis_ratio: 1.12
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M51_sdss_z_20190501_082114.fits
  path: '*/ResearchProjectData/M51_sdss_z_20190501_082114.fits'
  blob: a3baf23c22586070f348c5be3f3a3a98811471eb
  checksum: fdb66ce70183a39350ca0743bc529c8d
  seen: between the limits
  fwhm_px: 3.57
  axis_ratio: 1.68
  relative_flux: 1.0
- file: M51_sdss_r_20190501_082651.fits
  path: '*/ResearchProjectData/M51_sdss_r_20190501_082651.fits'
  blob: 4868439cf8144653abc98f17c889ab3735dff9bc
  checksum: 0a9bbbaac77d1b0c2181ff53ef0df31c
  seen: between the limits
  fwhm_px: 3.54
  axis_ratio: 1.61
  relative_flux: 1.0
- file: M51_halpha_20190501_083356.fits
  path: '*/ResearchProjectData/M51_halpha_20190501_083356.fits'
  blob: 08c5ec29813c6b66c7607c382456a9b9b9bd74cf
  checksum: c97aa28649d772bf70adaab9fd270a0f
  seen: knots of M51 spoil the outside numbers
- file: M51_sdss_u_20190501_084159.fits
  path: '*/ResearchProjectData/M51_sdss_u_20190501_084159.fits'
  blob: bf354039eec67f0d74b50289f6be7af5f375f7fc
  checksum: 2f081268c606d07fc3bffb1ac5318e65
  seen: knots of M51 spoil the outside numbers
- file: M3_sdss_r_20190501_085154.fits
  path: '*/ResearchProjectData/M3_sdss_r_20190501_085154.fits'
  blob: 3923c08e6f321a867ebe958a2f93c10488a2779c
  checksum: 1b493f9a8d3eac1aa21ddaf537d2038c
  seen: 'reject: long stars'
  fwhm_px: 3.82
  axis_ratio: 2.0
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M3_sdss_g_20190501_085824.fits
  path: '*/ResearchProjectData/M3_sdss_g_20190501_085824.fits'
  blob: 7946e9b66037bf3b833fe0076ad486701fdfc074
  checksum: b3fd98d4910fed1ce187accb10b9b5f7
  seen: 'reject: long stars'
  fwhm_px: 3.83
  axis_ratio: 1.73
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M3_sdss_i_20190501_090302.fits
  path: '*/ResearchProjectData/M3_sdss_i_20190501_090302.fits'
  blob: d0f04905d682fb691c08ec0d522bddfd42363133
  checksum: 8403c2f5dac8ace896adab40fd77a775
  seen: 'reject: long stars'
  fwhm_px: 3.5
  axis_ratio: 1.72
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M3_sdss_z_20190501_090826.fits
  path: '*/ResearchProjectData/M3_sdss_z_20190501_090826.fits'
  blob: a08bc35268023832012c2e24e4369b2ea156adbf
  checksum: 5afbda0d0177f1f28b7561c491307461
  seen: 'reject: long stars'
  fwhm_px: 4.0
  axis_ratio: 1.96
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M3_sdss_r_20190501_091345.fits
  path: '*/ResearchProjectData/M3_sdss_r_20190501_091345.fits'
  blob: f1aae51ddc24d558b571e2903752bfcd2cd16520
  checksum: 7083071c51689a1936fa809d376b3a6f
  seen: 'reject: long stars'
  fwhm_px: 4.33
  axis_ratio: 1.93
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M3_sdss_u_20190501_092006.fits
  path: '*/ResearchProjectData/M3_sdss_u_20190501_092006.fits'
  blob: c7302cf88c9c413ac9b0e31309f7f8e9b3e2e2d5
  checksum: 7d8bd1dc978cd69a0043d141cc3127e1
  seen: long stars, but blends spoil the outside numbers; a reject until after the first run
- file: M3_halpha_20190501_092948.fits
  path: '*/ResearchProjectData/M3_halpha_20190501_092948.fits'
  blob: 98c602c0c90b75ac2ead4dcc46a35012ae5064d3
  checksum: 74da7c5d1934919fc9e2bdaecb9725d9
  seen: 'reject: long stars'
  fwhm_px: 4.72
  axis_ratio: 1.72
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M105_sdss_r_20190502_030800.fits
  path: '*/ResearchProjectData/M105_sdss_r_20190502_030800.fits'
  blob: ee4765468cb38de032fb282d5afb4c06b1718c7b
  checksum: 3652f774a4e605b8979026327c8305f2
  seen: 'keep: among the best of the night'
  fwhm_px: 4.32
  axis_ratio: 1.22
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M105_sdss_u_20190502_031617.fits
  path: '*/ResearchProjectData/M105_sdss_u_20190502_031617.fits'
  blob: dd73406504403a654cf49620c2ac6149a10fb538
  checksum: ef77713737c0ffb50b9a5a39fe823198
  seen: between the limits
  fwhm_px: 4.95
  axis_ratio: 1.55
  relative_flux: 1.0
- file: M105_halpha_20190502_032457.fits
  path: '*/ResearchProjectData/M105_halpha_20190502_032457.fits'
  blob: 801a6dd8aa2d9535999526e029320d07fc050612
  checksum: 11cd64998b93e03fc5ed5e70bf0fb238
  seen: between the limits
  fwhm_px: 4.32
  axis_ratio: 1.36
  relative_flux: 1.0
- file: M105_sdss_g_20190502_033356.fits
  path: '*/ResearchProjectData/M105_sdss_g_20190502_033356.fits'
  blob: e6be81b9f80d92f5c6c5815eaee87d0bea960b38
  checksum: c2c7934c046a919bc763b768694bbaae
  seen: between the limits
  fwhm_px: 4.46
  axis_ratio: 1.36
  relative_flux: 1.0
- file: M105_sdss_i_20190502_033916.fits
  path: '*/ResearchProjectData/M105_sdss_i_20190502_033916.fits'
  blob: b7261fe394aba7e50c512723bcf912ff8d259930
  checksum: 881959d05ad6e090d549608a3299a67c
  seen: 'keep: among the best of the night'
  fwhm_px: 4.13
  axis_ratio: 1.07
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M105_sdss_z_20190502_034434.fits
  path: '*/ResearchProjectData/M105_sdss_z_20190502_034434.fits'
  blob: c69c4eee6463f9fac466ab68ecd3da1dc041f0a6
  checksum: d28f0e5349b1a757612de8edd0f55a82
  seen: between the limits
  fwhm_px: 4.23
  axis_ratio: 1.42
  relative_flux: 1.0
- file: M89_sdss_r_20190502_035115.fits
  path: '*/ResearchProjectData/M89_sdss_r_20190502_035115.fits'
  blob: 026e4534b764d4ea054add8dec94bcc79dc97082
  checksum: e625c1540a0bdb602a0c78577fa08431
  seen: between the limits
  fwhm_px: 4.28
  axis_ratio: 1.51
  relative_flux: 1.0
- file: M89_halpha_20190502_035755.fits
  path: '*/ResearchProjectData/M89_halpha_20190502_035755.fits'
  blob: 736fd292dadac8079a15f3e5118249b8bd77ea70
  checksum: 61898e7c93631dc13540afaa26aa8063
  seen: between the limits
  fwhm_px: 4.07
  axis_ratio: 1.37
  relative_flux: 1.0
- file: M89_sdss_u_20190502_040638.fits
  path: '*/ResearchProjectData/M89_sdss_u_20190502_040638.fits'
  blob: b07456f449464d4a6f64307d968386eebae47294
  checksum: 34510a9a31c151df6937d30ce5e4597c
  seen: between the limits
  fwhm_px: 4.83
  axis_ratio: 1.49
  relative_flux: 1.0
- file: M89_sdss_g_20190502_041523.fits
  path: '*/ResearchProjectData/M89_sdss_g_20190502_041523.fits'
  blob: 38116c107ff6062ca6f3854c0600e0bce5212661
  checksum: c4602e65ea8d31200be636f9077ebbe6
  seen: 'keep: among the best of the night'
  fwhm_px: 4.33
  axis_ratio: 1.25
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M89_sdss_i_20190502_042135.fits
  path: '*/ResearchProjectData/M89_sdss_i_20190502_042135.fits'
  blob: af8bed500d7824614fcd3e8f5a50d8f4276d1e30
  checksum: 5d189b1cfb44c853558a0338e73265fe
  seen: 'keep: among the best of the night'
  fwhm_px: 4.02
  axis_ratio: 1.21
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M89_sdss_r_20190502_043900.fits
  path: '*/ResearchProjectData/M89_sdss_r_20190502_043900.fits'
  blob: f439e30cf0f6ab2b6d19fbc3f024a65cbac1d84c
  checksum: 619f2a6a1d7fbc8f869af0f09e32c081
  seen: between the limits
  fwhm_px: 3.79
  axis_ratio: 1.42
  relative_flux: 1.0
- file: M82_sdss_r_20190502_045222.fits
  path: '*/ResearchProjectData/M82_sdss_r_20190502_045222.fits'
  blob: 30132e67fd8151e14e7f8a9cbcc83a90762977c6
  checksum: 20eab778fa57b85b3d2a3d255baf82df
  seen: 'keep: among the best of the night'
  fwhm_px: 3.39
  axis_ratio: 1.32
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
- file: M82_halpha_20190502_045653.fits
  path: '*/ResearchProjectData/M82_halpha_20190502_045653.fits'
  blob: 618caba783a9ad241a9b27144b806447691aac1a
  checksum: a53405d4e6031a8a16e27a93e3a20300
  seen: between the limits
  fwhm_px: 3.68
  axis_ratio: 1.57
  relative_flux: 1.0
- file: M82_sdss_u_20190502_050824.fits
  path: '*/ResearchProjectData/M82_sdss_u_20190502_050824.fits'
  blob: cee2c32c52d9b89fd7afd35ffaa1fd90f816ba30
  checksum: 7004c88e2cc2b7bc3bef8f71048b32c5
  seen: between the limits
  fwhm_px: 4.48
  axis_ratio: 1.61
  relative_flux: 1.0
- file: M82_sdss_r_20190502_051625.fits
  path: '*/ResearchProjectData/M82_sdss_r_20190502_051625.fits'
  blob: 7f8e63e7ac2297d77c5e122dfd2a06a16adcb674
  checksum: a34d6fd26c26044030f8e3af992ce5fc
  seen: 'keep: among the best of the night'
  fwhm_px: 3.7
  axis_ratio: 1.33
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M82_sdss_g_20190502_052242.fits
  path: '*/ResearchProjectData/M82_sdss_g_20190502_052242.fits'
  blob: e46277a1c228247a1f495b25ba6e205b13524c19
  checksum: 05ba268b27a9e1955163173e84a59cf2
  seen: 'keep: among the best of the night'
  fwhm_px: 3.92
  axis_ratio: 1.29
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M82_sdss_i_20190502_052656.fits
  path: '*/ResearchProjectData/M82_sdss_i_20190502_052656.fits'
  blob: c5f9451b03c7da5922d4bbb7c242bac5b427c01d
  checksum: b56efe5058a3d27c76ac3dca04c91140
  seen: 'keep: among the best of the night'
  fwhm_px: 3.48
  axis_ratio: 1.17
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M82_sdss_z_20190502_053302.fits
  path: '*/ResearchProjectData/M82_sdss_z_20190502_053302.fits'
  blob: 80dea9f82f75755452e4296fc746e71b6e70d56b
  checksum: 2be4f919f5050543366f43303331f62d
  seen: between the limits
  fwhm_px: 3.45
  axis_ratio: 1.44
  relative_flux: 1.0
- file: M87_sdss_r_20190502_054039.fits
  path: '*/ResearchProjectData/M87_sdss_r_20190502_054039.fits'
  blob: fde93331bcab118366b16e1b0706f041868df0d7
  checksum: 646793b161bb676240649b748da32908
  seen: 'reject: long stars'
  fwhm_px: 4.49
  axis_ratio: 1.98
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M87_halpha_20190502_054733.fits
  path: '*/ResearchProjectData/M87_halpha_20190502_054733.fits'
  blob: bc2f3bcaa14e21307e72c80cfedbc9630ad8c9ef
  checksum: 560a3e2db19fd198b9d4c7cda4272206
  seen: a satellite crosses the frame
  must_say: [streak]
- file: M87_sdss_u_20190502_055541.fits
  path: '*/ResearchProjectData/M87_sdss_u_20190502_055541.fits'
  blob: 4fc0230f984a01afd4c113698de4e41861846aa1
  checksum: a79f8addf08b1b08437d5824df5f1cdc
  seen: between the limits
  fwhm_px: 4.76
  axis_ratio: 1.52
  relative_flux: 1.0
- file: M87_sdss_i_20190502_060400.fits
  path: '*/ResearchProjectData/M87_sdss_i_20190502_060400.fits'
  blob: a426db515862db925655b1e2934d13055b75e014
  checksum: 151b4e783d1feb943909f1422a0a5fa3
  seen: 'keep: among the best of the night'
  fwhm_px: 3.75
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: M87_sdss_z_20190502_060909.fits
  path: '*/ResearchProjectData/M87_sdss_z_20190502_060909.fits'
  blob: d70a96d075cb8f946a267c41dbd5a35438883d41
  checksum: 6560e9de95714a05890458d63d06474d
  seen: 'reject: long stars'
  fwhm_px: 4.46
  axis_ratio: 1.95
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M87_sdss_g_20190502_061411.fits
  path: '*/ResearchProjectData/M87_sdss_g_20190502_061411.fits'
  blob: 66f207107758b231d055bc7f7c60cedfbb7924f4
  checksum: 2b82c55cebe578f8df7ee879af6c1137
  seen: between the limits
  fwhm_px: 4.31
  axis_ratio: 1.43
  relative_flux: 1.0
- file: M53_sdss_r_20190502_061953.fits
  path: '*/ResearchProjectData/M53_sdss_r_20190502_061953.fits'
  blob: cf929fe32f9abde76cddf4cc7e773aade7027c05
  checksum: 7f1ae34400e803d258f2a57e49401812
  seen: between the limits
  fwhm_px: 3.89
  axis_ratio: 1.61
  relative_flux: 0.99
- file: M53_sdss_r_20190502_062526.fits
  path: '*/ResearchProjectData/M53_sdss_r_20190502_062526.fits'
  blob: e0cb0574f500e023e1a6f4d18b1339ce9e9fa527
  checksum: 426c129806b06b0e71ed457f850ec920
  seen: 'reject: long stars'
  fwhm_px: 4.27
  axis_ratio: 1.76
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M53_halpha_20190502_063239.fits
  path: '*/ResearchProjectData/M53_halpha_20190502_063239.fits'
  blob: 75a27688ad502c97b9835112ccba3820af93487c
  checksum: 60131214483f58b66450c274e0dcebaa
  seen: between the limits
  fwhm_px: 4.04
  axis_ratio: 1.53
  relative_flux: 1.0
- file: M53_sdss_u_20190502_064310.fits
  path: '*/ResearchProjectData/M53_sdss_u_20190502_064310.fits'
  blob: 63cc3305d17835598f6446d5aa9a9bac44e1b71d
  checksum: f8c16b4eff729a6778149384744431a4
  seen: long stars, but blends spoil the outside numbers; a reject until after the first run
- file: M53_sdss_g_20190502_065218.fits
  path: '*/ResearchProjectData/M53_sdss_g_20190502_065218.fits'
  blob: 532365b5a90713954c640647802c73cb3c239107
  checksum: 2b8f4ede88bb489eed7ed7a7c2ebc55e
  seen: 'reject: long stars'
  fwhm_px: 4.55
  axis_ratio: 1.84
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M53_sdss_i_20190502_065727.fits
  path: '*/ResearchProjectData/M53_sdss_i_20190502_065727.fits'
  blob: c916174918f321cdda611b366a9fd18e8fdff047
  checksum: 11d7c2ecfda1c35cf8c9b0853dc3d8b4
  seen: 'reject: long stars'
  fwhm_px: 4.04
  axis_ratio: 1.89
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: M53_sdss_z_20190502_070314.fits
  path: '*/ResearchProjectData/M53_sdss_z_20190502_070314.fits'
  blob: 10e72e924c334343d301f3d06a83629a9103fd43
  checksum: 96995cb07271f94238c601fd3d912926
  seen: 'reject: long stars'
  fwhm_px: 4.01
  axis_ratio: 2.08
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_sdss_g_20190502_073043.fits
  path: '*/ResearchProjectData/IC4665_sdss_g_20190502_073043.fits'
  blob: 2e95ee0e826d2c5d9272487f5d8ee435ad97e4ec
  checksum: c86a58dbda3b23cc63fb69635dc5fa5c
  seen: 'reject: long stars'
  fwhm_px: 5.07
  axis_ratio: 1.94
  relative_flux: 0.98
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_halpha_20190502_073750.fits
  path: '*/ResearchProjectData/IC4665_halpha_20190502_073750.fits'
  blob: 2604d3b189f2f0f5019a57d9a79fd44079917054
  checksum: 4c9b18c35459108683d05dd1f14ff34c
  seen: 'reject: long stars'
  fwhm_px: 5.35
  axis_ratio: 1.99
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_sdss_g_20190502_074659.fits
  path: '*/ResearchProjectData/IC4665_sdss_g_20190502_074659.fits'
  blob: ad6e0f3da27a6715017f7f45abb14bdbc2ad5d56
  checksum: 5a9c34ecfa1001abca62253290ec7e28
  seen: 'reject: long stars'
  fwhm_px: 5.1
  axis_ratio: 1.89
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_sdss_g_20190502_075046.fits
  path: '*/ResearchProjectData/IC4665_sdss_g_20190502_075046.fits'
  blob: a08ff1c225013ab4d4dbf3836ef47142a658fc69
  checksum: f81a539c6ab947dae1d77fd8154abcf8
  seen: 'reject: long stars'
  fwhm_px: 4.89
  axis_ratio: 1.92
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_sdss_r_20190502_075935.fits
  path: '*/ResearchProjectData/IC4665_sdss_r_20190502_075935.fits'
  blob: e286a2c2dab3d4bee872a147c488e3268cc46e34
  checksum: 0ca06da37f451ec66b58cf8cfd81f79c
  seen: 'reject: long stars'
  fwhm_px: 5.34
  axis_ratio: 1.84
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_sdss_u_20190502_080308.fits
  path: '*/ResearchProjectData/IC4665_sdss_u_20190502_080308.fits'
  blob: 3c053cab0b59c998c8c8d439b9d5efb535b77073
  checksum: e3dd25e617768b381d73ace006926d0a
  seen: between the limits
  fwhm_px: 6.85
  axis_ratio: 1.68
  relative_flux: 1.0
- file: IC4665_sdss_i_20190502_080827.fits
  path: '*/ResearchProjectData/IC4665_sdss_i_20190502_080827.fits'
  blob: 7fa5046d31144b6aa033c8334ce20ca14b78b5dd
  checksum: c91ab0a65cdec67bf80b30c609e6b097
  seen: 'reject: long stars'
  fwhm_px: 4.28
  axis_ratio: 2.1
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
- file: IC4665_sdss_z_20190502_081146.fits
  path: '*/ResearchProjectData/IC4665_sdss_z_20190502_081146.fits'
  blob: 5386c1dfac831f63ce34932ac5398b5762382bd8
  checksum: cfa0283fa7899fb6eed162790e8a5600
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 5.6
  axis_ratio: 1.83
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
- file: NGC6791_sdss_g_20190502_081732.fits
  path: '*/ResearchProjectData/NGC6791_sdss_g_20190502_081732.fits'
  blob: 3eeb6cef1b356d80c6878e54710882510ee029a1
  checksum: 36262ff12a30192427ca6a676a3d31a3
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 6.08
  axis_ratio: 1.73
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
- file: NGC6791_halpha_20190502_082011.fits
  path: '*/ResearchProjectData/NGC6791_halpha_20190502_082011.fits'
  blob: 16a797fc260499d8bc6dac9986e2daab94825aca
  checksum: fba946b13db2e9a1efbd31f6b5c5d46c
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 6.11
  axis_ratio: 1.82
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
- file: NGC6791_sdss_u_20190502_082519.fits
  path: '*/ResearchProjectData/NGC6791_sdss_u_20190502_082519.fits'
  blob: fb4956ebe5a272222e956008adf6432faa99f81b
  checksum: 80e2e20aa41799edca99878706473828
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 7.28
  axis_ratio: 1.74
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
- file: NGC6791_sdss_r_20190502_083041.fits
  path: '*/ResearchProjectData/NGC6791_sdss_r_20190502_083041.fits'
  blob: ab22066008a59a5bd3c93a6ff2c62a0d23ac3590
  checksum: 463742035f5bbbec35e17ec01a8355b7
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 6.78
  axis_ratio: 1.76
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
- file: NGC6791_sdss_i_20190502_083434.fits
  path: '*/ResearchProjectData/NGC6791_sdss_i_20190502_083434.fits'
  blob: 27a70d68fc9e001dafdae24e14fb647f484e32e7
  checksum: 969add11f083bad6bc335bed672d05b5
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 5.42
  axis_ratio: 1.88
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
- file: NGC6791_sdss_z_20190502_083732.fits
  path: '*/ResearchProjectData/NGC6791_sdss_z_20190502_083732.fits'
  blob: 93fddb30f92c2dbb7ff54306c88959780ee4ac92
  checksum: ad68b36b359bc2700887f89fde8dc7d0
  seen: 'reject: out of focus, wide ovals that begin to be hollow'
  fwhm_px: 6.08
  axis_ratio: 1.77
  relative_flux: 1.0
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved|focus
  check_fwhm: false
  must_say: [focus]
