default:
  rel: 0.002
  abs: 0.0001
