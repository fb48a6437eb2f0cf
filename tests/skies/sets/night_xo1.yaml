about: 'A transit of XO-1 in z, 60 s, after biases, darks and flats. Stars trail until 04:37. At 04:56 two fifths of the light
  go, by cloud or dome, and AIRMASS sticks at 13.37. Thick cloud ends the night. Extinction removed: 0.05 mag per airmass.'
instrument: ARCSAT 0.5 m
credit:
  repository: https://github.com/jbostock03/uw-astr480-arcsat
  commit: f1e90f441815831f25b65a040f6ae0843ad9df93
  licence: none stated
labels: model-labelled
median_fwhm_px: 3.57
max_alerts: 4
frames:
- file: Bias_BIN1_20250602_032138.fits
  path: data/20250601/Bias_BIN1_20250602_032138.fits
  blob: b379e3c214bf66ebae9336ea014bb442672315a1
  checksum: e7d8acd6c529677b9d74708a5e1e787c
  seen: 'calibration: bias'
- file: Bias_BIN1_20250602_032152.fits
  path: data/20250601/Bias_BIN1_20250602_032152.fits
  blob: 047321dd3733e8fb1562464bd025bf79d66a4281
  checksum: 09aebfb47731fa73327190fdcf8464b0
  seen: 'calibration: bias'
- file: Bias_BIN1_20250602_032205.fits
  path: data/20250601/Bias_BIN1_20250602_032205.fits
  blob: 2aae14c49844ba784dca32e098403c7eecea4696
  checksum: 7d080f125ece09c073ba1cd2700a6152
  seen: 'calibration: bias'
- file: Bias_BIN1_20250602_032217.fits
  path: data/20250601/Bias_BIN1_20250602_032217.fits
  blob: a4b74f8cdcb05bc5203f8f40373aefc072892c4b
  checksum: 1f80bc1f2e3adedbc5f9f3fd7bbe6cfc
  seen: 'calibration: bias'
- file: Bias_BIN1_20250602_032229.fits
  path: data/20250601/Bias_BIN1_20250602_032229.fits
  blob: 8cc35e0ea589240be417cd75cfb7d3601fb04ace
  checksum: d9919e2a5e7deed184f28e8245a4085e
  seen: 'calibration: bias'
- file: Dark_BIN1_20250602_032243.fits
  path: data/20250601/Dark_BIN1_20250602_032243.fits
  blob: 8c941ba5a762d6a0699b138da7c0bbaee6bf1cc4
  checksum: 72a83ccd739a68fd5933fc858389d36b
  seen: 'calibration: dark'
  pause_s: 15
- file: Dark_BIN1_20250602_032346.fits
  path: data/20250601/Dark_BIN1_20250602_032346.fits
  blob: 12b59e1dc26569b36d76ce4257ec0094ae3e62b2
  checksum: 870d6973dee74afdf7ef247987657afa
  seen: 'calibration: dark'
- file: Dark_BIN1_20250602_032450.fits
  path: data/20250601/Dark_BIN1_20250602_032450.fits
  blob: 94e998f3be7e5967d48fb63a6cd10f3ba63aeea3
  checksum: 9e4c5e903d584e179f84192cf0e683db
  seen: 'calibration: dark'
- file: Dark_BIN1_20250602_032553.fits
  path: data/20250601/Dark_BIN1_20250602_032553.fits
  blob: fc823f00a016536b9a8cb81a748376f1b45b0515
  checksum: 900c3445b6903811106876b1365541d4
  seen: 'calibration: dark'
- file: Dark_BIN1_20250602_032657.fits
  path: data/20250601/Dark_BIN1_20250602_032657.fits
  blob: 4af66c45c7d34d736742d6c5ef7e8fc8959b29fd
  checksum: fe71b0d5d3e42e7e87e0a6502b612cd0
  seen: 'calibration: dark'
- file: 43Bet_Com_z_20250602_033902.fits
  path: data/20250601/43Bet Com_z_20250602_033902.fits
  blob: 219e01414767722c3deabff9a5d77c942c93f42b
  checksum: 938b907293c43e5bff53fb6ae3ceb2d7
  seen: keep
  fwhm_px: 4.14
  axis_ratio: 1.07
  pause_s: 15
  allowed: [good, usable]
- file: domeflat_z_001.fits
  path: data/20250601/domeflat_z_001.fits
  blob: f819ad43e18e8b1f41b9d9506d5505460d00202a
  checksum: e55f5b61e317410e16a1af54cc205696
  seen: 'calibration: flat'
