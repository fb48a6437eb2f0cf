# Half an hour of Rubin's survey, with the telescope as it was built: every exposure is a new field.
# A dark night has room for about 700 exposures. Without `detectors`, all 188 working CCDs are simulated.
camera: LSSTCam
telescope: as_built
day_obs: 20260714
seed: 7
cadence_s: 40
detectors: [R22_S11, R11_S11, R13_S11, R31_S11, R33_S11, R02_S11, R20_S11, R24_S11, R42_S11]
with_catalogue: true
with_telemetry: true
sky:
  is_survey: true
  exposures_per_field: 1
  filters: [r_57, i_39, z_20, g_6]
  exposures_per_filter: 20
  filter_change_s: 170
  seeing_scatter: 0.18
  seeing_correlation_s: 240
  throughput: 0.98
  target_fraction: 0.02
blocks:
  - {kind: science, n: 40, physical_filter: r_57, seeing_arcsec: 0.8, sky_e_s: 42}
