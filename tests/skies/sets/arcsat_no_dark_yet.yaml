about: 'M13 in r: 60 s, then twice 120 s, before any dark was taken. The scatter of the sky grows with the exposure time.'
instrument: ARCSAT 0.5 m
credit:
  repository: https://github.com/Astr480/Photometry
  commit: 3c281b07fccd5b2714e248a0c520373d118c6be0
  licence: none stated
labels: model-labelled
frames:
- file: M13_sdss_r_20190503_084324.fits
  path: '*/M13_sdss_r_20190503_084324.fits'
  blob: 205d9eb106331d553368c184a77b87626106ae65
  checksum: 9397758ed7856cbb5dbcd329ee8cae08
  seen: globular cluster; stars a little long
  fwhm_px: 3.84
  axis_ratio: 1.29
  allowed: [good, usable]
  must_not_say: [dome, lamp, camera_fault]
- file: M13_sdss_r_20190503_085306.fits
  path: '*/M13_sdss_r_20190503_085306.fits'
  blob: 0fe17aa8aab538ed895282369d98996e1874897a
  checksum: 874fab85417247a11f12e13e74db8dab
  seen: the same, exposed twice as long
  fwhm_px: 3.64
  axis_ratio: 1.23
  allowed: [good, usable]
  must_not_say: [dome, lamp, camera_fault]
- file: M13_sdss_r_20190503_091741.fits
  path: '*/M13_sdss_r_20190503_091741.fits'
  blob: ca97d3f42ebd77d0c1d6a299a64e5837efb6ee07
  checksum: 1b010dcdff65040a15eb7efc48ea66ad
  seen: round stars
  fwhm_px: 3.83
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [dome, lamp, camera_fault, action]