- file: domeflat_z_002.fits
  path: data/20250601/domeflat_z_002.fits
  blob: 098cfdce5b9e4adf253a4e3b9af04b74b8f70c8c
  checksum: 228142899efe956352ca2c3773871904
  seen: 'calibration: flat'
- file: domeflat_z_003.fits
  path: data/20250601/domeflat_z_003.fits
  blob: 5f52ee82da856694fadf2159c595d8dbc9e84d46
  checksum: 3cf65e8d2ebe2c4675606846eb86f12c
  seen: 'calibration: flat'
- file: domeflat_z_004.fits
  path: data/20250601/domeflat_z_004.fits
  blob: 77332842555f3bbd69abfa6e3b4f52397b2d7f0b
  checksum: 2e7a5ba29f57ac247ec978bfe4f1cb7d
  seen: 'calibration: flat'
- file: domeflat_z_005.fits
  path: data/20250601/domeflat_z_005.fits
  blob: 660ca164c3d6675986239187cfc23621fef79c48
  checksum: 4fad7524ef541d8a21122dc3e4606a58
  seen: 'calibration: flat'
- file: XO1-b_z_20250602_041008.fits
  path: data/20250601/XO1-b_z_20250602_041008.fits
  blob: 992415cec652a5c2c0c67d8489e4cf82b7a06e66
  checksum: 70bf02578908bb084c00d644272306e3
  seen: 'keep: among the best of the night'
  fwhm_px: 3.82
  axis_ratio: 1.04
  pause_s: 15
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: XO1-b_z_20250602_041125.fits
  path: data/20250601/XO1-b_z_20250602_041125.fits
  blob: 7fde0ba96af027212f7c84782c579ae284f7afb7
  checksum: 7078ab224c5ea984f1edda8a458cf92a
  seen: keep
  fwhm_px: 3.67
  axis_ratio: 1.18
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_041723.fits
  path: data/20250601/XO1-b_z_20250602_041723.fits
  blob: 502d3c47f7b54e6113feaf610c06a18739df29b5
  checksum: 121e92567c886dbfd04f5961309d23ed
  seen: free
  fwhm_px: 4.19
  axis_ratio: 1.36
  relative_flux: 0.99
- file: XO1-b_z_20250602_041833.fits
  path: data/20250601/XO1-b_z_20250602_041833.fits
  blob: dcc4b9f5f144957a710894f69a242b6678814f28
  checksum: 0f723b1ce93888bad93e5d8cc43b3562
  seen: keep
  fwhm_px: 3.96
  axis_ratio: 1.25
  relative_flux: 0.97
  allowed: [good, usable]
- file: XO1-b_z_20250602_041943.fits
  path: data/20250601/XO1-b_z_20250602_041943.fits
  blob: 1bb5a1b967117665c913b92dbc3365457791b106
  checksum: c9ba82eb43581c30b3c88e9493511b12
  seen: free
  fwhm_px: 4.24
  axis_ratio: 1.39
  relative_flux: 1.0
- file: XO1-b_z_20250602_042053.fits
  path: data/20250601/XO1-b_z_20250602_042053.fits
  blob: 3aa66f8b5da6e7096012acdb3775fe587ec096ba
  checksum: dd5367b2bd832028f53f8a8a2070c87a
  seen: keep
  fwhm_px: 4.09
  axis_ratio: 1.31
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_042203.fits
  path: data/20250601/XO1-b_z_20250602_042203.fits
  blob: a46f8a1a52707928f4c76bea66cdefcdeee6c299
  checksum: bf639cd8d1d68d7eb63175095d303817
  seen: free
  fwhm_px: 4.39
  axis_ratio: 1.45
  relative_flux: 0.97
- file: XO1-b_z_20250602_042313.fits
  path: data/20250601/XO1-b_z_20250602_042313.fits
  blob: af4082021be29eb06de77de9a3764411e4914133
  checksum: 56958be2bdbbfa400bca4847b1e62f95
  seen: free
  fwhm_px: 4.18
  axis_ratio: 1.54
  relative_flux: 1.01
- file: XO1-b_z_20250602_042423.fits
  path: data/20250601/XO1-b_z_20250602_042423.fits
  blob: 95fb727e8b16bc32c328c041a17d9c99c1c9aed4
  checksum: 2855bd592e5a6acc1f3c5fbb80065783
  seen: free
  fwhm_px: 4.25
  axis_ratio: 1.65
  relative_flux: 1.01
