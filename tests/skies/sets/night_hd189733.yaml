about: Every twelfth frame of a transit of HD 189733, 1 s, defocused on purpose to rings after a few sharp frames. Cloud ends
  the night. No OBJECT, pointing or scale in the headers. Extinction is not removed, so rejects have a flux of at most 0.60.
instrument: college telescope, Andor 2048 x 512
credit:
  repository: https://github.com/adamrnasir/HD189733b-transit
  commit: b5fe53c650f023b617ccc22c92a08abe8e5ed681
  licence: not checked
labels: model-labelled
median_fwhm_px: 24.86
max_alerts: 3
frames:
- file: Dome_Flat-001bias.fit
  path: data/Dome_Flat-001bias.fit
  blob: e7aa23f1490180c49d18eb8a487411b6bbbc1b6f
  checksum: 44da4ee62ddfb749f7ed8f98d7b96d07
  seen: 'calibration: bias'
- file: Dome_Flat-002bias.fit
  path: data/Dome_Flat-002bias.fit
  blob: 73ba7fe62a9cbb40babbbee767150d66089a117a
  checksum: b2ca5afc3e0ebdeb00c9776c0837af18
  seen: 'calibration: bias'
- file: Dome_Flat-003bias.fit
  path: data/Dome_Flat-003bias.fit
  blob: 687f5acb8b49b3316ed5a59e91e2543c537b5f7a
  checksum: bf3de1314bc56cc26b5a4478ff47cb12
  seen: 'calibration: bias'
  pause_s: 8
- file: Dome_Flat-001flat.fit
  path: data/Dome_Flat-001flat.fit
  blob: 17fc51c3c84165f7075abedaa7cc5e6accc93d9e
  checksum: d8e02907d4b3ae995fab879f45a44933
  seen: 'calibration: flat'
- file: Dome_Flat-002flat.fit
  path: data/Dome_Flat-002flat.fit
  blob: 6d2d28e9b61d40c9981c4f6f27e69a3363e79c5d
  checksum: 9b6c6e49cfda8c71e10043026a5dd290
  seen: 'calibration: flat'
- file: Dome_Flat-003flat.fit
  path: data/Dome_Flat-003flat.fit
  blob: 2386f4fd43075878ae4cc68924d9729bd8e3a798
  checksum: ffd23e74f55265046220e3a07dd2cf2b
  seen: 'calibration: flat'
  pause_s: 8
- file: CCD Image 6.fit
  path: data/CCD Image 6.fit
  blob: f39855d4414ff49daa8b7e7cc8e9c7f6505f4237
  checksum: ce3c34bdf1a86b85612f1bb70cf0e2f7
  seen: setting up, before the telescope was defocused
- file: CCD Image 18.fit
  path: data/CCD Image 18.fit
  blob: 35669760f0fb3e0aa656708f48cb1feaee6b5cc1
  checksum: 2b81694016177c38cc4d9ded7acbfc0e
  seen: setting up, before the telescope was defocused
- file: CCD Image 30.fit
  path: data/CCD Image 30.fit
  blob: fd4b7bbeacb34c30dd5cca1654d6605ea9e712bc
  checksum: daf466e97e915b5522cf4adb00c9bc8c
  seen: setting up, before the telescope was defocused
- file: CCD Image 42.fit
  path: data/CCD Image 42.fit
  blob: e05ab604c341272260c2c8f2e6604f6af587f3da
  checksum: 68a9eb1bcba535f92c154593200597c9
  seen: setting up, before the telescope was defocused
- file: CCD Image 54.fit
  path: data/CCD Image 54.fit
  blob: 1c2a1de9034206e0f9b252bce6ab25f2606a69bb
  checksum: e29393b4b77ed63b8160ee5fb9946bb9
  seen: setting up, before the telescope was defocused
- file: CCD Image 66.fit
  path: data/CCD Image 66.fit
  blob: 733c2be5dea375f76cb4745584f242189f9805c1
  checksum: 2a58f3ae51c2e6bfa6d496bc752bfd0f
  seen: among the first defocused frames, when nobody can know that it is deliberate
  fwhm_px: 24.86
  axis_ratio: 1.03
  relative_flux: 0.91
  check_fwhm: false
