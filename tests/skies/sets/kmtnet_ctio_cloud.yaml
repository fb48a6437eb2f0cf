about: 'One field on two nights: a frame of trails, then thick passing cloud.'
instrument: KMTNet 1.6 m at CTIO, sky-subtracted crops
credit: {repository: 'https://github.com/Duel-A-ryan/Lab3AST326', commit: c9e82fc5227e3aaef5ca9e4380925db2a45bea21, licence: none stated}
labels: model-labelled
frames:
- file: AST325-326-SN-20150928.1257.fits
  path: Data/Fits/AST325-326-SN-20150928.1257.fits
  blob: bd350ac13dbb165b0c41200d69bfef17545a1e4c
  checksum: c66e3c796b4365750a6fe23c074b6612
  seen: every star is a trail across the frame
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
- file: AST325-326-SN-20150928.1271.fits
  path: Data/Fits/AST325-326-SN-20150928.1271.fits
  blob: 0fa3aa389d389bfa051dfa9df8cb4088bf6f9fba
  checksum: c1c06d3480fa9a1b49cf3c067f938c66
  seen: round stars, clear
  fwhm_px: 3.71
  axis_ratio: 1.02
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak]
- file: AST325-326-SN-20150928.1417.fits
  path: Data/Fits/AST325-326-SN-20150928.1417.fits
  blob: 8dd50aeae0bd560a89a74affabce5ad8acaf14bb
  checksum: b22d3a9591e5367fd8f2ddbf684c8f2c
  seen: round stars, clear
  fwhm_px: 3.42
  axis_ratio: 1.08
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak]
- file: AST325-326-SN-20151006.1042.fits
  path: Data/Fits/AST325-326-SN-20151006.1042.fits
  blob: b1a917175909fd8ad4577e79a6cb9888ecb54cbf
  checksum: f4ee7c60bff686a192cba24074e0d525
  seen: same field, far fewer stars
  fwhm_px: 3.61
  axis_ratio: 1.13
  relative_flux: 0.1
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: AST325-326-SN-20151006.1201.fits
  path: Data/Fits/AST325-326-SN-20151006.1201.fits
  blob: 90ba603e93282143b10ac1c80da3950462d2c25c
  checksum: 7dec9a5bda51458e0e06110ca053579e
  seen: same field, far fewer stars
  fwhm_px: 3.45
  axis_ratio: 1.08
  relative_flux: 0.01
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: AST325-326-SN-20151006.1340.fits
  path: Data/Fits/AST325-326-SN-20151006.1340.fits
  blob: 0032554838d48468bc399e8390039de38a73175f
  checksum: efd21fdc0ac5e3c36234fadfd8d7b4dc
  seen: same field, far fewer stars
  fwhm_px: 3.62
  axis_ratio: 1.08
  relative_flux: 0.26
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: AST325-326-SN-20151006.2292.fits
  path: Data/Fits/AST325-326-SN-20151006.2292.fits
  blob: 4feb83bf1c86ea0bbd1583fe92876c74978780a1
  checksum: e9ffb39a9f1b1eadbeddde094a192db9
  seen: a quarter of the light is missing
  relative_flux: 0.75
  allowed: [good, usable, bad]
  must_not_say: [elongated_or_moved, focus, streak]
- file: AST325-326-SN-20151006.2451.fits
  path: Data/Fits/AST325-326-SN-20151006.2451.fits
  blob: 0ec37e7725d947b6ff3da233167a969184ef2461
  checksum: 69f0a937e9450740ca89a0e35d38dbee
  seen: same field, far fewer stars
  fwhm_px: 3.91
  axis_ratio: 1.09
  relative_flux: 0.05
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: AST325-326-SN-20151006.2604.fits
  path: Data/Fits/AST325-326-SN-20151006.2604.fits
  blob: bc714907dea5a0dd8bdd88123c39d874b1887d56
  checksum: e7010d328b67a83903dfb5f7bec47904
  seen: round stars, clear
  fwhm_px: 4.31
  axis_ratio: 1.08
  relative_flux: 0.97
  allowed: [good, usable]
  must_not_say: [elongated_or_moved, focus, streak]
- file: AST325-326-SN-20151006.2743.fits
  path: Data/Fits/AST325-326-SN-20151006.2743.fits
  blob: 046b56f4a3bec9bdb2c760a49a89c20e39cbf56a
  checksum: 1db7ae93b9fb8a1195bd9825b641db16
  seen: round stars, clear
  fwhm_px: 4.61
  axis_ratio: 1.08
  relative_flux: 0.93
  allowed: [good, usable]
  must_not_say: [elongated_or_moved, focus, streak]
- file: AST325-326-SN-20151006.2882.fits
  path: Data/Fits/AST325-326-SN-20151006.2882.fits
  blob: 1a3946179d69c11d7ac3e760cc7f50e0cb0c0887
  checksum: 9998f842057955ee2b642bb919dcda68
  seen: same field, far fewer stars
  fwhm_px: 4.17
  axis_ratio: 1.05
  relative_flux: 0.29
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: AST325-326-SN-20151006.3153.fits
  path: Data/Fits/AST325-326-SN-20151006.3153.fits
  blob: 754cdbf2c2feb766e0e3a7ecdfd872830a8e4554
  checksum: 7b03eddb63165e5792546da3c11c5fb5
  seen: same field, far fewer stars
  fwhm_px: 4.39
  axis_ratio: 1.11
  relative_flux: 0.22
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
