# The LSST Camera: 189 science CCDs, 8 guiders, 8 halves of wavefront sensors.
# Geometry and electronics as in the observatory's camera description of 2026.
name: LSSTCam
aliases: [lsstCam, LSST_CAMERA, LSST-CAMERA, LSSTCamSim, LSSTCam-imSim, LSSTCam-bot]
code: MC
translator: lsst
headers: {preset: rubin}
adc_max: 262143
has_calibration_groups: true
apply_late_calibs: false
plate_scale_arcsec_per_mm: 20.005867576692737
radial_coefficients: [0.0, 1.0, 0.0, -8.33713991e-09, 0.0, -1.41389858e-15]  # of r in mm
parity: -1  # with +y to the north, +x is to the west
f_ratio: 1.234
# Edge of the field of 3.5 degrees. Traced through the telescope's model (batoid, LSST_r), 2 % of the light that arrives
# on the axis is lost at 1.2 degrees, 8 % at 1.7 and 20 % at 1.8.
unvignetted_radius_deg: 1.75
has_hexapod: true
latitude_deg: -30.244639
longitude_deg: -70.749417
elevation_m: 2663.0
filters: [u_24, g_6, r_57, i_39, z_20, y_10, ph_5, ef_43]
witness_detector: 94

# One entry per kind of CCD. `rows` lists the amps in the order of their HDUs; `columns` is the direction in which
# they follow each other in the assembled image, `row` counts from its lower edge. Flips: raw against assembled axis.
ccd_types:
  E2V: &e2v
    pixel_mm: 0.01
    amp: {data_width: 512, data_height: 2002, serial_prescan: 10, serial_overscan: 54, parallel_overscan: 46}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: false, flip_y: false}
  ITL: &itl
    pixel_mm: 0.01
    amp: {data_width: 509, data_height: 2000, serial_prescan: 3, serial_overscan: 64, parallel_overscan: 48}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C07, C06, C05, C04, C03, C02, C01, C00], row: 0, columns: descending, flip_x: true, flip_y: false}
  ITL_G: *itl
  ITL_WF:
    pixel_mm: 0.01
    amp: {data_width: 509, data_height: 2000, serial_prescan: 3, serial_overscan: 64, parallel_overscan: 48}
    rows:
      - {amps: [C10, C11, C12, C13, C14, C15, C16, C17], row: 0, columns: descending, flip_x: true, flip_y: true}

detectors: lsstcam_detectors.csv
# Gain [electron/ADU], read noise [electron] and saturation [electron] of every amp. The observatory's table (obs_lsst) has
# the saturation in ADU including the bias, which is how imSim reads it. It is converted with a bias of 26,500 ADU: typical of
# E2V amps, and high for ITL amps. Dead amps, which list only their bias, have the median of their CCD.
amps: lsstcam_amps.csv

known_faults:
  - {detector: R30_S12, source: "Not read out; Rubin's visits of February and March 2026 have 188 CCDs."}
  - {detector: R03_S11, amp: C00, source: "Dead; in badAmps of obs_lsst (config/lsstCam/isrLSST.py) since 2025-05-27."}
  - {detector: R03_S01, amp: C10, source: "Very poor charge transfer; in badAmps of obs_lsst on 2026-04-10."}
  - {detector: R42_S21, amp: C07, source: "Inconsistent gain and linearity; in badAmps of obs_lsst on 2026-04-10."}
  - {detector: R30_S00, amp: C10, is_intermittent: true, source: "Dead in all tests through 2024 (SITCOMTN-148), but not in badAmps."}
  - {detector: R01_S01, amp: C00, is_intermittent: true, source: "Dead in some tests through 2024 (SITCOMTN-148)."}
  - {detector: R41_S21, amp: C02, is_intermittent: true, source: "A read noise of 60 to 145 electrons (SITCOMTN-148)."}
  - {detector: R43_S20, amp: C14, is_intermittent: true, source: "A read noise of 60 to 145 electrons (SITCOMTN-148)."}
