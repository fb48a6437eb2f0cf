# Requirements on a good exposure. The entries of a site's own file (RAPID_REQUIREMENTS) come before these.
#
# Among the entries that fit an exposure, the most specific one counts for each requirement (program or target, image type,
# a site's own, band, camera); among equal ones the last. A limit of null means no requirement. A value beyond its limit by at most a
# tenth makes an exposure usable, a worse one makes it bad. This is ESO's rule for service observations:
# https://support.eso.org/en-GB/kb/articles/what-is-the-role-of-the-quality-control-grades-in-ob-classification
# An entry with `bad_limit` says itself where bad begins.
#
# If no entry fits, the FWHM and the ellipticity are compared with what is usual for the telescope.
#
#   image_quality  maximum FWHM from second moments, converted to the zenith and 500 nm [arcsec]; with `min_px`, the limit
#                  is at least this number of pixels
#   ellipticity    maximum (a^2 - b^2) / (a^2 + b^2) of the median CCD
#   transparency   minimum flux of stars as a fraction of that under a clear sky
#   sky            maximum background relative to a dark sky; with `moon_margin`, the limit is at least this multiple of
#                  the background that the moon and the airmass predict
#   usable         minimum usable fraction of the expected focal plane
#   effective_time minimum effective exposure time, as a fraction of that under the usual conditions
#
# A site's entry can also name a metric; see docs/reference/grading.md.
requirements:
  - require: effective_time
    limit: 0.55
    bad_limit: 0.25
    reason: An exposure that has lost half of its effective exposure time is not good. The limit allows for errors of a tenth.
    source: default limit

  - require: image_quality
    limit: 1.3
    bad_limit: 1.6
    cameras: [LSSTCam]
    reason: The survey's monthly medians are 0.96 to 1.07 arcsec. Rubin's goal of 0.7 arcsec is no reason to reject an exposure.
    source: default limit, from Rubin's measurements of February and March 2026
  - require: image_quality
    limit: 1.3
    bad_limit: 1.6
    cameras: [LSSTComCam]
    reason: In Rubin's Data Preview 1, the fields that LSSTComCam observed had a mean FWHM of 0.9 to 1.3 arcsec over all bands.
    source: default limit, from Data Preview 1 (November and December 2024); see image quality on dp1.lsst.io
  - require: image_quality
    limit: 1.8
    bad_limit: 2.2
    cameras: [LATISS]
    reason: Its direct images have a median FWHM of 1.35 arcsec, and reach 1.7 arcsec.
    source: default limit, from RubinTV's measurements of 19 exposures of 2023-01-31

  - require: ellipticity
    limit: 0.25
    bad_limit: 0.35
    cameras: [LSSTCam, LSSTComCam]
    reason: The median of the survey's visits is 0.08 to 0.10, and Rubin keeps visits with up to 0.25.
    source: default limit, from Rubin's measurements of February and March 2026
  - require: ellipticity
    limit: 0.25
    bad_limit: 0.35
    cameras: [LATISS]
    reason: Its direct images have a median ellipticity of 0.06, and reach 0.21.
    source: default limit, from RubinTV's measurements of 19 exposures of 2023-01-31

  - require: transparency
    limit: 0.75
    reason: With 0.3 mag of cloud an exposure has lost a quarter of its light.
    source: default limit

  - require: sky
    limit: 8.0
    moon_margin: 2.0
    reason: A background far above both the dark-sky level and the level expected from moonlight indicates twilight or stray light.
    source: default limit

  - require: usable
    limit: 0.95
    reason: If more than 5 % of the field is lost, for example to faulty CCDs or thick cloud, it has to be observed again.
    source: default limit
  - require: usable
    limit: 1.0
    cameras: [LATISS]
    reason: LATISS has only one CCD.
    source: default limit

  # Out of focus on purpose.
  - {require: image_quality, limit: null, image_types: [focus, cwfs, stuttered, spot, engtest], reason: Not taken for its image quality., source: default limit}
  - {require: ellipticity, limit: null, image_types: [focus, cwfs, stuttered, spot, engtest], reason: Not taken for its image quality., source: default limit}
  - {require: effective_time, limit: null, image_types: [focus, cwfs, stuttered, spot, engtest], reason: Not taken for its depth., source: default limit}
  - {require: sky, limit: null, image_types: [focus, cwfs, stuttered, spot, engtest], reason: Bright stars are enough., source: default limit}

# What a telescope aims for. The display shows a goal beside the limit; missing it changes neither a grade nor an action.
goals:
  - require: image_quality
    goal: 0.69
    cameras: [LSSTCam]
    source: LSST Science Requirements Document (LPM-17), design specification S1 for the median in r and i, in a seeing of 0.6 arcsec
  - require: ellipticity
    goal: 0.04
    cameras: [LSSTCam]
    source: LSST Science Requirements Document (LPM-17), design specification SE1 for the median over the field

# A dark sky at the zenith [electron/s per pixel], by camera and band.
dark_sky_e_s:
  # fiducialSkyBackground of obs_lsst (config/lsstCam, 2024-10-21). The darkest real visits of February to July 2026 have
  # 33 in r, 41 in i and 78 in z.
  LSSTCam: {u: 1.51, g: 15.45, r: 32.95, i: 52.94, z: 79.40, y: 90.57}
  # In g, r and i, the darkest visits of Data Preview 1 (2024-11-08 to 2024-12-02); the other bands are as for LSSTCam.
  LSSTComCam: {u: 1.51, g: 13.0, r: 25.2, i: 48.7, z: 79.40, y: 90.57}
  # LATISS has no entry. Its moonless sky of 0.08 in r (RubinTV, 2023-01-31) gives a third of the read noise in 30 s, so a
  # ratio to it would measure the error of the bias. Its exposures are compared with those of the same night.