- file: CCD Image 78.fit
  path: data/CCD Image 78.fit
  blob: ae15df2866d5f9e21f89fa1502c7cc4acf262e0e
  checksum: 0d5ee4616496d17ed9ea3d92a69d9ad9
  seen: between the limits
  fwhm_px: 25.83
  axis_ratio: 1.23
  relative_flux: 0.72
  check_fwhm: false
- file: CCD Image 90.fit
  path: data/CCD Image 90.fit
  blob: 6c38a95b1692e380a33956e914cef93952449eb8
  checksum: ed3929d9d38eb870f82432dca6a6e572
  seen: between the limits
  fwhm_px: 26.51
  axis_ratio: 1.27
  relative_flux: 0.75
  check_fwhm: false
- file: CCD Image 102.fit
  path: data/CCD Image 102.fit
  blob: f2cc2768247a42bc8d481440fb0dd5442306e3e4
  checksum: df90a7fce7ab3da86ea57765040f633b
  seen: keep
  fwhm_px: 25.4
  axis_ratio: 1.19
  relative_flux: 0.95
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 114.fit
  path: data/CCD Image 114.fit
  blob: 2834957a1a374e79397078e7bc217b4706ce284d
  checksum: a7bb9d610b3a0d3640f4c68d7ad0f0a5
  seen: keep
  fwhm_px: 25.92
  axis_ratio: 1.22
  relative_flux: 0.9
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 126.fit
  path: data/CCD Image 126.fit
  blob: fdd81362631d7f7f28fe53672e35c1f2db9c4aaa
  checksum: 1b049f501ae5f80e757e2fd3ac801b3e
  seen: keep
  fwhm_px: 26.25
  axis_ratio: 1.21
  relative_flux: 0.98
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 138.fit
  path: data/CCD Image 138.fit
  blob: 420147df94d50a707a37049cfd3a2f3b166cf1ca
  checksum: 24aa6b22fb32697acf9714fff9aa74d0
  seen: keep
  fwhm_px: 24.63
  axis_ratio: 1.28
  relative_flux: 0.96
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 150.fit
  path: data/CCD Image 150.fit
  blob: 9c281cebae43d124dc441c89aa130b9d9e343c83
  checksum: f5426b61a0a05a37459e3f73090d33e7
  seen: keep
  fwhm_px: 24.73
  axis_ratio: 1.21
  relative_flux: 0.97
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 162.fit
  path: data/CCD Image 162.fit
  blob: 130cce6aff0daa2f9e5b6ce92a36c55f10fa184a
  checksum: a580b368488a8d4c27eb51c3ff86365c
  seen: keep
  fwhm_px: 27.19
  axis_ratio: 1.31
  relative_flux: 1.01
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 174.fit
  path: data/CCD Image 174.fit
  blob: ffa3f0e4673a82b1665aa2bcaa3f99f27dcf2c03
  checksum: 89e2520940932d0c76ba070ad6ee87a5
  seen: keep
  fwhm_px: 26.42
  axis_ratio: 1.2
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 186.fit
  path: data/CCD Image 186.fit
  blob: 7d4ccbe4caaf03253efce0e2e241d769610fe10a
  checksum: 17e8b3aeda1a582990733949109db913
  seen: keep
  fwhm_px: 25.79
  axis_ratio: 1.22
  relative_flux: 1.02
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 198.fit
  path: data/CCD Image 198.fit
  blob: de4b07385a213f3fb7ebb0d78858091c0e4b0d9f
  checksum: f6aaad09e96d4f2a7fe280d74265c526
  seen: keep
  fwhm_px: 24.89
  axis_ratio: 1.19
  relative_flux: 1.03
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 210.fit
  path: data/CCD Image 210.fit
  blob: 3e17877c140eaa198092cb72135c47c4f3de84bc
  checksum: e0aa2c876297abac94968e4db2d627a1
  seen: keep
  fwhm_px: 23.05
  axis_ratio: 1.3
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 222.fit
  path: data/CCD Image 222.fit
  blob: 95cd5f0862bcab3f489d3f49b2d93fa4b0498330
  checksum: 8b4b753eed1ed166f533e75ddb6e1ab8
  seen: keep
  fwhm_px: 24.42
  axis_ratio: 1.21
  relative_flux: 0.99
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 234.fit
  path: data/CCD Image 234.fit
  blob: e4746ad0c2a08ca45e5a323504d399daa80124b4
  checksum: 880adf7a0d20e16a4683c8ab2d8b1196
  seen: keep
  fwhm_px: 23.96
  axis_ratio: 1.1
  relative_flux: 1.02
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 246.fit
  path: data/CCD Image 246.fit
  blob: c5bfde8045d2b2065d9a1dabb81667af4de21681
  checksum: 0e4573012c75cebc4a2e842227ad0cb8
  seen: keep
  fwhm_px: 23.58
  axis_ratio: 1.29
  relative_flux: 1.0
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 258.fit
  path: data/CCD Image 258.fit
  blob: 2e31f25d6422f9eb9d29b362f0aedf9f1821cd98
  checksum: 6c6edd946de68e3f113921b678f6207d
  seen: keep
  fwhm_px: 25.14
  axis_ratio: 1.19
  relative_flux: 1.02
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: CCD Image 270.fit
  path: data/CCD Image 270.fit
  blob: 9892194f726917622bb8599f214993b0194dfda2
  checksum: b741fc23ba279244c4555855f5a375e1
  seen: keep
  fwhm_px: 24.82
  axis_ratio: 1.35
  relative_flux: 0.91
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 282.fit
  path: data/CCD Image 282.fit
  blob: a15aace73bff8aab75c383e4083cd2703e0e75ff
  checksum: aca7c561cd046ea19f85015e9d58f461
  seen: between the limits
  fwhm_px: 25.07
  axis_ratio: 1.22
  relative_flux: 0.68
  check_fwhm: false
