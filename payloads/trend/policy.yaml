# How trends of calibration metrics are compared, and which changes cause an alarm.
# The first entry that matches a metric (and the image type, if given) applies; a site's own entries come first.
#   scale       ratio: as a fraction of the level; difference: in its own unit; count: as the square root
#   min_change  smallest change for an alarm: a fraction of the level for ratio, the unit for difference,
#               twice the difference of the square roots for count (1.0 is one standard deviation of a Poisson count)
#   alarms      false: shown, but without alarms
#   only_rises  true: a falling value raises no alarm
metrics:
  - {pattern: "n_used_px", scale: count, alarms: false, reason: follows the masks}
  - {pattern: "*_n_px", scale: count, alarms: false, reason: follows the masks}
  - {pattern: "verify_*", scale: count, alarms: false, reason: counts of tests; what they tested has trends of its own}
  - {pattern: "residual_*", scale: difference, alarms: false, reason: follows the calib in use}
  - {pattern: "amp_corner_e", image_types: [flat], scale: difference, alarms: false, reason: follows the flat in use}
  - {pattern: "cr_noise_e", scale: ratio, alarms: false, reason: follows particle hits and the calib in use}
  - {pattern: "read_noise_usual_e", scale: ratio, alarms: false, reason: repeats the read noise of earlier days}
  - {pattern: "n_bad", scale: count, alarms: false, reason: follows the defects in use; n_defects has the trend}
  - {pattern: "n_calibs", scale: count, alarms: false, reason: no property of the camera}
  - {pattern: "n_inputs*", scale: count, alarms: false, reason: no property of the camera}
  - {pattern: "n_cosmic_ray*", scale: count, alarms: false, reason: follows the search and the defects in use}
  - {pattern: "input_pattern_scatter", scale: difference, alarms: false, reason: a property of one series}
  - {pattern: "unmasked_outlier_fraction", scale: difference, alarms: false, reason: follows the noise of the masters}
  - {pattern: "variance_*", scale: difference, alarms: false, reason: a rounded copy of noise and level}
  - {pattern: "min_e", scale: difference, alarms: false, reason: one pixel makes it}
  - {pattern: "max_e", scale: difference, alarms: false, reason: one pixel or one cosmic ray makes it}
  - {pattern: "standard_error_e", scale: ratio, alarms: false, reason: follows stdev_e}
  - {pattern: "*_error_e", scale: ratio, alarms: false, reason: an error and no measurement}
  - {pattern: "bias_mean_pull*", scale: difference, alarms: false, reason: mean_e says it in electrons}
  - {pattern: "noise_over_nominal_*", scale: ratio, alarms: false, reason: the amps' own numbers say it}
  - {pattern: "image_mean_electron", scale: difference, alarms: false, reason: mean_e says it without cosmic rays}
  - {pattern: "image_median_electron", scale: difference, alarms: false, reason: mean_e says it}
  - {pattern: "image_stdev_electron", scale: ratio, alarms: false, reason: stdev_e says it without cosmic rays}
  - {pattern: "mean_e", image_types: [flat], scale: ratio, alarms: false, reason: flat_level_e says it}
  - {pattern: "stdev_e", image_types: [flat], scale: ratio, alarms: false, reason: flat_scatter says it}
  - {pattern: "flat_level_e", scale: ratio, min_change: 0.005, reason: lamps hold half a percent}
  - {pattern: "flat_scatter", scale: ratio, min_change: 0.02, reason: smaller changes of the scatter do not matter}
  - {pattern: "flat_noise_over_expected", scale: ratio, min_change: 0.02, reason: as flat_scatter}
  - {pattern: "*gain*", scale: ratio, min_change: 0.001, reason: photometry is wanted to a permille}
  - {pattern: "*turnoff*", scale: ratio, min_change: 0.02, reason: known to a few percent from one ramp}
  - {pattern: "*noise*", scale: ratio, min_change: 0.02, reason: two percent is a tenth of an electron}
  - {pattern: "stdev_e", scale: ratio, min_change: 0.02, reason: as noise}
  - {pattern: "*_stdev_*", scale: ratio, min_change: 0.02, reason: as noise}
  - {pattern: "n_hot_px", scale: count, min_change: 1.0, only_rises: true, reason: a better mask or threshold lowers it}
  - {pattern: "hot_px_fraction", scale: difference, only_rises: true, reason: as n_hot_px}
  - {pattern: "n_*", scale: count, min_change: 1.0, reason: one standard deviation of a count}
  - {pattern: "dark_current_*", scale: difference, min_change: 0.002, reason: the dark current of a good CCD}
  - {pattern: "mean_e", scale: difference, min_change: 0.1, reason: a tenth of an electron of bias or dark}
  - {pattern: "overscan_level_adu", scale: difference, min_change: 0.5, reason: less may come from whole counts}
  - {pattern: "*", scale: difference, min_change: 0.0, reason: not known; half of a day's scatter at least}
