default:
  rel: 0.002
  abs: 0.0001
control:
- pattern
- shed_level