- file: XO1-b_z_20250602_042533.fits
  path: data/20250601/XO1-b_z_20250602_042533.fits
  blob: 04530f494c8e0100057034152025d0c5ce5bf01c
  checksum: 8917d8957cc911d9e76d5f9663b81a74
  seen: free
  fwhm_px: 4.29
  axis_ratio: 1.54
  relative_flux: 0.99
- file: XO1-b_z_20250602_042642.fits
  path: data/20250601/XO1-b_z_20250602_042642.fits
  blob: 0c90ed0e0763746eb133418fba7656e6c15113fa
  checksum: b1e095de73fcfdd3c285db41f76eed35
  seen: free
  fwhm_px: 4.12
  axis_ratio: 1.49
  relative_flux: 1.02
- file: XO1-b_z_20250602_042752.fits
  path: data/20250601/XO1-b_z_20250602_042752.fits
  blob: d07f921e21a1dcd0b55605c0dc2b99fbe14be920
  checksum: dfa567e34f30d82e0e4c044754a7af1b
  seen: free
  fwhm_px: 4.05
  axis_ratio: 1.54
  relative_flux: 1.01
- file: XO1-b_z_20250602_042903.fits
  path: data/20250601/XO1-b_z_20250602_042903.fits
  blob: b9cc859b778c29597520b585f5c1305e2313f8b0
  checksum: 8659166aa1d7e7d8fa6a8f845c5a1eaa
  seen: free
  fwhm_px: 4.05
  axis_ratio: 1.46
  relative_flux: 1.02
- file: XO1-b_z_20250602_043013.fits
  path: data/20250601/XO1-b_z_20250602_043013.fits
  blob: 69038aae8fd3cdbd1ab4d8b5e9ae6b6c185910de
  checksum: eeb07217c2e1611aaf5ff3921aa28b06
  seen: free
  fwhm_px: 4.07
  axis_ratio: 1.48
  relative_flux: 1.01
- file: XO1-b_z_20250602_043123.fits
  path: data/20250601/XO1-b_z_20250602_043123.fits
  blob: a6eee0d651daad151035888a19c880717a5c2dea
  checksum: ba382158df6d6625bb7279ac56f6cc0c
  seen: free
  fwhm_px: 4.11
  axis_ratio: 1.63
  relative_flux: 0.98
- file: XO1-b_z_20250602_043233.fits
  path: data/20250601/XO1-b_z_20250602_043233.fits
  blob: e17184339b265fa702b88bf846db3cce38790c03
  checksum: bc8d77d0ccf30c6b505704a7b3b07bf7
  seen: 'reject: trailed'
  fwhm_px: 4.12
  axis_ratio: 1.75
  relative_flux: 1.01
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: XO1-b_z_20250602_043344.fits
  path: data/20250601/XO1-b_z_20250602_043344.fits
  blob: 6bc5169b024670e89716ed2544d14b81d3f91a88
  checksum: 80c92b0d08df5b021e5e533eb8edca4f
  seen: keep
  fwhm_px: 4.64
  axis_ratio: 1.31
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_043454.fits
  path: data/20250601/XO1-b_z_20250602_043454.fits
  blob: 6ea798b6d0205ba966e498756b2de5e4e95721b8
  checksum: 8efa3d3b2704184630048a6cc40e00ee
  seen: free
  fwhm_px: 3.87
  axis_ratio: 1.64
  relative_flux: 0.97
- file: XO1-b_z_20250602_043603.fits
  path: data/20250601/XO1-b_z_20250602_043603.fits
  blob: dc491873b25adb7e516af331c78b3db2f763b98e
  checksum: 3a0adcbe8faa1660c20d022d65c2f778
  seen: free
  fwhm_px: 4.01
  axis_ratio: 1.6
  relative_flux: 1.0
- file: XO1-b_z_20250602_043713.fits
  path: data/20250601/XO1-b_z_20250602_043713.fits
  blob: b8cb1067c76534447b07fc12d6b451d1682aa7ab
  checksum: dfccc88884f5afc03af32646c2dfef3d
  seen: free
  fwhm_px: 4.11
  axis_ratio: 1.47
  relative_flux: 0.98
