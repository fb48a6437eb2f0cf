# Limits for the verification of calibrations. An entry applies to exposures from its start date on, until valid_to or
# until a newer entry for the same test replaces it. The most specific entry wins, in this order: amp, detector, CCD type,
# camera, all cameras. A site can add a file in this format with RAPID_THRESHOLDS; it need not repeat these entries.
#
#   warn, error   intervals {low, high}: a value outside warn gives a warning, and one outside error fails the test
#   required      the subjects that cannot pass if this value cannot be measured (default: master calibs)
#   floor         for a test whose value is in standard errors: a minimum error, added in quadrature
#   overscan      only for amps with (true) or without (false) an overscan; without one, bias drift is not corrected
#   chance_sigma  a value must exceed a limit by more than this many standard errors to count (default 3)
thresholds:
  # Bias and dark
  - test: MEAN
    kinds: [bias]
    unit: standard errors
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 0.1
    reason: "DMTN-101 4.2: zero within the statistical error. Low-frequency noise of the electronics adds about 0.1 electron to it."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [bias]
    unit: standard errors
    overscan: false
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 10
    reason: "Without overscan, the offset follows the temperature: some electrons within a night."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [dark]
    unit: standard errors
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 0.5
    reason: "DMTN-101 5.2: zero within the statistical error. Dark current follows the temperature: half an electron between exposures is usual."
    valid_from: 1990-01-01
  - test: MEAN
    kinds: [dark]
    unit: standard errors
    overscan: false
    warn: {low: -5, high: 5}
    error: {low: -10, high: 10}
    floor: 20
    reason: "Without overscan, offset and dark current follow the temperature."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [bias, dark]
    warn: {low: -0.05, high: 0.05}
    error: {low: -0.20, high: 0.10}
    reason: "DMTN-101 4.3, 5.3: 5 % of what read noise and dark current make; half as much again has failed. Below, too: a dead amp has no noise."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [dark]
    overscan: false
    warn: {low: -0.10, high: 0.20}
    error: {low: -0.30, high: 2.0}
    reason: "Small sensors glow in a corner, their pixels differ, and their dark current changes from one exposure to the next."
    valid_from: 1990-01-01
  - test: CR_NOISE
    kinds: [bias]
    warn: {low: -0.05, high: 0.05}
    error: {low: -0.20, high: 0.20}
    reason: "DMTN-101 4.4: once cosmic rays are left out, nothing is left to clip."
    valid_from: 1990-01-01
  - test: CR_NOISE
    kinds: [dark]
    warn: {low: -0.05, high: 0.05}
    reason: "DMTN-101 5.4. Only told: a long dark has faint tails of tracks and the noise of hot pixels, and no combination suffers from them."
    valid_from: 1990-01-01
  - test: READ_NOISE
    kinds: [bias, dark, flat]
    warn: {low: 0.8, high: 1.25}
    error: {low: 0.5, high: 2.0}
    required: [exposure, master]
    reason: "Over the camera's nominal read noise: a factor of two is a dead or a broken channel."
    valid_from: 1990-01-01
  - test: READ_NOISE
    kinds: [bias]
    overscan: false
    warn: {low: 0.5, high: 1.25}
    error: {low: 0.2, high: 2.0}
    required: [exposure, master]
    reason: "A nominal value from one bias includes its fixed pattern, and that of a CMOS sensor falls with the gain setting."
    valid_from: 1990-01-01
  - test: READ_NOISE
    kinds: [dark, flat]
    overscan: false
    warn: {low: 0.8, high: 1.25}
    required: []
    reason: "Without overscan, the read noise is that of the biases, which have passed."
    valid_from: 1990-01-01
  - test: READ_NOISE_CONSISTENT
    kinds: [bias, dark, flat]
    warn: {low: -0.05, high: 0.05}
    required: []
    reason: "The overscan's scatter is that of the certified gains within 5 %. Without effect on success, as in cp_verify."
    valid_from: 1990-01-01
  - test: AMP_CORNER
    kinds: [bias, dark]
    unit: electron
    warn: {low: -3, high: 3}
    error: {low: -30, high: 30}
    required: []
    reason: "The corner that is read first, over the rest: drift of the electronics after a pause. Trended; only a gross one fails."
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
    reason: "Steps of the level within a read-out are known of some channels: told, not refused."
    valid_from: 1990-01-01
  - test: LEVEL
    kinds: [bias]
    subjects: [master]
    overscan: true
    unit: electron
    warn: {low: -5, high: 5}
    error: {low: -30, high: 30}
    reason: "The overscan takes out the level: what is left is the structure of the bias. More is light, or a broken overscan."
    valid_from: 1990-01-01
  - test: DARK_CURRENT
    kinds: [dark]
    unit: electron/s
    warn: {low: -0.05, high: 0.3}
    error: {low: -0.5, high: 2}
    required: [exposure, master]
    reason: "At operating temperature some hundredths of an electron per second; more is light or a warm detector."
    valid_from: 1990-01-01
  - test: DARK_CURRENT
    kinds: [dark]
    overscan: false
    unit: electron/s
    warn: {low: -0.5, high: 2}
    error: {low: -5, high: 200}
    reason: "Small cameras are cooled little or not at all: some electrons per second are usual. It needs a bias."
    valid_from: 1990-01-01
  - test: HOT_PIXELS
    kinds: [dark]
    subjects: [exposure]
    warn: {high: 0.005}
    error: {high: 0.05}
    required: [exposure]
    reason: "Part of the amp above 5 electron/s, cosmic rays of long darks included."
    valid_from: 1990-01-01
  - test: HOT_PIXELS
    kinds: [dark]
    subjects: [exposure]
    overscan: false
    warn: {high: 0.05}
    error: {high: 0.5}
    required: []
    reason: "Pixels of warm sensors differ much in their dark current."
    valid_from: 1990-01-01

  # Flat
  - test: NOISE
    kinds: [flat]
    warn: {low: -0.15, high: 0.05}
    error: {low: -0.30, high: 0.10}
    reason: "DMTN-101 10.X with the read noise in it. The brighter-fatter effect takes up to a seventh near full well; the flat's own noise adds."
    valid_from: 1990-01-01
  - test: RATIO
    kinds: [flat]
    warn: {low: -0.02, high: 0.02}
    error: {low: -0.05, high: 0.05}
    reason: "An amp's level over its detector's, once flattened: names the amp that DET SCATTER only counts."
    valid_from: 1990-01-01
  - test: LEVEL
    kinds: [flat]
    unit: electron
    warn: {low: 2000}
    error: {low: 200}
    required: [exposure, master]
    reason: "With less light than that read noise rules."
    valid_from: 1990-01-01
  - test: SATURATED
    kinds: [flat]
    warn: {high: 0.01}
    error: {high: 0.10}
    required: []
    reason: "Part of the amp that is full: full wells differ, so no level in electrons holds for all cameras."
    valid_from: 1990-01-01
  - test: SCATTER
    kinds: [flat]
    scope: detector
    warn: {high: 0.02}
    error: {high: 0.05}
    reason: "DMTN-101 10.Y: scatter of the amps' means over their mean."
    valid_from: 1990-01-01
  - test: SCATTER
    kinds: [flat]
    scope: exposure
    warn: {high: 0.10}
    error: {high: 0.30}
    required: []
    reason: "DMTN-101 10.Z over the mean. 5 % hold for a lit screen without vignetting; a focal plane's edge has less light, so wider."
    valid_from: 1990-01-01
  - test: GAIN
    kinds: [flat]
    subjects: [master]
    warn: {low: -0.05, high: 0.08}
    error: {low: -0.15, high: 0.25}
    required: []
    reason: "DMTN-101 6.1: gains from pairs within 5 % of those applied. The brighter-fatter effect makes pairs of bright flats read high."
    valid_from: 1990-01-01
  - test: GAIN
    kinds: [flat]
    subjects: [master]
    overscan: false
    warn: {low: -0.15, high: 0.50}
    required: []
    reason: "Small cameras state their gain roughly, and colour filters make pairs read high. A flat does not depend on it."
    valid_from: 1990-01-01
  - test: LEVELS
    kinds: [flat]
    scope: detector
    subjects: [master]
    warn: {high: 0.05}
    error: {high: 0.30}
    reason: "Scatter of the inputs' levels over their mean: the lamp. One exposure without light among ten is 0.33."
    valid_from: 1990-01-01

  # All master calibs that are made by combining images
  - test: LEVELS
    kinds: [bias, dark]
    scope: detector
    subjects: [master]
    unit: electron
    warn: {high: 2}
    error: {high: 20}
    reason: "Levels of the inputs about each other: light, or a detector that warms up."
    valid_from: 1990-01-01
  - test: LEVELS
    kinds: [bias, dark]
    scope: detector
    subjects: [master]
    overscan: false
    unit: electron
    warn: {high: 20}
    error: {high: 200}
    reason: "Without overscan, the inputs' levels follow the temperature."
    valid_from: 1990-01-01
  - test: INPUT_SCATTER
    kinds: [bias, dark, flat]
    subjects: [master]
    warn: {low: -0.3, high: 0.15}
    error: {low: -0.7, high: 0.5}
    required: []
    reason: "Scatter of one input about the others, over what noise makes: inputs that are not alike, or no noise at all."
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
    reason: "Part of the amp that no exposure measured."
    valid_from: 1990-01-01
  - test: CLIPPED
    kinds: [bias, dark, flat]
    scope: detector
    subjects: [master]
    warn: {high: 0.02}
    error: {high: 0.10}
    reason: "Part of the inputs' pixels that was clipped: 0.3 % by chance; a tenth is an exposure unlike the others."
    valid_from: 1990-01-01

  # Gains and photon transfer
  - test: GAIN
    kinds: [ptc]
    warn: {low: -0.05, high: 0.05}
    error: {low: -0.20, high: 0.20}
    reason: "DMTN-101 16.1: within 5 % of the camera's definition; a fifth away is a fit that went wrong, or another board."
    valid_from: 1990-01-01
  - test: NOISE
    kinds: [ptc]
    warn: {low: -0.10, high: 0.10}
    error: {low: -0.50, high: 1.0}
    reason: "DMTN-101 16.2: read noise of the camera's definition."
    valid_from: 1990-01-01
  - test: TURNOFF
    kinds: [ptc]
    unit: electron
    warn: {low: 90000}
    required: []
    reason: "DMTN-101 16.3: variance follows the light to 90 000 electron. A sequence that ends below says nothing of it."
    valid_from: 1990-01-01
  - test: A00
    kinds: [ptc]
    unit: 1/electron
    warn: {low: -1.0e-5, high: 1.0e-6}
    required: []
    reason: "DMTN-101 16.4: the brighter-fatter effect takes charge out of a pixel's variance. Of sensors that are not named below."
    valid_from: 1990-01-01
  - test: A00
    kinds: [ptc]
    physical_types: [E2V]
    unit: 1/electron
    warn: {low: -3.52e-6, high: -2.61e-6}
    error: {low: -2.0e-5, high: 1.0e-5}
    required: []
    cameras: [LSSTCam, LSSTComCam, LATISS]
    reason: "DMTN-101 16.4, sensors of e2v. Far outside is a fit that went wrong."
    valid_from: 1990-01-01
  - test: A00
    kinds: [ptc]
    physical_types: [ITL]
    unit: 1/electron
    warn: {low: -4.56e-6, high: 6.91e-7}
    error: {low: -2.0e-5, high: 1.0e-5}
    required: []
    cameras: [LSSTCam, LSSTComCam, LATISS]
    reason: "DMTN-101 16.4, sensors of ITL. Far outside is a fit that went wrong."
    valid_from: 1990-01-01
  - test: CHI2
    kinds: [ptc]
    warn: {high: 3}
    error: {high: 50}
    reason: "Of the fit, per degree of freedom, with the errors that the number of pixels gives."
    valid_from: 1990-01-01
  - test: N_PAIRS
    kinds: [ptc]
    scope: detector
    warn: {low: 8}
    error: {low: 3}
    reason: "Three parameters need more than three pairs to know their own errors."
    valid_from: 1990-01-01

  # Linearity, crosstalk, defects
  - test: RESIDUAL
    kinds: [linearity]
    unit: percent
    warn: {high: 0.5}
    error: {high: 1.0}
    reason: "What is left after the correction, of the signal, over the range that was measured: cp_verify's 1 %."
    valid_from: 1990-01-01
  - test: CORRECTION
    kinds: [linearity]
    unit: percent
    warn: {high: 3}
    error: {high: 15}
    reason: "Largest correction, of the signal: amplifiers are linear to some percent below full well."
    valid_from: 1990-01-01
  - test: N_LEVELS
    kinds: [linearity]
    scope: detector
    warn: {low: 8}
    error: {low: 4}
    reason: "A curve through fewer levels is a guess."
    valid_from: 1990-01-01
  - test: RESIDUAL
    kinds: [crosstalk]
    warn: {high: 0}
    error: {high: 2}
    reason: "Coefficients of this amp that are significant still, once corrected. cp_verify allows none."
    valid_from: 1990-01-01
  - test: COEFFICIENT
    kinds: [crosstalk]
    warn: {high: 0.002}
    error: {high: 0.02}
    reason: "Largest coefficient: some parts in ten thousand are usual."
    valid_from: 1990-01-01
  - test: FRACTION
    kinds: [defects]
    warn: {high: 0.01}
    error: {high: 0.10}
    reason: "Part of the amp that is bad."
    valid_from: 1990-01-01
  - test: OUTLIERS
    kinds: [defects]
    warn: {high: 0.0001}
    error: {high: 0.001}
    reason: "Part of the pixels that are not masked, and stand out of dark or flat by more than the limit of a defect."
    valid_from: 1990-01-01
  - test: FRACTION
    kinds: [defects]
    scope: detector
    warn: {high: 0.005}
    error: {high: 0.05}
    reason: "Part of the detector that is bad: LSSTCam's are below 0.5 %."
    valid_from: 1990-01-01
  - test: BAD_COLUMNS
    kinds: [defects]
    scope: detector
    warn: {high: 20}
    error: {high: 400}
    reason: "Columns, or parts of them, that are bad as a whole."
    valid_from: 1990-01-01
