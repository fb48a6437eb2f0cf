about: The first order of HD 111980. It is a reduced cutout.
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
- file: reduc_20170530_134_spectrogram.fits
  path: tests/data/reduc_20170530_134_spectrogram.fits
  blob: 95a1b2a8d0047b3ee353da78b76bb7843bec567b
  checksum: e3abe069c06472ef141d69efe88a3527
  seen: a bright, sharp trace with absorption lines
  allowed: [good, usable]
  must_not_say: [streak, elongated_or_moved, action]
