about: M13 with a wisp of cloud, then NGC 7331 with a drifting mount and haze; darks and biases afterwards, flats three days later. The type key is IMAGTYP, and DATE-OBS
  has a blank and a 12-hour clock. The pixel scale is unknown.
instrument: small telescope, Orion G3
credit: {repository: 'https://github.com/Ellon-M/astroluminance', commit: 8566b28fee908ea79135e0f09d1a3841e9c26e7e, licence: not checked}
labels: model-labelled
max_alerts: 2
frames:
- file: 9_17_21_M131L20.fit
  path: M13/9_17_21_M131L20.fit
  blob: 8193cc7c970f3264842c959b84d6d0f3de779f79
  checksum: ff13426551c28ffa985e89a21838ec2e
  seen: keep
  fwhm_px: 2.27
  axis_ratio: 1.06
  relative_flux: 0.95
  allowed: [good, usable]
  must_not_say: [action]
- file: 9_17_21_M132L20.fit
  path: M13/9_17_21_M132L20.fit
  blob: 009ae07e57e70c82b86d564c919788adb3655728
  checksum: 2eb9274a54d32ae6261cacc3da3b1098
  seen: keep
  fwhm_px: 2.65
  axis_ratio: 1.31
  relative_flux: 0.89
  allowed: [good, usable]
- {file: 9_17_21_M133L20.fit, path: M13/9_17_21_M133L20.fit, blob: 0f86077dfa03cd8e2578125cb313b8d66e11532f, checksum: 98dec57135a6c711532788b1f77caf78, seen: free,
  fwhm_px: 2.37, axis_ratio: 1.11, relative_flux: 0.83}
- {file: 9_17_21_M134L20.fit, path: M13/9_17_21_M134L20.fit, blob: dcde008d02013abd3ed90b3363d44bc52d853dc6, checksum: dd5ce34cb2048fae73b1b4309b8ef0d1, seen: free,
  fwhm_px: 2.37, axis_ratio: 1.27, relative_flux: 0.81}
- file: 9_17_21_M135L20.fit
  path: M13/9_17_21_M135L20.fit
  blob: 67888c46a60d3a55f386512a635ae003dd3722e8
  checksum: 73c941854179b16f0aa166aada5cc935
  seen: keep
  fwhm_px: 2.5
  axis_ratio: 1.27
  relative_flux: 0.88
  allowed: [good, usable]
- file: 9_17_21_M136L20.fit
  path: M13/9_17_21_M136L20.fit
  blob: 3bc4a75122815cd815298021589db5afc7b5f9bd
  checksum: 4a29bd9ec4619453eabc602c9aba7c0a
  seen: keep
  fwhm_px: 2.16
  axis_ratio: 1.06
  relative_flux: 0.95
  allowed: [good, usable]
