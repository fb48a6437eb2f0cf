about: A bright city sky. The cores of the brightest stars have overflowed to low values.
instrument: SNU observatory, STX-16803 binned 4 x 4
credit:
  repository: https://github.com/Cosmodude/Obs_Astronomy_Lab
  commit: 8caad69e983e2a5dccb38cd036ede79b6d8cc2a1
  licence: none stated
labels: model-labelled
frames:
- file: SNUO_STX16803-kw4-4-4-20190602-135247-R-60.0.fits
  path: SNUO_STX16803-kw4-4-4-20190602-135247-R-60.0.fits
  blob: ed6f2a3e12feb0d563527ec7882ffca65bcbc9a8
  checksum: b8b89678e69e86fb6545e71b5af52274
  seen: slightly long stars; the brightest have black cores
  must_not_say: [focus, streak]
