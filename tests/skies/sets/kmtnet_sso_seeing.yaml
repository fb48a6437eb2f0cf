about: 'One field on three nights: seeing of 4.6 arcsec, empty frames, and cloud under the Moon.'
instrument: KMTNet 1.6 m at Siding Spring, sky-subtracted crops
credit: {repository: 'https://github.com/Duel-A-ryan/Lab3AST326', commit: c9e82fc5227e3aaef5ca9e4380925db2a45bea21, licence: none stated}
labels: model-labelled
frames:
- file: AST325-326-SN-20150922.5444.fits
  path: Data/Fits/AST325-326-SN-20150922.5444.fits
  blob: 4c6cc6c68a01020bc7262a20876f062063ab325a
  checksum: bfda9de32918f6eacd04bef7f4b9c3bf
  seen: round stars of 4.6 arcsec, 2.3 times the usual width
  fwhm_px: 11.38
  axis_ratio: 1.07
  relative_flux: 0.78
  allowed: [usable, bad]
  must_lead_with: wide|focus
- file: AST325-326-SN-20150922.6014.fits
  path: Data/Fits/AST325-326-SN-20150922.6014.fits
  blob: 3b40ea02db30a8000305dc2182baa66858407677
  checksum: ae023bc91021dfc441db048d746af338
  seen: round stars of 4.6 arcsec, 2.3 times the usual width
  fwhm_px: 11.92
  axis_ratio: 1.03
  relative_flux: 0.93
  allowed: [usable, bad]
  must_lead_with: wide|focus
- file: AST325-326-SN-20150924.5611.fits
  path: Data/Fits/AST325-326-SN-20150924.5611.fits
  blob: f68d153fd208669372646a876091dcecd35f5328
  checksum: 490d012149290e2bd96fc0e8ddedec99
  seen: round stars, moonlit
  fwhm_px: 5.4
  axis_ratio: 1.07
  relative_flux: 1.01
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak]
- file: AST325-326-SN-20150924.5806.fits
  path: Data/Fits/AST325-326-SN-20150924.5806.fits
  blob: 79bdda5ca20b6a715ec5ea5267954dfc749b937e
  checksum: 4db1ebd7ca3d8f395aee75081c6abcc8
  seen: round stars, moonlit
  fwhm_px: 5.23
  axis_ratio: 1.05
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, elongated_or_moved, focus, streak]
- file: AST325-326-SN-20150924.7465.fits
  path: Data/Fits/AST325-326-SN-20150924.7465.fits
  blob: 18da3436af176d09156357b70093e41e4fe24048
  checksum: 681a85d904c3e718e3c1e615cec1de6b
  seen: no star, and less noise than the sky gives
  allowed: [usable, bad]
  must_lead_with: no_stars|cloud_or_light|dome
- file: AST325-326-SN-20150930.5528.fits
  path: Data/Fits/AST325-326-SN-20150930.5528.fits
  blob: a7a8c3ca9e6eb8a88f963a56748bf4417c56df7b
  checksum: 0e5cfbd7406944e4d92a1b8c4b065982
  seen: round stars, moonlit
  fwhm_px: 3.97
  axis_ratio: 1.06
  relative_flux: 0.82
  allowed: [good, usable]
  must_not_say: [elongated_or_moved, focus, streak]
- file: AST325-326-SN-20150930.5694.fits
  path: Data/Fits/AST325-326-SN-20150930.5694.fits
  blob: 66fdd52a099013abaf82346dd8214531745db87d
  checksum: 0d692a5e1abb52f5e11240c41c7736f5
  seen: no star, bright sky
  allowed: [usable, bad]
  must_lead_with: no_stars|cloud_or_light
- file: AST325-326-SN-20150930.6514.fits
  path: Data/Fits/AST325-326-SN-20150930.6514.fits
  blob: 007ee9009b8ae43ead792d6c97a55c38f8689560
  checksum: a0afa0b924bf718b65baf5f3776a1f01
  seen: round stars, moonlit
  fwhm_px: 5.36
  axis_ratio: 1.02
  relative_flux: 0.83
  allowed: [good, usable]
  must_not_say: [elongated_or_moved, focus, streak]
- file: AST325-326-SN-20150930.6694.fits
  path: Data/Fits/AST325-326-SN-20150930.6694.fits
  blob: e3246f6bb5979550f1a9eb0d2a83e54ce6520fd9
  checksum: 08b82ed4e326d7cc88943d470fee6fb0
  seen: same field, far fewer stars
  fwhm_px: 5.21
  axis_ratio: 1.13
  relative_flux: 0.26
  allowed: [usable, bad]
  must_lead_with: cloud_or_light
- file: AST325-326-SN-20150930.6875.fits
  path: Data/Fits/AST325-326-SN-20150930.6875.fits
  blob: 42992bca336e9afcf343433615a6e043f3266a88
  checksum: 206ec68cc38cc3e01ab634d7c4800758
  seen: round stars, moonlit
  fwhm_px: 4.75
  axis_ratio: 1.1
  relative_flux: 0.93
  allowed: [good, usable]
  must_not_say: [elongated_or_moved, focus, streak]
- file: AST325-326-SN-20150930.7229.fits
  path: Data/Fits/AST325-326-SN-20150930.7229.fits
  blob: 800786d2a85a4825030ecd000eae0c4c418941cf
  checksum: 1c2dbd199f2283631682405742330961
  seen: round stars, moonlit
  fwhm_px: 4.39
  axis_ratio: 1.07
  relative_flux: 0.89
  allowed: [good, usable]
  must_not_say: [elongated_or_moved, focus, streak]
