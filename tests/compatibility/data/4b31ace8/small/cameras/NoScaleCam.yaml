# Written from the header of "M31_000.fits". Lines with # ? are guesses: check them.
name: "NoScaleCam"
aliases: ["NoScaleCam"]
code: "NO"  # prefix of the exposure names
headers:
  preset: fits
  number_by: time  # the second of the observing day, or the next free number
  skip_stacks: true  # images that other programs have combined are not exposures
  gain: {keys: EGAIN, nominal: 1.3}  # images of the sky follow the camera's setting
  focus: {keys: FOCUSPOS, unit: step}  # ? its unit: mm, um or step
readout: {size: [400, 300], gain: 1.3}  # the mode that this file describes
pixel_arcsec: null  # ? the headers do not give the size of a pixel on the sky
f_ratio: 5  # ? focal length / aperture
parity: 1  # ? with +y to the north, +x is to the east (1) or to the west (-1)
latitude_deg: 28.3  # north
longitude_deg: -16.51  # east; the observing day changes at noon there
elevation_m: 0  # ? above sea level
filters: ["r"]
witness_detector: 0
ccd_types:
  CCD:
    pixel_mm: 0.005  # ? size of a pixel, as binned
    amp: {data_width: 400, data_height: 300, serial_prescan: 0, serial_overscan: 0, parallel_overscan: 0}
    rows: [{amps: [C00], row: 0, columns: ascending, flip_x: false, flip_y: false}]
    electronics:
      gain: 1.3  # electron/ADU
      read_noise: 5  # ? electron
      is_guess: true  # calibs may disagree with gain and read_noise; set to false once both are right
      saturation_e: 85195.5  # ? full well [electron]: 65535 counts x gain
detectors:
  - {id: 0, name: R00_S00, physical_type: CCD, x_mm: 0, y_mm: 0}