- file: XO1-b_z_20250602_044325.fits
  path: data/20250601/XO1-b_z_20250602_044325.fits
  blob: 2e5fd67274493f834651c7e9f1cb740185c9006d
  checksum: ac33b5b4de11cf2c68e99fa6a7c97546
  seen: keep
  fwhm_px: 3.53
  axis_ratio: 1.24
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_044440.fits
  path: data/20250601/XO1-b_z_20250602_044440.fits
  blob: d99a0e9f7060426bf24431ba86a1c4b332fc93ea
  checksum: 7fb8d164ba65c2d06fb4959545817925
  seen: keep
  fwhm_px: 3.5
  axis_ratio: 1.16
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_044550.fits
  path: data/20250601/XO1-b_z_20250602_044550.fits
  blob: 0c2523a635b17eae17ebd09d31eb3e49fb370cfc
  checksum: 8fbc79c962611e95fa5d0082847797a9
  seen: 'keep: among the best of the night'
  fwhm_px: 3.59
  axis_ratio: 1.15
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
- file: XO1-b_z_20250602_044659.fits
  path: data/20250601/XO1-b_z_20250602_044659.fits
  blob: 12d77bc0bcec52ea65a1adcb3257037ba736f306
  checksum: bfff1dd77007c212406bc645c9fd3ac4
  seen: 'keep: among the best of the night'
  fwhm_px: 3.45
  axis_ratio: 1.07
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_044810.fits
  path: data/20250601/XO1-b_z_20250602_044810.fits
  blob: 99cd1db172df4efca275e196546e8f6e227312de
  checksum: 926f29cdc833668928e300c48d2925ce
  seen: 'keep: among the best of the night'
  fwhm_px: 3.49
  axis_ratio: 1.12
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_044921.fits
  path: data/20250601/XO1-b_z_20250602_044921.fits
  blob: e11fd0733caba9653a49f20b1933f8fc3e6b9ea8
  checksum: 46a023e5cbeff96cdb4ea59e07196009
  seen: 'keep: among the best of the night'
  fwhm_px: 3.5
  axis_ratio: 1.11
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [action]
- file: XO1-b_z_20250602_045033.fits
  path: data/20250601/XO1-b_z_20250602_045033.fits
  blob: ecc43520c9911bf3cffc185a2b58265a9a2a34df
  checksum: b0303491616bf323238f7ad9b24702e2
  seen: 'keep: among the best of the night'
  fwhm_px: 3.71
  axis_ratio: 1.06
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_045143.fits
  path: data/20250601/XO1-b_z_20250602_045143.fits
  blob: b9610fb32a4c00a2dc181938e1c4188882b8138a
  checksum: 4e3de5c67385e4dd27a1dcbf389a3173
  seen: keep
  fwhm_px: 3.48
  axis_ratio: 1.25
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_045253.fits
  path: data/20250601/XO1-b_z_20250602_045253.fits
  blob: fe3c78a528dfb49d6135662d29c2676e31456a03
  checksum: 78be57e3f40e778cf12c62cceba165bf
  seen: 'keep: among the best of the night'
  fwhm_px: 3.45
  axis_ratio: 1.09
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_045404.fits
  path: data/20250601/XO1-b_z_20250602_045404.fits
  blob: 4832fdd771bd852b0c685c37bfd2056e7323d541
  checksum: 0221566106f9a6459b1aa5ef4defbef0
  seen: 'keep: among the best of the night'
  fwhm_px: 3.88
  axis_ratio: 1.08
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: XO1-b_z_20250602_045514.fits
  path: data/20250601/XO1-b_z_20250602_045514.fits
  blob: 91938c733022347ed7460ac9f22266ebb42b9cf8
  checksum: 1bbcc7f42dd5ca60503c9ad9e8b8f70b
  seen: keep; a satellite trail
  fwhm_px: 3.6
  axis_ratio: 1.18
  relative_flux: 1.05
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
  must_say: [streak]
- file: XO1-b_z_20250602_045623.fits
  path: data/20250601/XO1-b_z_20250602_045623.fits
  blob: f1c3d395ce8ff43aa33d6da7d15f11d834c0cd24
  checksum: 1ebe2e23830eb426e78dad0178afec03
  seen: 'reject: light is lost'
  fwhm_px: 3.51
  axis_ratio: 1.11
  relative_flux: 0.58
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_045733.fits
  path: data/20250601/XO1-b_z_20250602_045733.fits
  blob: a0074535e43f2d11d299d201c713011165630227
  checksum: 6fbe05cab8db5362303159514308cd99
  seen: 'reject: light is lost'
  fwhm_px: 3.32
  axis_ratio: 1.26
  relative_flux: 0.55
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_045843.fits
  path: data/20250601/XO1-b_z_20250602_045843.fits
  blob: 3ad51d75578b05df9f313a8b342c656858dea78d
  checksum: 75924445583dda3e5c35afb39396f990
  seen: 'reject: light is lost'
  fwhm_px: 3.22
  axis_ratio: 1.17
  relative_flux: 0.58
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_045953.fits
  path: data/20250601/XO1-b_z_20250602_045953.fits
  blob: 5d5ce30b9ad00d3dd9c964e9d1e0885692e4d467
  checksum: c5b91df6aab2313b0905d2f107b17973
  seen: 'reject: light is lost'
  fwhm_px: 3.17
  axis_ratio: 1.28
  relative_flux: 0.59
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_050102.fits
  path: data/20250601/XO1-b_z_20250602_050102.fits
  blob: af2a006f8b18ddfb63e9211ccb835f8d7611f363
  checksum: cbe175afe29fbfdb51b9c445ade3a7a0
  seen: 'reject: light is lost'
  fwhm_px: 3.11
  axis_ratio: 1.15
  relative_flux: 0.62
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_050212.fits
  path: data/20250601/XO1-b_z_20250602_050212.fits
  blob: 6dea434ef49a8df8dfeb8a3d64f316152913ab7e
  checksum: b0d9a98285dd8dba7557b368e7eff918
  seen: 'reject: light is lost'
  fwhm_px: 3.32
  axis_ratio: 1.19
  relative_flux: 0.64
  allowed: [usable, bad]
  must_lead_with: cloud_or_light|dome