- file: 9_17_21_M137L20.fit
  path: M13/9_17_21_M137L20.fit
  blob: a5323e9c58b1f0df151936d4855b8aec7e44f04a
  checksum: b6126ee3b84e16de03c4b4acf427b259
  seen: keep
  fwhm_px: 2.52
  axis_ratio: 1.31
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M138L20.fit
  path: M13/9_17_21_M138L20.fit
  blob: 8210d1f4b961b749e01b84dcba596bd652b38682
  checksum: 87b6489930c8de05adfa2841bf4d3808
  seen: keep
  fwhm_px: 2.07
  axis_ratio: 1.1
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M139L20.fit
  path: M13/9_17_21_M139L20.fit
  blob: 6251ed79d4430ae94b1e2ac3472e730e06950bb0
  checksum: 7e8e576c04931df9b85d49ded5a3ee20
  seen: keep
  fwhm_px: 2.45
  axis_ratio: 1.3
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1310L20.fit
  path: M13/9_17_21_M1310L20.fit
  blob: 4fcd2a89f55866510740f603d6b06be07c9091c5
  checksum: 1f81f9f48e858ef3a85234479f632500
  seen: keep
  fwhm_px: 2.15
  axis_ratio: 1.09
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1311L20.fit
  path: M13/9_17_21_M1311L20.fit
  blob: 8cbd607bc127c3d848208648ec4f8929dd374e43
  checksum: bf8a4b25829ba9a19cacd376e3ce7abd
  seen: keep
  fwhm_px: 2.27
  axis_ratio: 1.29
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1312L20.fit
  path: M13/9_17_21_M1312L20.fit
  blob: af4426d3b7232e82cc91324eca59bee4739f235e
  checksum: c4862ceb4b04705da4737077d260c713
  seen: keep
  fwhm_px: 2.41
  axis_ratio: 1.29
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1313L20.fit
  path: M13/9_17_21_M1313L20.fit
  blob: 6876c857f4a127eadb94650e4ab5c15efc3006ae
  checksum: 95ea095f5b954d9d6e7d27580035380d
  seen: keep
  fwhm_px: 2.26
  axis_ratio: 1.21
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1314L20.fit
  path: M13/9_17_21_M1314L20.fit
  blob: 4761281191859bc6839f20ccd8181961103dbf17
  checksum: 62ff888ba3af66c3b326a171e601b4a6
  seen: keep
  fwhm_px: 2.1
  axis_ratio: 1.08
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1315L20.fit
  path: M13/9_17_21_M1315L20.fit
  blob: 8c65d1605249c2b001d463f90c5cc674b7943835
  checksum: fa53e77f9e4139a3e381f483dfadbadc
  seen: keep
  fwhm_px: 2.28
  axis_ratio: 1.1
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1316L20.fit
  path: M13/9_17_21_M1316L20.fit
  blob: 532132a2593f1be3d49bd53a9cf3da91347698e0
  checksum: 2a86491b169e420db1f3e6592e52c9a5
  seen: keep
  fwhm_px: 2.22
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1317L20.fit
  path: M13/9_17_21_M1317L20.fit
  blob: f506c897f290e6f4e94c74bc8ea05ab58d6349bb
  checksum: e5812576372cc49161493bf194aeffd5
  seen: keep
  fwhm_px: 2.28
  axis_ratio: 1.11
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1318L20.fit
  path: M13/9_17_21_M1318L20.fit
  blob: 569cadccff74721af201cc94a33b41c74a21ee58
  checksum: 67dd078a763616989d73d9b36ae5980f
  seen: keep
  fwhm_px: 2.36
  axis_ratio: 1.22
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1319L20.fit
  path: M13/9_17_21_M1319L20.fit
  blob: e915a7ad8e0d33292bf066aacb5ebb87f9579946
  checksum: 19279221ebb0a6b9a04be7546a703b15
  seen: keep
  fwhm_px: 2.38
  axis_ratio: 1.21
  relative_flux: 0.98
  allowed: [good, usable]
- file: 9_17_21_M1320L20.fit
  path: M13/9_17_21_M1320L20.fit
  blob: a8bdd862d2e3ddc95a96c96ec82eaad481ca0cdc
  checksum: 1c85aa97e51577c8858cf90566f99510
  seen: keep
  fwhm_px: 2.43
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1321L20.fit
  path: M13/9_17_21_M1321L20.fit
  blob: b179b13df72d61efd9ac5b4926a9f4d2bdee3cfc
  checksum: 19510b35438be0ff2fdd4abf2f681942
  seen: keep
  fwhm_px: 2.33
  axis_ratio: 1.16
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1322L20.fit
  path: M13/9_17_21_M1322L20.fit
  blob: 02a148ebdb506d1bb1310154d0f1c72266234dff
  checksum: 63e4c0f1d41a8e707013253707cce849
  seen: keep
  fwhm_px: 2.16
  axis_ratio: 1.06
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1323L20.fit
  path: M13/9_17_21_M1323L20.fit
  blob: 636744dfdbb0661cf1a1bf924cc06cf2c5e0d959
  checksum: d052cf3da624a345d855c9fe689d7936
  seen: keep
  fwhm_px: 2.3
  axis_ratio: 1.2
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1324L20.fit
  path: M13/9_17_21_M1324L20.fit
  blob: 865bd592bfae428a6cfe74cf6eaadfccf3620013
  checksum: 43948bac2968c7bc2546eba5d4838bf3
  seen: keep
  fwhm_px: 2.14
  axis_ratio: 1.07
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1325L20.fit
  path: M13/9_17_21_M1325L20.fit
  blob: caba841ef01c5427d08494df4abe3dfd9f1b4d95
  checksum: 414f66022cf1408d805c9739c595ab21
  seen: keep
  fwhm_px: 2.3
  axis_ratio: 1.17
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1326L20.fit
  path: M13/9_17_21_M1326L20.fit
  blob: 0de7318d2bc948c4646550a1f7b7d20393840231
  checksum: fd1166911eaf6a7e168e0d1ee46c3d70
  seen: keep
  fwhm_px: 2.46
  axis_ratio: 1.25
  relative_flux: 0.98
  allowed: [good, usable]
