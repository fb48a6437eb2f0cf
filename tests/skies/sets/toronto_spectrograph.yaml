about: Spectra with their calibrations; light leaks into the long darks.
instrument: teaching slit spectrograph, Atik camera
credit: {repository: 'https://github.com/r-irons707/AST326', commit: c36193341eecca46510d2a5997c96660c74da8e4, licence: none stated}
labels: model-labelled
frames:
- file: Neon-8s.fit
  path: Lab_02/MasterSpectraSet/Neon-8s.fit
  blob: aad0fc3a4ff47313e114eabf069d0ae93b7970c3
  checksum: 9752df973abbb44048ed7040300a1360
  seen: a sound arc
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, cloud_or_light, no_stars]
- file: Capella-10s.fit
  path: Lab_02/MasterSpectraSet/Capella-10s.fit
  blob: 912f8f693e927da13571055153f6b8fec16f0db7
  checksum: 74716a38b984df03f06edb02e07f9d42
  seen: a sound stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, cloud_or_light, no_stars]
- file: Aldebaran-10s.fit
  path: Lab_02/MasterSpectraSet/Aldebaran-10s.fit
  blob: 5084c7da5ba3a6bdb220cad66f4917a634fef84d
  checksum: 494353f85cb6181d340e00d238170628
  seen: a sound stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, cloud_or_light, no_stars]
- file: Flat-1s_01.fit
  path: Lab_02/MasterSpectraSet/Flat-1s_01.fit
  blob: 7051998997c7d78d9b903f0a198c69f683e8b07b
  checksum: 758d10728089d44925dae664c0bc7ed3
  seen: a sound lamp flat of the slit
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, cloud_or_light, no_stars]
- file: Dark-0001_10s.fit
  path: Lab_02/MasterSpectraSet/Dark-0001_10s.fit
  blob: e5ebca4ab8f60feb8b52f77bf534f37dea028f90
  checksum: ff248c02915f6ce481c0dd2f0f9ccd7f
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: Dark-0002_10s.fit
  path: Lab_02/MasterSpectraSet/Dark-0002_10s.fit
  blob: cff8e1d430c46b588cede26b97e9447d71387192
  checksum: b992f240b3626c29e9924565a8fccb78
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: Dark-0003_10s.fit
  path: Lab_02/MasterSpectraSet/Dark-0003_10s.fit
  blob: ac4596dd0895581ab1c68b381a75d4b5e4f8d306
  checksum: a22f363a3ac050b3a62fe43ea056de18
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: Bias-0001.fit
  path: Lab_02/MasterSpectraSet/Bias-0001.fit
  blob: 77c77a5a1b961b1f6403a80cadb9070e5b1061cf
  checksum: 29a62cb9692a9974a33f4601a12c602e
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: Bias-0002.fit
  path: Lab_02/MasterSpectraSet/Bias-0002.fit
  blob: 6cc0d165db6b010a6e47754ec73e4c4d9cb7ead7
  checksum: 7c83423d38dfe51d5755e6245e7f516c
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: Bias-0003.fit
  path: Lab_02/MasterSpectraSet/Bias-0003.fit
  blob: be50aeea716d585125e5e9dc688097fa15cd1262
  checksum: 29f039e587622e961cc2943dfe8bc324
  seen: an ordinary calibration
  allowed: [good, usable]
  must_not_say: [no_stars, cloud_or_light, elongated_or_moved, focus]
- file: Dark-0001_300s.fit
  path: Lab_02/MasterSpectraSet/ExtraSpectra/Dark-0001_300s.fit
  blob: e5620f624c8289fcabe3bda6603e45cc2d6e4cdf
  checksum: c00fb8631637654b9f7951937e4ed0c3
  seen: a dark with the lit slit in it
  allowed: [usable, bad]
  must_say: [lamp]
- file: Dark-0002_300s.fit
  path: Lab_02/MasterSpectraSet/ExtraSpectra/Dark-0002_300s.fit
  blob: c1f2d5a1d78766434acf6f229f8b260f21268cf1
  checksum: 7a54ba9f3899e57f6ff8869102123e77
  seen: a dark with the lit slit in it
  allowed: [usable, bad]
  must_say: [lamp]
- file: Dark-0003_300s.fit
  path: Lab_02/MasterSpectraSet/ExtraSpectra/Dark-0003_300s.fit
  blob: a7cb74fdb87c3befe33c946a9d2f536239a6e5ef
  checksum: 090cd848e3a97d87daa85f7d3f5aeff8
  seen: a dark with the lit slit in it
  allowed: [usable, bad]
  must_say: [lamp]