- file: XO1-b_z_20250602_050323.fits
  path: data/20250601/XO1-b_z_20250602_050323.fits
  blob: 688dee543f01cb3ea653372bfd4065ad0ae32def
  checksum: 0e7711d112d2e5a67fd18566ffe77b33
  seen: free
  fwhm_px: 2.91
  axis_ratio: 1.11
  relative_flux: 0.67
- file: XO1-b_z_20250602_050433.fits
  path: data/20250601/XO1-b_z_20250602_050433.fits
  blob: 95ba049e12641f54dbcdb8ef19e715e81e65dc5b
  checksum: 5315bb9e468b3e4800f2fbb25b364845
  seen: free
  fwhm_px: 3.12
  axis_ratio: 1.08
  relative_flux: 0.7
- file: XO1-b_z_20250602_050543.fits
  path: data/20250601/XO1-b_z_20250602_050543.fits
  blob: 70becdb9400bb73670f5b69438066144bff4b94a
  checksum: 739f7ea7204e454b1b11e8ba6120537d
  seen: free
  fwhm_px: 3.18
  axis_ratio: 1.15
  relative_flux: 0.7
- file: XO1-b_z_20250602_050653.fits
  path: data/20250601/XO1-b_z_20250602_050653.fits
  blob: a42c3eb1182f3fb7d7f9c4aebe2612d831c91ae2
  checksum: fb68f79472644108a9cb84ad039943b3
  seen: free
  fwhm_px: 3.25
  axis_ratio: 1.05
  relative_flux: 0.73
- file: XO1-b_z_20250602_050803.fits
  path: data/20250601/XO1-b_z_20250602_050803.fits
  blob: 78930cec9c19f86cc17335bf8efe35a996abe8d8
  checksum: d762312ae126025efff5c678056e55bc
  seen: free
  fwhm_px: 3.33
  axis_ratio: 1.02
  relative_flux: 0.71
- file: XO1-b_z_20250602_050913.fits
  path: data/20250601/XO1-b_z_20250602_050913.fits
  blob: 49eff4987c2e0494598b536543ef1ed1542b389d
  checksum: dd6a300415a42803a8d0b81ef7e15150
  seen: free
  fwhm_px: 3.1
  axis_ratio: 1.07
  relative_flux: 0.74
- file: XO1-b_z_20250602_051023.fits
  path: data/20250601/XO1-b_z_20250602_051023.fits
  blob: 424197eabeb310d2eb51ca8dc221ef77131df4ad
  checksum: f5ead3e61682b88eda6076d5dd1683c1
  seen: free
  fwhm_px: 3.15
  axis_ratio: 1.06
  relative_flux: 0.75
- file: XO1-b_z_20250602_051134.fits
  path: data/20250601/XO1-b_z_20250602_051134.fits
  blob: 90edfde12fce74bd76acc4afb0c39eb689f520ed
  checksum: 97b9e43236d6bf6e2d3da971a9f50395
  seen: free
  fwhm_px: 3.15
  axis_ratio: 1.09
  relative_flux: 0.81
- file: XO1-b_z_20250602_051244.fits
  path: data/20250601/XO1-b_z_20250602_051244.fits
  blob: 64f6f8d2a1a60450eb2e58a2634a1fdd74e0abb9
  checksum: a5fc65ecf4a4c1b48a95a5943af8c190
  seen: free
  fwhm_px: 3.31
  axis_ratio: 1.1
  relative_flux: 0.85
