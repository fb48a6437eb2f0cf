# All metrics: title, unit, decimals and description of each.
#
# units           suffixes of names, with their unit as astropy spells it; psf_fwhm_arcsec needs no unit below
# metrics         by name; * stands for any text, and in the title for the same text
#   title         name on pages and in reports; default: made from the key
#   unit          only if the name does not end with it
#   decimals      default: 3, and 0 for a count
#   description   one sentence
#   around        colours show the distance from this value, to either side
#   range         [low, high]: values of the first and the last colour; default: the range of the data
#   of_exposure   measured on a whole exposure, not on each detector
#
# Places that show it, in addition to the tables with all metrics:
#   column        among the first columns of a night's table
#   map           product with its map of the focal plane
#   tile          one of the big numbers of the display, or a note below one; `needs` names the source of the measurement
#   report        reports of a night: `plot` in a tab of RubinTV's report, `is_plotted` in `rapid night report`
#   rubintv       a column of RubinTV's table, by group; of several metrics with one name, the first measured one
#   consdb        columns of ConsDB's quick-look tables; names and units as in cdb_lsstcam.yaml of lsst/sdm_schemas
#
# Statistics over the detectors in summaries (psf_fwhm_arcsec_median, _scatter, _total, n_detectors_psf_fwhm_arcsec) and
# errors (best_focus_error_mm) follow from the metric and are not listed. The first metric here with values in a night
# colours the focal plane.
units:
  arcsec: arcsec
  arcsec_per_deg: arcsec / deg
  arcsec_per_deg2: arcsec / deg2
  arcsec_per_min: arcsec / min
  deg: deg
  rad: rad
  px: pix
  px2: pix2
  um: um
  mm: mm
  nm: nm
  nm_per_px: nm / pix
  s: s
  ms: ms
  e: electron
  e2: electron2
  e_per_s: electron / s
  e_per_adu: electron / adu
  electron: electron
  electrons: electron
  electron_per_s: electron / s
  electron_per_adu: electron / adu
  per_electron: 1 / electron
  adu: adu
  adu2: adu2
  mag: mag
  mag_arcsec2: mag / arcsec2
  mag_per_deg: mag / deg
  mag_per_deg2: mag / deg2
  percent: "%"
  percent_per_min: "% / min"
  mb: Mbyte
  bytes: byte
  c: deg_C
  degc: deg_C
  hpa: hPa

