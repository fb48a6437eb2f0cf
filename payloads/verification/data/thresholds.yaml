# Limits for the verification of calibrations. An entry applies to exposures from its start date on, until valid_to or
# until a newer entry for the same test replaces it. The most specific entry wins, in this order: amp, detector, CCD type,
# camera, all cameras. A site can add a file in this format with RAPID_THRESHOLDS; its entries precede all of these.
#
#   warn, error   intervals {low, high}: a value outside warn gives a warning, and one outside error fails the test
#   required      the subjects that cannot pass if this value cannot be measured (default: master calibs)
#   floor         for a test whose value is in standard errors: a minimum error, added in quadrature
#   overscan      only for amps with (true) or without (false) an overscan; without one, bias drift is not corrected
#   only_if_harmful   the test fails only for an offset of 1.5 times the noise, for noise that has changed by half, or for
#                 a flat that differs from its master by 3 %; it warns from a third of these
#   chance_sigma  a value must exceed a limit by more than this many standard errors to count (default 3); for N CCDs,
#                 2 ln N is added to its square
thresholds:
  # Bias and dark
  - test: MEAN
    kinds: [bias]
    unit: standard errors
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 0.1
    only_if_harmful: true
    reason: "The mean must be zero within its statistical error (DMTN-101 4.2). Low-frequency noise of the electronics adds about 0.1 electron to that error."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [bias]
    unit: standard errors
    overscan: false
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 10
    reason: "Without an overscan, the offset follows the temperature, and changes by a few electrons within a night."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [dark]
    unit: standard errors
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 0.5
    only_if_harmful: true
    reason: "The mean must be zero within its statistical error (DMTN-101 5.2). Dark current follows the temperature, so half an electron between exposures is normal."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [dark]
    unit: standard errors
    overscan: false
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 20
    reason: "Without an overscan, offset and dark current follow the temperature."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [bias, dark]
    cameras: [LSSTCam]
    physical_types: [E2V]
    unit: standard errors
    warn: {low: -5, high: 5}
    error: {low: -14, high: 14}
    floor: 0.5
    only_if_harmful: true
    reason: "The bias of 51 e2v amplifiers wanders by up to 4 ADU, or 6 electrons (SITCOMTN-148). That must not fail even if the parallel overscan misses it."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [bias, dark]
    warn: {low: -0.05, high: 0.05}
    error: {low: -0.20, high: 0.10}
    only_if_harmful: true
    reason: "The noise should be within 5 % of that expected from read noise and dark current (DMTN-101 4.3, 5.3). Too little noise fails as well, because it indicates a dead amplifier."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [dark]
    overscan: false
    warn: {low: -0.10, high: 0.20}
    error: {low: -0.30, high: 2.0}
    only_if_harmful: true
    reason: "Small sensors glow in a corner, their pixels differ, and their dark current changes from one exposure to the next."
    valid_from: 1990-01-01
  - test: CR_NOISE
    kinds: [bias, dark]
    warn: {high: 0.05}
    reason: "Once cosmic rays are masked, clipping should not change the noise (DMTN-101 4.4, 5.4). Heavy particle hits and hot columns make the value negative, but harm no master."
    valid_from: 1990-01-01
  - test: READ_NOISE
    kinds: [bias, dark, flat]
    warn: {low: 0.6, high: 1.25}
    error: {low: 0.5, high: 1.7}
    only_if_harmful: true
    required: [exposure, master]
    reason: "The read noise is divided by the camera's nominal value. Halved or doubled noise indicates a dead or broken amplifier, unless the master bias had it too."
    valid_from: 1990-01-01
  - test: READ_NOISE
    kinds: [bias]
    overscan: false
    warn: {low: 0.5, high: 1.25}
    error: {low: 0.2, high: 1.7}
    only_if_harmful: true
    required: [exposure, master]
    reason: "A nominal value from one bias includes its fixed pattern, and that of a CMOS sensor falls with the gain setting."
    valid_from: 1990-01-01
  - test: READ_NOISE
    kinds: [dark, flat]
    overscan: false
    warn: {low: 0.8, high: 1.25}
    only_if_harmful: true
    required: []
    reason: "Without an overscan, the read noise is that of the biases, which have passed."
    valid_from: 1990-01-01
  - test: READ_NOISE_CONSISTENT
    kinds: [bias, dark, flat]
    warn: {low: -0.05, high: 0.05}
    required: []
    reason: "The overscan's scatter should be within 5 % of the read noise measured with the certified gains. As in cp_verify, this test only warns."
    valid_from: 1990-01-01
  - test: AMP_CORNER
    kinds: [bias, dark]
    unit: electron
    warn: {low: -3, high: 3}
    error: {low: -30, high: 30}
    only_if_harmful: true
    required: []
    reason: "An offset of the corner that is read first shows a drift of the electronics after a pause. It is tracked as a trend, and only a large one fails. Before the first master, a steady pattern is more likely."
    valid_from: 1990-01-01
  - test: AMP_CORNER
    kinds: [dark]
    overscan: false
    unit: electron
    warn: {low: -30, high: 30}
    required: []
    reason: "The amplifiers of small sensors glow in a corner; the dark is there to remove that."
    valid_from: 1990-01-01
  - test: BIAS_SHIFTS
    kinds: [bias, dark]
    warn: {high: 0}
    required: []
    reason: "Some amplifiers are known to jump in level during the readout, so this test only warns."
    valid_from: 1990-01-01
  - test: LEVEL
    kinds: [bias]
    subjects: [master]
    overscan: true
    unit: electron
    warn: {low: -50, high: 50}
    error: {low: -200, high: 200}
    reason: "The image area of many CCDs lies some tens of electrons above the overscan, and the master is there to remove that."
    valid_from: 1990-01-01
  - test: LEVEL
    kinds: [bias]
    subjects: [master]
    physical_types: [E2V, ITL]
    overscan: true
    unit: electron
    warn: {low: -5, high: 5}
    error: {low: -30, high: 30}
    reason: "After the overscan is subtracted, only the structure of the bias should remain. A higher level indicates a light leak or a faulty overscan."
    valid_from: 1990-01-01
  - test: DARK_CURRENT
    kinds: [dark]
    physical_types: [E2V, ITL]
    overscan: true
    unit: electron/s
    warn: {low: -0.05, high: 0.3}
    error: {low: -0.5, high: 2}
    required: [exposure, master]
    reason: "At the operating temperature, the dark current is a few hundredths of an electron per second. More indicates a light leak or a warm detector."
    valid_from: 1990-01-01
  - test: DARK_CURRENT
    kinds: [dark]
    unit: electron/s
    warn: {low: -0.5, high: 2}
    error: {low: -5, high: 200}
    reason: "Small cameras have little or no cooling, so a few electrons per second are normal. Without an overscan, the test needs a master bias."
    valid_from: 1990-01-01
  - test: LIGHT
    kinds: [dark]
    scope: detector
    subjects: [master]
    unit: electron/s
    warn: {high: 0.05}
    error: {high: 0.5}
    reason: "The value is the difference between the quartiles of the level across the sensor, beyond what dark current explains. The glow of an amplifier covers too little of the sensor to count."
    valid_from: 1990-01-01
  - test: ZEROS
    kinds: [bias]
    scope: detector
    subjects: [exposure, master]
    error: {high: 0.023}
    required: []
    reason: "The value is the fraction of pixels at zero, below which the converter cuts off. With more, the level is within twice the noise of zero, so that the mean is too high and the noise too low."
    valid_from: 1990-01-01
  - test: PATCH
    kinds: [dark]
    scope: detector
    subjects: [exposure]
    warn: {high: 0.75}
    required: []
    reason: "The value is the height of a patch of light, in units of the scatter of the pixels. It only warns, because some sensors always glow inside."
    valid_from: 1990-01-01
  - test: HOT_PIXELS
    kinds: [dark]
    subjects: [exposure]
    physical_types: [E2V, ITL]
    overscan: true
    warn: {high: 0.005}
    error: {high: 0.05}
    required: [exposure]
    reason: "The value is the fraction of the amplifier's pixels above 5 electron/s and five times the noise. In long darks it includes cosmic rays."
    valid_from: 1990-01-01
  - test: HOT_PIXELS
    kinds: [dark]
    subjects: [exposure]
    warn: {high: 0.05}
    error: {high: 0.5}
    required: []
    reason: "The dark current of a warm sensor varies widely from pixel to pixel."
    valid_from: 1990-01-01

  # Flat
  - test: NOISE
    kinds: [flat]
    warn: {low: -0.15, high: 0.05}
    error: {low: -0.30, high: 0.10}
    only_if_harmful: true
    reason: "The noise is compared with photon noise plus read noise (DMTN-101 10.X). The brighter-fatter effect lowers it by up to 15 % near full well, and the noise of the master flat raises it."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [flat]
    overscan: false
    warn: {low: -0.30, high: 1.0}
    error: {low: -0.70, high: 4.0}
    only_if_harmful: true
    reason: "The gradient of the twilight sky changes between flats by more than their photon noise, which is about 0.5 %. The gain of a small camera is approximate."
    valid_from: 1990-01-01
  - test: RATIO
    kinds: [flat]
    warn: {low: -0.02, high: 0.02}
    error: {low: -0.05, high: 0.05}
    reason: "The level of each flat-fielded amplifier is compared with that of its detector. This identifies the amplifier that makes the SCATTER test fail."
    valid_from: 1990-01-01
  - test: LEVEL
    kinds: [flat]
    unit: electron
    warn: {low: 2000}
    error: {low: 200}
    required: [exposure, master]
    reason: "At lower levels, the read noise dominates."
    valid_from: 1990-01-01
  - test: STARS
    kinds: [flat]
    scope: detector
    subjects: [master]
    warn: {high: 2}
    error: {high: 5}
    reason: "The value is the number of compact spots that are over 3 % brighter than their surroundings. Each leaves a hole in every image. A sensor may have a few such blemishes."
    valid_from: 1990-01-01
  - test: STARS
    kinds: [flat]
    scope: detector
    subjects: [master]
    physical_types: [ITL]
    warn: {high: 100}
    reason: "These sensors have bright spots of their own, the vampire pixels (SITCOMTN-148). The limit is assumed."
    valid_from: 1990-01-01
  - test: SATURATED
    kinds: [flat]
    warn: {high: 0.01}
    error: {high: 0.10}
    required: []
    reason: "The value is the saturated fraction of the amplifier. Full wells differ, so no limit in electrons suits all cameras."
    valid_from: 1990-01-01
  - test: SCATTER
    kinds: [flat]
    scope: detector
    warn: {high: 0.02}
    error: {high: 0.05}
    reason: "The value is the scatter of the amplifiers' mean levels, relative to their mean (DMTN-101 10.Y)."
    valid_from: 1990-01-01
  - test: SCATTER
    kinds: [flat]
    scope: exposure
    warn: {high: 0.10}
    error: {high: 0.30}
    required: []
    reason: "The value is the scatter of the detectors' levels, relative to their mean (DMTN-101 10.Z). The limit is wider than 5 % to allow for vignetting."
    valid_from: 1990-01-01
  - test: GAIN
    kinds: [flat]
    subjects: [master]
    warn: {low: -0.05, high: 0.08}
    required: []
    reason: "Gains from pairs of flats should be within 5 % of the gains in use (DMTN-101 6.1). The brighter-fatter effect raises the result for bright flats. The test only warns, because the flat does not depend on the gain."
    valid_from: 1990-01-01
  - test: GAIN
    kinds: [flat]
    subjects: [master]
    overscan: false
    warn: {low: -0.15, high: 0.50}
    required: []
    reason: "The stated gain of a small camera is approximate, and a colour filter array raises the measured one. The flat does not depend on the gain."
    valid_from: 1990-01-01
  - test: LEVELS
    kinds: [flat]
    scope: detector
    subjects: [master]
    warn: {high: 0.30}
    reason: "The relative scatter of the input exposures' levels shows an unstable lamp or fading twilight. It does little harm, because each flat is scaled by its level."
    valid_from: 1990-01-01

  # All master calibs that are made by combining images
  - test: LEVELS
    kinds: [bias, dark]
    scope: detector
    subjects: [master]
    unit: electron
    warn: {high: 5}
    error: {high: 20}
    reason: "Differences between the input exposures' levels indicate a light leak or a detector that is warming up."
    valid_from: 1990-01-01
  - test: LEVELS
    kinds: [bias, dark]
    scope: detector
    subjects: [master]
    overscan: false
    unit: electron
    warn: {high: 20}
    error: {high: 200}
    reason: "Without an overscan, the inputs' levels follow the temperature."
    valid_from: 1990-01-01
  - test: INPUT_SCATTER
    kinds: [bias, dark]
    subjects: [master]
    warn: {low: -0.3, high: 0.15}
    error: {low: -0.7, high: 1.0}
    required: []
    reason: "The pixel scatter between input exposures is compared with the expected noise. An excess means that the inputs differ; a deficit means that they have no noise."
    valid_from: 1990-01-01
  - test: INPUT_SCATTER
    kinds: [flat]
    subjects: [master]
    warn: {low: -0.3, high: 1.0}
    error: {low: -0.7, high: 4.0}
    required: []
    reason: "The gradient of the twilight sky changes between flats."
    valid_from: 1990-01-01
  - test: INPUT_SCATTER
    kinds: [dark]
    subjects: [master]
    overscan: false
    warn: {low: -0.3, high: 0.5}
    error: {low: -0.7, high: 3}
    required: []
    reason: "The dark current of a sensor without cooling changes from one exposure to the next."
    valid_from: 1990-01-01
  - test: PIXELS
    kinds: [bias, dark, flat]
    subjects: [master]
    warn: {high: 0.001}
    error: {high: 0.02}
    reason: "The value is the fraction of the amplifier's pixels that have no valid data in any input exposure."
    valid_from: 1990-01-01
  - test: CLIPPED
    kinds: [bias, dark, flat]
    scope: detector
    subjects: [master]
    warn: {high: 0.02}
    error: {high: 0.25}
    reason: "The value is the fraction of input pixels that were clipped. Noise gives 0.3 %. A quarter means that the exposures disagree, although odd ones were left out."
    valid_from: 1990-01-01

  # Gains and photon transfer
  - test: GAIN
    kinds: [ptc]
    warn: {low: -0.05, high: 0.05}
    error: {low: -0.20, high: 0.20}
    reason: "The gain should be within 5 % of the camera's definition (DMTN-101 16.1). A difference of 20 % indicates a failed fit or replaced electronics."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [ptc]
    warn: {low: -0.10, high: 0.10}
    error: {low: -0.50, high: 1.0}
    reason: "The read noise should agree with the camera's definition (DMTN-101 16.2)."
    valid_from: 1990-01-01
  - test: TURNOFF
    kinds: [ptc]
    unit: electron
    warn: {low: 90000}
    required: []
    reason: "The variance should rise with the signal up to 90 000 electrons (DMTN-101 16.3). A sequence that ends below this level cannot test it."
    valid_from: 1990-01-01
  - test: A00
    kinds: [ptc]
    unit: 1/electron
    warn: {low: -1.0e-5, high: 1.0e-6}
    required: []
    reason: "The brighter-fatter effect lowers a pixel's variance (DMTN-101 16.4). This range is for sensors other than those of e2v and ITL."
    valid_from: 1990-01-01
  - test: A00
    kinds: [ptc]
    physical_types: [E2V]
    unit: 1/electron
    warn: {low: -3.52e-6, high: -2.61e-6}
    error: {low: -2.0e-5, high: 1.0e-5}
    required: []
    cameras: [LSSTCam, LSSTComCam, LATISS]
    reason: "This is the range for e2v sensors (DMTN-101 16.4). A value far outside it indicates a failed fit."
    valid_from: 1990-01-01
  - test: A00
    kinds: [ptc]
    physical_types: [ITL]
    unit: 1/electron
    warn: {low: -4.56e-6, high: 6.91e-7}
    error: {low: -2.0e-5, high: 1.0e-5}
    required: []
    cameras: [LSSTCam, LSSTComCam, LATISS]
    reason: "This is the range for ITL sensors (DMTN-101 16.4). A value far outside it indicates a failed fit."
    valid_from: 1990-01-01
  - test: CHI2
    kinds: [ptc]
    warn: {high: 3}
    error: {high: 50}
    reason: "The value is the reduced chi-squared of the fit, with errors from the number of pixels."
    valid_from: 1990-01-01
  - test: N_PAIRS
    kinds: [ptc]
    scope: detector
    warn: {low: 8}
    error: {low: 3}
    reason: "A fit of three parameters needs more than three pairs to estimate their errors."
    valid_from: 1990-01-01

  # Linearity, crosstalk, defects
  - test: RESIDUAL
    kinds: [linearity]
    unit: percent
    warn: {high: 0.5}
    error: {high: 1.0}
    reason: "The value is the residual after the correction, relative to the signal, over the measured range. The limit of cp_verify is 1 %."
    valid_from: 1990-01-01
  - test: CORRECTION
    kinds: [linearity]
    unit: percent
    warn: {high: 3}
    error: {high: 15}
    reason: "The value is the largest correction, relative to the signal. Below full well, amplifiers are linear to a few percent."
    valid_from: 1990-01-01
  - test: N_LEVELS
    kinds: [linearity]
    scope: detector
    warn: {low: 8}
    error: {low: 4}
    reason: "Fewer levels do not constrain the curve."
    valid_from: 1990-01-01
  - test: RESIDUAL
    kinds: [crosstalk]
    warn: {high: 0}
    error: {high: 2}
    reason: "The value is the number of this amplifier's coefficients that remain significant after the correction. cp_verify allows none."
    valid_from: 1990-01-01
  - test: COEFFICIENT
    kinds: [crosstalk]
    warn: {high: 0.002}
    error: {high: 0.02}
    reason: "The largest coefficient is usually a few parts in ten thousand."
    valid_from: 1990-01-01
  - test: FRACTION
    kinds: [defects]
    warn: {high: 0.01}
    error: {high: 0.10}
    reason: "The value is the defective fraction of the amplifier's pixels."
    valid_from: 1990-01-01
  - test: OUTLIERS
    kinds: [defects]
    warn: {high: 0.001}
    reason: "The value is the fraction of unmasked pixels that exceed half of the defect threshold, apart from the CCD's dim edges. The test only warns, because the dark and the flat correct them."
    valid_from: 1990-01-01
  - test: FRACTION
    kinds: [defects]
    scope: detector
    warn: {high: 0.005}
    error: {high: 0.05}
    reason: "The value is the defective fraction of the detector's pixels. For LSSTCam it is below 0.5 %."
    valid_from: 1990-01-01
  - test: BAD_COLUMNS
    kinds: [defects]
    scope: detector
    warn: {high: 20}
    error: {high: 400}
    reason: "The value is the number of columns, or segments of columns, that are entirely defective."
    valid_from: 1990-01-01