- file: XO1-b_z_20250602_052140.fits
  path: data/20250601/XO1-b_z_20250602_052140.fits
  blob: f78bc88fb1d075683eb45e12a7894aad1ddabc59
  checksum: 0165b633b20ca8a8e62ac24ca7615369
  seen: 'keep: among the best of the night'
  fwhm_px: 3.25
  axis_ratio: 1.11
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
- file: XO1-b_z_20250602_052255.fits
  path: data/20250601/XO1-b_z_20250602_052255.fits
  blob: 53be19b0c0b7a3ff77468945c6772315ab301fa9
  checksum: ccd257b5cc380e0543af3ca487020ad9
  seen: keep
  fwhm_px: 3.4
  axis_ratio: 1.21
  relative_flux: 0.97
  allowed: [good, usable]
- file: XO1-b_z_20250602_052404.fits
  path: data/20250601/XO1-b_z_20250602_052404.fits
  blob: be3c222b53639b8fbe38425c5952337204e39007
  checksum: e006f718f93796b2e13b1065abb89561
  seen: keep
  fwhm_px: 3.24
  axis_ratio: 1.17
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: XO1-b_z_20250602_052513.fits
  path: data/20250601/XO1-b_z_20250602_052513.fits
  blob: b0c0b549f1be508f7a419a55871b86270af04a40
  checksum: f999f41af6ab68c9af232f09f0d36f19
  seen: keep
  fwhm_px: 3.19
  axis_ratio: 1.22
  relative_flux: 0.98
  allowed: [good, usable]
- file: XO1-b_z_20250602_052624.fits
  path: data/20250601/XO1-b_z_20250602_052624.fits
  blob: e45ffa29de360a4f07d3dee63e5e12644421551f
  checksum: eec38dec4dbce73bd9c65c7d2e95c144
  seen: keep
  fwhm_px: 3.35
  axis_ratio: 1.16
  relative_flux: 0.93
  allowed: [good, usable]
- file: XO1-b_z_20250602_052734.fits
  path: data/20250601/XO1-b_z_20250602_052734.fits
  blob: 1460291cc0f94d5069d6fe46a8f427bedb42bc14
  checksum: 85739f54ff9e1defe353d8c4dd86748c
  seen: keep
  fwhm_px: 3.47
  axis_ratio: 1.03
  relative_flux: 0.89
  allowed: [good, usable]
- file: XO1-b_z_20250602_052845.fits
  path: data/20250601/XO1-b_z_20250602_052845.fits
  blob: 7db4acd6bacbdb9e5add6018c8b749b2cfe11c04
  checksum: 57b9ed27e4cc79eb657f379903e2bfc0
  seen: keep
  fwhm_px: 3.58
  axis_ratio: 1.15
  relative_flux: 0.9
  allowed: [good, usable]
- file: XO1-b_z_20250602_052955.fits
  path: data/20250601/XO1-b_z_20250602_052955.fits
  blob: 1c9f0b8012c3c3f8c40d9e2c83c5de5aea9d7974
  checksum: a5c365faa9f49644e0b8fd1d30fa09ea
  seen: keep
  fwhm_px: 3.68
  axis_ratio: 1.03
  relative_flux: 0.92
  allowed: [good, usable]
- file: XO1-b_z_20250602_053105.fits
  path: data/20250601/XO1-b_z_20250602_053105.fits
  blob: e103daa7238008ae2190ab52f74a00cb4c75947e
  checksum: 791f8d82f980c3485df594b0ee97e5f7
  seen: keep
  fwhm_px: 3.44
  axis_ratio: 1.04
  relative_flux: 0.93
  allowed: [good, usable]
- file: XO1-b_z_20250602_053215.fits
  path: data/20250601/XO1-b_z_20250602_053215.fits
  blob: 4805b6d4303000545faf9e162006f6eee6f100ab
  checksum: 81103abd5a4e69528bc119519f035b00
  seen: keep
  fwhm_px: 3.49
  axis_ratio: 1.06
  relative_flux: 0.88
  allowed: [good, usable]
- file: XO1-b_z_20250602_053326.fits
  path: data/20250601/XO1-b_z_20250602_053326.fits
  blob: 99a5509117d3f41e4c31f5c736f005568dcc3772
  checksum: 2bb0e02445a23c70f32797a2d280104e
  seen: keep
  fwhm_px: 3.67
  axis_ratio: 1.28
  relative_flux: 0.91
  allowed: [good, usable]
