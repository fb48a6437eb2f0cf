about: M13, 5 s. The pixel scale is unknown; the guess is left.
instrument: amateur telescope, Orion SSDSI
credit:
  repository: https://github.com/astropy/astropy-data
  commit: 1ec3f59aeb914092f48f32eea4d75ea92c707fe3
  licence: none stated
labels: model-labelled
frames:
- file: M13_blue_0001.fits
  path: tutorials/FITS-images/M13_blue_0001.fits
  blob: 42465504b3cd987a3bffdb840ac26c76652a1b0f
  checksum: 6fc8488c8c01234f97606fd98e11fc79
  seen: 'very faint and out of focus: small rings at the noise'
  allowed: [usable, bad, cannot_tell]
  must_say: [focus|no_stars]
