# The commissioning camera: one raft of nine ITL CCDs, in the place of raft R22.
name: LSSTComCam
aliases: [ComCam, LSST_ComCam, LSST-ComCam, LSSTComCamSim, ComCamSim, comCam]
code: CC
translator: lsst
headers: {preset: rubin}
adc_max: 262143
has_calibration_groups: true
apply_late_calibs: false
plate_scale_arcsec_per_mm: 20.018130891688713
radial_coefficients: [0.0, 1.0, 0.0, 9.2793028e-08, 0.0, 2.41770368e-13]  # of r in mm
parity: -1  # with +y to the north, +x is to the west
f_ratio: 1.234
# Edge of the field of 3.5 degrees. Traced through the telescope's model (batoid, LSST_r), 2 % of the light that arrives
# on the axis is lost at 1.2 degrees, 8 % at 1.7 and 20 % at 1.8.
unvignetted_radius_deg: 1.75
has_hexapod: true
latitude_deg: -30.244639
longitude_deg: -70.749417
elevation_m: 2663.0
filters: [u_02, g_01, r_03, i_06, z_03, y_04]
witness_detector: 4

ccd_types:
  ITL:
    pixel_mm: 0.01
    amp: {data_width: 509, data_height: 2000, serial_prescan: 3, serial_overscan: 64, parallel_overscan: 48}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: true, flip_y: false}
    electronics: {gain: 1.67, read_noise: 6.4, saturation_e: 166000}

detectors:
  - {id: 0, name: R22_S00, physical_type: ITL, vendor: ITL, serial: ITL-3800C-229, x_mm: -42.26, y_mm: -42.26}
  - {id: 1, name: R22_S01, physical_type: ITL, vendor: ITL, serial: ITL-3800C-251, x_mm: -0.01, y_mm: -42.26}
  - {id: 2, name: R22_S02, physical_type: ITL, vendor: ITL, serial: ITL-3800C-215, x_mm: 42.24, y_mm: -42.26}
  - {id: 3, name: R22_S10, physical_type: ITL, vendor: ITL, serial: ITL-3800C-326, x_mm: -42.26, y_mm: -0.01}
  - {id: 4, name: R22_S11, physical_type: ITL, vendor: ITL, serial: ITL-3800C-283, x_mm: -0.01, y_mm: -0.01}
  - {id: 5, name: R22_S12, physical_type: ITL, vendor: ITL, serial: ITL-3800C-243, x_mm: 42.24, y_mm: -0.01}
  - {id: 6, name: R22_S20, physical_type: ITL, vendor: ITL, serial: ITL-3800C-319, x_mm: -42.26, y_mm: 42.24}
  - {id: 7, name: R22_S21, physical_type: ITL, vendor: ITL, serial: ITL-3800C-209, x_mm: -0.01, y_mm: 42.24}
  - {id: 8, name: R22_S22, physical_type: ITL, vendor: ITL, serial: ITL-3800C-206, x_mm: 42.24, y_mm: 42.24}
