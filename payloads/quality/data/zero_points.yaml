# Clear-sky values of the instruments: the magnitude (AB) of a star that gives one electron per second at
# airmass 1, and the magnitudes lost per further airmass. Each entry is valid from its date until a later one of
# the same camera. A site's own file has the same form.
#
# The extinction coefficients are those that rubin_sim predicts for Cerro Pachon (throughputs v1.9, SMTN-002).
entries:
  - cameras: [LSSTCam]
    valid_from: 2024-03-06
    source: fiducialZeroPoint of obs_lsst (config/lsstCam, 2026-02-20), which is the prediction corrected with commissioning data
    bands:
      u: {zero_point_mag: 26.56, extinction_mag: 0.458}
      g: {zero_point_mag: 28.59, extinction_mag: 0.208}
      r: {zero_point_mag: 28.50, extinction_mag: 0.122}
      i: {zero_point_mag: 28.29, extinction_mag: 0.074}
      z: {zero_point_mag: 27.90, extinction_mag: 0.057}
      y: {zero_point_mag: 26.87, extinction_mag: 0.095}
  - cameras: [LSSTComCam]
    valid_from: 2024-03-06
    source: medians of 369 visits of Rubin's Data Preview 1 (2024-11-08 to 2024-12-02), converted to airmass 1
    bands:
      u: {zero_point_mag: 26.50, extinction_mag: 0.458}
      g: {zero_point_mag: 28.39, extinction_mag: 0.208}
      r: {zero_point_mag: 28.38, extinction_mag: 0.122}
      i: {zero_point_mag: 28.14, extinction_mag: 0.074}
      z: {zero_point_mag: 27.76, extinction_mag: 0.057}
      y: {zero_point_mag: 26.66, extinction_mag: 0.095}
  # These exposures range over 0.5 mag, and their counts are taken to be ADU. No other band has published measurements.
  - cameras: [LATISS]
    valid_from: 2023-01-31
    source: median of RubinTV's zero points of 19 exposures of 2023-01-31 (summit_extras, tests/data), at a gain of 1.1
    bands:
      r: {zero_point_mag: 23.47, extinction_mag: 0.122}