- file: CCD Image 294.fit
  path: data/CCD Image 294.fit
  blob: c396a2ba1aef0d8bb8daec889190bada91c2265b
  checksum: 3877cc9a56ca324b3bc83114e8001ee3
  seen: keep
  fwhm_px: 24.07
  axis_ratio: 1.2
  relative_flux: 0.97
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 306.fit
  path: data/CCD Image 306.fit
  blob: 8d7a22519e2959b2b59f331735cc885c5f2c4025
  checksum: 4507c80962dc6ec87d25c25d4379c7aa
  seen: keep
  fwhm_px: 23.94
  axis_ratio: 1.32
  relative_flux: 0.95
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 318.fit
  path: data/CCD Image 318.fit
  blob: c0209fbea83e8c6e654cfbda13b19a2ede963723
  checksum: 0b706c7a03601b75895d3b1254f48e51
  seen: keep
  fwhm_px: 25.43
  axis_ratio: 1.2
  relative_flux: 0.91
  check_fwhm: false
  allowed: [good, usable]
- file: CCD Image 330.fit
  path: data/CCD Image 330.fit
  blob: 8a6d625f02e4283367df3e5b105601903e81bcec
  checksum: 943eaf9801c2fc9176235c6a829172b3
  seen: between the limits
  fwhm_px: 24.71
  axis_ratio: 1.19
  relative_flux: 0.85
  check_fwhm: false
- file: CCD Image 342.fit
  path: data/CCD Image 342.fit
  blob: 6af6b04f38c5d56f6099d52069bbbd9519bb5662
  checksum: 740dc308936b455a0e6c6a6bb5dad140
  seen: between the limits
  fwhm_px: 24.01
  axis_ratio: 1.28
  relative_flux: 0.84
  check_fwhm: false
- file: CCD Image 354.fit
  path: data/CCD Image 354.fit
  blob: 365855c8584004eafc8f02e74ed139423d3b3ad6
  checksum: 5581c9b35d5ad26eb064c76f4d58b0ab
  seen: between the limits
  fwhm_px: 24.72
  axis_ratio: 1.35
  relative_flux: 0.85
  check_fwhm: false
- file: CCD Image 366.fit
  path: data/CCD Image 366.fit
  blob: 2c7b3a60d1497b611c4a97de327cf4e157ea1c15
  checksum: ef3e0349f5119213162a179b1ee7dcad
  seen: between the limits
  fwhm_px: 27.04
  axis_ratio: 1.16
  relative_flux: 0.73
  check_fwhm: false
