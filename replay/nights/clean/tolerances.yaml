default:
  rel: 0.002
  abs: 0.0001
metrics:
  psf_*:
    rel: 0.02
    abs: 0.005
control:
- pattern
- shed_level
versions: true
