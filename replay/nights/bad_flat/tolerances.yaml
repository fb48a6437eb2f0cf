default:
  rel: 0.01
  abs: 0.01
metrics:
  psf_*:
    rel: 0.05
    abs: 0.02
