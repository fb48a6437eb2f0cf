about: Another asteroid night, two days after full moon, with moonlit cloud. The frames are reduced and aligned, so the last
  seven have an empty margin.
instrument: 0.36 m, SBIG STL-1001
credit:
  repository: https://github.com/pdk304/Summer-Science-Program-Astrophysics
  commit: 9f534cd2b09f7f5a48ea4e5e6e1728c8bb864ef9
  licence: none stated
labels: model-labelled
median_fwhm_px: 2.815
max_alerts: 2
frames:
- file: 1999_LO28_RAW_SET1LIGHT00000001.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET1LIGHT00000001.REDUCED.FIT
  blob: f173de9ac2c6d1ffa1059054814e39b65a7c9fbf
  checksum: 81acaa84257e970c256e3c9c8ceaa242
  seen: between the limits
  fwhm_px: 2.4
  axis_ratio: 1.53
  relative_flux: 1.0
- file: 1999_LO28_RAW_SET1LIGHT00000002.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET1LIGHT00000002.REDUCED.FIT
  blob: 67de826f7c033331c10993302e1e1ba598341056
  checksum: fb6cb9ac449be6a4c0808823f35caf3b
  seen: 'keep: among the best of the night'
  fwhm_px: 2.63
  axis_ratio: 1.19
  relative_flux: 0.96
  allowed: [good, usable]
  must_not_say: [action]
- file: 1999_LO28_RAW_SET1LIGHT00000003.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET1LIGHT00000003.REDUCED.FIT
  blob: 36a2b003c4c37bf6101c7ff1e1cfa079b20eae91
  checksum: d5c40b1cc5a8b8a8d3743598af8d3bf9
  seen: keep
  fwhm_px: 2.76
  axis_ratio: 1.2
  relative_flux: 0.96
  allowed: [good, usable]
- file: 1999_LO28_RAW_SET1LIGHT00000004.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET1LIGHT00000004.REDUCED.FIT
  blob: 5a33b813247ec498ffc9477076520c299d11eca3
  checksum: 0b7378ed4cd4cd1b765d7e20294c2bcb
  seen: between the limits
  fwhm_px: 3.0
  axis_ratio: 1.6
  relative_flux: 0.96
- file: 1999_LO28_RAW_SET1LIGHT00000005.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET1LIGHT00000005.REDUCED.FIT
  blob: d71b22e0444c98d964218abd255e715cda1c1c43
  checksum: ef12301f8f1eabc2ec9759f726522eef
  seen: 'keep: among the best of the night'
  fwhm_px: 2.43
  axis_ratio: 1.08
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: 1999_LO28_RAW_SET2LIGHT00000001.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET2LIGHT00000001.REDUCED.FIT
  blob: 88431f97549e938cf198c1d2654bf44f321403e9
  checksum: 4cc117b2f8cbc8ddfff565b5573c3524
  seen: keep
  fwhm_px: 2.51
  axis_ratio: 1.33
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: 1999_LO28_RAW_SET2LIGHT00000002.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET2LIGHT00000002.REDUCED.FIT
  blob: daccf3c895f30a61007353de4d07ba27599343a1
  checksum: eb72622b39fde8f64bf0afb2021c39fe
  seen: between the limits
  fwhm_px: 2.69
  axis_ratio: 1.48
  relative_flux: 0.91
- file: 1999_LO28_RAW_SET2LIGHT00000003.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET2LIGHT00000003.REDUCED.FIT
  blob: 15eac682d959055a58d3cd0b19c4e0ef3020b4be
  checksum: 59f8dbc43e4afbb105a485a0d0fb5c8e
  seen: 'reject: light is lost'
  fwhm_px: 2.43
  axis_ratio: 1.11
  relative_flux: 0.5
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: 1999_LO28_RAW_SET2LIGHT00000004.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET2LIGHT00000004.REDUCED.FIT
  blob: 8bc39505fcea0a703d7ad835ebfaecba30a5f9c0
  checksum: 7a305d1302fc48a1f5d0869373fe1fbf
  seen: between the limits
  fwhm_px: 2.58
  axis_ratio: 1.12
  relative_flux: 0.7