metrics:
  # The sky
  psf_fwhm_arcsec:
    title: FWHM
    decimals: 2
    description: "Full width at half maximum of the stars, from their second moments or from the width of a spectrum."
    column: true
    range: [0.5, 2.0]
    map: fwhm_map
    tile: {id: seeing, title: FWHM, needs: stars}
    report: {title: FWHM, plot: Image-quality/seeing, is_plotted: true}
    rubintv:
      image_quality: {name: PSF FWHM, image_types: [science, acq, engtest, focus]}
      auxtel: {name: PSF-FWHM}
  psf_fwhm_arcsec_scatter: {rubintv: {image_quality: {name: PSF FWHM scatter, digits: 3}}}
  psf_fwhm_zenith_arcsec:
    title: FWHM at zenith, 500 nm
    decimals: 2
    description: "The FWHM converted to the zenith and a wavelength of 500 nm."
    range: [0.5, 2.0]
    report: {title: "FWHM at zenith, 500 nm"}
    consdb: {detector: seeing_zenith_500nm, visit: seeing_zenith_500nm}
  psf_e:
    title: Ellipticity
    unit: ""
    decimals: 3
    description: "Absolute value of the stars' ellipticity; if it is uneven over the CCD, the median of nine regions."
    column: true
    range: [0, 0.2]
    tile: {id: ellipticity, needs: stars}
    report: {plot: Image-quality/ellipticity, is_plotted: true}
    rubintv: {image_quality: {name: PSF e, digits: 3}}
  psf_e_scatter: {decimals: 3, tile: {id: ellipticity, title: CCD-to-CCD rms, is_secondary: true}}
  defocus_residual_um:
    title: Residual defocus
    decimals: 0
    around: 0
    description: "Distance from focus measured from donuts, minus the commanded defocus."
    range: [-100, 100]
    tile: {id: focus, title: Defocus, needs: donuts or defocused stars}
    report: {plot: Image-quality/defocus}
    rubintv: {image_quality: {name: Defocus (um)}, wavefront: {name: Defocus (um)}}
  defocus_um:
    title: Defocus
    decimals: 0
    around: 0
    description: "Distance from focus, from donuts."
    range: [-100, 100]
    tile: {id: focus}
    report: {plot: Image-quality/defocus}
    rubintv: {image_quality: {name: Defocus (um)}, wavefront: {name: Defocus (um)}}
  focus_offset_um:
    title: Focus offset
    decimals: 1
    around: 0
    description: "Distance from focus, from the donuts of an intra- and an extra-focal exposure."
    of_exposure: true
    rubintv: {image_quality: {name: Focus offset (um)}, wavefront: {name: Focus offset (um)}}
  best_focus_mm:
    title: Best focus
    description: "Focus position at which the fit to a focus sweep has its minimum FWHM."
    of_exposure: true
    rubintv: {image_quality: {name: Best focus (mm), digits: 5}, wavefront: {name: Best focus (mm), digits: 5}}
  best_focus_position: {title: Best focuser position, decimals: 0, description: "Best focus in the unit of the focuser."}
  focuser_unit: {title: Unit of the focuser, description: "Steps or µm, as in the camera's definition."}
  focus_tilt_x: {title: Tilt along x, unit: "", of_exposure: true, description: "Change of best focus per mm along the focal plane's x axis, in `focus_surface_unit`."}
  focus_tilt_x_error: {title: Error of the tilt along x, unit: "", of_exposure: true, description: "Uncertainty of that tilt."}
  focus_tilt_y: {title: Tilt along y, unit: "", of_exposure: true, description: "Change of best focus per mm along the focal plane's y axis, in `focus_surface_unit`."}
  focus_tilt_y_error: {title: Error of the tilt along y, unit: "", of_exposure: true, description: "Uncertainty of that tilt."}
  focus_tilt_span: {title: Tilt from edge to edge, unit: "", decimals: 1, of_exposure: true, description: "Difference of best focus that the tilt makes across the field, in `focus_surface_unit`."}
  focus_tilt_span_error: {title: Error of the tilt from edge to edge, unit: "", decimals: 1, of_exposure: true, description: "Uncertainty of that difference."}
  focus_tilt_effect: {title: Effect of the tilt, of_exposure: true, description: "Whether the tilt `matters` beside the depth of focus, is `negligible`, or is too `uncertain` to tell."}
  focus_curvature: {title: Field curvature, unit: "", decimals: 4, of_exposure: true, description: "Change of best focus per mm² of the squared distance from the middle of the field, in `focus_surface_unit`."}
  focus_curvature_error: {title: Error of the field curvature, unit: "", decimals: 4, of_exposure: true, description: "Uncertainty of the curvature."}
  focus_curvature_span: {title: Curvature in the corners, unit: "", decimals: 1, of_exposure: true, description: "Best focus in the corners minus that in the middle, from the curvature alone, in `focus_surface_unit`."}
  focus_depth: {title: Depth of focus, unit: "", decimals: 1, of_exposure: true, description: "Defocus that widens the stars by a factor of √2, in `focus_surface_unit`."}
  focus_surface_unit: {title: Unit of the surface of best focus, of_exposure: true, description: "Steps, or µm for a focuser or hexapod that moves in mm."}
  focus_surface_note: {title: Surface of best focus, of_exposure: true, description: "The tilt and the curvature in words."}
  best_focus_error_mm:
    description: "Uncertainty of the best focus position."
    decimals: 3
    rubintv: {wavefront: {name: Best focus error (mm), digits: 3}}
  transparency:
    title: Transparency
    decimals: 2
    description: "Flux of stars as a fraction of that expected from the nominal zero point or, without a catalogue, from the clearest earlier exposure of the field."
    column: true
    range: [0.5, 1.1]
    tile: {id: transparency, needs: a catalogue or an earlier exposure}
    report: {plot: Sky/transparency, is_plotted: true, better: larger}
    rubintv: {image_quality: {name: Transparency, digits: 3, band: {ok_above: 0.8, bad_below: 0.5}}}
  zero_point_mag:
    title: Zero point
    decimals: 2
    description: "Magnitude of a star that gives one electron per second."
    map: zero_point_map
    tile: {id: transparency, title: zero point, is_secondary: true}
    report: {plot: Sky/zero_point, better: larger}
    rubintv: {image_quality: {name: Zero point, digits: 5}}
    consdb: {detector: zero_point, visit: zero_point}
  magnitude_limit_5sigma:
    title: "Depth, 5σ"
    unit: mag
    decimals: 2
    description: "Magnitude of a star with a signal-to-noise ratio of 5."
    tile: {id: transparency, title: depth, is_secondary: true}
    report: {better: larger}
    rubintv: {image_quality: {name: Magnitude limit}}
    consdb: {detector: stats_mag_lim, visit: stats_mag_lim}
  sky_level_e:
    title: Sky
    decimals: 0
    description: "Median sky background per pixel."
    column: true
    tile: {id: sky, needs: a calibrated image}
    report: {title: Sky level, plot: Sky/sky_level, is_plotted: true}
    rubintv: {image_quality: {name: Sky mean, digits: 5}}
    consdb: {detector: sky_bg, visit: sky_bg}
  sky_noise_e:
    title: Sky noise
    decimals: 1
    description: "Robust standard deviation of the sky background per pixel."
    rubintv: {image_quality: {name: Sky RMS}}
    consdb: {detector: sky_noise, visit: sky_noise}
  sky_brightness_mag_arcsec2:
    title: Sky brightness
    decimals: 2
    description: "Brightness of the sky, from its level and the zero point."
    of_exposure: true
    tile: {id: sky, is_secondary: true}
    report: {better: larger}
  moon_separation_deg:
    title: Moon separation
    decimals: 0
    description: "Angle from the field to the moon."
    of_exposure: true
    tile: {id: sky, title: Moon distance, is_secondary: true}
  moon_illuminated_fraction: {title: Moon illumination, decimals: 2, of_exposure: true, description: "Fraction of the moon's disc that is lit."}
  moon_altitude_deg: {title: Moon altitude, decimals: 0, of_exposure: true, description: "Angle of the moon above the horizon."}
  sun_altitude_deg: {title: Sun altitude, decimals: 0, of_exposure: true, description: "Angle of the sun above the horizon; below -18 it is night."}
  n_star_like: {title: Compact sources, description: "Number of stars and small galaxies, which measures the depth."}
  n_stars: {title: Stars, description: "Number of detected stars, without resolved galaxies. Above 300 sources, it is estimated from a sample."}
  n_stars_median: {title: Stars per CCD}
  n_stars_total: {title: Stars, column: true, rubintv: {image_quality: {name: Stars, digits: 6}}}
  mount_motion_image_degradation_arcsec:
    title: Mount motion
    description: "RMS image motion caused by the mount."
    of_exposure: true
    tile: {id: mount, is_optional: true}
    rubintv:
      image_quality: {name: Mount motion image degradation, digits: 3}
      auxtel: {name: Mount motion image degradation, digits: 3, band: {ok_below: 0.25, bad_above: 0.4}}
    consdb: {whole_exposure: mount_motion_image_degradation}
  donut_diameter_px:
    title: Donut diameter
    decimals: 1
    description: "Outer diameter of the donuts."
    rubintv: {wavefront: {name: Donut diameter (px)}}
  psf_e1: {title: Ellipticity e1, unit: "", decimals: 3, around: 0, range: [-0.1, 0.1], description: "Ellipticity of the stars along the axes."}
  psf_e2: {title: Ellipticity e2, unit: "", decimals: 3, around: 0, range: [-0.1, 0.1], description: "Ellipticity of the stars along the diagonals."}
  psf_fwhm_direct_arcsec: {title: FWHM (profile), decimals: 2, description: "Full width at half maximum, measured on the stars' radial profile instead of their moments."}
  psf_fwhm_scatter_arcsec: {title: FWHM scatter between stars, decimals: 3, description: "Scatter of the stars' FWHM within a detector."}
  n_saturated_px: {title: Pixels masked as saturated, description: "Number of pixels that were flagged as saturated when the stars were measured."}

  # Bias, dark and flat
  mean_e: {title: Mean pixel value, decimals: 1, column: true, tile: {id: level, page: calibration, title: Level}, rubintv: {calibration: {name: Level (e), digits: 6}}, description: "Mean of the pixels, without bad pixels and cosmic rays. The value for a detector is the median over its amplifiers."}
  mean_e_scatter: {tile: {id: level, page: calibration, title: CCD-to-CCD rms, is_secondary: true}}
  stdev_e: {title: Robust scatter of pixel values, decimals: 2, tile: {id: scatter, page: calibration, title: Pixel scatter}, description: "Robust standard deviation of the pixels. The value for a detector is the median over its amplifiers."}
  read_noise_median_electron: {title: Read noise, decimals: 2, column: true, tile: {id: read_noise, page: calibration}, report: {plot: Camera/read_noise}, rubintv: {calibration: {name: Read noise (e)}}, description: "Scatter of the overscan, the median of a detector's amplifiers."}
  read_noise_max_electron: {title: "Read noise, worst amplifier", decimals: 2, tile: {id: read_noise, page: calibration, title: worst amplifier, is_secondary: true}, description: "Scatter of the overscan of a detector's noisiest amplifier."}
  dark_current_e_per_s: {title: Dark current, decimals: 3, tile: {id: dark_current, page: calibration, needs: a dark}, rubintv: {calibration: {name: Dark current (e/s), digits: 3}}, description: "Mean signal of a dark divided by its dark time."}
  n_hot_px: {title: Hot pixels, tile: {id: hot, page: calibration, needs: a dark}, description: "Number of pixels in a dark that are far above the others."}
  flat_scatter: {title: Excess pixel scatter of a flat, decimals: 4, description: "Scatter of a flat's pixels beyond its noise, as a fraction of its level."}
  bias_mean_pull_max: {title: "Significance of the bias residual, worst amplifier", decimals: 1, description: "Mean of a bias divided by its standard error, for the worst amplifier."}
  amp_median_scatter: {title: Relative level scatter of amplifiers, decimals: 4, description: "Scatter of the amplifiers' median levels, as a fraction of their mean."}
  n_saturated: {title: Saturated pixels, tile: {id: saturated, page: calibration}, description: "Number of pixels at the full well or at the maximum count of the converter."}
  n_bad: {title: Bad pixels, tile: {id: saturated, page: calibration, title: bad, is_secondary: true}, description: "Number of pixels that are masked by the calibs or the camera's definition."}
  bias_mean_e: {title: Residual of the bias, decimals: 2, around: 0, description: "Mean of a corrected bias; the median over the amplifiers."}
  bias_stdev_e: {title: Bias scatter, decimals: 2, description: "Standard deviation of a corrected bias; the median over the amplifiers."}
  bias_mean_pull: {title: Significance of the bias residual, decimals: 1, around: 0, description: "Mean of a bias divided by its standard error."}
  noise_over_nominal: {title: Noise / nominal noise, decimals: 2, around: 1, description: "Standard deviation of a bias divided by the nominal read noise in the camera's definition."}
  noise_over_nominal_min: {title: "Noise / nominal noise, quietest amplifier", decimals: 2, around: 1, description: "Standard deviation of a bias divided by the nominal read noise, for the quietest amplifier."}
  noise_over_nominal_max: {title: "Noise / nominal noise, noisiest amplifier", decimals: 2, around: 1, description: "Standard deviation of a bias divided by the nominal read noise, for the noisiest amplifier."}
  hot_px_fraction: {title: Hot pixel fraction, decimals: 5, description: "Hot pixels as a fraction of the examined pixels."}
  flat_level_e: {title: Flat level, decimals: 0, description: "Mean level of a flat; the median over the amplifiers."}
  flat_amp_scatter: {title: Relative flat-level scatter of amplifiers, decimals: 4, description: "Scatter of the amplifiers' levels in a flat, as a fraction of their mean."}
  flat_noise_over_expected: {title: Flat noise / expected noise, decimals: 2, around: 1, description: "Noise of a flat divided by the expected photon noise and read noise."}
  min_e: {title: Minimum pixel value, decimals: 1, description: "Minimum of the good pixels."}
  max_e: {title: Maximum pixel value, decimals: 1, description: "Maximum of the good pixels."}
  standard_error_e: {title: Standard error of the mean level, decimals: 3, description: "Standard error of the mean level."}
  n_used_px: {title: Unmasked pixels, description: "Number of unmasked pixels from which the mean and the scatter are computed."}
  amp_corner_e: {title: Amplifier glow, decimals: 2, around: 0, description: "Level of the corner next to the amplifier after the calibs are subtracted."}
  cr_noise_e: {title: Noise without cosmic rays, decimals: 2, description: "Standard deviation of the calibrated image after cosmic rays are masked."}
  residual_mean_e: {title: Mean residual after calibration, decimals: 3, around: 0, description: "Mean of the image after the calibs are applied."}
  residual_stdev_e: {title: Residual scatter after calibration, decimals: 2, description: "Standard deviation of the image after the calibs are applied."}
  residual_n_px: {title: Pixels used for the residuals, description: "Number of pixels in the residual statistics."}
  residual_calib_variance_e2: {title: Variance added by the calibs, description: "Contribution of the calibs' noise to the variance of the residual."}
  residual_bias_variance_e2: {title: Variance of the master bias, description: "Variance of a pixel of the master bias that was subtracted from a dark."}
  residual_flat_factor: {title: Noise factor of the flat, decimals: 3, description: "Mean of the master flat's inverse, by which flat-fielding magnifies the variance."}
  residual_gradient_variance_e2: {title: Variance of the gradient, description: "Variance of a plane through a flat-fielded flat."}
  input_harmonic_time_s: {title: Mean dark time, decimals: 1, description: "Harmonic mean of the dark times in a master dark."}
  input_scale_mean: {title: Mean scale of the darks, decimals: 3, description: "Mean of the factors that scale the darks of a master to the length of the newest one."}
  input_scale_mean_square: {title: Mean squared scale of the darks, decimals: 3, description: "Mean square of the factors that scale the darks of a master to the length of the newest one."}
  residual_gain_ratio: {title: Gain of the master flat, decimals: 3, description: "Gain measured in the inputs of the master flat, divided by the gain in use."}
  read_noise_expected_e: {title: Expected read noise, decimals: 2, description: "Read noise from the newest photon transfer curve, or else the nominal value."}
  read_noise_usual_e: {title: Usual read noise, decimals: 2, description: "Read noise in the exposures of the master bias in use."}
  input_pattern_scatter: {title: Scatter of the inputs' patterns, unit: "", description: "The rms by which large regions differ between the exposures of a master, in the master's unit."}
  calib_change: {title: Unconfirmed change, description: "A sentence on how a new master differs from the calib in use."}
  n_unconfirmed_calibs: {title: Unconfirmed masters, description: "Number of CCDs whose new master needs a confirmation."}
  verify_n_amps: {title: Amplifiers verified, description: "Number of amplifiers that verification tested."}
  verify_n_failed_amps: {title: Amplifiers failed, description: "Number of amplifiers that failed a verification test."}
  verify_n_warnings: {title: Number of warnings, description: "Number of verification tests that warned, over all amplifiers."}
  purpose: {title: Purpose, description: "Present if a calibration exposure is a test or part of a transfer curve, which enter no trend."}
  verify_outcome: {title: Verification, description: "The worst result of all tests: pass, warn or fail."}
  verify_failures: {title: Tests failed, description: "The tests that failed."}
  verify_warnings: {title: Test warnings, description: "The tests that warned, and how often."}
  verify_finding: {title: Main test result, description: "The fault and the test that shows it best, with its worst value and its limit."}
  verify_cause: {title: Main test and its fault, description: "The name of that test, and the code of the fault that it indicates, if any."}
  verify_action: {title: Action for the failed test, description: "What to do about that test if it failed."}

  # Instrument signature removal
  read_noise_electron: {title: Read noise, decimals: 2, description: "Scatter of an amplifier's overscan."}
  gain_electron_per_adu: {title: Gain, description: "Gain by which an amplifier was multiplied."}
  overscan_level_adu: {title: Bias level, decimals: 1, description: "Median level of the serial overscan."}
  overscan_row_scatter_adu: {title: Overscan row scatter, decimals: 2, description: "Scatter of the overscan's level from row to row."}
  overscan_drift_adu: {title: Overscan drift, decimals: 2, around: 0, description: "Overscan level of the last hundred rows minus that of the first hundred."}
  parallel_overscan_*: {title: Parallel overscan, decimals: 2, description: "Level of the parallel overscan."}
  image_mean_*: {title: Image mean, decimals: 1, description: "Mean of all pixels."}
  image_median_electron: {rubintv: {calibration: {name: Level (e), digits: 6}}, consdb: {exposure: postisr_pixel_median}}
  image_median_*: {title: Image median, decimals: 1, description: "Median of all pixels."}
  image_stdev_*: {title: Scatter of all pixel values, decimals: 2, description: "Scatter of all pixels."}
  image_max_*: {title: Image maximum, decimals: 0, description: "Maximum of all pixels."}
  variance_floor: {title: Variance without light, unit: "", decimals: 2, description: "Variance that the read noise and the calibs give a pixel, in the square of the image's unit."}
  variance_level: {title: Variance after ISR, unit: "", decimals: 2, description: "Median of the variance plane, in the square of the image's unit."}
  n_suspect: {title: Pixels above the linear range, description: "Number of pixels above the linear range of an amplifier."}
  n_bad_px: {title: Masked pixels, description: "Number of pixels that were ignored when the stars were measured, such as defects and cosmic rays."}
  n_calibs: {title: Number of calibs applied, description: "Number of calibs that were applied."}
  calib_problem: {title: Problem with a calib, description: "A sentence on the first calib that made the image worse when it was tried."}
  calib_problem_kind: {title: Kind of the calib with a problem, description: "The kind of that calib: bias, dark or flat."}
  calibs_refused: {title: Calibs refused, description: "The ids of the calibs that were not applied because they made the image worse, each with the reason."}
  calibs_confirmed: {title: Calibs confirmed, description: "The ids of the surprising calibs that fit this image better than their predecessors."}
  calibs_contradicted: {title: Calibs contradicted, description: "The ids of the surprising calibs that fit this image less well than their predecessors."}
  is_imported: {title: Master of another program, unit: "", decimals: 0, description: "It is 1 for a master that another program has combined."}
  measured_fraction: {title: Rows measured, decimals: 2, description: "Fraction of the rows that was measured, if not all. Counts are estimates for the whole CCD."}
  all_rows_note: {title: Why all rows were measured, description: "The reason why all rows were measured instead of a sample."}
  n_excluded_amps: {title: Amplifiers excluded, description: "Number of excluded amplifiers."}
  n_cosmic_rays: {title: Cosmic rays, description: "Number of detected cosmic rays."}
  n_cosmic_ray_px: {title: Cosmic-ray pixels, description: "Pixels hit by cosmic rays."}
  n_bias_shifts: {title: Bias-level jumps, description: "Number of sudden changes of the overscan level within an image."}
  bias_shift_adu: {title: Largest bias-level jump, decimals: 2, description: "Size of an amplifier's largest sudden change of level."}
  level_correlation_max: {title: Overscan correlation between amplifiers, decimals: 2, description: "Largest correlation of two amplifiers' overscan levels."}
  brighter_fatter_iterations: {title: Brighter-fatter iterations, decimals: 0, description: "Number of iterations of the brighter-fatter correction."}

  # Stars
  quality_mode: {title: Measurement mode, description: "The kind of image that was measured; photo means stars in focus."}
  stars_may_be_hits: {title: Stars may be cosmic rays, description: "Present if the PSF stars are so sharp or so few that one image cannot tell them from cosmic rays."}
  n_planes: {title: Planes, description: "Number of planes of a raw that is a cube."}
  n_measured_planes: {title: Planes measured, description: "Number of planes of a cube that were compared. The other metrics are those of the most typical one."}
  assumed_scale: {title: Assumed scale of the pixels, unit: "", decimals: 0, description: "Factor that converts a file's fractions of the full range, or its rates, to counts."}
  is_sky_level_unknown: {title: Sky level unknown, description: "Present if another program has left a level below three times the noise."}
  zero_px_fraction: {title: Pixels at zero, unit: "", decimals: 3, description: "Fraction of a bias's pixels that the converter has cut off at zero."}
  shows_spectrum: {title: Shows a spectrum, decimals: 0, description: "Present if an exposure whose type is flat shows the lines of an arc, or a spectrum."}
  lit_patch_sigma: {title: Lit patch, unit: "", decimals: 1, description: "Height of a patch of light within a dark, in units of a pixel's noise."}
  sky_crowding: {title: Crowding, decimals: 1, description: "Variance of the background relative to that from pixel to pixel, if faint stars or other structure clearly raise it."}
  speckled_fraction: {title: Speckled pixels, decimals: 3, description: "Fraction of the pixels that are bright on their own, such as warm pixels, if there are many."}
  bleed_level_e: {title: Level of bleeds, decimals: 0, description: "Present if stars or a spectrum bleed or clip below the camera's saturation level. Pixels near this level are flagged as suspect."}
  star_count_ok: {title: Enough stars for the PSF, description: "Whether enough stars were found to measure the PSF."}
  n_sources: {title: Detected sources, description: "Number of detected sources."}
  n_psf_stars: {title: Stars used for the PSF, consdb: {detector: n_psf_star, visit: n_psf_star, visit_total: n_psf_star}, description: "Number of stars on which the PSF was measured."}
  source_length_arcsec: {title: Major-axis length of sources, decimals: 1, description: "Length of the bright sources, which is the trail length if the telescope does not track."}
  source_axis_ratio: {title: Axis ratio of sources, decimals: 1, description: "Length of the bright sources relative to their width."}
  double_part: {title: Fraction of stars with a double image, decimals: 2, description: "Fraction of the bright sources with a companion at the same distance and direction; 0 if chance explains it."}
  double_distance_arcsec: {title: Separation of double images, decimals: 1, description: "Separation between the two images of doubled stars."}
  displaced_flux_fraction: {title: Fraction of starlight in tails, decimals: 2, description: "Fraction of the stars' flux in tails or secondary images that all bright stars have in common."}
  displaced_flux_distance_arcsec: {title: Length of tails, decimals: 1, description: "Distance from the stars within which nine tenths of the flux in their tails or secondary images lie."}
  psf_hfr_px: {title: Half-flux radius in pixels, decimals: 2, description: "Radius of the circle that contains half of a star's flux."}
  psf_hfr_arcsec: {title: Half-flux radius, decimals: 2, description: "Radius of the circle that contains half of a star's flux."}
  ring_fraction: {title: Fraction of donuts, decimals: 2, description: "Fraction of the bright sources that are the rings or discs of defocused stars."}
  n_rings: {title: Defocused stars among the brightest, description: "Number of rings and discs among the 24 brightest unsaturated sources."}
  ring_diameter_px: {title: Diameter of defocused stars, decimals: 1, description: "Outer diameter of the rings and discs at half maximum."}
  trail_fraction: {title: Fraction of trailed stars, decimals: 2, description: "Fraction of the bright sources that are trails with a common direction and length."}
  n_trails: {title: Trailed stars among the brightest, description: "Number of trails among the 24 brightest unsaturated sources."}
  trail_length_arcsec: {title: Trail length, decimals: 1, description: "Distance that the stars moved during the exposure."}
  trail_angle_deg: {title: Trail direction, decimals: 0, description: "Direction of the trails on the detector, from +x towards +y."}
  n_point_sources: {title: Untrailed sources, description: "Number of bright untrailed sources among trails, such as a tracked moving target."}
  is_blank: {title: Blank image, description: "Whether a long exposure of a wide field shows no star and no target."}
  margin_fraction: {title: Empty margin, decimals: 2, description: "Fraction of an aligned image that the alignment has left empty."}
  seam_row_px: {title: Row of a seam, decimals: 0, description: "Row of the raw at which two parts meet that have changed places in the transfer."}
  seam_column_px: {title: Column of a seam, decimals: 0, description: "Column of the raw at which two parts meet that have changed places in the transfer."}
  n_streaks: {title: Satellite streaks, description: "Number of streaks of satellites, aircraft and meteors."}
  extended_fraction: {title: Area fraction with diffuse light, decimals: 2, description: "Fraction of the detector that a cluster, galaxy, nebula, halo or local glow covers."}
  psf_sigma_px: {title: PSF sigma, decimals: 2, consdb: {detector: psf_sigma, visit: psf_sigma}, description: "Gaussian sigma of the PSF, from the second moments of the stars."}
  psf_area_px2: {title: PSF area (profile), decimals: 1, consdb: {detector: psf_area, visit: psf_area}, description: "Effective area of the PSF, from the Moffat profile that fits the stars."}
  psf_ixx_px2: {title: Second moment Ixx, decimals: 2, consdb: {detector: psf_ixx, visit: psf_ixx}, description: "Second moment of the stars along x."}
  psf_iyy_px2: {title: Second moment Iyy, decimals: 2, consdb: {detector: psf_iyy, visit: psf_iyy}, description: "Second moment of the stars along y."}
  psf_ixy_px2: {title: Second moment Ixy, decimals: 2, around: 0, consdb: {detector: psf_ixy, visit: psf_ixy}, description: "Mixed second moment of the stars."}
  psf_e1_scatter: {title: e1 scatter between stars, decimals: 3, description: "Scatter of the stars' e1 within a detector."}
  psf_e2_scatter: {title: e2 scatter between stars, decimals: 3, description: "Scatter of the stars' e2 within a detector."}
  psf_coma1: {title: Coma along x, decimals: 3, around: 0, consdb: {detector: coma_1}, description: "Coma along x, from the third moments of the stars."}
  psf_coma2: {title: Coma along y, decimals: 3, around: 0, consdb: {detector: coma_2}, description: "Coma along y, from the third moments of the stars."}
  psf_trefoil1: {title: "Trefoil, cosine term", decimals: 3, around: 0, consdb: {detector: trefoil_1}, description: "First component of trefoil, from the third moments of the stars."}
  psf_trefoil2: {title: "Trefoil, sine term", decimals: 3, around: 0, consdb: {detector: trefoil_2}, description: "Second component of trefoil, from the third moments of the stars."}
  psf_e4_1: {title: Fourth-moment ellipticity e1, decimals: 3, around: 0, consdb: {detector: e4_1}, description: "Fourth moments of the stars, along the axes."}
  psf_e4_2: {title: Fourth-moment ellipticity e2, decimals: 3, around: 0, consdb: {detector: e4_2}, description: "Fourth moments of the stars, along the diagonals."}
  psf_kurtosis: {title: PSF kurtosis, decimals: 3, consdb: {detector: kurtosis}, description: "Kurtosis of the PSF, from the fourth moments of the stars."}
  sky_gradient_e: {title: Sky gradient across the CCD, decimals: 1, description: "Change of the sky's level across the detector."}
  ee*_radius_arcsec: {title: "Radius of *% of the light", decimals: 2, description: "Radius that encloses this percentage of a star's flux."}
  ee80_radius_scatter_arcsec: {title: "Radius of 80% of the light, scatter", decimals: 3, description: "Scatter over the stars of the radius that encloses 80 % of the flux."}
  n_ee_stars: {title: Stars with a curve of growth, description: "Number of stars on which the encircled energy was measured."}
  aperture_loss_mag: {title: Star flux outside the aperture, description: "Flux of a star that falls outside the aperture."}
  n_zero_point_stars: {title: Zero point stars, description: "Number of catalogue stars in the zero point."}
  n_astrometry_stars: {title: Astrometry stars, description: "Number of catalogue stars in the astrometric fit."}
  n_catalogue_stars: {title: Catalogue stars, description: "Number of reference stars on the detector at the header's pointing."}
  astrometry_rms_arcsec: {title: Astrometry scatter, description: "RMS distance of the stars from their catalogue positions."}
  pointing_offset_ra_arcsec: {title: "Pointing offset, RA", decimals: 1, around: 0, description: "Measured pointing minus the header's, along right ascension on the sky."}
  pointing_offset_dec_arcsec: {title: "Pointing offset, Dec", decimals: 1, around: 0, description: "Measured pointing minus the header's, in declination."}
  configuration_note: {title: Mixed configurations, description: "Present in a summary whose CCDs were processed with different settings or payloads."}
  catalogue_note: {title: Failure of the catalogue, description: "Present if the reference catalogue could not be read."}
  pointing_note: {title: Stale pointing, description: "Present if the stars were found at another position of the header."}
  sky_angle_note: {title: Stale sky angle, description: "Present if the header's position angle is wrong or missing."}
  plate_solver_note: {title: Plate solution, description: "Present if the search for the field has failed."}
  solved_ra_deg: {title: Solved RA, decimals: 5, description: "Right ascension of the boresight, if the header's pointing or angle had to be solved for."}
  solved_dec_deg: {title: Solved Dec, decimals: 5, description: "Declination of the boresight, if the header's pointing or angle had to be solved for."}
  solved_angle_deg: {title: Solved angle, decimals: 2, description: "Position angle of the camera's +y axis in the plate solution, from north through east."}
  pointing_rotation_deg: {title: Pointing rotation, around: 0, description: "Measured rotation of the field minus the header's."}

  # Focus and wavefront
  n_donuts: {title: Donuts, description: "Number of measured donuts."}
  donut_diameter_scatter_px: {title: Donut diameter scatter, decimals: 2, description: "Scatter of the donuts' diameters."}
  donut_inner_diameter_px: {title: Donut hole diameter, decimals: 1, description: "Diameter of the donuts' holes."}
  donut_e1: {title: Donut e1, decimals: 3, around: 0, description: "Ellipticity of the donuts along the axes."}
  donut_e2: {title: Donut e2, decimals: 3, around: 0, description: "Ellipticity of the donuts along the diagonals."}
  donut_flux_e: {title: Brightest donut, decimals: 0, description: "Electrons in the brightest donut."}
  best_fwhm_arcsec: {title: FWHM in focus, decimals: 2, of_exposure: true, description: "The FWHM at best focus, from the fit to a focus sweep."}
  n_sweep_points: {title: Sweep points, of_exposure: true, rubintv: {wavefront: {name: Sweep points}}, description: "Number of exposures in the fit to a focus sweep."}
  n_wavefronts: {title: Wavefronts, description: "Number of donuts whose wavefront was fitted."}
  z*_um: {title: Z*, around: 0, description: "Zernike coefficient of the wavefront."}
  wavefront_z*_um: {title: Wavefront Z*, around: 0, of_exposure: true, description: "Zernike coefficient of the wavefront at the field's centre, from all pairs together."}
  wavefront_fwhm_arcsec: {title: FWHM from aberrations, decimals: 2, description: "Contribution of the fitted wavefront to the FWHM."}
  wavefront_blur_arcsec: {title: Donut blur, decimals: 2, description: "Blur of the donuts by seeing."}
  wavefront_chi2_per_dof: {title: Wavefront χ², decimals: 2, description: "Reduced chi-squared of the donut fits; 1 means that the residuals are only noise."}
  wavefront_focus_offset_um: {title: Focus offset from the wavefront, decimals: 1, around: 0, of_exposure: true, tile: {id: focus}, description: "Distance from focus, from all pairs together."}
  star_focus_offset_um: {title: Focus offset from the stars, decimals: 0, around: 0, range: [-100, 100], of_exposure: true, tile: {id: focus}, description: "Distance from focus, from the shapes of the stars over the field."}
  wavefront_field_fwhm_arcsec: {title: FWHM from aberrations of the field, decimals: 2, of_exposure: true, description: "Contribution of the jointly fitted wavefront to the FWHM, over the field."}
  wavefront_aos_fwhm_arcsec: {title: Residual AOS FWHM, decimals: 2, of_exposure: true, rubintv: {wavefront: {name: Residual AOS FWHM, digits: 3}}, consdb: {whole: aos_fwhm}, description: "Contribution of the optics to the FWHM, as the observatory's active optics defines it."}
  wavefront_donut_blur_arcsec: {title: Donut blur FWHM, decimals: 2, of_exposure: true, rubintv: {wavefront: {name: Donut Blur FWHM, digits: 3}}, consdb: {whole: donut_blur_fwhm}, description: "Seeing from the blur of the donuts; the median over the field positions of the joint fit."}
  wavefront_n_pairs: {title: Wavefront pairs, of_exposure: true, description: "Pairs of donuts in the joint fit."}
  wavefront_n_pairs_possible: {title: Wavefront pairs possible, of_exposure: true, description: "Pairs of donuts that the detectors could have given."}
  wavefront_n_sites: {title: Wavefront field positions, of_exposure: true, description: "Number of field positions with a pair of donuts."}

  # Surfaces fitted across the field
  fwhm_field_centre_arcsec: {title: FWHM at the field's centre, decimals: 2, of_exposure: true, description: "Central value of the surface fitted to the detectors' FWHM."}
  fwhm_field_tilt_x_arcsec_per_deg: {title: FWHM tilt along x, around: 0, of_exposure: true, description: "Slope along x of the surface fitted to the detectors' FWHM."}
  fwhm_field_tilt_y_arcsec_per_deg: {title: FWHM tilt along y, around: 0, of_exposure: true, description: "Slope along y of the surface fitted to the detectors' FWHM."}
  fwhm_field_curvature_arcsec_per_deg2: {title: FWHM curvature across the field, around: 0, of_exposure: true, report: {title: FWHM curvature across the field}, description: "Curvature of the surface fitted to the detectors' FWHM."}
  fwhm_field_scatter_arcsec: {title: FWHM scatter about the field fit, of_exposure: true, description: "Scatter of the detectors' FWHM about the fitted surface."}
  fwhm_field: {title: Fit of the FWHM across the field, unit: "", of_exposure: true, description: "The surface fitted to the detectors' FWHM."}
  zero_point_field_centre_mag: {title: Zero point at the field's centre, of_exposure: true, description: "Central value of the surface fitted to the detectors' zero points."}
  zero_point_field_tilt_x_mag_per_deg: {title: Zero point tilt along x, around: 0, of_exposure: true, description: "Slope along x of the surface fitted to the detectors' zero points."}
  zero_point_field_tilt_y_mag_per_deg: {title: Zero point tilt along y, around: 0, of_exposure: true, description: "Slope along y of the surface fitted to the detectors' zero points."}
  zero_point_field_curvature_mag_per_deg2: {title: Zero point curvature, around: 0, of_exposure: true, description: "Curvature of the surface fitted to the detectors' zero points."}
  zero_point_field_scatter_mag: {title: Zero point residual scatter, of_exposure: true, description: "Scatter of the detectors' zero points about the fitted surface."}
  zero_point_field: {title: Fit of the zero point across the field, unit: "", of_exposure: true, description: "The surface fitted to the detectors' zero points."}

  # Mount
  mount_timebase_error_s: {title: Mount timebase error, decimals: 2, of_exposure: true, tile: {id: mount, title: "unreliable, timebase error", is_secondary: true}, rubintv: {auxtel: {name: Mount timebase errors, digits: 2, band: {ok_below: 0}}}, description: "Largest error of the interval between the encoders' rows; absent if their times are right."}
  mount_motion_fwhm_arcsec: {title: FWHM from the mount, of_exposure: true, description: "Contribution of the mount's motion to the FWHM."}
  mount_motion_share_percent: {title: Mount's share of the PSF area, decimals: 1, of_exposure: true, description: "Fraction of the PSF area that the mount's motion causes."}
  mount_azimuth_rms_arcsec: {title: "Mount motion, azimuth", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_az}, description: "Motion of the azimuth about its demanded position (RMS)."}
  mount_elevation_rms_arcsec: {title: "Mount motion, elevation", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_el}, description: "Motion of the elevation about its demanded position (RMS)."}
  mount_rotator_rms_arcsec: {title: "Mount motion, rotator", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_rot}, description: "Motion of the rotator about its demanded position (RMS)."}
  mount_camera_hexapod_rms_arcsec: {title: "Image motion, camera hexapod", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_cam_hexapod}, description: "RMS image motion caused by the camera hexapod."}
  mount_m2_hexapod_rms_arcsec: {title: "Image motion, M2 hexapod", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_m2_hexapod}, description: "RMS image motion caused by the hexapod of the secondary mirror."}
  mount_azimuth_image_arcsec: {title: "Image motion, azimuth", of_exposure: true, consdb: {whole_exposure: mount_motion_image_degradation_az}, description: "RMS image motion caused by the azimuth axis."}
  mount_elevation_image_arcsec: {title: "Image motion, elevation", of_exposure: true, consdb: {whole_exposure: mount_motion_image_degradation_el}, description: "RMS image motion caused by the elevation axis."}
  mount_rotator_image_arcsec: {title: "Image motion, rotator", of_exposure: true, consdb: {whole_exposure: mount_motion_image_degradation_rot}, description: "RMS image motion caused by the rotator, averaged over the field."}
  mount_camera_hexapod_travel_arcsec: {title: "Image shift, camera hexapod", of_exposure: true, description: "Distance by which the camera hexapod moved the image during the exposure."}
  mount_m2_hexapod_travel_arcsec: {title: "Image shift, M2 hexapod", of_exposure: true, description: "Distance by which the hexapod of the secondary mirror moved the image during the exposure."}
  mount_camera_hexapod_focus_travel_um: {title: "Focus shift, camera hexapod", decimals: 1, of_exposure: true, description: "Travel of the camera hexapod along the optical axis during the exposure."}
  mount_m2_hexapod_focus_travel_um: {title: "Focus shift, M2 hexapod", decimals: 1, of_exposure: true, description: "Travel of the secondary mirror's hexapod along the optical axis during the exposure."}
  active_optics_loop: {title: Active optics, of_exposure: true, description: "State of the loop of the active optics at the start of the exposure: closed, open or error."}
  mount_*_rms_arcsec: {title: "Mount motion, *", of_exposure: true, description: "Motion of an axis about its demanded position (RMS)."}
  mount_*_peak_arcsec: {title: "Mount motion, *, largest", of_exposure: true, description: "Maximum distance of an axis from its demanded position."}

  # Guiders
  guider_n_stamps: {title: Guider stamps, description: "Stamps of a guider in an exposure."}
  guider_n_with_star: {title: Guider stamps with a star, description: "Stamps in which the star was found."}
  guider_fwhm_arcsec: {title: Guider FWHM, decimals: 2, description: "Full width at half maximum of the guide star."}
  guider_ellipticity: {title: Guider ellipticity, description: "Ellipticity of the guide star."}
  guider_flux_median_adu: {title: Guider flux, decimals: 0, description: "Flux of the guide star."}
  guider_snr: {title: Guider signal to noise, decimals: 1, description: "Signal to noise of the guide star."}
  guider_jitter_x_arcsec: {title: Guider jitter along x, description: "Motion of the guide star about its drift."}
  guider_jitter_y_arcsec: {title: Guider jitter along y, description: "Motion of the guide star about its drift."}
  guider_drift_x_arcsec_per_min: {title: Guider drift along x, around: 0, description: "Steady motion of the guide star."}
  guider_drift_y_arcsec_per_min: {title: Guider drift along y, around: 0, description: "Steady motion of the guide star."}
  guider_motion_fwhm_arcsec: {title: FWHM from guider motion, description: "Contribution of the guide star's motion to the FWHM."}
  guider_fwhm_slope_arcsec_per_min: {title: Guider FWHM slope, around: 0, description: "Rate of change of the guide star's FWHM."}
  guider_flux_scatter_percent: {title: Guider flux scatter, decimals: 1, description: "Scatter of the guide star's flux about its linear trend."}
  guider_flux_slope_percent_per_min: {title: Guider flux slope, decimals: 2, around: 0, description: "Change of the guide star's flux with time."}

  # All guiders of an exposure. The columns' names are those that observers know from RubinTV's guider page.
  guider_n_stars: {title: Guide stars, of_exposure: true, rubintv: {guiding: {name: Number of tracked stars}}, consdb: {whole: guider_n_tracked_stars}, description: "Guiders whose star was found."}
  guider_n_measurements: {title: Guide star measurements, of_exposure: true, rubintv: {guiding: {name: Number of tracked stars measurements, digits: 6}}, consdb: {whole: guider_n_measurements}, description: "Stamps of all guiders in which a star was found."}
  guider_measured_fraction: {title: Guide stars found, decimals: 2, of_exposure: true, rubintv: {guiding: {name: Possible measurement fraction}}, description: "Fraction of the stamps in which the star was found."}
  guider_length_s: {title: Guiding duration, decimals: 1, of_exposure: true, rubintv: {guiding: {name: Guider exposure time}}, consdb: {whole: guider_exp_time}, description: "Time from the first stamp to the last."}
  guider_az_drift_arcsec: {title: "Azimuth, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Az drift (arcsec total)}}, consdb: {whole: guider_azimuth_drift}, description: "Linear drift of the pointing in azimuth during the exposure, on the sky."}
  guider_az_drift_significance: {title: "Azimuth, drift significance", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Az drift significance (sigma), digits: 3}}, description: "The drift in azimuth divided by its error."}
  guider_az_rms_arcsec: {title: "Azimuth, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Az RMS (detrended)}}, consdb: {whole: guider_azimuth_rms_detrended}, description: "Scatter in azimuth about the drift."}
  guider_az_std_arcsec: {title: "Azimuth, scatter", of_exposure: true, rubintv: {guiding: {name: Az drift standard deviation}}, consdb: {whole: guider_azimuth_standard_deviation}, description: "Scatter in azimuth, including the drift."}
  guider_alt_drift_arcsec: {title: "Altitude, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Alt drift (arcsec total)}}, consdb: {whole: guider_altitude_drift}, description: "Linear drift of the pointing in altitude during the exposure."}
  guider_alt_drift_significance: {title: "Altitude, drift significance", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Alt drift significance (sigma), digits: 3}}, description: "The drift in altitude divided by its error."}
  guider_alt_rms_arcsec: {title: "Altitude, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Alt RMS (detrended)}}, consdb: {whole: guider_altitude_rms_detrended}, description: "Scatter in altitude about the drift."}
  guider_alt_std_arcsec: {title: "Altitude, scatter", of_exposure: true, rubintv: {guiding: {name: Alt drift standard deviation}}, consdb: {whole: guider_altitude_standard_deviation}, description: "Scatter in altitude, including the drift."}
  guider_rotator_drift_arcsec: {title: "Rotator, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Rotator drift (arcsec total)}}, consdb: {whole: guider_focalplane_theta_drift}, description: "Linear drift of the field's rotation during the exposure."}
  guider_rotator_drift_significance: {title: "Rotator, drift significance", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Rotator drift significance (sigma), digits: 3}}, description: "The drift in rotation divided by its error."}
  guider_rotator_rms_arcsec: {title: "Rotator, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Rotator RMS (detrended)}}, consdb: {whole: guider_focalplane_theta_rms_detrended}, description: "Scatter in rotation about the drift."}
  guider_rotator_std_arcsec: {title: "Rotator, scatter", of_exposure: true, rubintv: {guiding: {name: Rotator drift standard deviation}}, consdb: {whole: guider_focalplane_theta_standard_deviation}, description: "Scatter in rotation, including the drift."}
  guider_dimming_drift_mag: {title: "Guide star magnitude, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Magnitude drift per exposure}}, consdb: {whole: guider_magnitude_drift}, description: "Linear drift of the guide stars' magnitudes during the exposure, which indicates cloud."}
  guider_dimming_drift_significance: {title: "Guide star magnitude, drift significance", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Significance of the magnitude drift (sigma), digits: 3}}, description: "The drift in magnitude divided by its error."}
  guider_dimming_rms_mag: {title: "Guide star magnitude, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Magnitude RMS (detrended)}}, consdb: {whole: guider_magnitude_rms_detrended}, description: "Scatter in magnitude about the drift."}
  guider_dimming_std_mag: {title: "Guide star magnitude, scatter", of_exposure: true, rubintv: {guiding: {name: Magnitude standard deviation}}, consdb: {whole: guider_magnitude_standard_deviation}, description: "Scatter in magnitude, including the drift."}
  guider_psf_drift_arcsec: {title: "Guider FWHM, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: PSF FWHM drift per exposure}}, consdb: {whole: guider_psf_fwhm_drift}, description: "Linear drift of the guide stars' FWHM during the exposure."}
  guider_psf_drift_significance: {title: "Guider FWHM, drift significance", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Significance of the PSF drift (sigma), digits: 3}}, description: "The drift in FWHM divided by its error."}
  guider_psf_rms_arcsec: {title: "Guider FWHM, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: PSF RMS (detrended)}}, consdb: {whole: guider_psf_fwhm_rms_detrended}, description: "Scatter in FWHM about the drift."}
  guider_psf_std_arcsec: {title: "Guider FWHM, scatter", of_exposure: true, rubintv: {guiding: {name: PSF standard deviation}}, consdb: {whole: guider_psf_fwhm_standard_deviation}, description: "Scatter in FWHM, including the drift."}
  guider_psf_start_arcsec: {title: Guider FWHM at the start, decimals: 2, of_exposure: true, rubintv: {guiding: {name: PSF FWHM at start of image sequence}}, consdb: {whole: guider_psf_fwhm_start}, description: "FWHM of the guide stars at the first stamp, from a linear fit to all stamps."}

  # The brightest star
  brightest_x_px: {title: "Brightest star, x", decimals: 1, rubintv: {auxtel: {name: Star x, digits: 5}}, description: "Centroid of the brightest star, donut or zeroth order."}
  brightest_y_px: {title: "Brightest star, y", decimals: 1, rubintv: {auxtel: {name: Star y, digits: 5}}, description: "Centroid of the brightest star, donut or zeroth order."}
  brightest_peak_e: {title: "Brightest star, peak", decimals: 0, rubintv: {auxtel: {name: Star peak}}, description: "Highest pixel of the brightest star, above the sky."}
  n_brightest_saturated_px: {title: "Brightest star, saturated pixels", description: "Number of saturated pixels in its cutout."}

  # Spectra
  spectrum_rate_e_per_s:
    title: Rate of the spectrum
    column: true
    decimals: 1
    description: "Continuum per row in the brightest part of the first order."
    tile: {id: transparency, title: spectrum, is_secondary: true}
    rubintv: {auxtel: {name: Spectrum rate}}
  spectrum_peak_e: {title: Peak of the spectrum, decimals: 0, rubintv: {auxtel: {name: Spectrum peak}}, description: "Highest pixels of the first order, above the sky."}
  spectrum_saturated_fraction: {title: Saturated part of the spectrum, decimals: 2, description: "Fraction of the first order's rows that have a saturated pixel."}
  spectrum_length_px: {title: Length of the first order, decimals: 0, description: "Length of its bright part on the CCD."}
  spectrum_margin_px: {title: Margin of the trace, decimals: 0, description: "Distance of the zeroth and the first order from the nearer side of the CCD."}
  spectrum_kurtosis: {title: Kurtosis of the trace, decimals: 2, description: "2 for a Gaussian profile across the dispersion, and less for a flat top."}
  spectrum_star_ellipticity: {title: Ellipticity of the zeroth order, tile: {id: ellipticity}, description: "From its pixels above a tenth of the peak."}
  spectrum_flux_max_*: {title: Largest flux of the spectrum, decimals: 0, description: "Maximum flux of a row of the first order."}
  spectrum_background_*: {title: Background of the spectrum, decimals: 1, description: "Level beside the trace."}
  spectrum_snr: {title: Signal to noise of the spectrum, decimals: 1, description: "Signal-to-noise ratio of a column along the trace."}
  spectrum_trace_px: {title: Position of the trace, decimals: 1, description: "Position of the trace across the dispersion."}
  spectrum_tilt: {title: Tilt of the trace, around: 0, description: "Slope of the trace."}
  spectrum_fwhm_px: {title: Width of the trace, decimals: 2, description: "Full width at half maximum across the dispersion."}
  spectrum_zero_order_px: {title: Zero order, decimals: 1, description: "Position of the star's undispersed image."}

  # Differences from templates
  n_difference_sources: {title: Difference sources, description: "Sources in the difference from the template."}
  n_difference_negative: {title: Negative difference sources, description: "Number of difference sources that are fainter than in the template."}
  n_difference_dipoles: {title: Difference dipoles, description: "Number of difference sources that look like a shifted star."}
  n_difference_stars: {title: Difference stars, description: "Number of stars that were used to match the template."}
  difference_noise_ratio: {title: Difference noise / expected noise, decimals: 2, around: 1, description: "Noise of the difference divided by that expected from the image and the template."}
  difference_noise_e: {title: Difference noise, decimals: 1, description: "Noise of a star's peak in the difference."}
  difference_limit_e: {title: Difference detection limit, decimals: 0, description: "Flux of the faintest detectable source."}
  difference_zero_point_mag: {title: Difference zero point, decimals: 2, description: "Magnitude of a source that gives one electron per second."}
  difference_star_residual: {title: Difference star residual, description: "Residual of stars in the difference, as a fraction of their flux."}
  difference_offset_arcsec: {title: Offset from the template, description: "Shift that was applied to align the template."}
  difference_usable_fraction: {title: Usable area of the difference, decimals: 2, description: "Fraction of the detector with a difference."}
  template_fraction: {title: Template coverage, decimals: 2, description: "Fraction of the detector that the template covers."}
  template_fwhm_arcsec: {title: Template FWHM, decimals: 2, description: "Full width at half maximum of the template's stars."}
  template_n_tiles: {title: Template tiles, description: "Number of tiles in the template."}
  template_n_exposures: {title: Template exposures, description: "Number of exposures in the template."}

  # Building calibs
  n_inputs: {title: Exposures combined, description: "Number of exposures from which the calib is built."}
  includes_bias: {title: Dark includes the bias, unit: "", decimals: 0, description: "It is 1 for a dark from which no offset was subtracted."}
  input_time_s: {title: Dark time of the inputs, decimals: 1, description: "Dark time of the exposures in a master dark."}
  uneven_light_e_per_s: {title: Light in the darks, decimals: 3, description: "Difference between the quartiles of a master dark's level across the sensor, beyond what dark current explains."}
  n_stars_in_flat: {title: Stars in the flat, description: "Number of compact spots in a master flat that are over 3 % brighter than their surroundings."}
  n_clipped_fraction: {title: Fraction of input pixels clipped, unit: "", decimals: 5, description: "Fraction of the input pixels that were clipped."}
  n_pixels_without_input: {title: Pixels without valid data, description: "Number of pixels without a valid value in any input."}
  input_level_mean_electron: {title: Mean level of the input exposures, decimals: 1, description: "Mean level of the exposures that were combined."}
  input_level_scatter_electron: {title: Level scatter of the input exposures, decimals: 2, description: "Scatter of the exposures' levels."}
  input_scatter_*: {title: Pixel scatter between input exposures, description: "Scatter of a pixel over the exposures."}
  expected_scatter_*: {title: Expected pixel scatter between input exposures, description: "Scatter of a pixel that is expected from its noise."}
  calib_mean_*: {title: Mean of the calib's pixel values, description: "Mean of a calib's pixels."}
  calib_median_*: {title: Median of the calib's pixel values, description: "Median of a calib's pixels."}
  calib_stdev_*: {title: Scatter of the calib's pixel values, description: "Scatter of a calib's pixels."}
  gain_pair_electron_per_adu: {title: Gain from flat pairs, description: "Gain from the noise of two flats."}
  gain_pair_ratio: {title: Gain from flat pairs / gain in use, around: 1, description: "Gain from the noise of two flats divided by the gain in use."}
  n_pairs: {title: Pairs of flats, description: "Number of pairs of flats in the photon transfer curve."}
  n_amps_fitted: {title: Amplifiers fitted, description: "Amplifiers with a fit."}
  gain: {title: Gain, unit: electron / adu, description: "Gain from the photon transfer curve."}
  gain_median_electron_per_adu: {title: Gain, description: "Median gain of a detector's amplifiers from the photon transfer curve."}
  ptc_gain_e_per_adu: {title: Gain, description: "Gain of an amplifier from the photon transfer curve."}
  read_noise: {title: Read noise, unit: electron, decimals: 2, description: "Standard deviation of the overscan, with the gain from the photon transfer curve."}
  fit_noise_electron: {title: Noise of the fit, decimals: 2, description: "Noise at zero signal in the fit of the photon transfer curve."}
  a00_per_electron: {title: a00, decimals: 8, description: "Brighter-fatter coefficient of a pixel on itself."}
  a10_per_electron: {title: a10, decimals: 8, description: "Brighter-fatter coefficient between neighbouring pixels in a row."}
  a01_per_electron: {title: a01, decimals: 8, description: "Brighter-fatter coefficient between neighbouring pixels in a column."}
  ptc_a00: {title: a00, unit: 1 / electron, decimals: 8, description: "Brighter-fatter coefficient of a pixel on itself."}
  turnoff_electron: {title: Turn-off of the photon transfer curve, decimals: 0, description: "Level above which the variance no longer grows."}
  brightest_electron: {title: Brightest flat, decimals: 0, description: "Level of the brightest flat of the curve."}
  chi2_per_dof: {title: χ², decimals: 2, description: "Reduced chi-squared of the fit; 1 means that the residuals are only noise."}
  n_levels: {title: Flux levels, description: "Number of flux levels in the linearity fit."}
  correction_max_percent: {title: Largest linearity correction, decimals: 2, description: "Maximum linearity correction, as a fraction of the level."}
  residual_max_percent: {title: Largest linearity residual, decimals: 2, description: "Maximum residual after the linearity correction, as a fraction of the level."}
  rate_electron_per_s: {title: Illumination rate, decimals: 1, description: "Signal per second on the amplifier."}
  n_coefficients: {title: Crosstalk coefficients, description: "Pairs of amplifiers with a coefficient."}
  crosstalk_max: {title: Largest crosstalk, decimals: 6, description: "Fraction of an amplifier's signal that appears in another."}
  coefficient_max: {title: Largest crosstalk, decimals: 6, description: "Fraction of another amplifier's signal that appears in this one."}
  coefficient_error: {title: Crosstalk error, decimals: 7, description: "Standard error of a crosstalk coefficient."}
  n_residual: {title: Amplifiers with residual crosstalk, description: "Number of amplifiers that still show crosstalk after the correction."}
  n_darks: {title: Darks, description: "Number of darks that were searched for defects."}
  n_flats: {title: Flats, description: "Number of flats that were searched for defects."}
  n_defects: {title: Defects, description: "Defective pixels."}
  n_hot: {title: Hot defects, description: "Defective pixels that are hot."}
  n_cold: {title: Cold defects, description: "Defective pixels that are cold."}
  n_bad_columns: {title: Bad columns, description: "Columns that are defective as a whole."}
  defect_fraction: {title: Defect fraction, decimals: 5, description: "Defective pixels as a fraction of all."}
  unmasked_outlier_fraction: {title: Unmasked outlier fraction, decimals: 5, description: "Fraction of the pixels that are outliers but not masked as defects."}

  # PipelineTasks
  lsst_n_quanta: {title: Quanta, description: "Number of quanta that a pipeline of PipelineTasks ran."}
  lsst_*_cpu_s: {title: "CPU time of *", decimals: 2, description: "Processor time of a task."}
  astrometry_offset_mean_arcsec: {title: Mean astrometric offset, description: "Mean distance of the stars from their catalogue positions."}
  astrometry_offset_std_arcsec: {title: Scatter of the astrometric offsets, description: "Standard deviation of the stars' distances from their catalogue positions."}
  psf_model_area_px2: {title: PSF area, decimals: 1, description: "Effective area of the PSF model of calibrateImage."}
  psf_model_radius_range_px: {title: Range of the PSF radius, description: "Largest minus smallest trace radius of the PSF model on the detector."}
  psf_residual_e1: {title: PSF residual e1, decimals: 4, around: 0, description: "Median of the stars' e1 minus that of the PSF model."}
  psf_residual_e2: {title: PSF residual e2, decimals: 4, around: 0, description: "Median of the stars' e2 minus that of the PSF model."}
  psf_residual_e1_mad: {title: Scatter of the PSF residual e1, decimals: 4, description: "Robust scatter of the stars' e1 about that of the PSF model."}
  psf_residual_e2_mad: {title: Scatter of the PSF residual e2, decimals: 4, description: "Robust scatter of the stars' e2 about that of the PSF model."}
  psf_residual_size_px: {title: PSF residual size, decimals: 4, around: 0, description: "Median of the stars' size minus that of the PSF model."}
  psf_residual_size_mad_px: {title: Scatter of the PSF residual size, decimals: 4, description: "Robust scatter of the stars' size about that of the PSF model."}
  psf_residual_scaled_size_mad: {title: Scaled scatter of the PSF residual size, decimals: 4, description: "Robust scatter of the stars' size about that of the PSF model, scaled by their median size."}
  psf_star_max_distance_px: {title: Maximum distance to a PSF star, decimals: 0, description: "Maximum distance of a good pixel from the nearest star of the PSF model."}