- file: CCD Image 378.fit
  path: data/CCD Image 378.fit
  blob: c5532dcfdcfc6d28d65b04de5fa6b923f0b85fb0
  checksum: c38e73dfe2dab19e3034729e2f958d5d
  seen: between the limits
  fwhm_px: 25.4
  axis_ratio: 1.13
  relative_flux: 0.78
  check_fwhm: false
- file: CCD Image 390.fit
  path: data/CCD Image 390.fit
  blob: 4f9b2be81a4eb9b7804bc3cc91da5179453f248f
  checksum: f3a983ba5808c0d604eb977fc6912da5
  seen: between the limits
  fwhm_px: 24.86
  axis_ratio: 1.14
  relative_flux: 0.74
  check_fwhm: false
- file: CCD Image 402.fit
  path: data/CCD Image 402.fit
  blob: 49d121417563c3eef4d42a5399cde6796fc7d6e4
  checksum: b63527bbb34b57ddfa3540a159a92a87
  seen: between the limits
  fwhm_px: 24.72
  axis_ratio: 1.29
  relative_flux: 0.72
  check_fwhm: false
- file: CCD Image 414.fit
  path: data/CCD Image 414.fit
  blob: 2fff40d92b76ae6310b9e13fc194bc6b002d73e5
  checksum: ce8afab019ff316bccc5e2f07ef8be32
  seen: between the limits
  fwhm_px: 23.67
  axis_ratio: 1.24
  relative_flux: 0.71
  check_fwhm: false
- file: CCD Image 426.fit
  path: data/CCD Image 426.fit
  blob: a2456287845501b705c1c4ec36eefe283b2327a7
  checksum: 7f40c52e5a9e03b35a2fd9b101480c59
  seen: 'reject: light is lost'
  fwhm_px: 24.86
  axis_ratio: 1.3
  relative_flux: 0.58
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 438.fit
  path: data/CCD Image 438.fit
  blob: 05a4e438249b6e3c17117870a6a88645052aed94
  checksum: 1e31191c87fe09a42f3a166127b13e48
  seen: 'reject: no stars, a glow in one corner'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars|lamp
- file: CCD Image 450.fit
  path: data/CCD Image 450.fit
  blob: f0c9cbbc2257966465c9c10a674a2462d6cf5f60
  checksum: 6036da3082f7002ed61e29f599896a2b
  seen: 'reject: no stars, a glow in one corner'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars|lamp
- file: CCD Image 462.fit
  path: data/CCD Image 462.fit
  blob: 802b4f1a03047349b18d27d298896c9cd06222ed
  checksum: 1dd1e18e5c685b43520d6c62d28fc663
  seen: 'reject: no stars, a glow in one corner'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars|lamp
- file: CCD Image 474.fit
  path: data/CCD Image 474.fit
  blob: 417729957dfc319015afa71879c506201dd4f6d4
  checksum: 42b65756cc7cd4163f4e7128b8b05096
  seen: 'reject: no stars, a glow in one corner'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars|lamp
- file: CCD Image 486.fit
  path: data/CCD Image 486.fit
  blob: fd0e3555b4624ab093b4257a4bae1fb725cf3257
  checksum: b2de37f984fdc943c9da7898bbb98c4a
  seen: 'reject: light is lost'
  fwhm_px: 26.55
  axis_ratio: 1.25
  relative_flux: 0.07
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 498.fit
  path: data/CCD Image 498.fit
  blob: aad10f002f0ef9ce675279666e0d802fad6e796d
  checksum: c0fbaf42770f725f056129241204417d
  seen: 'reject: no stars, a glow in one corner'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars|lamp
- file: CCD Image 510.fit
  path: data/CCD Image 510.fit
  blob: 4c30d77fc3d3c33967fc0fcc5e1700e03861cd36
  checksum: f0f70ee64f391be695f200ae535e0a8d
  seen: 'reject: light is lost'
  fwhm_px: 25.84
  axis_ratio: 1.16
  relative_flux: 0.23
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 522.fit
  path: data/CCD Image 522.fit
  blob: 8e14ebb3a7eaaa781df28c3debd5d17e90651a3b
  checksum: 90dbf1859398d290b30218fa14ed82a1
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 534.fit
  path: data/CCD Image 534.fit
  blob: fc82728938b221b5039f8a715684671151daa49d
  checksum: 6a419a758510984730970aebe38815bc
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 546.fit
  path: data/CCD Image 546.fit
  blob: 6dac50f54642555f8c3e873d1810fe88c3a4af20
  checksum: f8e581f24fe4b5b4fafb44d8eb6a89c2
  seen: between the limits
  fwhm_px: 23.85
  axis_ratio: 1.46
  relative_flux: 0.77
  check_fwhm: false
