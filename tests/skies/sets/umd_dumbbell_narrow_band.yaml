about: A whole clear evening on M27 in H-alpha and [O III], as its owner left it. The nebula fills the field, the stars are
  faint, and the flux of the nebula is constant to 2 %.
instrument: Maryland 0.36 m, SBIG ST-8
credit:
  repository: https://github.com/austinh2001/ASTR310Project1
  commit: 4fc6680e4c9ec8dbf5b6253d40c529fea9835d8c
  licence: not checked
labels: model-labelled
frames:
- file: calib-001-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-001-bi.fit
  blob: c9d11bfac0e79c9d75f333ff0afe10a9893974f5
  checksum: 6642cce12670d77d770802c0a32c0164
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-002-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-002-bi.fit
  blob: 798b8a86fa379bc68d9889747fc416dc78bdd068
  checksum: b17b84ef60eb36d3f15317c9aca4cf4b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-003-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-003-bi.fit
  blob: 46e6acefbe000caa0465825e4c54616ad042e60a
  checksum: 93e7a44677fc26b3a3c3bbb4ed9e8850
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-004-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-004-bi.fit
  blob: 2f8ad0b2d89a778551673daf80f43eccbecc7b72
  checksum: 1b5f4219e5b01fbac1cfd856632ec2fb
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-005-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-005-bi.fit
  blob: 09ae350f9410197c578c835731cbf774ad5de5f8
  checksum: 8a247afc5e05b469240f91693a60e53b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-006-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-006-bi.fit
  blob: 86da190a7fcba1cd4edc1dc26b64cd4c12c5c6fa
  checksum: e7a18b08d6e1cce82e73aec974fdf2af
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-007-bi.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-007-bi.fit
  blob: 6326267dca74da69d6e417336009610e7d612d19
  checksum: 96a11c52832b92a3a08233911e0a0c44
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: calib-001-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-001-d.fit
  blob: 61456a874add95ac535c96fb37e687b6884f7188
  checksum: ce3793b990cc458204a2775732850cce
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-002-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-002-d.fit
  blob: a26647e32f6942e5a1cd81a02eda0812a335f8f6
  checksum: bfe4c08a9dbd0ad09dc9a1b62d17762a
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-003-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-003-d.fit
  blob: a666f175685315067d0bf1c7eaf109b9a2a390cc
  checksum: 203cdb13881c3855a6bed6c679735aac
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-004-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-004-d.fit
  blob: 8fc8eca06e1f8082c6c14fcf251fc922593a12f1
  checksum: 8790457ba07104ba140cb7e63a448373
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-005-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-005-d.fit
  blob: 4baa8dfcdcefb22f52c8bf600423ab09fbbd41d8
  checksum: 107288295d552b2a91234fd1e8e58525
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-006-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-006-d.fit
  blob: 503265f96c7fefb87b2beeefe2ec8ced534630c9
  checksum: dc636dbb1797a9017fb03ce737ee626b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: calib-007-d.fit
  path: Data/20210926_14in_A310_M27/calibration/calib-007-d.fit
  blob: 443194b9738cd2e3775c146f875087483d32548d
  checksum: fa9637c39dc06d32cac8d71d07ef4099
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: flat-001-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-001-ha.fit
  blob: 901ea96c2b8b664ef9f58bc4ce38bc19fd5f2475
  checksum: 4630d37deb993d5054ab66d368fed3c5
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-001-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-001-o.fit
  blob: 56e2d7e17b4ec0af6bf109c22b276da03beca48b
  checksum: 6299881094ba6ca9b283721f35ad3b10
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-002-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-002-ha.fit
  blob: dbe827b4a4f70f476ec60240be1fbd42ed62c607
  checksum: ec6f664367b1ce02086b02c672fa580a
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-002-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-002-o.fit
  blob: 32b02f4f2474b8d442e21a285680006efbf8e357
  checksum: 2dbc1c78eb66d936f8c9ab7be5418b6c
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-003-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-003-ha.fit
  blob: b992e753accc6ffd3a315c4eed7423d4458ebc1c
  checksum: a2fd0679d5762aa214a4719cce042763
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-003-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-003-o.fit
  blob: 8aba510ae184a5548790723b9b6600c196157617
  checksum: c60e00cd84b22837f3532bd524286c60
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-004-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-004-ha.fit
  blob: 6bb02a7572f978e48973cdeb3a4557c3f4de2ebb
  checksum: 3416a533f001c28f47dc918888b7db7d
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-004-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-004-o.fit
  blob: 88ad9012956a8c49b3d2d36a495cdecf1c368f19
  checksum: b93dc2a7228674f5422b9358aa0cdd42
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-005-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-005-ha.fit
  blob: 33cdc38ad40b73b3fecfc634ae93872767910e7d
  checksum: 9f2276b4994898b0cdad854ee389eaf4
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-005-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-005-o.fit
  blob: 27869a787f128d19b4210a4a5299cbee06ea3550
  checksum: 22f587199461e50e4b9ccf34912d1804
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-006-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-006-ha.fit
  blob: 21702c5b454e9927a119bcb70397ce7f16192264
  checksum: c96d33e74ce25ccb97a9bc59ec513f90
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-006-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-006-o.fit
  blob: a202bc85b5cf4090febf361697e58e8434a80b1b
  checksum: 1662f64851cbb1de97104a903a4a9e75
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-007-ha.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-007-ha.fit
  blob: 8fe00af89304a8869b19e651730dbc2c6afe4b5f
  checksum: a37ed427df6a6eede45fcef2e810d089
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: flat-007-o.fit
  path: Data/20210926_14in_A310_M27/calibration/flat-007-o.fit
  blob: deb4d8f503b835e00655f8f3c01bdcffeb3933e4
  checksum: 29ce20356f5ddbe081f162e19fbc8207
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: alberio.fit
  path: Data/20210926_14in_A310_M27/ancillary/alberio.fit
  blob: 50edadb6d0a54031c119c324fa695fac52ea9898
  checksum: 054e7c8c496bde06d17a902b97735d9a
  seen: a test frame of Albireo
