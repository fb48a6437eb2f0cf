# An ordinary day of LSSTCam, shortened. The blocks, reasons and times are those of lsst-ts/ts_config_scheduler and of
# mtcalsys.yaml in ts_observatory_control. The lamps' levels and the order of the blocks are assumed.
camera: cameras/LSSTCam.yaml
telescope: as_built
day_obs: 20260713
seed: 399
cadence_s: 4
stars_per_detector: 300
with_real_sensors: true
with_catalogue: true
with_guiders: true
blocks:
  # The checkout, and the daily calibrations.
  - {kind: bias, n: 3, program: BLOCK-T427, reason: lsstcam-usdf-checkout}
  - &daily {kind: bias, n: 3, program: BLOCK-T399, reason: daily_bias_dark, pause_s: 30}
  - {<<: *daily, kind: dark, n: 2, exposure_time_s: 15}
  - {<<: *daily, kind: dark, n: 2, exposure_time_s: 30}
  - {<<: *daily, kind: dark, n: 2, exposure_time_s: 38}
  - &flat {kind: flat, n: 3, program: BLOCK-T399, reason: daily_flat, physical_filter: i_39, exposure_time_s: 10, level_e: 25000}
  # The transfer curve is shuffled, has two lamp currents, and ends beyond the full well.
  - &curve {<<: *flat, n: 2, reason: daily_ptc, exposure_time_s: 20, level_e: 50000}
  - {<<: *curve, exposure_time_s: 2, level_e: 3000}
  - {<<: *curve, exposure_time_s: 64, level_e: 160000}
  - {<<: *curve, exposure_time_s: 9, level_e: 13500}
  - {<<: *curve, exposure_time_s: 12, level_e: 30000}
  - {<<: *curve, exposure_time_s: 32, level_e: 80000}
  # A laser beside the filter's band, and a test in the closed dome.
  - {<<: *flat, n: 2, program: BLOCK-T523, reason: mono_i_band, level_e: 40}
  - {kind: science, n: 1, physical_filter: i_39, program: BLOCK-T250, az_el_deg: [0, 44], causes: {dome_vignetting: 1}}

  # The alignment converges as on 2026-05-13.
  - &align
    kind: science
    n: 2
    image_type: acq
    program: BLOCK-T539
    reason: INFOCUS_initial_alignment
    physical_filter: i_39
    sky_e_s: 60
    bright_stars_per_deg2: 1000
    field: alignment
    az_el_deg: [180, 70]
    sky_angle_deg: 119
    causes: {focus_offset_um: 260}
  - {<<: *align, causes: {focus_offset_um: 160}}
  - {<<: *align, causes: {focus_offset_um: 20}}

  # The survey, with a field in the bulge.
  - &visit
    kind: science
    n: 1
    program: BLOCK-419
    reason: pairs_iz_33.0
    physical_filter: i_39
    sky_e_s: 60
    bright_stars_per_deg2: 2150
    field: lowdust
    az_el_deg: [225, 61]
    sky_angle_deg: 290
  - {<<: *visit, az_el_deg: [240, 52], sky_angle_deg: 305}
  - {<<: *visit, az_el_deg: [100, 55], sky_angle_deg: 181, field: bulgy, bright_stars_per_deg2: 15000}
  # Deep drilling, a pass near the sun, and a target of opportunity.
  - {<<: *visit, n: 3, az_el_deg: [60, 68], sky_angle_deg: 131, field: ddf, reason: ddf}
  - {<<: *visit, az_el_deg: [290, 24], sky_angle_deg: 12, exposure_time_s: 15, sky_e_s: 100, reason: twilight_near_sun}
  - {<<: *visit, az_el_deg: [330, 50], sky_angle_deg: 76, exposure_time_s: 120, reason: too_GW_case_large_1_i3, pause_s: 35000}

  # The end of the night.
  - {<<: *flat, program: BLOCK-T664, reason: min_daily_flat}
  - {<<: *daily, program: BLOCK-T664, reason: daily_bias}
  - {kind: dark, n: 3, exposure_time_s: 30, program: BLOCK-T664, reason: daily_dark}
