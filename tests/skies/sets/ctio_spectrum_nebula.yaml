about: The first order of a planetary nebula. It is a reduced cutout.
instrument: CTIO 0.9 m with a hologram
credit:
  repository: https://github.com/LSSTDESC/Spectractor
  commit: b24f498f62f3b824ce1d1671cb6513703a6b576a
  licence: BSD-3-Clause for the repository; nothing separate for the data
labels: model-labelled
cutout_hdu: 0
camera_edits: {plate_scale_arcsec_per_mm: null, pixel_arcsec: 0.401}
pipelines:
  pipelines:
  - name: hologram
    version: "1"
    description: A spectrum along the rows.
    steps: [{payload: isr}, {payload: spectrum, config: {dispersion: x}}]
  rules: [{pipeline: hologram}]
frames:
- file: reduc_20170605_028_spectrogram.fits
  path: tests/data/reduc_20170605_028_spectrogram.fits
  blob: e676b275ad0c9a784c0d2608f39a730043f1f66e
  checksum: 3aa180d0d7d86817fa3b24e8df93899b
  seen: a sharp trace with a round emission line on it, and no zeroth order
  allowed: [good, usable]
  must_not_say: [streak, elongated_or_moved, action]