- file: CCD Image 31.fit
  path: Data/20210926_14in_A310_M27/ancillary/CCD Image 31.fit
  blob: 0593d05cd454c50db6a8b96b4cbc04f067667dd8
  checksum: 09605e89e090a64dc924747be645faa0
  seen: a short test frame that shows the nebula
  must_not_say:
  - cloud_or_light
  - streak
- file: CCD Image 32.fit
  path: Data/20210926_14in_A310_M27/ancillary/CCD Image 32.fit
  blob: 09c8d15eb77679fe95d656c306b6b2dcd9711ddf
  checksum: fc2051ce972ca9183b786b8d638e8d5a
  seen: a short test frame that shows the nebula
  must_not_say:
  - cloud_or_light
  - streak
- file: M27-001-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-001-ha.fit
  blob: 8c8a557446e6cc23b2f438c85cc5f81548202538
  checksum: 27c1e71f88bfeec5fa97081dc913dca9
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-001-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-001-o.fit
  blob: ef0d75b9d485c43a6ed882d51fd6e843c080ebc8
  checksum: ac0e11cd5a942c56fa33218000829517
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-002-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-002-ha.fit
  blob: 0092c72f101f790b4e935219c7af311e1bcfea40
  checksum: b17e7a5c06e83d91869c94ef05d8b7ef
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-002-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-002-o.fit
  blob: bf5f13bc3b8efab0f10b11c23480bb36bb33ff87
  checksum: 04fe5f9312972501e22e1de0f6070fba
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-003-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-003-ha.fit
  blob: 1aa619f5440173dcbdcc3564b89552b96fd09b40
  checksum: b14c668540226ded45303fa3f3078ccd
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-003-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-003-o.fit
  blob: 76f99565ffd2de6f3915a4de5b3d321aba4cfd03
  checksum: 5f4cdf5344c97cd58dfb459e9c749662
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-004-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-004-ha.fit
  blob: e6b3e12459fb919ea1cb67a869c8809054898d55
  checksum: db93f3ba845352f82151a5f09d6f15c3
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-004-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-004-o.fit
  blob: 3aa8645bfd1eca39eda69a4d3f8c483860eca12e
  checksum: e0e83bbc8d4c792cb3c89fa95ca9ee86
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-005-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-005-ha.fit
  blob: fd36e9f054d16d85ad79940a98be5438963498d0
  checksum: 1a8d256fcfa9137a9d8c89dab25b48db
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-005-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-005-o.fit
  blob: eab1de223915c88cb00255d487c35f57896c92ab
  checksum: 4d357450d9e9e6224ba9c66bb12f4d80
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-006-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-006-ha.fit
  blob: 379ef726f19d52a6aeb112075354f9252a491e10
  checksum: 9322475a78023a94902760ceba770d21
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-006-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-006-o.fit
  blob: abe11fa53c5b6d526c8c77061c2c815792e7eb15
  checksum: ee8409576f09d5b392d4c841d0a157d7
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-007-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-007-ha.fit
  blob: 50b95159e3e6045a5145171aff4898453479d163
  checksum: 0868ed4e533f3c0d2d348fd9fe51e9b0
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-007-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-007-o.fit
  blob: 833dcddfe189d25d372520224227737d99f249bb
  checksum: 8ba3b8220274223802cea297bef0dfe8
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-008-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-008-ha.fit
  blob: 4078f8560fff12412dc94679d101572d4dd96446
  checksum: 699e2e65d9c4aafd9d6a3d5c59dbc8ef
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-008-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-008-o.fit
  blob: f52303aabe7ac9a52f561fbac9c7d86f384e864b
  checksum: 3c1a679094376a40f222a04712e3f3c9
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-009-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-009-ha.fit
  blob: 7cdca2e7cc2218592543a449263648ef3fdfe92b
  checksum: 65ae1150da75b1dd7ca2a5d5f8479fdb
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-009-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-009-o.fit
  blob: 1aa92bd190cf300c6797057a6fb532e83602f9bd
  checksum: 6feb11fce00af73a36ce2922f219d406
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-010-ha.fit
  path: Data/20210926_14in_A310_M27/science/M27-010-ha.fit
  blob: 6e1e12c0221cdbc4b5a05752ebcc47d3ebc184d8
  checksum: f8e12c18dd4dd2df4cffefd1c1c6a2b6
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
- file: M27-010-o.fit
  path: Data/20210926_14in_A310_M27/science/M27-010-o.fit
  blob: cfd765015586e307e603e3fca5528289fc40830d
  checksum: e331950a7cee204ad312c6bd518b8549
  seen: 'keep: the nebula has its full brightness, and the stars are round (softer in [O III])'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - elongated_or_moved
  - streak
  - dome
  - lamp
  - camera_fault
