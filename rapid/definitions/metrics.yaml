# All metrics: title, unit, decimals and description of each.
#
# units           endings of names with their unit as astropy spells it; psf_fwhm_arcsec needs no unit below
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
    description: "Full width at half maximum of the stars, from their second moments."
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
    description: "What the full width at half maximum would be at zenith and 500 nm."
    range: [0.5, 2.0]
    tile: {id: seeing, title: "zenith, 500 nm", is_note: true}
    report: {title: "FWHM at zenith, 500 nm"}
    consdb: {detector: seeing_zenith_500nm, visit: seeing_zenith_500nm}
  psf_e:
    title: Ellipticity
    unit: ""
    decimals: 3
    description: "Absolute value of the stars' ellipticity."
    column: true
    range: [0, 0.2]
    tile: {id: ellipticity, needs: stars}
    report: {plot: Image-quality/ellipticity, is_plotted: true}
    rubintv: {image_quality: {name: PSF e, digits: 3}}
  psf_e_scatter: {decimals: 3, tile: {id: ellipticity, title: scatter, is_note: true}}
  defocus_residual_um:
    title: Residual defocus
    decimals: 0
    around: 0
    description: "Distance from focus, from donuts, less what was commanded."
    range: [-100, 100]
    tile: {id: focus, title: Defocus, needs: donuts or a focus sweep}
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
    description: "Focus position at which a sweep's stars would be smallest."
    of_exposure: true
    rubintv: {image_quality: {name: Best focus (mm), digits: 5}, wavefront: {name: Best focus (mm), digits: 5}}
  best_focus_position: {title: Best focuser position, decimals: 0, description: "Best focus in the unit of the focuser."}
  focuser_unit: {title: Unit of the focuser, description: "Steps or µm, as in the camera's definition."}
  best_focus_error_mm:
    decimals: 3
    rubintv: {wavefront: {name: Best focus error (mm), digits: 3}}
  transparency:
    title: Transparency
    decimals: 2
    description: "Fraction of the light that comes through, of what the nominal zero point promises; without a catalogue, of the clearest earlier exposure of the field."
    column: true
    range: [0.5, 1.1]
    tile: {id: transparency, needs: a catalogue or an earlier exposure}
    report: {plot: Sky/transparency, is_plotted: true, better: larger}
    rubintv: {image_quality: {name: Transparency, digits: 3, band: {ok_above: 0.8, bad_below: 0.5}}}
  zero_point_mag:
    title: Zero point
    decimals: 2
    description: "Magnitude of a star that gives one electron a second."
    map: zero_point_map
    tile: {id: transparency, title: zero point, is_note: true}
    report: {plot: Sky/zero_point, better: larger}
    rubintv: {image_quality: {name: Zero point, digits: 5}}
    consdb: {detector: zero_point, visit: zero_point}
  magnitude_limit_5sigma:
    title: "Depth, 5σ"
    unit: mag
    decimals: 2
    description: "Magnitude of a star that is five times its noise."
    tile: {id: transparency, title: depth, is_note: true}
    report: {better: larger}
    rubintv: {image_quality: {name: Magnitude limit}}
    consdb: {detector: stats_mag_lim, visit: stats_mag_lim}
  sky_level_e:
    title: Sky
    decimals: 0
    description: "Median level of the sky, a pixel."
    column: true
    tile: {id: sky, needs: a calibrated image}
    report: {title: Sky level, plot: Sky/sky_level, is_plotted: true}
    rubintv: {image_quality: {name: Sky mean, digits: 5}}
    consdb: {detector: sky_bg, visit: sky_bg}
  sky_noise_e:
    title: Sky noise
    decimals: 1
    description: "Robust scatter of the sky, a pixel."
    rubintv: {image_quality: {name: Sky RMS}}
    consdb: {detector: sky_noise, visit: sky_noise}
  sky_brightness_mag_arcsec2:
    title: Sky brightness
    decimals: 2
    description: "Brightness of the sky, from its level and the zero point."
    of_exposure: true
    tile: {id: sky, is_note: true}
    report: {better: larger}
  moon_separation_deg:
    title: Moon separation
    decimals: 0
    description: "Angle from the field to the moon."
    of_exposure: true
    tile: {id: sky, title: moon, is_note: true}
  moon_illuminated_fraction: {title: Moon illumination, decimals: 2, of_exposure: true, description: "Fraction of the moon's disc that is lit."}
  moon_altitude_deg: {title: Moon altitude, decimals: 0, of_exposure: true, description: "Angle of the moon above the horizon."}
  sun_altitude_deg: {title: Sun altitude, decimals: 0, of_exposure: true, description: "Angle of the sun above the horizon; below -18 it is night."}
  n_stars: {title: Stars, description: "Stars found."}
  n_stars_median: {title: "Stars, a CCD"}
  n_stars_total: {title: Stars, column: true, rubintv: {image_quality: {name: Stars, digits: 6}}}
  mount_motion_image_degradation_arcsec:
    title: Mount motion
    description: "Motion of the image by the mount, root mean square."
    of_exposure: true
    tile: {id: mount, is_optional: true}
    rubintv: {image_quality: {name: Mount motion image degradation, digits: 3}}
    consdb: {whole_exposure: mount_motion_image_degradation}
  donut_diameter_px:
    title: Donut diameter
    decimals: 1
    description: "Outer diameter of the donuts."
    rubintv: {wavefront: {name: Donut diameter (px)}}
  psf_e1: {title: e1, unit: "", decimals: 3, around: 0, range: [-0.1, 0.1], description: "Ellipticity of the stars along the axes."}
  psf_e2: {title: e2, unit: "", decimals: 3, around: 0, range: [-0.1, 0.1], description: "Ellipticity of the stars along the diagonals."}
  psf_fwhm_direct_arcsec: {title: FWHM (profile), decimals: 2, description: "Full width at half maximum, from the profile itself."}
  psf_fwhm_scatter_arcsec: {title: FWHM scatter, decimals: 3, description: "Scatter of the stars' widths within a detector."}
  n_saturated_px: {title: Saturated pixels in the measured image, description: "Pixels at full well or at the converter's end."}

  # Bias, dark and flat
  mean_e: {title: Level, decimals: 1, column: true, tile: {id: level, page: calibration}, rubintv: {calibration: {name: Level (e), digits: 6}}, description: "Mean of the pixels, without bad ones and cosmic rays; of a detector the median amplifier."}
  mean_e_scatter: {tile: {id: level, page: calibration, title: scatter, is_note: true}}
  stdev_e: {title: Pixel scatter, decimals: 2, tile: {id: scatter, page: calibration}, description: "Robust scatter of the pixels; of a detector the median amplifier."}
  read_noise_median_electron: {title: Read noise, decimals: 2, column: true, tile: {id: read_noise, page: calibration}, report: {plot: Camera/read_noise}, rubintv: {calibration: {name: Read noise (e)}}, description: "Scatter of the overscan, the median of a detector's amplifiers."}
  read_noise_max_electron: {title: "Read noise, worst amplifier", decimals: 2, tile: {id: read_noise, page: calibration, title: worst amp, is_note: true}, description: "Scatter of the overscan of a detector's noisiest amplifier."}
  dark_current_e_per_s: {title: Dark current, decimals: 3, tile: {id: dark_current, page: calibration, needs: a dark}, rubintv: {calibration: {name: Dark current (e/s), digits: 3}}, description: "Mean signal of a dark by its time."}
  n_hot_px: {title: Hot pixels, tile: {id: hot, page: calibration, needs: a dark}, description: "Pixels of a dark that are far above the others."}
  flat_scatter: {title: Flat scatter, decimals: 4, description: "Scatter of a flat's pixels beyond its noise, as a fraction of its level."}
  bias_mean_pull_max: {title: "Bias mean, worst pull", decimals: 1, description: "Mean of a bias in its standard errors, of the worst amplifier."}
  amp_median_scatter: {title: Scatter between amplifiers, decimals: 4, description: "Scatter of the amplifiers' median levels, as a fraction of their mean."}
  n_saturated: {title: Saturated pixels, tile: {id: saturated, page: calibration}, description: "Pixels at full well or at the converter's end."}
  n_bad: {title: Bad pixels, tile: {id: saturated, page: calibration, title: bad, is_note: true}, description: "Pixels that the calibs or the camera's definition call bad."}
  bias_mean_e: {title: Bias level, decimals: 2, around: 0, description: "Mean of a corrected bias, of the median amplifier."}
  bias_stdev_e: {title: Bias scatter, decimals: 2, description: "Scatter of a corrected bias, of the median amplifier."}
  bias_mean_pull: {title: "Bias mean, pull", decimals: 1, around: 0, description: "Mean of a bias in its standard errors."}
  noise_over_nominal: {title: Noise over nominal, decimals: 2, around: 1, description: "Scatter of a bias over the read noise that the camera's definition has."}
  noise_over_nominal_min: {title: "Noise over nominal, quietest amplifier", decimals: 2, around: 1, description: "Scatter of a bias over the nominal read noise, of the quietest amplifier."}
  noise_over_nominal_max: {title: "Noise over nominal, noisiest amplifier", decimals: 2, around: 1, description: "Scatter of a bias over the nominal read noise, of the noisiest amplifier."}
  hot_px_fraction: {title: Hot pixel fraction, decimals: 5, description: "Hot pixels as a fraction of those that were looked at."}
  flat_level_e: {title: Flat level, decimals: 0, description: "Mean level of a flat, of the median amplifier."}
  flat_amp_scatter: {title: Flat scatter between amplifiers, decimals: 4, description: "Scatter of the amplifiers' levels in a flat, as a fraction of their mean."}
  flat_noise_over_expected: {title: Flat noise over expected, decimals: 2, around: 1, description: "Noise of a flat over that of its light and the read-out."}
  min_e: {title: Minimum pixel value, decimals: 1, description: "Smallest good pixel."}
  max_e: {title: Maximum pixel value, decimals: 1, description: "Largest good pixel."}
  standard_error_e: {title: Error of the level, decimals: 3, description: "Standard error of the mean level."}
  n_used_px: {title: Pixels used, description: "Pixels that the statistics are made of."}
  amp_corner_e: {title: Amplifier glow, decimals: 2, around: 0, description: "Level of the corner next to the amplifier after the calibs were taken off: its glow."}
  cr_noise_e: {title: Noise without cosmic rays, decimals: 2, description: "Scatter of what is left after the calibs, cosmic rays taken out."}
  residual_mean_e: {title: Residual level, decimals: 3, around: 0, description: "Mean of what is left after the calibs were taken off."}
  residual_stdev_e: {title: Residual scatter, decimals: 2, description: "Scatter of what is left after the calibs were taken off."}
  residual_n_px: {title: Residual pixels, description: "Pixels that the residuals are made of."}
  residual_calib_variance_e2: {title: Variance of the calibs, description: "What the calibs' own noise adds to the residual's variance."}
  read_noise_expected_e: {title: Read noise expected, decimals: 2, description: "Read noise of the newest photon transfer curve, else the nominal one."}
  verify_n_amps: {title: Amplifiers verified, description: "Amplifiers that verification tested."}
  verify_n_failed_amps: {title: Amplifiers failed, description: "Amplifiers that failed a test of verification."}
  verify_outcome: {title: Verification, description: "pass, warn or fail: the worst of all tests."}
  verify_failures: {title: Tests failed, description: "The tests that failed."}
  verify_warnings: {title: Test warnings, description: "The tests that warned, and how often."}

  # Removal of the instrument's signature
  read_noise_electron: {title: Read noise, decimals: 2, description: "Scatter of an amplifier's overscan."}
  gain_electron_per_adu: {title: Gain, description: "Gain by which an amplifier was multiplied."}
  overscan_level_adu: {title: Overscan level, decimals: 1, description: "Median level of the serial overscan."}
  overscan_row_scatter_adu: {title: Overscan row scatter, decimals: 2, description: "Scatter of the overscan's level from row to row."}
  overscan_drift_adu: {title: Overscan drift, decimals: 2, around: 0, description: "Level of the last hundred rows less that of the first."}
  parallel_overscan_*: {title: Parallel overscan, decimals: 2, description: "Level of the parallel overscan."}
  image_mean_*: {title: Image mean, decimals: 1, description: "Mean of all pixels."}
  image_median_electron: {rubintv: {calibration: {name: Level (e), digits: 6}}, consdb: {exposure: postisr_pixel_median}}
  image_median_*: {title: Image median, decimals: 1, description: "Median of all pixels."}
  image_stdev_*: {title: Image scatter, decimals: 2, description: "Scatter of all pixels."}
  image_max_*: {title: Image maximum, decimals: 0, description: "Largest pixel."}
  n_suspect: {title: Suspect pixels, description: "Pixels above the level to which an amplifier is linear."}
  n_bad_px: {title: Masked pixels in the measured image, description: "Pixels that the calibs or the camera's definition call bad."}
  n_calibs: {title: Calibs used, description: "Calibs that were applied."}
  measured_fraction: {title: Rows measured, decimals: 2, description: "Fraction of the rows that was measured, if not all. Counts are estimates for the whole CCD."}
  all_rows_note: {title: Reason for all rows, description: "Why a part of the rows was not enough."}
  n_excluded_amps: {title: Amplifiers excluded, description: "Amplifiers that were excluded."}
  n_cosmic_rays: {title: Cosmic rays, description: "Cosmic rays found."}
  n_cosmic_ray_px: {title: Cosmic-ray pixels, description: "Pixels hit by cosmic rays."}
  n_bias_shifts: {title: Bias shifts, description: "Sudden changes of the overscan's level within an image."}
  bias_shift_adu: {title: Bias shift, decimals: 2, description: "Size of an amplifier's largest sudden change of level."}
  level_correlation_max: {title: Overscan correlation of amplifiers, decimals: 2, description: "Largest correlation of two amplifiers' overscan levels."}
  brighter_fatter_iterations: {title: Brighter-fatter iterations, decimals: 0, description: "Steps that the brighter-fatter correction took."}

  # Stars
  n_sources: {title: Sources, description: "Sources found."}
  n_psf_stars: {title: PSF stars, consdb: {detector: n_psf_star, visit: n_psf_star, visit_total: n_psf_star}, description: "Stars that the PSF was measured on."}
  source_length_arcsec: {title: Length of sources, decimals: 1, description: "Length of the bright sources; that of the trails if the telescope does not track."}
  source_axis_ratio: {title: Axis ratio of sources, decimals: 1, description: "Length of the bright sources relative to their width."}
  double_part: {title: Fraction of doubled stars, decimals: 2, description: "Fraction of the bright sources with a companion at the same distance and direction; 0 if chance explains it."}
  double_distance_arcsec: {title: Separation of doubled stars, decimals: 1, description: "Distance of that companion."}
  psf_hfr_px: {title: Half-flux radius in pixels, decimals: 2, description: "Radius of the circle that contains half of a star's flux."}
  psf_hfr_arcsec: {title: Half-flux radius, decimals: 2, description: "Radius of the circle that contains half of a star's flux."}
  ring_fraction: {title: Fraction of donuts, decimals: 2, description: "Fraction of the bright sources that are the rings or discs of defocused stars."}
  n_rings: {title: Defocused stars, description: "Number of rings and discs among the 24 brightest unsaturated sources."}
  ring_diameter_px: {title: Diameter of defocused stars, decimals: 1, description: "Outer diameter of the rings and discs at half maximum."}
  trail_fraction: {title: Fraction of trails, decimals: 2, description: "Fraction of the bright sources that are trails with a common direction and length."}
  n_trails: {title: Trails, description: "Number of trails among the 24 brightest unsaturated sources."}
  trail_length_arcsec: {title: Trail length, decimals: 1, description: "Distance that the stars moved during the exposure."}
  trail_angle_deg: {title: Trail direction, decimals: 0, description: "Direction of the trails on the detector, from +x towards +y."}
  n_point_sources: {title: Untrailed sources, description: "Number of bright untrailed sources among trails, such as a tracked moving target."}
  n_streaks: {title: Streaks, description: "Number of streaks of satellites, aircraft and meteors."}
  extended_fraction: {title: Extended light, decimals: 2, description: "Fraction of the detector that a cluster, galaxy, nebula, halo or local glow covers."}
  psf_sigma_px: {title: PSF sigma, decimals: 2, consdb: {detector: psf_sigma, visit: psf_sigma}, description: "Width of the stars from their second moments."}
  psf_ixx_px2: {title: Ixx, decimals: 2, consdb: {detector: psf_ixx, visit: psf_ixx}, description: "Second moment of the stars along x."}
  psf_iyy_px2: {title: Iyy, decimals: 2, consdb: {detector: psf_iyy, visit: psf_iyy}, description: "Second moment of the stars along y."}
  psf_ixy_px2: {title: Ixy, decimals: 2, around: 0, consdb: {detector: psf_ixy, visit: psf_ixy}, description: "Mixed second moment of the stars."}
  psf_e1_scatter: {title: e1 scatter, decimals: 3, description: "Scatter of the stars' e1 within a detector."}
  psf_e2_scatter: {title: e2 scatter, decimals: 3, description: "Scatter of the stars' e2 within a detector."}
  psf_coma1: {title: Coma 1, decimals: 3, around: 0, consdb: {detector: coma_1}, description: "Third moments of the stars that coma makes, along x."}
  psf_coma2: {title: Coma 2, decimals: 3, around: 0, consdb: {detector: coma_2}, description: "Third moments of the stars that coma makes, along y."}
  psf_trefoil1: {title: Trefoil 1, decimals: 3, around: 0, consdb: {detector: trefoil_1}, description: "Third moments of the stars that trefoil makes."}
  psf_trefoil2: {title: Trefoil 2, decimals: 3, around: 0, consdb: {detector: trefoil_2}, description: "Third moments of the stars that trefoil makes."}
  psf_e4_1: {title: Fourth moments 1, decimals: 3, around: 0, consdb: {detector: e4_1}, description: "Fourth moments of the stars, along the axes."}
  psf_e4_2: {title: Fourth moments 2, decimals: 3, around: 0, consdb: {detector: e4_2}, description: "Fourth moments of the stars, along the diagonals."}
  psf_kurtosis: {title: Kurtosis, decimals: 3, consdb: {detector: kurtosis}, description: "How peaked the stars are, from their fourth moments."}
  sky_gradient_e: {title: Sky gradient, decimals: 1, description: "Change of the sky's level across the detector."}
  ee*_radius_arcsec: {title: "Radius of *% of the light", decimals: 2, description: "Radius that holds so much of a star's light."}
  ee80_radius_scatter_arcsec: {title: "Radius of 80% of the light, scatter", decimals: 3, description: "Scatter of that radius over the stars."}
  n_ee_stars: {title: Stars with a curve of growth, description: "Stars that encircled energy was measured on."}
  aperture_loss_mag: {title: Aperture loss, description: "Light of a star outside the aperture."}
  n_zero_point_stars: {title: Zero point stars, description: "Catalogue stars that the zero point is made of."}
  n_astrometry_stars: {title: Astrometry stars, description: "Catalogue stars that the astrometry is made of."}
  n_catalogue_stars: {title: Catalogue stars, description: "Stars of the reference catalogue where the header says that the detector looks."}
  astrometry_rms_arcsec: {title: Astrometry scatter, description: "Scatter of the stars about their catalogue places."}
  pointing_offset_ra_arcsec: {title: "Pointing offset, RA", decimals: 1, around: 0, description: "Where the telescope pointed less where it said, on the sky."}
  pointing_offset_dec_arcsec: {title: "Pointing offset, Dec", decimals: 1, around: 0, description: "Where the telescope pointed less where it said."}
  solved_ra_deg: {title: Solved RA, decimals: 5, description: "Right ascension of the boresight, if the header's pointing or angle had to be solved for."}
  solved_dec_deg: {title: Solved Dec, decimals: 5, description: "Declination of the boresight in that solution."}
  solved_angle_deg: {title: Solved angle, decimals: 2, description: "Position angle of the camera's +y axis in that solution, from north through east."}
  pointing_rotation_deg: {title: Pointing rotation, around: 0, description: "Rotation of the field less what the header says."}

  # Focus and wavefront
  n_donuts: {title: Donuts, description: "Donuts measured."}
  donut_diameter_scatter_px: {title: Donut diameter scatter, decimals: 2, description: "Scatter of the donuts' diameters."}
  donut_inner_diameter_px: {title: Donut hole, decimals: 1, description: "Diameter of the donuts' holes."}
  donut_e1: {title: Donut e1, decimals: 3, around: 0, description: "Ellipticity of the donuts along the axes."}
  donut_e2: {title: Donut e2, decimals: 3, around: 0, description: "Ellipticity of the donuts along the diagonals."}
  donut_flux_e: {title: Brightest donut, decimals: 0, description: "Electrons in the brightest donut."}
  best_fwhm_arcsec: {title: FWHM in focus, decimals: 2, of_exposure: true, description: "Full width at half maximum that a sweep promises in focus."}
  n_sweep_points: {title: Sweep points, of_exposure: true, rubintv: {wavefront: {name: Sweep points}}, description: "Exposures that a focus sweep is fitted to."}
  n_wavefronts: {title: Wavefronts, description: "Donuts whose wavefront was fitted."}
  z*_um: {title: Z*, around: 0, description: "Zernike coefficient of the wavefront."}
  wavefront_z*_um: {title: Wavefront Z*, around: 0, of_exposure: true, description: "Zernike coefficient of the wavefront at the field's centre, from all pairs together."}
  wavefront_fwhm_arcsec: {title: FWHM from aberrations, decimals: 2, description: "What the fitted wavefront adds to the size of stars."}
  wavefront_blur_arcsec: {title: Donut blur, decimals: 2, description: "Blur of the donuts by the air."}
  wavefront_chi2_per_dof: {title: Wavefront χ², decimals: 2, description: "How well the donuts are fitted; 1 is as well as their noise allows."}
  wavefront_focus_offset_um: {title: Focus offset from the wavefront, decimals: 1, around: 0, of_exposure: true, tile: {id: focus}, description: "Distance from focus, from all pairs together."}
  star_focus_offset_um: {title: Focus offset from the stars, decimals: 0, around: 0, range: [-100, 100], of_exposure: true, tile: {id: focus}, description: "Distance from focus, from the shapes of the stars over the field."}
  wavefront_field_fwhm_arcsec: {title: FWHM from aberrations of the field, decimals: 2, of_exposure: true, description: "What the joint wavefront adds to the size of stars, over the field."}
  wavefront_aos_fwhm_arcsec: {title: Residual AOS FWHM, decimals: 2, of_exposure: true, rubintv: {wavefront: {name: Residual AOS FWHM, digits: 3}}, consdb: {whole: aos_fwhm}, description: "Contribution of the optics to the FWHM, as the observatory's active optics defines it."}
  wavefront_donut_blur_arcsec: {title: Donut blur FWHM, decimals: 2, of_exposure: true, rubintv: {wavefront: {name: Donut Blur FWHM, digits: 3}}, consdb: {whole: donut_blur_fwhm}, description: "Seeing from the blur of the donuts, median over the sites of the joint fit."}
  wavefront_n_pairs: {title: Wavefront pairs, of_exposure: true, description: "Pairs of donuts in the joint fit."}
  wavefront_n_pairs_possible: {title: Wavefront pairs possible, of_exposure: true, description: "Pairs of donuts that the detectors could have given."}
  wavefront_n_sites: {title: Wavefront field positions, of_exposure: true, description: "Places of the field with a pair."}

  # The field of a summary
  fwhm_field_centre_arcsec: {title: FWHM at the field's centre, decimals: 2, of_exposure: true, description: "From a surface through the detectors' widths."}
  fwhm_field_tilt_x_arcsec_per_deg: {title: FWHM tilt along x, around: 0, of_exposure: true, description: "Slope of that surface."}
  fwhm_field_tilt_y_arcsec_per_deg: {title: FWHM tilt along y, around: 0, of_exposure: true, description: "Slope of that surface."}
  fwhm_field_curvature_arcsec_per_deg2: {title: FWHM curvature, around: 0, of_exposure: true, report: {title: FWHM curvature}, description: "Curvature of that surface."}
  fwhm_field_scatter_arcsec: {title: FWHM residual scatter, of_exposure: true, description: "What that surface leaves."}
  fwhm_field: {title: FWHM surface, unit: "", of_exposure: true, description: "A surface through the detectors' widths."}
  zero_point_field_centre_mag: {title: Zero point at the field's centre, of_exposure: true, description: "From a surface through the detectors' zero points."}
  zero_point_field_tilt_x_mag_per_deg: {title: Zero point tilt along x, around: 0, of_exposure: true, description: "Slope of that surface."}
  zero_point_field_tilt_y_mag_per_deg: {title: Zero point tilt along y, around: 0, of_exposure: true, description: "Slope of that surface."}
  zero_point_field_curvature_mag_per_deg2: {title: Zero point curvature, around: 0, of_exposure: true, description: "Curvature of that surface."}
  zero_point_field_scatter_mag: {title: Zero point residual scatter, of_exposure: true, description: "What that surface leaves."}
  zero_point_field: {title: Zero point surface, unit: "", of_exposure: true, description: "A surface through the detectors' zero points."}

  # Mount
  mount_motion_fwhm_arcsec: {title: FWHM from the mount, of_exposure: true, description: "What the mount's motion adds to the size of stars."}
  mount_motion_share_percent: {title: Mount's share of the PSF area, decimals: 1, of_exposure: true, description: "The mount's part of the stars' area."}
  mount_azimuth_rms_arcsec: {title: "Mount motion, azimuth", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_az}, description: "Motion of the azimuth about its demand, root mean square."}
  mount_elevation_rms_arcsec: {title: "Mount motion, elevation", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_el}, description: "Motion of the elevation about its demand, root mean square."}
  mount_rotator_rms_arcsec: {title: "Mount motion, rotator", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_rot}, description: "Motion of the rotator about its demand, root mean square."}
  mount_camera_hexapod_rms_arcsec: {title: "Image motion, camera hexapod", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_cam_hexapod}, description: "RMS image motion caused by the camera hexapod."}
  mount_m2_hexapod_rms_arcsec: {title: "Image motion, M2 hexapod", of_exposure: true, consdb: {whole_exposure: mount_jitter_rms_m2_hexapod}, description: "RMS image motion caused by the hexapod of the secondary mirror."}
  mount_azimuth_image_arcsec: {title: "Image motion, azimuth", of_exposure: true, consdb: {whole_exposure: mount_motion_image_degradation_az}, description: "RMS image motion caused by the azimuth axis."}
  mount_elevation_image_arcsec: {title: "Image motion, elevation", of_exposure: true, consdb: {whole_exposure: mount_motion_image_degradation_el}, description: "RMS image motion caused by the elevation axis."}
  mount_rotator_image_arcsec: {title: "Image motion, rotator", of_exposure: true, consdb: {whole_exposure: mount_motion_image_degradation_rot}, description: "RMS image motion caused by the rotator, averaged over the field."}
  mount_*_rms_arcsec: {title: "Mount motion, *", of_exposure: true, description: "Motion of an axis about its demand, root mean square."}
  mount_*_peak_arcsec: {title: "Mount motion, *, largest", of_exposure: true, description: "Largest distance of an axis from its demand."}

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
  guider_motion_fwhm_arcsec: {title: FWHM from guider motion, description: "What the guide star's motion adds to the size of stars."}
  guider_fwhm_slope_arcsec_per_min: {title: Guider FWHM slope, around: 0, description: "Change of the guide star's width with time."}
  guider_flux_scatter_percent: {title: Guider flux scatter, decimals: 1, description: "Scatter of the guide star's flux about its slope."}
  guider_flux_slope_percent_per_min: {title: Guider flux slope, decimals: 2, around: 0, description: "Change of the guide star's flux with time."}

  # All guiders of an exposure. The columns' names are those that observers know of RubinTV's guider page.
  guider_n_stars: {title: Guide stars, of_exposure: true, rubintv: {guiding: {name: Number of tracked stars}}, consdb: {whole: guider_n_tracked_stars}, description: "Guiders whose star was found."}
  guider_n_measurements: {title: Guide star measurements, of_exposure: true, rubintv: {guiding: {name: Number of tracked stars measurements, digits: 6}}, consdb: {whole: guider_n_measurements}, description: "Stamps of all guiders in which a star was found."}
  guider_measured_fraction: {title: Guide stars found, decimals: 2, of_exposure: true, rubintv: {guiding: {name: Possible measurement fraction}}, description: "Fraction of the stamps in which the star was found."}
  guider_length_s: {title: Guiding duration, decimals: 1, of_exposure: true, rubintv: {guiding: {name: Guider exposure time}}, consdb: {whole: guider_exp_time}, description: "From the first stamp to the last."}
  guider_az_drift_arcsec: {title: "Azimuth, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Az drift (arcsec total)}}, consdb: {whole: guider_azimuth_drift}, description: "Steady change of the telescope along azimuth, on the sky over the exposure."}
  guider_az_drift_significance: {title: "Azimuth, drift over its error", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Az drift significance (sigma), digits: 3}}, description: "The drift in azimuth over its error."}
  guider_az_rms_arcsec: {title: "Azimuth, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Az RMS (detrended)}}, consdb: {whole: guider_azimuth_rms_detrended}, description: "Scatter in azimuth about the drift."}
  guider_az_std_arcsec: {title: "Azimuth, scatter", of_exposure: true, rubintv: {guiding: {name: Az drift standard deviation}}, consdb: {whole: guider_azimuth_standard_deviation}, description: "Scatter in azimuth, the drift included."}
  guider_alt_drift_arcsec: {title: "Altitude, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Alt drift (arcsec total)}}, consdb: {whole: guider_altitude_drift}, description: "Steady change of the telescope along altitude over the exposure."}
  guider_alt_drift_significance: {title: "Altitude, drift over its error", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Alt drift significance (sigma), digits: 3}}, description: "The drift in altitude over its error."}
  guider_alt_rms_arcsec: {title: "Altitude, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Alt RMS (detrended)}}, consdb: {whole: guider_altitude_rms_detrended}, description: "Scatter in altitude about the drift."}
  guider_alt_std_arcsec: {title: "Altitude, scatter", of_exposure: true, rubintv: {guiding: {name: Alt drift standard deviation}}, consdb: {whole: guider_altitude_standard_deviation}, description: "Scatter in altitude, the drift included."}
  guider_rotator_drift_arcsec: {title: "Rotator, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Rotator drift (arcsec total)}}, consdb: {whole: guider_focalplane_theta_drift}, description: "Steady change of the field about its centre over the exposure."}
  guider_rotator_drift_significance: {title: "Rotator, drift over its error", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Rotator drift significance (sigma), digits: 3}}, description: "The drift in rotation over its error."}
  guider_rotator_rms_arcsec: {title: "Rotator, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Rotator RMS (detrended)}}, consdb: {whole: guider_focalplane_theta_rms_detrended}, description: "Scatter in rotation about the drift."}
  guider_rotator_std_arcsec: {title: "Rotator, scatter", of_exposure: true, rubintv: {guiding: {name: Rotator drift standard deviation}}, consdb: {whole: guider_focalplane_theta_standard_deviation}, description: "Scatter in rotation, the drift included."}
  guider_dimming_drift_mag: {title: "Dimming, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: Magnitude drift per exposure}}, consdb: {whole: guider_magnitude_drift}, description: "Steady change of the guide stars' magnitudes: clouds over the exposure."}
  guider_dimming_drift_significance: {title: "Dimming, drift over its error", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Significance of the magnitude drift (sigma), digits: 3}}, description: "The drift in dimming over its error."}
  guider_dimming_rms_mag: {title: "Dimming, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: Magnitude RMS (detrended)}}, consdb: {whole: guider_magnitude_rms_detrended}, description: "Scatter in dimming about the drift."}
  guider_dimming_std_mag: {title: "Dimming, scatter", of_exposure: true, rubintv: {guiding: {name: Magnitude standard deviation}}, consdb: {whole: guider_magnitude_standard_deviation}, description: "Scatter in dimming, the drift included."}
  guider_psf_drift_arcsec: {title: "Guider FWHM, drift", around: 0, of_exposure: true, rubintv: {guiding: {name: PSF FWHM drift per exposure}}, consdb: {whole: guider_psf_fwhm_drift}, description: "Steady change of the guide stars' width over the exposure."}
  guider_psf_drift_significance: {title: "Guider FWHM, drift over its error", decimals: 1, of_exposure: true, rubintv: {guiding: {name: Significance of the PSF drift (sigma), digits: 3}}, description: "The drift in width over its error."}
  guider_psf_rms_arcsec: {title: "Guider FWHM, scatter about the drift", of_exposure: true, rubintv: {guiding: {name: PSF RMS (detrended)}}, consdb: {whole: guider_psf_fwhm_rms_detrended}, description: "Scatter in width about the drift."}
  guider_psf_std_arcsec: {title: "Guider FWHM, scatter", of_exposure: true, rubintv: {guiding: {name: PSF standard deviation}}, consdb: {whole: guider_psf_fwhm_standard_deviation}, description: "Scatter in width, the drift included."}
  guider_psf_start_arcsec: {title: Guider FWHM at the start, decimals: 2, of_exposure: true, rubintv: {guiding: {name: PSF FWHM at start of image sequence}}, consdb: {whole: guider_psf_fwhm_start}, description: "Width of the guide stars in the first stamp, from the line through all."}

  # Spectra
  spectrum_flux_max_*: {title: Largest flux of the spectrum, decimals: 0, description: "Of a column along the trace."}
  spectrum_background_*: {title: Background of the spectrum, decimals: 1, description: "Level beside the trace."}
  spectrum_snr: {title: Signal to noise of the spectrum, decimals: 1, description: "Of a column along the trace."}
  spectrum_trace_px: {title: Trace, decimals: 1, description: "Where the trace lies, across the dispersion."}
  spectrum_tilt: {title: Tilt of the trace, around: 0, description: "Slope of the trace."}
  spectrum_fwhm_px: {title: Width of the trace, decimals: 2, description: "Full width at half maximum across the dispersion."}
  spectrum_zero_order_px: {title: Zero order, decimals: 1, description: "Where the star's undispersed image lies."}

  # Differences from templates
  n_difference_sources: {title: Difference sources, description: "Sources in the difference from the template."}
  n_difference_negative: {title: Negative difference sources, description: "Those that are fainter than in the template."}
  n_difference_dipoles: {title: Difference dipoles, description: "Those that look like a star that was moved."}
  n_difference_stars: {title: Difference stars, description: "Stars by which the template was matched."}
  difference_noise_ratio: {title: Difference noise over expected, decimals: 2, around: 1, description: "Noise of the difference over that of its parts."}
  difference_noise_e: {title: Difference noise, decimals: 1, description: "Noise of a star's peak in the difference."}
  difference_limit_e: {title: Difference detection limit, decimals: 0, description: "Flux of the faintest source that would be found."}
  difference_zero_point_mag: {title: Difference zero point, decimals: 2, description: "Magnitude of a source that gives one electron a second."}
  difference_star_residual: {title: Difference star residual, description: "What the difference leaves of stars, as a fraction of their light."}
  difference_offset_arcsec: {title: Offset from the template, description: "How far the template had to be moved."}
  difference_usable_fraction: {title: Usable area of the difference, decimals: 2, description: "Fraction of the detector with a difference."}
  template_fraction: {title: Template coverage, decimals: 2, description: "Fraction of the detector that the template covers."}
  template_fwhm_arcsec: {title: Template FWHM, decimals: 2, description: "Full width at half maximum of the template's stars."}
  template_n_tiles: {title: Template tiles, description: "Tiles that the template is made of."}
  template_n_exposures: {title: Template exposures, description: "Exposures that the template is made of."}

  # Building calibs
  n_inputs: {title: Exposures combined, description: "Exposures that a calib is built of."}
  n_clipped_fraction: {title: Clipped, unit: "", decimals: 5, description: "Fraction of the inputs' pixels that were left out."}
  n_pixels_without_input: {title: Pixels without input, description: "Pixels that no exposure gave."}
  input_level_mean_electron: {title: Level of the inputs, decimals: 1, description: "Mean level of the exposures that were combined."}
  input_level_scatter_electron: {title: Level scatter of the inputs, decimals: 2, description: "Scatter of the exposures' levels."}
  input_scatter_*: {title: Scatter of the inputs, description: "Scatter of a pixel over the exposures."}
  expected_scatter_*: {title: Scatter expected, description: "Scatter of a pixel that its noise explains."}
  calib_mean_*: {title: Calib level, description: "Mean of a calib's pixels."}
  calib_median_*: {title: Calib median, description: "Median of a calib's pixels."}
  calib_stdev_*: {title: Calib scatter, description: "Scatter of a calib's pixels."}
  gain_pair_electron_per_adu: {title: Gain from pairs, description: "Gain from the noise of two flats."}
  gain_pair_ratio: {title: Gain from pairs over nominal, around: 1, description: "Gain from the noise of two flats over the one in use."}
  n_pairs: {title: Pairs of flats, description: "Pairs that a photon transfer curve is made of."}
  n_amps_fitted: {title: Amplifiers fitted, description: "Amplifiers with a fit."}
  gain: {title: Gain, unit: electron / adu, description: "Gain from the photon transfer curve."}
  gain_median_electron_per_adu: {title: Gain, description: "Median gain of a detector's amplifiers from the photon transfer curve."}
  ptc_gain_e_per_adu: {title: Gain, description: "Gain of an amplifier from the photon transfer curve."}
  read_noise: {title: Read noise, unit: electron, decimals: 2, description: "Scatter of the overscan, with the curve's gain."}
  fit_noise_electron: {title: Noise of the fit, decimals: 2, description: "Noise without light that the photon transfer curve asks for."}
  a00_per_electron: {title: a00, decimals: 8, description: "Brighter-fatter coefficient of a pixel on itself."}
  a10_per_electron: {title: a10, decimals: 8, description: "Brighter-fatter coefficient of a pixel on the next in its row."}
  a01_per_electron: {title: a01, decimals: 8, description: "Brighter-fatter coefficient of a pixel on the next in its column."}
  ptc_a00: {title: a00, unit: 1 / electron, decimals: 8, description: "Brighter-fatter coefficient of a pixel on itself."}
  turnoff_electron: {title: Turn-off, decimals: 0, description: "Level above which the variance no longer grows."}
  brightest_electron: {title: Brightest flat, decimals: 0, description: "Level of the brightest flat of the curve."}
  chi2_per_dof: {title: χ², decimals: 2, description: "How well the fit is; 1 is as well as the noise allows."}
  n_levels: {title: Levels, description: "Levels of light that linearity is fitted to."}
  correction_max_percent: {title: Largest linearity correction, decimals: 2, description: "As a part of the level."}
  residual_max_percent: {title: Largest linearity residual, decimals: 2, description: "What the correction leaves, as a fraction of the level."}
  rate_electron_per_s: {title: Illumination rate, decimals: 1, description: "Light that fell on the amplifier."}
  n_coefficients: {title: Crosstalk coefficients, description: "Pairs of amplifiers with a coefficient."}
  crosstalk_max: {title: Largest crosstalk, decimals: 6, description: "Fraction of an amplifier's signal that appears in another."}
  coefficient_max: {title: Largest crosstalk, decimals: 6, description: "Fraction of another amplifier's signal that appears in this one."}
  coefficient_error: {title: Crosstalk error, decimals: 7, description: "Standard error of a crosstalk coefficient."}
  n_residual: {title: Amplifiers with residual crosstalk, description: "Amplifiers whose crosstalk the correction leaves."}
  n_darks: {title: Darks, description: "Darks that defects were looked for in."}
  n_flats: {title: Flats, description: "Flats that defects were looked for in."}
  n_defects: {title: Defects, description: "Defective pixels."}
  n_hot: {title: Hot defects, description: "Defective pixels that are hot."}
  n_cold: {title: Cold defects, description: "Defective pixels that are cold."}
  n_bad_columns: {title: Bad columns, description: "Columns that are defective as a whole."}
  defect_fraction: {title: Defect fraction, decimals: 5, description: "Defective pixels as a fraction of all."}
  unmasked_outlier_fraction: {title: Unmasked outlier fraction, decimals: 5, description: "Pixels that are odd and were not called defects, as a fraction of all."}

  # PipelineTasks
  lsst_n_quanta: {title: Quanta, description: "Quanta that a pipeline of PipelineTasks ran."}
  lsst_*_cpu_s: {title: "CPU time of *", decimals: 2, description: "Processor time of a task."}
