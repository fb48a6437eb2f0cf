# What exposures are for. The first row that matches decides, after the `purposes` of the camera's definition.
# An exposure that matches none is for science.
#
# Rubin's reasons and programs are those of lsst-ts/ts_config_scheduler (observing_blocks_maintel, April 2026). The scripts of
# ts_maintel_standardscripts put INTRA_, EXTRA_ or INFOCUS_ before the reason.

- {purpose: focus, image_types: [focus, cwfs]}

# Spots that are typed as such measure the crosstalk. Those of the collimated beam projector are typed FLAT or ACQ.
- {purpose: calibration, image_types: [spot]}
- {purpose: test, reasons: ["cbp*"]}

# Flats at one level for hours, of a laser or a single LED, with the lamp off or dim, or saturated to leave a trace.
- purpose: test
  image_types: [flat]
  reasons: ["*stability*", "mono*", "*laser*", "*scan*", lambda, "*single_led*", "flat_off*", "low_light*", "*stray*"]
- {purpose: test, image_types: [flat], programs: [BLOCK-T523]}
- {purpose: test, image_types: [bias, dark, flat], reasons: ["*persistence*"]}
- {purpose: transfer_curve, image_types: [flat], reasons: ["*ptc*"]}

# Darks that are taken while the mount is exercised.
- {purpose: test, image_types: [dark], reasons: [TMACheckout]}
- {purpose: calibration, image_types: [bias, dark, flat]}

# The camera's own control system writes the type UNKNOWN. The types INDOME, DFLAT and CBP count as unknown too.
- {purpose: test, image_types: [unknown], cameras: [LSSTCam, LSSTComCam, LATISS]}

# The optics are misaligned on purpose, or stray light is provoked.
- purpose: test
  image_types: [acq, engtest]
  reasons: ["*sensitivity*", "*bending_modes*", "*comp*_off", "stray_light*", "brush_stroke*", "l2_pads*"]
- {purpose: test, image_types: [acq, engtest], reasons: ["*quintuplet*"]}
- {purpose: test, programs: [BLOCK-T717]}
- {purpose: alignment, image_types: [acq], reasons: ["infocus*", "*alignment*"]}
# After a filter change, the survey closes the loop with images of the type OBJECT.
- {purpose: alignment, reasons: ["*_close_loop"]}

# The charge is shifted during the exposure, so that every star is a column of spots.
- {purpose: test, image_types: [stuttered]}

- {purpose: engineering, image_types: [engtest]}
- {purpose: engineering, programs: ["BLOCK-T*"]}
