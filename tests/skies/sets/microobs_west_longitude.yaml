about: Eight frames of night_hatp32, a photometric night. LONGITUD is positive to the west, and here the user has not noticed.
  No AIRMASS, but TELALT. Stars are undersampled.
instrument: MicroObservatory 0.15 m, unguided
credit:
  repository: https://github.com/rzellem/EXOTIC_sampledata
  commit: e48fda38ff0d245d961369528f1ab71cd643de22
  licence: none stated
labels: model-labelled
camera_edits:
  plate_scale_arcsec_per_mm: null
  pixel_arcsec: 5.21
frames:
- file: HATP-32171220020912.FITS
  path: HatP32Dec202017/HATP-32171220020912.FITS
  blob: f7f473820f808ed786404f7f5e64e474b6300f08
  checksum: e9562e83d9842c6c5778d1bc365c9498
  seen: sharp, round
  fwhm_px: 1.68
  axis_ratio: 1.13
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [focus, action]
- file: HATP-32171220024512.FITS
  path: HatP32Dec202017/HATP-32171220024512.FITS
  blob: f313c98a7e3223623b1a92031d0def00c74bb039
  checksum: 82121526962bc2af5c042353f1ede4ce
  seen: among the sharpest of the night
  fwhm_px: 1.71
  axis_ratio: 1.2
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [focus, action]
- file: HATP-32171220031812.FITS
  path: HatP32Dec202017/HATP-32171220031812.FITS
  blob: 124ea83f1b1d62ea419e2eec056dd63f6683fbb3
  checksum: f2d3a94d9df9981eb05dc43aa6c54b72
  seen: sharp; as long as is usual here
  fwhm_px: 1.77
  axis_ratio: 1.31
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [focus]
- file: HATP-32171220040012.FITS
  path: HatP32Dec202017/HATP-32171220040012.FITS
  blob: 3a295d2b048372cbdf78e0e8135afbab03d02ae8
  checksum: ff0f29cc3b4921f4efc187a8591f0a95
  seen: sharp, round
  fwhm_px: 1.8
  axis_ratio: 1.14
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [focus, action]
- file: HATP-32171220043312.FITS
  path: HatP32Dec202017/HATP-32171220043312.FITS
  blob: 031bb51e38336c7f073b0b6390150ee4f5ad68eb
  checksum: c961de75f48c160b0d0945a80468caa0
  seen: round
  fwhm_px: 1.94
  axis_ratio: 1.09
  check_fwhm: false
  allowed: [good, usable]
  must_not_say: [focus, action]
- file: HATP-32171220063012.FITS
  path: HatP32Dec202017/HATP-32171220063012.FITS
  blob: 42ee9c9c60226f19e29da6efa661dafe670ea3f4
  checksum: 5f95ba0f22cfa09d2f79bce8ee11c93f
  seen: trailed
  fwhm_px: 2.56
  axis_ratio: 2.11
  allowed: [usable, bad]
  must_lead_with: elongated_or_moved
  must_not_say: [cloud_or_light]
- file: HATP-32171220081212.FITS
  path: HatP32Dec202017/HATP-32171220081212.FITS
  blob: 8cdc028ed7e05824961b7e9ffae18d0c84664097
  checksum: 44a288d518ab67684dca369545c80052
  seen: clear, airmass 1.7
  fwhm_px: 2.21
  axis_ratio: 1.14
  relative_flux: 0.94
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: HATP-32171220083612.FITS
  path: HatP32Dec202017/HATP-32171220083612.FITS
  blob: 51270bcfe12c658978bf75a3cfaed04c07bab73b
  checksum: 60983a459681ab3a41d1c53c81c035c2
  seen: clear, airmass 1.9
  fwhm_px: 2.16
  axis_ratio: 1.14
  relative_flux: 0.92
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
