about: A whole transit of TRES-3 at full moon. It begins in thick cloud, and is clear for only 17 frames near its end. Fluxes
  are relative to those frames, also for earlier ones. The two darks, which are from a sister telescope, are left out.
instrument: MicroObservatory 0.15 m (Cecilia), unguided
credit:
  repository: https://github.com/kailashchanel/treehacks-2025-backend
  commit: 7b8687fcc59a68e139385c5ed4c790e3a48aa3ac
  licence: not checked
labels: model-labelled
median_fwhm_px: 2.1
max_alerts: 4
frames:
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720061936.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720061936.FITS.gz
  blob: 30e26df37b4aedef5133bc37cb0ffb386c97cc5f
  checksum: 8e34c83d5f30935c095f48c16999e65c
  seen: between the limits
  fwhm_px: 1.84
  axis_ratio: 1.13
  check_fwhm: false
  relative_flux: 0.65
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062114.FITS.gz
  blob: fecf65a560b5f6eb4f961740e8d6f00aeea432fd
  checksum: d6924578098d7896bc244995d0fe960f
  seen: reject
  fwhm_px: 1.72
  axis_ratio: 1.16
  check_fwhm: false
  relative_flux: 0.29
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062412.FITS.gz
  blob: 47435931bb46d4580df3c85bd2adab410b79cc48
  checksum: e6a23ba3e76ed837fa5f2ff96d79ad7e
  seen: reject
  fwhm_px: 1.67
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.1
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062712.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062712.FITS.gz
  blob: 60ffd78d78930769b58614c36451282042dc8441
  checksum: d555cfe0720269e48e4d5bfb5e8ab949
  seen: reject
  fwhm_px: 1.82
  axis_ratio: 1.35
  check_fwhm: false
  relative_flux: 0.22
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063012.FITS.gz
  blob: 3af7552727d83565e913278f2d5d5e1832882b62
  checksum: a70ea8aacf28f4f9f89a2281bff1242d
  seen: reject
  fwhm_px: 1.64
  axis_ratio: 1.1
  check_fwhm: false
  relative_flux: 0.13
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063312.FITS.gz
  blob: 6d4bf6c5c91560fab207c8b597eace0924a25741
  checksum: 87fb95a24d138050537192c493616596
  seen: reject
  fwhm_px: 2.38
  axis_ratio: 1.73
  check_fwhm: false
  relative_flux: 0.69
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063612.FITS.gz
  blob: 800b42e4ff65084c537c1bd9fdd2c2409a970d46
  checksum: dc326b4ca1f72d673e55c93c7e3a62bc
  seen: reject
  fwhm_px: 1.82
  axis_ratio: 1.11
  check_fwhm: false
  relative_flux: 0.58
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063912.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063912.FITS.gz
  blob: b3cf26c9424b583aafa1737939f656b6ac17aa08
  checksum: 841923718deb5de2d24db2049ddf9827
  seen: reject
  fwhm_px: 1.79
  axis_ratio: 1.07
  check_fwhm: false
  relative_flux: 0.49
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064212.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064212.FITS.gz
  blob: ff99ed3fd1414e4afb462de6c78e98233d9b0caf
  checksum: 046ac4fcc88463732b4ac89937d16fa0
  seen: between the limits
  fwhm_px: 2.26
  axis_ratio: 1.67
  check_fwhm: false
  relative_flux: 0.69
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064512.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064512.FITS.gz
  blob: e20a03f883021fc18a552cf90d1f8e325d8aa638
  checksum: e01a0102c59f4c9c7149f3b9534d2ab4
  seen: between the limits
  fwhm_px: 1.76
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 0.65
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064812.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064812.FITS.gz
  blob: a9c576b64a88d19aa19dd6eac2e687e6eba37076
  checksum: f8440479e111c9996e57449394eaef62
  seen: reject
  fwhm_px: 2.43
  axis_ratio: 2.08
  check_fwhm: false
  relative_flux: 0.71
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065112.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065112.FITS.gz
  blob: 804b7a3cdd8f3cc02c8ca0e9ca05df51c330b44c
  checksum: 6f6289d3df387e0f5b772d459be39f99
  seen: reject
  fwhm_px: 2.02
  axis_ratio: 1.43
  check_fwhm: false
  relative_flux: 0.38
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065412.FITS.gz
  blob: d8be4ee5f8446093f367713e6090f09a3cae41a3
  checksum: 81da35a1cbe79ac3b213f2a29f3ad612
  seen: reject
  fwhm_px: 1.9
  axis_ratio: 1.11
  check_fwhm: false
  relative_flux: 0.45
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065712.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065712.FITS.gz
  blob: b4a04e502dd69c318e379ea6fc3a80418783fe85
  checksum: eb4798cd9adacb079b475ca01ba1bb90
  seen: reject
  fwhm_px: 1.96
  axis_ratio: 1.22
  check_fwhm: false
  relative_flux: 0.14
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070012.FITS.gz
  blob: 8e3dbdb2e1cd7a640666d9bf0178a8abcaca8aff
  checksum: f6af1487b044fc0d0cdd89f1f983bcb9
  seen: reject
  fwhm_px: 2.01
  axis_ratio: 1.39
  check_fwhm: false
  relative_flux: 0.35
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070312.FITS.gz
  blob: d1442a8707056ebf00ed52b6fc4fdd3768dcad1c
  checksum: e5eefc2a94e3e8eb62ed40679898caef
  seen: reject
  fwhm_px: 2.0
  axis_ratio: 1.35
  check_fwhm: false
  relative_flux: 0.56
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070612.FITS.gz
  blob: 1bf87d41faba10dca0c1d4d375dcf941493fd9ec
  checksum: 6a55eef5e79a08578ef1fd5de704b342
  seen: reject
  fwhm_px: 2.43
  axis_ratio: 2.11
  check_fwhm: false
  relative_flux: 0.42
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070912.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070912.FITS.gz
  blob: c97fd89ad495f26de1ef53a7a30defcca4ebbce2
  checksum: c6999e35aa46b4bdd15433d1894b4f32
  seen: moonlit cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071212.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071212.FITS.gz
  blob: 98440135c3125b2c580faa21fb16bff8a4210966
  checksum: af449cafab935b34186655b61f2e3201
  seen: moonlit cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071512.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071512.FITS.gz
  blob: 19402ae01cba01b9b533795862065c4832af346f
  checksum: ac4a1c023da4b2516564cb7b11a84499
  seen: moonlit cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071812.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071812.FITS.gz
  blob: 93e4a2df03d978689edb6d849962ebccca0affab
  checksum: a8a39e43477f4a757cbb6331400aaaae
  seen: reject
  fwhm_px: 1.68
  axis_ratio: 1.18
  check_fwhm: false
  relative_flux: 0.06
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072112.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072112.FITS.gz
  blob: 3c8099328b98a970dfa99675e6febee0407bc2b1
  checksum: 33f20bb77bc2e12794aeecc67dc4e136
  seen: reject
  fwhm_px: 2.4
  axis_ratio: 1.78
  check_fwhm: false
  relative_flux: 0.14
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072412.FITS.gz
  blob: 9c90ea39a5323e20165968fdcadcc0ab1e2fb135
  checksum: 4eae53824bc6b2a7b0f142509e7440e1
  seen: reject
  fwhm_px: 2.05
  axis_ratio: 1.05
  check_fwhm: false
  relative_flux: 0.16
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072713.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072713.FITS.gz
  blob: 309b11710d12e7b47a0921709b2fa63b921f050e
  checksum: d039ce320182632ccd3b52d7e099e097
  seen: reject
  fwhm_px: 1.87
  axis_ratio: 1.05
  check_fwhm: false
  relative_flux: 0.18
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073012.FITS.gz
  blob: dc472c3a0c39a200a9fd04192df0a0174acd0ee3
  checksum: e6d3fa00d6045788e00626a5be5d7980
  seen: reject
  fwhm_px: 2.38
  axis_ratio: 1.47
  check_fwhm: false
  relative_flux: 0.15
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073312.FITS.gz
  blob: 58b06ad8144a970faeffcd47a154d3faef1426e2
  checksum: f66a8e7c39b0bec5abb617b75bb5a526
  seen: reject
  fwhm_px: 2.15
  axis_ratio: 1.35
  check_fwhm: false
  relative_flux: 0.16
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073612.FITS.gz
  blob: 741ca929f4f73aa14c74f1087fed76b5bf02163c
  checksum: f6c7a61d2386b91c8f0a7762e0b509b2
  seen: reject
  fwhm_px: 2.72
  axis_ratio: 1.9
  check_fwhm: false
  relative_flux: 0.18
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073912.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073912.FITS.gz
  blob: eb48cf7dd83e848754c39285f18bf202299e7f7c
  checksum: 4e95ee5dee56ece7920a72a911f9a081
  seen: reject
  fwhm_px: 2.09
  axis_ratio: 1.28
  check_fwhm: false
  relative_flux: 0.23
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074212.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074212.FITS.gz
  blob: e75a08773c3304dd85fc3132f906d5b5b4ff8f48
  checksum: 2a3634d17edd19a2685ccb13d62ead6b
  seen: reject
  fwhm_px: 1.89
  axis_ratio: 1.06
  check_fwhm: false
  relative_flux: 0.13
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074512.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074512.FITS.gz
  blob: f213d99972222be8d04b5a206514de2f8ac6a7b8
  checksum: 7c9efdeb4dc246b323a0f2b781d99320
  seen: reject
  fwhm_px: 2.33
  axis_ratio: 1.53
  check_fwhm: false
  relative_flux: 0.18
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074812.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074812.FITS.gz
  blob: 767b335b47fe4bbd8a5daeb0d5496bce19f01890
  checksum: 2a5610246f59d7e7fb75a443f513997e
  seen: reject
  fwhm_px: 2.29
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.22
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075112.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075112.FITS.gz
  blob: 55be91f6dfe6f4087ef627d15af0b2c7ecdcd6bf
  checksum: e100ade3df7e963c22b2eb8805348215
  seen: reject
  fwhm_px: 2.29
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 0.3
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075412.FITS.gz
  blob: 20ef980d5e08b0f721261cc533d11812c969e252
  checksum: b9e7a0aa312e1f940e3551b2e3742082
  seen: reject
  fwhm_px: 2.21
  axis_ratio: 1.34
  check_fwhm: false
  relative_flux: 0.28
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075712.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075712.FITS.gz
  blob: 8d9a0c9484319a76873f6ad44ab37d2b100407d0
  checksum: 2cd8054a752ea94c7cdb4d0c8a3b29f4
  seen: reject
  fwhm_px: 1.91
  axis_ratio: 1.1
  check_fwhm: false
  relative_flux: 0.12
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080012.FITS.gz
  blob: 8c2a399f55612f1e669669fae0d5e31dc64f58bd
  checksum: 74770e4b7ef468f400ad5d46f4fe15a7
  seen: reject
  fwhm_px: 2.03
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 0.15
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080312.FITS.gz
  blob: 00883781505fdb828e3c7cfea39f607e4cf4d70b
  checksum: 007214604ec085a192aaf3fef2ec3f9e
  seen: reject
  fwhm_px: 2.13
  axis_ratio: 1.33
  check_fwhm: false
  relative_flux: 0.26
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080612.FITS.gz
  blob: e66bb63c0d825a8cda79f70b319626e55cd13473
  checksum: 40d1464adbd40f311b23696d894c2f18
  seen: reject
  fwhm_px: 2.23
  axis_ratio: 1.42
  check_fwhm: false
  relative_flux: 0.27
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080912.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080912.FITS.gz
  blob: 1df18220592d013dc3e637f09a6b9b5078980496
  checksum: 8bb0d4a6888eab46d4c682de29d5657d
  seen: reject
  fwhm_px: 2.79
  axis_ratio: 2.06
  check_fwhm: false
  relative_flux: 0.29
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081212.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081212.FITS.gz
  blob: 5b601d61e8ebb9297449dfdc232041d5e0ab08d1
  checksum: 9e13376908ef5b6f813c4f4d3658af8d
  seen: reject
  fwhm_px: 2.2
  axis_ratio: 1.22
  check_fwhm: false
  relative_flux: 0.25
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081512.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081512.FITS.gz
  blob: 2054fba891bc107fc40f9253121bda4df4e65a1a
  checksum: e40bc455cb6ed4a71193d67451724036
  seen: reject
  fwhm_px: 2.07
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 0.11
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081812.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081812.FITS.gz
  blob: 9dcb4536d86f803d337744408bf316db2bc96e4d
  checksum: 2de41b80ce60ab14dc26401dfe99c162
  seen: reject
  fwhm_px: 2.33
  axis_ratio: 1.41
  check_fwhm: false
  relative_flux: 0.14
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082112.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082112.FITS.gz
  blob: b314554a596d3783f38aef93d9b0a237981b26de
  checksum: e78005037ba24776a0ec4012e7104871
  seen: reject
  fwhm_px: 2.07
  axis_ratio: 1.11
  check_fwhm: false
  relative_flux: 0.32
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082412.FITS.gz
  blob: 165b2662a73e5f3b091d32ae439073a79d7ac641
  checksum: 37f7734d37f7dfec5769126bfde44e43
  seen: reject
  fwhm_px: 2.38
  axis_ratio: 1.5
  check_fwhm: false
  relative_flux: 0.41
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082712.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082712.FITS.gz
  blob: 7c4238cb9b7be94aa1dfadf07158a15092e7759e
  checksum: e660f47ea9b509f6b27d84c6d9779de1
  seen: reject
  fwhm_px: 3.02
  axis_ratio: 2.27
  check_fwhm: false
  relative_flux: 0.68
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083012.FITS.gz
  blob: 0219f3395f5a9ef0959512f5c636b3d80e9bca52
  checksum: 9019a98633d842c8e8ccebdf6cadf355
  seen: reject
  fwhm_px: 2.64
  axis_ratio: 1.75
  check_fwhm: false
  relative_flux: 0.44
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083312.FITS.gz
  blob: 7ccf3bd2f781cc0076b636b6fb7e878a4a260103
  checksum: bef2e49fc20f299649ee5247e010f1ea
  seen: reject
  fwhm_px: 3.06
  axis_ratio: 2.34
  check_fwhm: false
  relative_flux: 1.02
  allowed:
  - usable
  - bad
  must_lead_with: elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083612.FITS.gz
  blob: 8c3c7277a0c2419232021b45f4394368f4a3b6f7
  checksum: 746154dbdad4a975cc547e0460eec501
  seen: keep
  fwhm_px: 2.14
  axis_ratio: 1.09
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083912.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083912.FITS.gz
  blob: 6e6abbd399b7c50e7ac3445aca0a7b32c2bba578
  checksum: 73483e7bb046e4665adf34295607298a
  seen: keep
  fwhm_px: 2.09
  axis_ratio: 1.09
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084213.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084213.FITS.gz
  blob: 3606bb68620f87a1bd736aae94bd7cc05421f27b
  checksum: 3d248f1b9fd6087dbbc417be9592c60d
  seen: between the limits
  fwhm_px: 2.44
  axis_ratio: 1.51
  check_fwhm: false
  relative_flux: 1.02
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084512.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084512.FITS.gz
  blob: 89d6e9f7ee73750c7a29a34993d1236c96ff38eb
  checksum: 9cb2ace2b7f8df5e2080c64427ab1061
  seen: keep
  fwhm_px: 2.21
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084812.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084812.FITS.gz
  blob: 37b63f87e3ebc33f317da298d432888f768ee0d3
  checksum: 94668912670de2a9dc308688f2dc1bd2
  seen: between the limits
  fwhm_px: 2.39
  axis_ratio: 1.62
  check_fwhm: false
  relative_flux: 1.02
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085112.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085112.FITS.gz
  blob: e6a4651bdd5e0962cc93e8fae3547c6f366c64f6
  checksum: dc77df575e8e0523f39d42b3e3ceddfb
  seen: reject
  fwhm_px: 2.64
  axis_ratio: 2.08
  check_fwhm: false
  relative_flux: 1.04
  allowed:
  - usable
  - bad
  must_lead_with: elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085412.FITS.gz
  blob: 9fd6b69ed3492683841bf89279ecc11a0bd71ed4
  checksum: 32ced4df58158e001a04008f9b015332
  seen: keep
  fwhm_px: 2.03
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085712.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085712.FITS.gz
  blob: 108415ecbee2a9b00046fae41c0cabb026681093
  checksum: 60c89b706a92032a86a89477f1c6e555
  seen: reject
  fwhm_px: 2.69
  axis_ratio: 2.21
  check_fwhm: false
  relative_flux: 1.03
  allowed:
  - usable
  - bad
  must_lead_with: elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090012.FITS.gz
  blob: 0840864793c8cdcd556503ad346f84d9b19c0209
  checksum: 4eb7d0035455558f771f6330c3ecfde4
  seen: keep
  fwhm_px: 1.99
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090312.FITS.gz
  blob: 37fe63fe36beb14050ab9b7a27115475a0654b52
  checksum: a6d19a170cf0f1d12eeda19c5dfc9644
  seen: keep
  fwhm_px: 1.87
  axis_ratio: 1.08
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090612.FITS.gz
  blob: 878e337435012749a02e8235a48f8229bc3d3f24
  checksum: 557784ef84e821b5e413504029009406
  seen: between the limits
  fwhm_px: 2.13
  axis_ratio: 1.44
  check_fwhm: false
  relative_flux: 1.0
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090913.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090913.FITS.gz
  blob: e60c02c9e054824f7d4f81d67bdf67d8168088f6
  checksum: caf71047619a1a2e6a53e5738e674279
  seen: keep
  fwhm_px: 1.97
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091212.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091212.FITS.gz
  blob: bddf583ac1ce3c06381266f881a6386f58fc1e46
  checksum: f3e0ea9f02841142614cdd2a3c9a2bd4
  seen: keep
  fwhm_px: 2.04
  axis_ratio: 1.26
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091513.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091513.FITS.gz
  blob: 2660055a3dc0b0a6dfca34de26db92b847e3c917
  checksum: 81f108f9e0a2d199470c3a14116eca0a
  seen: reject
  fwhm_px: 2.52
  axis_ratio: 1.97
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - usable
  - bad
  must_lead_with: elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091812.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091812.FITS.gz
  blob: 8aad06a4f1734e76f3750c61c17aea8eca4dadc4
  checksum: 2f1a44d569ffa6701eda9b60374f7983
  seen: keep
  fwhm_px: 1.9
  axis_ratio: 1.11
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092112.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092112.FITS.gz
  blob: d72dd0ed503e4a2190c30bdca18583b6823d1241
  checksum: 5e3393049c81f80ae210aa18052316bd
  seen: between the limits
  fwhm_px: 2.29
  axis_ratio: 1.58
  check_fwhm: false
  relative_flux: 0.99
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092412.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092412.FITS.gz
  blob: 439d66f8865adb0c480a09ff837534c5373ee6f9
  checksum: 7f258add6b6b3448cbceb0036c288331
  seen: reject
  fwhm_px: 2.67
  axis_ratio: 2.24
  check_fwhm: false
  relative_flux: 0.72
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light|elongated_or_moved
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092712.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092712.FITS.gz
  blob: d26f83fe99a4f3fae7cf3d93a0a211cca6e655a1
  checksum: 0d6b6b463568463af9f0abbd9014b9c6
  seen: reject
  fwhm_px: 2.12
  axis_ratio: 1.34
  check_fwhm: false
  relative_flux: 0.58
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093012.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093012.FITS.gz
  blob: 4b4534871b5478b7fb0a6ecf6560bc211b3f09f3
  checksum: d1278570d1fb2495dbda217b380c7b43
  seen: keep
  fwhm_px: 2.01
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.86
  allowed:
  - good
  - usable
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093312.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093312.FITS.gz
  blob: d2403c8299ef55a48a45984a1d1b9bed32aa9bee
  checksum: 8aa560cc994cef321de1241235984265
  seen: reject
  fwhm_px: 2.02
  axis_ratio: 1.51
  check_fwhm: false
  relative_flux: 0.13
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
- file: MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093612.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20160719_hard/MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093612.FITS.gz
  blob: 90878413b4fa1ce3116fe9c9879a883ab50db5c4
  checksum: 1ee8b99c61356613c1c7d5a070a611b6
  seen: reject
  fwhm_px: 2.04
  axis_ratio: 1.49
  check_fwhm: false
  relative_flux: 0.35
  allowed:
  - usable
  - bad
  must_lead_with: cloud_or_light
