about: The first order of HD 111980, binned, with its sky. It is a reduced cutout.
instrument: CTIO 0.9 m with a hologram
credit:
  repository: https://github.com/LSSTDESC/Spectractor
  commit: 152f94a6c812adb60f49a7b04ec9269b127d770b
  licence: BSD-3-Clause for the repository; nothing separate for the data
labels: model-labelled
cutout_hdu: 0
camera_edits: {plate_scale_arcsec_per_mm: null, pixel_arcsec: 0.802}
pipelines:
  pipelines:
  - name: hologram
    version: "1"
    description: A spectrum along the rows.
    steps: [{payload: isr}, {payload: spectrum, config: {dispersion: x}}]
  rules: [{pipeline: hologram}]
frames:
- file: reduc_20170530_134_spectrogram.fits
  path: tests/data/reduc_20170530_134_spectrogram.fits
  blob: 6711f766a73ec28dcf56a0006e3690985d5bf9f1
  checksum: 8a9ecf95a23a930fb3557e9adf0e7f01
  seen: a bright, sharp trace
  allowed: [good, usable]
  must_not_say: [streak, elongated_or_moved, action]
