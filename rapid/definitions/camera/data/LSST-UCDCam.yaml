# The beam simulator at UC Davis: one CCD of each vendor, behind the electronics of a raft.
name: LSST-UCDCam
aliases: [LSST-UCDCam-ITL, UCDCam, UCD]
code: TS
translator: lsst
headers: {preset: rubin}
adc_max: 262143
has_calibration_groups: true
apply_late_calibs: false
plate_scale_arcsec_per_mm: 20.0
parity: -1  # with +y to the north, +x is to the west
f_ratio: 1.2
witness_detector: 1

ccd_types:
  E2V:
    pixel_mm: 0.01
    amp: {data_width: 512, data_height: 2002, serial_prescan: 10, serial_overscan: 54, parallel_overscan: 46}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: false, flip_y: false}
    electronics: {gain: 1.67, read_noise: 8.9, saturation_e: 200000}
  ITL:
    pixel_mm: 0.01
    amp: {data_width: 509, data_height: 2000, serial_prescan: 3, serial_overscan: 64, parallel_overscan: 48}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: true, flip_y: false}
    electronics: {gain: 1.67, read_noise: 6.4, saturation_e: 166000}

detectors:
  - {id: 1, name: R22_S01, physical_type: ITL, vendor: ITL, serial: ITL-3800C-002, x_mm: 0.0, y_mm: -42.25}
  - {id: 10, name: R21_S01, physical_type: E2V, vendor: E2V, serial: E2V-CCD250-112-09, x_mm: -127.0, y_mm: -42.25}
