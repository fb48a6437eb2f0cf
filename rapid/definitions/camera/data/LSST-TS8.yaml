# Test stand 8, where rafts were tested one at a time: nine CCDs, read as raft R22 for any name of the raft.
name: LSST-TS8
aliases: [TS8, ts8, LSST_TS8, TS_8, lsst-ts8]
code: TS
translator: ts8
headers: {preset: rubin}
adc_max: 262143
has_calibration_groups: true
apply_late_calibs: false
plate_scale_arcsec_per_mm: 20.0
parity: -1  # with +y to the north, +x is to the west
f_ratio: 1.234
witness_detector: 4

ccd_types:
  E2V:
    pixel_mm: 0.01
    amp: {data_width: 512, data_height: 2002, serial_prescan: 10, serial_overscan: 54, parallel_overscan: 46}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: false, flip_y: false}
    electronics: {gain: 1.48, read_noise: 5.4, saturation_e: 168000}
  ITL:
    pixel_mm: 0.01
    amp: {data_width: 509, data_height: 2000, serial_prescan: 3, serial_overscan: 64, parallel_overscan: 48}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: true, flip_y: false}
    electronics: {gain: 1.67, read_noise: 6.4, saturation_e: 166000}

# This stand tests rafts of both vendors. The usual type is given here. If CCD_MANU, LSST_NUM or the size of the segments
# in a raw belong to another one of `other_types`, the raw is read as that type.
other_types: [ITL, E2V]
detectors:
  - {id: 0, name: R22_S00, physical_type: E2V, vendor: E2V, x_mm: -42.25, y_mm: -42.25}
  - {id: 1, name: R22_S01, physical_type: E2V, vendor: E2V, x_mm: 0.0, y_mm: -42.25}
  - {id: 2, name: R22_S02, physical_type: E2V, vendor: E2V, x_mm: 42.25, y_mm: -42.25}
  - {id: 3, name: R22_S10, physical_type: E2V, vendor: E2V, x_mm: -42.25, y_mm: 0.0}
  - {id: 4, name: R22_S11, physical_type: E2V, vendor: E2V, x_mm: 0.0, y_mm: 0.0}
  - {id: 5, name: R22_S12, physical_type: E2V, vendor: E2V, x_mm: 42.25, y_mm: 0.0}
  - {id: 6, name: R22_S20, physical_type: E2V, vendor: E2V, x_mm: -42.25, y_mm: 42.25}
  - {id: 7, name: R22_S21, physical_type: E2V, vendor: E2V, x_mm: 0.0, y_mm: 42.25}
  - {id: 8, name: R22_S22, physical_type: E2V, vendor: E2V, x_mm: 42.25, y_mm: 42.25}