- file: CCD Image 558.fit
  path: data/CCD Image 558.fit
  blob: e2d51b1251c7ec28496abcb8f7746987fd3e7e31
  checksum: ae483c11c668ac5e8dae0bdc747e1ad3
  seen: 'reject: light is lost'
  fwhm_px: 24.61
  axis_ratio: 1.18
  relative_flux: 0.2
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 570.fit
  path: data/CCD Image 570.fit
  blob: f273b34a3847081fb9cb9bd17d6e2480341cdb4f
  checksum: 417b01bf4fc078d5c64829b8042a88de
  seen: between the limits
  fwhm_px: 25.71
  axis_ratio: 1.33
  relative_flux: 0.64
  check_fwhm: false
- file: CCD Image 582.fit
  path: data/CCD Image 582.fit
  blob: ab406d49479ba205f6c01a1d3ee36836baaf64da
  checksum: de52f8a4945506acbf0f613ae2bbb46e
  seen: between the limits
  fwhm_px: 24.81
  axis_ratio: 1.22
  relative_flux: 0.75
  check_fwhm: false
- file: CCD Image 594.fit
  path: data/CCD Image 594.fit
  blob: f28322b58ebb59bed51da896ddd37b334fbb5a99
  checksum: 62ce942e4df7755ee5368b0770d7ccda
  seen: between the limits
  fwhm_px: 23.69
  axis_ratio: 1.32
  relative_flux: 0.76
  check_fwhm: false
- file: CCD Image 606.fit
  path: data/CCD Image 606.fit
  blob: b79f2196a523c315bbfb73a2180c0bfc57dc9adb
  checksum: 6c3d0a8eae88c8ddefef91097ef5379e
  seen: between the limits
  fwhm_px: 25.85
  axis_ratio: 1.26
  relative_flux: 0.69
  check_fwhm: false
