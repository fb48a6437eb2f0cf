# The spectrograph and imager of the Auxiliary Telescope: one ITL CCD.
name: LATISS
aliases: [LSST_ATISS, LSST-ATISS, ATISS]
code: AT
translator: latiss
headers: {preset: rubin}
adc_max: 262143
has_calibration_groups: true
has_close_ups: true
apply_late_calibs: false
plate_scale_arcsec_per_mm: 9.5695
parity: 1  # with +y to the north, +x is to the east
f_ratio: 18.0
latitude_deg: -30.244639
longitude_deg: -70.749417
elevation_m: 2663.0
filters: [SDSSu_65mm, SDSSg_65mm, SDSSr_65mm, SDSSi_65mm, SDSSz_65mm, SDSSy_65mm, BG40_65mm_1, empty]
witness_detector: 0

ccd_types:
  ITL:
    pixel_mm: 0.01
    amp: {data_width: 509, data_height: 2000, serial_prescan: 3, serial_overscan: 64, parallel_overscan: 48}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: true, flip_y: false}
    electronics: {gain: 1.1, read_noise: 7.0, saturation_e: 132000}

detectors:
  - {id: 0, name: RXX_S00, physical_type: ITL, vendor: ITL, serial: ITL-3800C-068, x_mm: -0.525, y_mm: -0.065}
