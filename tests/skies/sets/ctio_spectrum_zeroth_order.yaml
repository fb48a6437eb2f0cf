about: The zeroth order of HD 111980 alone. It is a reduced cutout.
instrument: CTIO 0.9 m with a hologram
credit:
  repository: https://github.com/LSSTDESC/Spectractor
  commit: 532d9976106fb1e06353b78a81bbe3c2a7676f33
  licence: BSD-3-Clause for the repository; nothing separate for the data
labels: model-labelled
cutout_hdu: 3
camera_edits: {plate_scale_arcsec_per_mm: null, pixel_arcsec: 0.401}
pipelines:
  pipelines:
  - name: hologram
    version: "1"
    description: A spectrum along the rows.
    steps: [{payload: isr}, {payload: spectrum, config: {dispersion: x}}]
  rules: [{pipeline: hologram}]
frames:
- file: reduc_20170530_134_spectrum.fits
  path: tests/data/reduc_20170530_134_spectrum.fits
  blob: 0c82c281e4e9bf8bddfe6997b019bcbdfe49d7a7
  checksum: 79879a9f8dae705f4cec5a58aefdeefe
  seen: one round star, and no trace
  allowed: [bad, cannot_tell]
