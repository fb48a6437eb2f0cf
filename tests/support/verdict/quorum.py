"""The CCDs of an ordinary exposure, for the tests of the quorum."""

from rapid.definitions.camera.store import load_camera

CAMERA = load_camera("LSSTCam")
SCIENCE = sorted(CAMERA.science_ids)
STARS = {
    "psf_fwhm_arcsec": 0.9, "psf_kurtosis": 2.13, "psf_e": 0.01, "psf_e1": 0.01, "psf_e2": 0.0, "psf_coma1": 0.0,
    "psf_coma2": 0.0, "psf_trefoil1": 0.0, "psf_trefoil2": 0.0, "psf_e1_scatter": 0.02, "n_psf_stars": 150,
    "n_stars": 400, "n_star_like": 900, "n_sources": 1000,
}  # fmt: skip
SKY = {"sky_level_e": 1000.0, "sky_noise_e": 33.0, "n_saturated_px": 100}
SHAPES = {"ring_fraction": 0.0, "trail_fraction": 0.0, "double_part": 0.0, "displaced_flux_fraction": 0.0}
FLUXES = {"transparency": 1.0, "n_catalogue_stars": 100, "n_astrometry_stars": 80}
ORDINARY = STARS | SKY | SHAPES | FLUXES