- file: XO1-b_z_20250602_053435.fits
  path: data/20250601/XO1-b_z_20250602_053435.fits
  blob: c165f65369ce6ddf1fee066ff37e508dcffb2bf5
  checksum: 11021d8fb6e3c1a42f46930c9da1037c
  seen: keep
  fwhm_px: 3.67
  axis_ratio: 1.04
  relative_flux: 0.89
  allowed: [good, usable]
- file: XO1-b_z_20250602_053543.fits
  path: data/20250601/XO1-b_z_20250602_053543.fits
  blob: 15523dbbd88132a24b428dc89718cad21740d4fc
  checksum: b56d96bae7e3ff1ba29ad3aa369ddfe3
  seen: keep
  fwhm_px: 3.66
  axis_ratio: 1.02
  relative_flux: 0.91
  allowed: [good, usable]
- file: XO1-b_z_20250602_053652.fits
  path: data/20250601/XO1-b_z_20250602_053652.fits
  blob: c960fb7b91f7eb781f07852b325d1dd85dbbfcdc
  checksum: 5b902064ceb728b12456af625f2b7943
  seen: keep
  fwhm_px: 3.75
  axis_ratio: 1.06
  relative_flux: 0.86
  allowed: [good, usable]
- file: XO1-b_z_20250602_053800.fits
  path: data/20250601/XO1-b_z_20250602_053800.fits
  blob: 594327230a39536e027d996aea81923906f48dd7
  checksum: 85343c807a1fe6d38694dfd84798427b
  seen: keep
  fwhm_px: 3.61
  axis_ratio: 1.02
  relative_flux: 0.86
  allowed: [good, usable]
- file: XO1-b_z_20250602_053908.fits
  path: data/20250601/XO1-b_z_20250602_053908.fits
  blob: 7d271611ed530f61b247d006b29a69ce88cd39a5
  checksum: bbfedbe65b2e66a670f1d4fde8da1523
  seen: keep
  fwhm_px: 3.62
  axis_ratio: 1.03
  relative_flux: 0.86
  allowed: [good, usable]
- file: XO1-b_z_20250602_054017.fits
  path: data/20250601/XO1-b_z_20250602_054017.fits
  blob: e2fde8a891154633bd01a50fbe2b7cfc7e3916ca
  checksum: d2236b3660e87085c387e3b01b791b12
  seen: keep
  fwhm_px: 3.57
  axis_ratio: 1.09
  relative_flux: 0.89
  allowed: [good, usable]
- file: XO1-b_z_20250602_054125.fits
  path: data/20250601/XO1-b_z_20250602_054125.fits
  blob: ab79e4fbd406a3e53608b33a3c1fb895368fb3d9
  checksum: 0302c3dcdbbdeaff1104b235ca28f4b4
  seen: keep
  fwhm_px: 3.55
  axis_ratio: 1.03
  relative_flux: 0.9
  allowed: [good, usable]
- file: XO1-b_z_20250602_054233.fits
  path: data/20250601/XO1-b_z_20250602_054233.fits
  blob: 450e87d8dce4a922342ec0416377329acda45605
  checksum: dc16fdc7bfe487aef76f9b772b9986bb
  seen: keep
  fwhm_px: 3.45
  axis_ratio: 1.06
  relative_flux: 0.92
  allowed: [good, usable]
- file: XO1-b_z_20250602_054342.fits
  path: data/20250601/XO1-b_z_20250602_054342.fits
  blob: baf0766e41e18cc2fb5e366235f684ac1738ed16
  checksum: 1a9d8601bb835bd9f38ac6fe5ef030b7
  seen: keep
  fwhm_px: 3.45
  axis_ratio: 1.13
  relative_flux: 0.9
  allowed: [good, usable]
- file: XO1-b_z_20250602_054450.fits
  path: data/20250601/XO1-b_z_20250602_054450.fits
  blob: ec5f42fe9829c7271d3a32ebd16d654aba8c1d1b
  checksum: d83d3f12ad8cb973373d2bbb6601ec9f
  seen: free
  fwhm_px: 3.55
  axis_ratio: 1.07
  relative_flux: 0.85
- file: XO1-b_z_20250602_054558.fits
  path: data/20250601/XO1-b_z_20250602_054558.fits
  blob: 0a3871bda035ea4bbf8d5222e5b1f572ffbf1f14
  checksum: 2760766e9573b421df96fb9a6c6ba13a
  seen: free
  fwhm_px: 3.57
  axis_ratio: 1.09
  relative_flux: 0.77
- file: XO1-b_z_20250602_054707.fits
  path: data/20250601/XO1-b_z_20250602_054707.fits
  blob: a440f7b9b3f6700dec11407ee39cb5c8f0e4677c
  checksum: c17eb65dbda49916093b1addd3b0acde
  seen: free
  fwhm_px: 3.46
  axis_ratio: 1.07
  relative_flux: 0.8
