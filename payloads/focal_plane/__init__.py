"""Products of the whole focal plane: mosaics, surface fits of metrics, PSF whisker maps, and zenith and moon angles."""
