scale_arcsec: 6.4019
