about: Every fourth frame of a clear series on the asteroid Niobe, with a bright column. The mount jumps twice. PIXSCAL1 is
  0.143, for unbinned pixels; the true scale is 0.43 arcsec.
instrument: Kuiper 1.55 m, Mont4K, binned and trimmed
credit:
  repository: https://github.com/zlu3s/Asteroid-Photometry
  commit: d8fc99df6c4b57595f633331e9d3eb22f6c77d99
  licence: not checked
labels: model-labelled
frames:
- file: niobeR.0004.fits
  path: dat/niobe.raw/niobeR.0004.fits
  blob: 731995cb13ca53494a5bd8cb3ab2f7b633445d88
  checksum: e00ba13c1e1a5ce972418af0553c2edc
  seen: between the limits
  fwhm_px: 3.97
  axis_ratio: 1.39
  check_fwhm: false
  relative_flux: 0.99
- file: niobeR.0008.fits
  path: dat/niobe.raw/niobeR.0008.fits
  blob: e3012e5a3ea3ef8f8ced8935e1a0c6a8dac91822
  checksum: 82b37aae7e2d8fc7e195fb42be24bd35
  seen: between the limits
  fwhm_px: 4.69
  axis_ratio: 1.45
  check_fwhm: false
  relative_flux: 1.01
- file: niobeR.0012.fits
  path: dat/niobe.raw/niobeR.0012.fits
  blob: f9bddf6269c872d182e37eafbb460d2534e54d68
  checksum: c27a3bc89dc9c36cfb7b1e818bca03a2
  seen: keep
  fwhm_px: 4.2
  axis_ratio: 1.33
  check_fwhm: false
  relative_flux: 1.01
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0016.fits
  path: dat/niobe.raw/niobeR.0016.fits
  blob: 5f27e0c2a4652d8b0b5623feeff23f719a044bb1
  checksum: 81b7721a87e288dcd6cf826884a5ab6c
  seen: keep
  fwhm_px: 3.95
  axis_ratio: 1.1
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0020.fits
  path: dat/niobe.raw/niobeR.0020.fits
  blob: 5ea12a99c9f4b44717cb33a3260122366cd4c997
  checksum: 8f5c395f5be1845334df351ad86f5355
  seen: keep
  fwhm_px: 3.98
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0024.fits
  path: dat/niobe.raw/niobeR.0024.fits
  blob: 94fda248e229cf806cd71e3ab3b73decf2d67b34
  checksum: 42530c035fc28bcfee72841dc65d96ab
  seen: between the limits
  fwhm_px: 3.78
  axis_ratio: 1.37
  check_fwhm: false
  relative_flux: 1.0
- file: niobeR.0028.fits
  path: dat/niobe.raw/niobeR.0028.fits
  blob: e4d54356db52962d856569230c868fb5ac9ad961
  checksum: f23dda2c874b25c1e403a12f6090e083
  seen: keep
  fwhm_px: 3.68
  axis_ratio: 1.28
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0032.fits
  path: dat/niobe.raw/niobeR.0032.fits
  blob: 5e8fc092fc312bdcfafd95ed24a33c71d851ac7e
  checksum: ac0bab4c96213a8ba19daa9931f4b4cd
  seen: between the limits
  fwhm_px: 4.18
  axis_ratio: 1.38
  check_fwhm: false
  relative_flux: 1.0
- file: niobeR.0036.fits
  path: dat/niobe.raw/niobeR.0036.fits
  blob: 312b635637215278ac0ced83f2ef96ade1b186b5
  checksum: 3f5822baad0909edd272d07f6835e533
  seen: 'the mount jumped: each star has two equal images'
  allowed:
  - usable
  - bad
  must_lead_with: elongated_or_moved
  must_not_say:
  - cloud_or_light
- file: niobeR.0040.fits
  path: dat/niobe.raw/niobeR.0040.fits
  blob: 140cf414662b8b254638bd4156f9ab4bf4d30014
  checksum: bfb47f756e5c176e9ec583b1c2add752
  seen: keep
  fwhm_px: 3.53
  axis_ratio: 1.24
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0044.fits
  path: dat/niobe.raw/niobeR.0044.fits
  blob: 75666ffaa9ad38636eed64018a5a6e98507df1f0
  checksum: b5fe6fc03d4839331aea563419db15ae
  seen: keep
  fwhm_px: 3.75
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0048.fits
  path: dat/niobe.raw/niobeR.0048.fits
  blob: a4dad13887f1ee1ac35018625628c384bd80a913
  checksum: b672054602d284a7892a5dc6c5d96576
  seen: keep
  fwhm_px: 3.88
  axis_ratio: 1.31
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0052.fits
  path: dat/niobe.raw/niobeR.0052.fits
  blob: 47afd6e1c5b7e7be45e71dab8ae88345370d1d5a
  checksum: 8496a1852fe0011a8ce5477f0a06c51b
  seen: keep
  fwhm_px: 3.51
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0056.fits
  path: dat/niobe.raw/niobeR.0056.fits
  blob: 3d0e74408a37521c20694de7fa3b5437263b70a6
  checksum: b8a787f95a70aee40ce83d4732af9cb8
  seen: keep
  fwhm_px: 3.62
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0060.fits
  path: dat/niobe.raw/niobeR.0060.fits
  blob: a40c4200233608bb29d498c53f35f59c649b7024
  checksum: 6665ded21ec7ef261ea6e244aa185ee2
  seen: each star has a faint second image
  must_not_say:
  - cloud_or_light
