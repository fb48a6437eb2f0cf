metrics:
  persistence_electron:
    title: Persistence
    description: "The charge in the pixels that were saturated in the previous exposure."
    column: true
  fwhm_excess_arcsec:
    title: FWHM excess
    description: "The FWHM of a CCD above that of the median CCD."
    map: fwhm_excess_map