- file: CCD Image 618.fit
  path: data/CCD Image 618.fit
  blob: 99c0e566ada080b63aa0af2e4d64d66dca01ecaa
  checksum: e3626f69c00f576940f3bcb332b17816
  seen: 'reject: light is lost'
  fwhm_px: 26.69
  axis_ratio: 1.31
  relative_flux: 0.06
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 630.fit
  path: data/CCD Image 630.fit
  blob: 1f1bae56688a684026205ef8586420b146a7add3
  checksum: eea30ce4fd611d9a1bcbef9bc43daaa6
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 642.fit
  path: data/CCD Image 642.fit
  blob: 97c20c54194864c8244e7aa25afab512f0df18ff
  checksum: 7e513ca964f82163896c8bb1e03b95f3
  seen: 'reject: light is lost'
  fwhm_px: 25.1
  axis_ratio: 1.41
  relative_flux: 0.3
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 654.fit
  path: data/CCD Image 654.fit
  blob: d45e9fb5c05d75c0fd8d2447bccb225249505d11
  checksum: 71b4d4baf8c3f7c260ea9932a1999f9b
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 666.fit
  path: data/CCD Image 666.fit
  blob: 63ef1393c32a812d0d29034a24439c4dd8032900
  checksum: 8fcc09a79c1f2571d156d559d8789006
  seen: 'reject: light is lost'
  fwhm_px: 22.51
  axis_ratio: 1.21
  relative_flux: 0.08
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 678.fit
  path: data/CCD Image 678.fit
  blob: 6e12adaab19f56a6ccd7cd6e2e70eb065a05251d
  checksum: 264dc991f6f0f30c5d94e20ff68adf15
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 690.fit
  path: data/CCD Image 690.fit
  blob: 42c6772b0ba964448cfd1e771e2c11aca63ab773
  checksum: 1dc2fa2e303a3e15a3337f17dfcf6dea
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 702.fit
  path: data/CCD Image 702.fit
  blob: 6d6b427faac205aa0e816405f52ef3f03e8bd134
  checksum: c95f8b9404c660c73c5aa6fc1ba6114b
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 714.fit
  path: data/CCD Image 714.fit
  blob: 41058615d821d14f2caecb386180da00d8504a31
  checksum: 55ca62441b2ae3cb72d2f5d83bb7ef0a
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 726.fit
  path: data/CCD Image 726.fit
  blob: 576fc0f53b1185a23394bdadb708ebe2c9d95779
  checksum: 9a629bcded904e41eee5de0d098165c3
  seen: 'reject: light is lost'
  fwhm_px: 26.34
  axis_ratio: 1.33
  relative_flux: 0.1
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 738.fit
  path: data/CCD Image 738.fit
  blob: c02b2f8329d4100e76b222a6b253e521fdc8b7f0
  checksum: db248cc4148f086a2434eb19d9ba8a08
  seen: 'reject: light is lost'
  fwhm_px: 25.34
  axis_ratio: 1.41
  relative_flux: 0.52
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 750.fit
  path: data/CCD Image 750.fit
  blob: ec5b70a6bf6203bf9ccf0d8d434019a850fc493f
  checksum: b36eb53a0c18e22bbabd7b81c299c412
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 762.fit
  path: data/CCD Image 762.fit
  blob: e55b58a12a12625ead8540169acdebad5e0bc0ea
  checksum: fd43b0d565d13c0faa17e1fc0164a355
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 774.fit
  path: data/CCD Image 774.fit
  blob: 082f4347bcf28c598da3a9d7127a3ed40554fcb4
  checksum: 9dd07b662f0237aa185e9adc7866be52
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 786.fit
  path: data/CCD Image 786.fit
  blob: 515b34151ec3b8b152532b52d6991deaeab7afee
  checksum: 063e9515cc3fbe10b4c848587360a095
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 798.fit
  path: data/CCD Image 798.fit
  blob: 761b55fee6dbaa1185df9afe47df38f4655c228b
  checksum: d3e6d22f78fc70de019ba1387a0b047c
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 810.fit
  path: data/CCD Image 810.fit
  blob: 5ef7f8bdd3ebb0c0194e85fc876ecb77565a6b2b
  checksum: 33cb4e72f5d8705d58fc61d249166b16
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 822.fit
  path: data/CCD Image 822.fit
  blob: 5bd91d4d1a34ffd44ef5af973dde7a08566d512e
  checksum: 02be8b971c9630d84654d3a67f9eaf74
  seen: 'reject: light is lost'
  fwhm_px: 23.85
  axis_ratio: 1.3
  relative_flux: 0.2
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 834.fit
  path: data/CCD Image 834.fit
  blob: 490d940e3f446ab94116d22567dff17b7d7af043
  checksum: 240845c87736846fced76f2870327588
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 846.fit
  path: data/CCD Image 846.fit
  blob: c02911145aceccfdbdce5ca98646b2bc382f65fc
  checksum: 8ac71942aad560022ee619a133ed4143
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 858.fit
  path: data/CCD Image 858.fit
  blob: 0a5c01320ee18fdc6f86e63ec468383be6fa308d
  checksum: 9996ab49562e57dfa7e24835ac9e2874
  seen: 'reject: light is lost'
  fwhm_px: 22.88
  axis_ratio: 1.29
  relative_flux: 0.1
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 870.fit
  path: data/CCD Image 870.fit
  blob: 3683c322b25ed1c055a1b78c89ade27bad2211f1
  checksum: 7b85dcb7326242a0fe041022ec502d41
  seen: 'reject: light is lost'
  fwhm_px: 24.3
  axis_ratio: 1.35
  relative_flux: 0.18
  check_fwhm: false
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: CCD Image 882.fit
  path: data/CCD Image 882.fit
  blob: 31a4dc3f658240a1f4c416964deae357aef823f6
  checksum: 8f3d6242cfa80bc473079d5534b4b0ab
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
- file: CCD Image 894.fit
  path: data/CCD Image 894.fit
  blob: d536eb8158b5f84b2780cca252404becb0a42b32
  checksum: 38c7c265e19e4bb7191ef0b554cc7896
  seen: 'reject: the stars are gone or barely seen'
  allowed: [usable, bad, cannot_tell]
  must_lead_with: cloud_or_light|no_stars