- file: niobeR.0064.fits
  path: dat/niobe.raw/niobeR.0064.fits
  blob: 8703f21186cb4623228b13b929672bb307cca5a2
  checksum: dc6ebe169775c41bf1732d767065558e
  seen: keep
  fwhm_px: 3.7
  axis_ratio: 1.25
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0068.fits
  path: dat/niobe.raw/niobeR.0068.fits
  blob: 68152fb58b4e742ecd89459608d7071f976d18f0
  checksum: 5b24f0904922c67662cf0583275f6161
  seen: keep
  fwhm_px: 3.33
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: niobeR.0072.fits
  path: dat/niobe.raw/niobeR.0072.fits
  blob: c0bb6bb27e431ac351254390cdfdfbcf6a01a406
  checksum: 80ff8579284d109b02bed095bcc37427
  seen: keep
  fwhm_px: 3.73
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0076.fits
  path: dat/niobe.raw/niobeR.0076.fits
  blob: a1ba908640b3ff5ca4ce8631cd5400f51a3ea1f0
  checksum: 176359285d59ec033326d5e69fe12ba1
  seen: keep
  fwhm_px: 3.92
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: niobeR.0080.fits
  path: dat/niobe.raw/niobeR.0080.fits
  blob: d7a24715a5ac9ade41c21390f9d852cee8924d4a
  checksum: 7849121a0d3f71a00c91d8cbc843d99b
  seen: keep
  fwhm_px: 3.94
  axis_ratio: 1.34
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0084.fits
  path: dat/niobe.raw/niobeR.0084.fits
  blob: e581500532bc29c80e012c2d9d76e1eb661e58f0
  checksum: 36488470ba39bcb483498fff6f825539
  seen: keep
  fwhm_px: 3.72
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0088.fits
  path: dat/niobe.raw/niobeR.0088.fits
  blob: f2ccbb07af17b37269476b520e47dbf2e577b79c
  checksum: e326358922956f7b99961e5f3e147daf
  seen: keep
  fwhm_px: 4.22
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0092.fits
  path: dat/niobe.raw/niobeR.0092.fits
  blob: aa636fca8cfa7aba8670ef8bd99894ac0ca0a3f2
  checksum: 2bc754666dc03717a31c545210cdac0b
  seen: keep
  fwhm_px: 3.71
  axis_ratio: 1.26
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeR.0096.fits
  path: dat/niobe.raw/niobeR.0096.fits
  blob: fc5c5d945d11fb55ef019acbf7fafb8f9e860178
  checksum: a70150b61866049a2279c84e97ae9866
  seen: between the limits
  fwhm_px: 4.63
  axis_ratio: 1.37
  check_fwhm: false
  relative_flux: 1.0
- file: niobeV.0100.fits
  path: dat/niobe.raw/niobeV.0100.fits
  blob: 4e92ec738a01a49d05f3e9864bea4015ae9954f9
  checksum: 90db0b1e879d4c7da6db155476b467d9
  seen: keep, in another filter
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeV.0104.fits
  path: dat/niobe.raw/niobeV.0104.fits
  blob: 562d26009717c06363a8a6d0dffb1a106f641b2a
  checksum: f6a563c5e0b060d0c82380834bf85f07
  seen: keep, in another filter
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeV.0108.fits
  path: dat/niobe.raw/niobeV.0108.fits
  blob: 4e0c158753519412697ba5cf22b901096d8df0a2
  checksum: 17c9713c0e20b8733a97875e0262281f
  seen: keep, in another filter
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: test.fits
  path: dat/niobe.raw/test.fits
  blob: 6d914f1ee1987de1a6237237fdbcc5ab9beb204e
  checksum: 9ba69f997f1b9e9e32fd692db183c6b9
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: niobeB.0112.fits
  path: dat/niobe.raw/niobeB.0112.fits
  blob: 5c54d1b0483cd239404ae37cc2b8c4f972e44e5d
  checksum: 7d212ca85282333b1551334347f60db0
  seen: keep, in another filter
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeB.0116.fits
  path: dat/niobe.raw/niobeB.0116.fits
  blob: ff3ad1a5381f610fe9303d7218c67edc2ea90b21
  checksum: 9b68197a5c0ca55d998ab3be6f8589d8
  seen: keep, in another filter
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: niobeB.0120.fits
  path: dat/niobe.raw/niobeB.0120.fits
  blob: f1a8023b05244de351443dbf6c268f42a25f4c58
  checksum: 7cd5763f96698096d220bb96bed1fef2
  seen: keep, in another filter
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
