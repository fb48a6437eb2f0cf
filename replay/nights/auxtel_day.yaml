# An ordinary day of the Auxiliary Telescope, shortened. The calibrations follow BLOCK-295 of lsst-ts/ts_config_scheduler, and
# three quarters of the science exposures are spectra, as in its night logs. The lamp's levels and the magnitudes are assumed.
camera: LATISS
day_obs: 20240904
seed: 295
cadence_s: 4
stars_per_detector: 120
best_focus_mm: 0
with_real_sensors: true
blocks:
  # The checkout, in the closed dome.
  - {kind: bias, n: 1, reason: DaytimeCheckout}
  - &checkout {kind: science, n: 1, image_type: engtest, physical_filter: empty~holo4_003, exposure_time_s: 2, reason: DaytimeCheckout,
               az_el_deg: [0, 80], causes: {dome_vignetting: 1}}

  # The calibrations. Two more biases and two darks of 1 s come before the white flats.
  - &daily {kind: bias, n: 4, program: BLOCK-295, pause_s: 20}
  - {<<: *daily, kind: dark, exposure_time_s: 30}
  - &flat {<<: *daily, kind: flat, n: 3, physical_filter: SDSSr_65mm~empty, exposure_time_s: 6, level_e: 25000}
  - {<<: *daily, n: 2}
  - {<<: *daily, kind: dark, n: 2, exposure_time_s: 1}
  - {<<: *flat, physical_filter: empty~empty, exposure_time_s: 2}

  # The alignment.
  - {kind: donut_pair, defocus_mm: 0.8, physical_filter: SDSSr_65mm~empty, exposure_time_s: 20, seeing_arcsec: 1.1, sky_e_s: 0.1,
     program: cwfs, standard_star: {magnitude: 7}}

  # Each target is acquired, and then observed through a grating.
  - &acquisition
    kind: science
    n: 1
    image_type: acq
    program: spec-survey
    field: HD160617
    az_el_deg: [230, 72]
    physical_filter: SDSSr_65mm~empty
    exposure_time_s: 2
    seeing_arcsec: 1.1
    sky_e_s: 0.1
    standard_star: {magnitude: 8.7}
    bleeds: {}
  - &spectrum {<<: *acquisition, n: 4, image_type: science, physical_filter: empty~holo4_003, exposure_time_s: 30, sky_e_s: 0.4}
  - {<<: *acquisition, field: HD185975, az_el_deg: [180, 33], standard_star: {magnitude: 6}}
  - {<<: *spectrum, n: 2, field: HD185975, az_el_deg: [180, 33], standard_star: {magnitude: 6}, seeing_arcsec: 1.6}

  # The imaging survey.
  - {<<: *acquisition, n: 2, image_type: science, program: BLOCK-306, field: imaging, az_el_deg: [90, 60], exposure_time_s: 30, standard_star: null}