- file: 9_17_21_M1327L20.fit
  path: M13/9_17_21_M1327L20.fit
  blob: e711e72d071be23488099d8b085c35b26abc83b3
  checksum: 51658793c97eade05c08ce034997d896
  seen: keep
  fwhm_px: 2.2
  axis_ratio: 1.07
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1328L20.fit
  path: M13/9_17_21_M1328L20.fit
  blob: 7d145bfa37d7b9c3e95157d8ba56f73fc62d3f2f
  checksum: 92090e17d3caa16b4c307fc4ee53153f
  seen: keep
  fwhm_px: 2.24
  axis_ratio: 1.18
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 9_17_21_M1329L20.fit
  path: M13/9_17_21_M1329L20.fit
  blob: d6e2fed5b502e6f2e6a8db02afd096c6092c53d8
  checksum: 4e0a9d62c3701c30b3ab087abd555d32
  seen: keep
  fwhm_px: 2.17
  axis_ratio: 1.13
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 9_17_21_M1330L20.fit
  path: M13/9_17_21_M1330L20.fit
  blob: 3a29b405a51f3a36511e1bdbd3ed8b5f4d7c8e68
  checksum: 116751183b7bef6e8db664c88a6ee80d
  seen: keep
  fwhm_px: 2.45
  axis_ratio: 1.26
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- {file: 9_17_21_NGC73331L30.fit, path: NGC7333/9_17_21_NGC73331L30.fit, blob: 80d1300fd4df85f8ff38f559f8aca317f1ef8c72, checksum: cfce642414619cc839400e30bb779993,
  seen: free, fwhm_px: 2.96, axis_ratio: 1.55, relative_flux: 1.0}
- {file: 9_17_21_NGC73331L60.fit, path: NGC7333/9_17_21_NGC73331L60.fit, blob: 159117eb1f11b50997e236f5793c8ed6b380d8e7, checksum: 2c4c394aaa521e4339f93f0a86c0dfb0,
  seen: free, fwhm_px: 3.04, axis_ratio: 1.62, relative_flux: 0.98}
- {file: 9_17_21_NGC73332L60.fit, path: NGC7333/9_17_21_NGC73332L60.fit, blob: 8f51acf7e5d2c1f8a8ab3a0830d2332224e8a881, checksum: 3d373006ad508957764210551726b0d8,
  seen: free, fwhm_px: 3.0, axis_ratio: 1.64, relative_flux: 0.88}
- {file: 9_17_21_NGC73311L60.fit, path: NGC7333/9_17_21_NGC73311L60.fit, blob: 28acbecebb2167fc0bd449386736e5928b6b34ef, checksum: 63351a5f46046f40b14493766f6f244a,
  seen: free, fwhm_px: 3.04, axis_ratio: 1.34, relative_flux: 0.84}
- file: 9_17_21_NGC73312L60.fit
  path: NGC7333/9_17_21_NGC73312L60.fit
  blob: 83d2dfea66ebb38d23a719b7d5051b43e32ade64
  checksum: 8efba5429d0f1aead1f2e0483075a68d
  seen: keep
  fwhm_px: 2.6
  axis_ratio: 1.17
  relative_flux: 0.96
  allowed: [good, usable]
  must_not_say: [action]
- {file: 9_17_21_NGC73313L60.fit, path: NGC7333/9_17_21_NGC73313L60.fit, blob: 9aceaab20b17c65e92d2c873f0401e834667a26c, checksum: 0225d15ca87e028eb5c773b8f8f9ac8c,
  seen: free, fwhm_px: 2.87, axis_ratio: 1.33, relative_flux: 0.84}
