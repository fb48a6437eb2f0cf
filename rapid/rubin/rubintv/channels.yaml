# Channels and columns of each camera in RubinTV. Channels missing in its models_data.yaml are not shown.
# `measured` means the metrics that rapid/definitions/metrics.yaml and a site's own tables assign to a group.
# Columns appear in the order of this file; RubinTV puts those it knows itself (Exposure time, Image type) first.
columns:
  identity:
    - {name: Exposure id, sources: [summary.exposure]}
    - {name: Date begin, kind: time, sources: [info.begin]}
    - {name: Exposure time, sources: [info.exposure_time_s]}
    - {name: Dark time, sources: [info.dark_time_s]}
    - {name: Time since previous exposure, kind: gap}
    - {name: Image type, kind: image_type}
    - {name: Test type, sources: [info.reason]}
    - {name: Filter, kind: filter}
    - {name: Target, sources: [info.object_name]}
    - {name: Program, sources: [info.program]}
    - {name: Group id, sources: [info.group_id]}
    - {name: controller, sources: [info.controller]}
    - {name: Observation annotation, sources: [info.annotation]}
  pointing:
    - {name: RA, sources: [info.ra_deg], digits: 8}
    - {name: Dec, sources: [info.dec_deg], digits: 8}
    - {name: Alt, sources: [info.elevation_deg]}
    - {name: Az, sources: [info.azimuth_deg]}
    - {name: Airmass, sources: [info.airmass], digits: 4}
    - {name: Hour angle, sources: [sky.hour_angle_h], digits: 5}
    - {name: LST, sources: [sky.sidereal_time_h], digits: 5}
    - {name: Ecliptic Longitude (deg), sources: [sky.ecliptic_longitude_deg], digits: 5}
    - {name: Ecliptic Latitude (deg), sources: [sky.ecliptic_latitude_deg], digits: 4}
    - {name: Sky angle, sources: [info.rotator_angle_deg]}
    - {name: Rotator angle, sources: [sky.rotator_deg], digits: 4}
    - {name: delta Ra (arcsec), sources: [sky.delta_ra_arcsec]}
    - {name: delta Dec (arcsec), sources: [sky.delta_dec_arcsec]}
    - {name: Vignetting minimum, sources: [info.vignetting]}
    - {name: Focus Z, sources: [info.focus_z_mm]}
    - {name: DIMM Seeing, sources: [info.seeing_arcsec], digits: 3}
  exposure_log:
    - {name: Log message, sources: [metrics.log_message]}
    - {name: Log level, sources: [metrics.log_level]}
    - {name: Jira ticket, sources: [metrics.log_urls]}
    - {name: Quality flag, sources: [metrics.log_flag], colours: {questionable: warning, junk: bad}}
  progress:
    - {name: Verdict, kind: verdict}
    - {name: State, kind: state}
    - {name: Detectors, kind: detectors}
    - {name: Missing, kind: missing}
  image_quality:
    - measured
  calibration:
    - measured
    - {name: Verification, sources: [metrics.verify_outcome], colours: {pass: ok, warn: warning, fail: bad}}
  everything:
    - {name: All metrics, kind: all_metrics}
  wavefront:
    - measured
    - {name: All metrics, kind: all_metrics}
  guiding:
    - measured
  auxtel:
    - {name: Filter, kind: filter, part: 0}      # replaces the column of that name above
    - {name: Disperser, kind: filter, part: 1}
    - {name: TAI, kind: time, sources: [info.begin]}
    - measured

cameras:
  LSSTCam:
    consdb: lsstcam
    cameras:
      - name: lsstcam
        columns: [identity, progress, image_quality, pointing, calibration, exposure_log, everything]
        pictures: science
        night_report: true
        channels: &imaging
          witness_detector: {make: witness}
          focal_plane_mosaic: {products: [mosaic]}
          calexp_mosaic: {products: [mosaic_calibrated], image_types: [science, acq, engtest, focus]}
          psf_shape_azel: {products: [psf_whiskers_altaz], image_types: [science, acq, engtest, focus]}
          fwhm_focal_plane: {products: [fwhm_map], image_types: [science, acq, engtest, focus]}
          mount: {products: [mount_plot], image_types: []}
          imexam: {make: stars, image_types: []}
          event_timeline: {make: timeline}
          day_movie: {make: movie}
      - name: lsstcam_aos
        columns: [identity, progress, wavefront]
        rows: with_products
        channels: &aos
          # The names in camel case are plots of the observatory's donut_viz, made by a `visit_pipeline`.
          fp_pairing_plot: {products: [pairingPlot, donut/mosaic], image_types: []}
          fp_donut_gallery: {products: [donutPlot, donutPlotExtra, wavefront_donuts_plot], image_types: []}
          zk_measurement_pyramid: {products: [measuredZernikePyramid, wavefront_plot], image_types: []}
          zk_residual_pyramid: {products: [residualZernikePyramid, wavefront_plot], image_types: []}
          donut_fits: {products: [donutFits, donutFitsUnpaired, wavefront_donuts_plot], image_types: []}
          psf_zk_panel: {products: [psfFromZernPanel], image_types: []}
          zernike_predicted_fwhm: {products: [wavefront_fwhm_map], image_types: []}
          focus_sweep: {products: [focus_sweep], image_types: []}
      - name: lsstcam_guider
        columns: [identity, guiding]
        rows: with_products
        channels:
          full_movie: {products: [guider_full_movie], image_types: []}
          star_movie: {products: [guider_star_movies], image_types: []}
          centroid_alt_az: {products: [guider_centroid_plot], image_types: []}
          flux_trend: {products: [guider_flux_plot], image_types: []}
          psf_trend: {products: [guider_psf_plot], image_types: []}
      - name: ra_performance
        columns: [identity, progress]
        channels:
          timing_diagram: {make: timeline}
          aos_timing: {make: timeline, pipelines: [wavefront, wavefront_fam], image_types: []}
  LSSTComCam:
    consdb: lsstcomcam
    cameras:
      - name: comcam
        columns: [identity, progress, image_quality, pointing, calibration, exposure_log, everything]
        pictures: science
        night_report: true
        channels:
          <<: *imaging
          last_n_movie: {make: last_movie}
      - name: comcam_aos
        columns: [identity, progress, wavefront]
        rows: with_products
        channels: *aos
  LATISS:
    consdb: latiss
    cameras:
      - name: auxtel
        columns: [identity, progress, auxtel, image_quality, pointing, calibration, exposure_log, everything]
        pictures: science
        night_report: true
        channels:
          monitor: {products: [monitor, mosaic]}
          imexam: {products: [brightest_star_plot], image_types: []}
          specexam: {products: [spectrum_plot], image_types: []}
          mount: {products: [mount_plot], image_types: []}
          movies: {make: movie}
  ANY:
    cameras:
      - name: any
        columns: [identity, progress, image_quality, pointing, calibration, everything]
        pictures: science
        night_report: true
        channels: *imaging