- file: 1999_LO28_RAW_SET2LIGHT00000005.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET2LIGHT00000005.REDUCED.FIT
  blob: 8789961dad7e37a20748a080be4b0416860ca729
  checksum: 596524701c1829048a0e8202f81e50fb
  seen: 'reject: light is lost'
  fwhm_px: 3.42
  axis_ratio: 1.54
  relative_flux: 0.22
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: 1999_LO28_RAW_SET2LIGHT00000007.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET2LIGHT00000007.REDUCED.FIT
  blob: c0758bd458b8cb24886ccb52d14c1eb763f02913
  checksum: 3f085cdca42cfc00d0eeb2d40456d2ee
  seen: 'reject: light is lost'
  fwhm_px: 2.84
  axis_ratio: 1.11
  relative_flux: 0.07
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: 1999_LO28_RAW_SET3LIGHT00000001.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000001.REDUCED.FIT
  blob: 9eabfcabc7de548388d06b7a0cb21a97bf96a414
  checksum: 247371a32da7089deaa4824b6861105b
  seen: between the limits
  fwhm_px: 3.19
  axis_ratio: 1.48
  relative_flux: 0.94
- file: 1999_LO28_RAW_SET3LIGHT00000002.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000002.REDUCED.FIT
  blob: d6b60debe185c2ccf001c986f69a8473a488b645
  checksum: b5889c8270ceae5051c4baa4d5524f21
  seen: 'keep: among the best of the night'
  fwhm_px: 2.93
  axis_ratio: 1.16
  relative_flux: 0.95
  allowed: [good, usable]
  must_not_say: [action]
- file: 1999_LO28_RAW_SET3LIGHT00000003.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000003.REDUCED.FIT
  blob: 8874455c849f83ee507ce6de55309d4811745cfc
  checksum: 5a3998d2099f50ee6c658b69267a0acb
  seen: keep
  fwhm_px: 3.05
  axis_ratio: 1.16
  relative_flux: 0.9
  allowed: [good, usable]
- file: 1999_LO28_RAW_SET3LIGHT00000004.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000004.REDUCED.FIT
  blob: ea5d38e6b3f79b21433f02df0e4fd8e0cc3b1463
  checksum: 7fdb33d107984693f5ddbff14a6bc31d
  seen: between the limits
  fwhm_px: 3.17
  axis_ratio: 1.2
  relative_flux: 0.8
- file: 1999_LO28_RAW_SET3LIGHT00000005.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000005.REDUCED.FIT
  blob: 91eadae2562017de4d63991af51462270be1195d
  checksum: cb7145308849a16e66d5936dd385dc0e
  seen: 'reject: light is lost'
  fwhm_px: 2.86
  axis_ratio: 1.18
  relative_flux: 0.65
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: 1999_LO28_RAW_SET3LIGHT00000006.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000006.REDUCED.FIT
  blob: bd6c63ba9952df79a209c3e4a1a94c36fb261b43
  checksum: bb0767d0243a0f452c6f98bab2fe3c7a
  seen: between the limits
  fwhm_px: 2.79
  axis_ratio: 1.15
  relative_flux: 0.75
- file: 1999_LO28_RAW_SET3LIGHT00000007.REDUCED.FIT
  path: Telescope Images/Reduced images/ALIGNED/1999_LO28_RAW_SET3LIGHT00000007.REDUCED.FIT
  blob: 59990a96b6482457e1a1871d587119f48f9457f9
  checksum: ac85773dda27e1983cf80f2bfdd275fa
  seen: keep
  fwhm_px: 2.98
  axis_ratio: 1.31
  relative_flux: 0.87
  allowed: [good, usable]