- file: 9_17_21_2deg1D20.fit
  path: Darks/9_17_21_2deg1D20.fit
  blob: 0078f0e803323c8f6b293bc81900129873a7c2e7
  checksum: b126e9afbe43162cdb9f994839eb738c
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg2D20.fit
  path: Darks/9_17_21_2deg2D20.fit
  blob: 65a9a3cc660e95a8a670327cda950cfae0bfcd26
  checksum: c1c738e3d06bd97fde304c8da9a2a909
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg3D20.fit
  path: Darks/9_17_21_2deg3D20.fit
  blob: d3eb448642eaf6775eb163330361f3c968f828d5
  checksum: 6cfb167df97e896afa32fbb3606c236b
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg4D20.fit
  path: Darks/9_17_21_2deg4D20.fit
  blob: 1c7e029b0213517caf7a5d66c1fdd1c49fea6d1c
  checksum: 6bf2add01fcd1dae7437bf1193d2d5af
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg5D20.fit
  path: Darks/9_17_21_2deg5D20.fit
  blob: 8c5e43b1eb9eee98fc8b1d3d47b381f2ce8f327d
  checksum: fb7a689d6652b5db6b5908a3a8c15dac
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg6D20.fit
  path: Darks/9_17_21_2deg6D20.fit
  blob: 0ef57a3c1e784e8f82d76d576939c5e375a21fa1
  checksum: 8fafe7eda42b14287c2ac24262cce55e
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: 9_17_21_2deg1B.fit
  path: Bias/9_17_21_2deg1B.fit
  blob: 907bb96652f85b298654df91428b2cae96bcc6d4
  checksum: 329e7a1745c377d73876771d12962cbc
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg2B.fit
  path: Bias/9_17_21_2deg2B.fit
  blob: b3fe5acfab038e24f187909981111185c174338e
  checksum: 4854a48aae214c76c29ef0330adca2e0
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg3B.fit
  path: Bias/9_17_21_2deg3B.fit
  blob: 97534e674321b66fbdc0b9e6a3bfcecc9a880609
  checksum: 31543b70ee303824c581ef1a74f3da3a
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg4B.fit
  path: Bias/9_17_21_2deg4B.fit
  blob: efb59c43b204f9e0a7091eec4671cb9f0b95b340
  checksum: e45e4fa8d93c2ca5c2aec4fb0a5508ff
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg5B.fit
  path: Bias/9_17_21_2deg5B.fit
  blob: 7563d7b6fe0fe5baf4bc65d82b911ee11f98ad54
  checksum: 3a7f663d9f016039de50d6d06b77a6e3
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2deg6B.fit
  path: Bias/9_17_21_2deg6B.fit
  blob: df42da29130f1176e0b1bccc39bcbb5367246599
  checksum: e29fcd68ec51344cfa94c724d7381f28
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: 9_17_21_1F.fit
  path: Flats/9_17_21_1F.fit
  blob: 278a3717d97140159374aee20e8993a510a62c9f
  checksum: ee0eb7ccf22b8d1f1e99aed1dc8617e3
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_2F.fit
  path: Flats/9_17_21_2F.fit
  blob: 08fb2c02a60a69ec7ccbd9ba7e93ca78e7124852
  checksum: 1352576b84f05a3831b4aeea99881052
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_3F.fit
  path: Flats/9_17_21_3F.fit
  blob: 3cdd3ca12cacc292a6b821c089ec63013c06ff17
  checksum: cb261ab970c23053a8a098234d0667c3
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_4F.fit
  path: Flats/9_17_21_4F.fit
  blob: 4d308a4964bbdf33ea1c60da765541934c6fe3d6
  checksum: 5bf0887b6bd59dd63786083d069765ab
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_5F.fit
  path: Flats/9_17_21_5F.fit
  blob: 6b6013c0f9aa7e3ab37439bb7660f5236ff6eb20
  checksum: 0a09e174acb3ae4dea0f50e876671c50
  seen: an ordinary calibration
  allowed: [good, usable]
- file: 9_17_21_6F.fit
  path: Flats/9_17_21_6F.fit
  blob: e2b9e2d23b3571db8f7da88878497d66b2a9d7db
  checksum: ac21c5326bc4e30b4762d66c206b437d
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
