# A camera of your own, without code. Copy this file into a folder, name the folder in RAPID_CAMERA_PATH, change it,
# and look at the result with `rapid camera SmallCam --plot smallcam.png`. Lengths in mm, pixels in px.

name: SmallCam                  # as in INSTRUME; also the name of this file
aliases: [SMALL_CAM]            # other spellings of INSTRUME; upper and lower case are the same
code: SM                        # two capitals that begin an obs id: SM_O_20261121_000001
translator: lsst                # reads the headers; latiss and ts8 are the observatory's own
headers:                        # header keys of the raws; docs/reference/cameras.md has all fields
  preset: fits                  # writer of the files: fits, maxim, nina or ascom
  # image_type: {keys: [KIND, IMAGETYP], values: {Himmel: science}}
plate_scale_arcsec_per_mm: 20.0
radial_coefficients: [0.0, 1.0] # optional distortion: a polynomial of the radius in mm, from power 0
f_ratio: 1.2
latitude_deg: -30.244639        # of the telescope; optional
longitude_deg: -70.749417
elevation_m: 2663.0
filters: [r_01, i_01]
adc_max: 262143                 # maximum count of the converter; pixels that reach it are saturated. 65535 for 16 bits
witness_detector: 1             # detector that represents the whole camera

# Each CCD type is described once. All its amps have one shape: prescan, imaging and overscan columns, then rows.
ccd_types:
  MyCCD:
    pixel_mm: 0.01
    amp: {data_width: 500, data_height: 1000, serial_prescan: 5, serial_overscan: 32, parallel_overscan: 20}
    # Rows of amps in the order of the file's image HDUs. `row` counts from the lower edge of the assembled image,
    # `columns` says whether the amps follow each other to the right (ascending) or left (descending), and a flip
    # that a raw segment's columns or rows run against the assembled image's.
    rows:
      - {amps: [C10, C11], row: 1, columns: ascending, flip_x: true, flip_y: true}
      - {amps: [C01, C00], row: 0, columns: descending, flip_x: false, flip_y: false}
    # Defaults for every amp of this type, which the table `amps` overrides. Units: electron/ADU, electron, electron.
    electronics: {gain: 1.5, read_noise: 6.0, saturation_e: 120000}

# One line per detector, or the name of a CSV table beside this file with these columns. `n_quarter` counts quarter
# turns, counter-clockwise, from the detector to the focal plane; purpose is SCIENCE, GUIDER or WAVEFRONT.
detectors:
  - {id: 1, name: R00_S00, physical_type: MyCCD, vendor: Me, serial: CCD-0001, x_mm: -6.0, y_mm: 0.0}
  - {id: 2, name: R00_S01, physical_type: MyCCD, vendor: Me, serial: CCD-0002, x_mm: 18.0, y_mm: 0.0, n_quarter: 1}

# Measured electronics of single amps, or the name of a CSV table beside this file with these columns. Optional.
amps:
  - {detector: 1, amp: C10, gain: 1.47, read_noise: 5.8, saturation_e: 118000}

# Or take another camera and change it: these four lines would be a whole definition.
#   base: LSSTCam
#   only: [R22, R33_S11, 150]   # rafts, detectors by name or number
#   scale_down: 8               # an eighth of the pixels each way, the same size on the sky
#   code: XX