- file: XO1-b_z_20250602_054815.fits
  path: data/20250601/XO1-b_z_20250602_054815.fits
  blob: 3f508aba7ec5e53b90e5d51fc3938d3bba2f2937
  checksum: 5a87e4ddcf5d9e75bf32f64e643a6881
  seen: keep
  fwhm_px: 3.49
  axis_ratio: 1.08
  relative_flux: 0.9
  allowed: [good, usable]
- file: XO1-b_z_20250602_054924.fits
  path: data/20250601/XO1-b_z_20250602_054924.fits
  blob: 5536df9c7cbf97a72c52c6246b8109bebc2a06bd
  checksum: feea9e27d0cf7887051c5d67cf5cf711
  seen: keep
  fwhm_px: 3.46
  axis_ratio: 1.04
  relative_flux: 0.94
  allowed: [good, usable]
- file: XO1-b_z_20250602_055032.fits
  path: data/20250601/XO1-b_z_20250602_055032.fits
  blob: 9f812ce4ee2f1fd6820e13d5532f874363e54d3c
  checksum: 6ab8062007418249ba7ac1544c805889
  seen: keep
  fwhm_px: 3.52
  axis_ratio: 1.14
  relative_flux: 0.92
  allowed: [good, usable]
- file: XO1-b_z_20250602_060016.fits
  path: data/20250601/XO1-b_z_20250602_060016.fits
  blob: 0bbe1d35e9eed4e588b604164b98920d37e1123c
  checksum: ed6b185cccdcc7969f00cc7f1fb684c8
  seen: free
  fwhm_px: 3.6
  axis_ratio: 1.31
  relative_flux: 0.69
- file: XO1-b_z_20250602_060130.fits
  path: data/20250601/XO1-b_z_20250602_060130.fits
  blob: fff7a76a33d974089a87f96da42bd61e240df7bc
  checksum: 57fd40d65c72f53f8ecd38aecc71222f
  seen: free
  fwhm_px: 3.64
  axis_ratio: 1.41
  relative_flux: 0.73
- file: XO1-b_z_20250602_060239.fits
  path: data/20250601/XO1-b_z_20250602_060239.fits
  blob: ea68573a837cdad7d9917ef19002c43a2e9b8e44
  checksum: e9ab90519c3f8eaf34dda4124a59c1de
  seen: 'reject: light is lost'
  fwhm_px: 3.49
  axis_ratio: 1.37
  relative_flux: 0.58
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: XO1-b_z_20250602_060347.fits
  path: data/20250601/XO1-b_z_20250602_060347.fits
  blob: bce63029072700aeb4ad1ee8ddebda073b147432
  checksum: f611ec02387b42d3abb461d65ed82e47
  seen: 'reject: light is lost'
  fwhm_px: 3.61
  axis_ratio: 1.34
  relative_flux: 0.39
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: XO1-b_z_20250602_060456.fits
  path: data/20250601/XO1-b_z_20250602_060456.fits
  blob: 2b0b0fa475d47bd81ffebce720e16fad5280d621
  checksum: a24e89dd67854795c019da94cecdef87
  seen: 'reject: light is lost'
  fwhm_px: 3.48
  axis_ratio: 1.42
  relative_flux: 0.46
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: XO1-b_z_20250602_060605.fits
  path: data/20250601/XO1-b_z_20250602_060605.fits
  blob: 3ed379bff0b63a72a1c8cfd60242f64c60c679b6
  checksum: 3c7f682bb771e999a9fb9b5572595f5c
  seen: 'reject: light is lost'
  fwhm_px: 3.58
  axis_ratio: 1.41
  relative_flux: 0.26
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: XO1-b_z_20250602_060714.fits
  path: data/20250601/XO1-b_z_20250602_060714.fits
  blob: 16cf923f666bec5ed9c903cce4373ba417c8aed5
  checksum: 45761531633a8f30589453e2699d1cc6
  seen: 'reject: light is lost'
  fwhm_px: 3.8
  axis_ratio: 1.34
  relative_flux: 0.21
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: XO1-b_z_20250602_060822.fits
  path: data/20250601/XO1-b_z_20250602_060822.fits
  blob: 4328426e4eccaa524920f0981d6848c49fed9993
  checksum: bbe3b5c521ada6d714ad17d12bb29df9
  seen: 'reject: light is lost'
  fwhm_px: 3.73
  axis_ratio: 1.36
  relative_flux: 0.2
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
