"""A nebula that fills the image changes neither the measured noise nor the sizes and fluxes of the stars."""

import cv2
import galsim
import numpy as np
import pytest

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quality.measure import measure_quality
from tests.support.quality.quality_images import make_field, make_sky

SHAPE, SKY_E = (512, 512), 1000.0


def make_nebula(rms_e):
    """Return smooth light with structures about 100 pixels wide."""
    noise = np.random.default_rng(5).normal(size=SHAPE)
    structure = cv2.GaussianBlur(noise, (0, 0), 40.0)
    return rms_e * (structure - structure.min()) / structure.std()


def measure_field(nebula, *, fwhm_px=4.0, flux=(4.3, 5.0)):
    """Return the measurements of 36 stars on a nebula, and the ratios of the PSF stars' fluxes to the true ones."""
    stars, x, y, true_flux = make_field(galsim.Gaussian(fwhm=fwhm_px), n=36, shape=SHAPE, flux=flux)
    quality = measure_quality(make_sky(SHAPE, level=SKY_E, stars=stars + nebula), None, pixel_scale_arcsec=0.4)
    found = quality.stars.select(quality.stars.is_psf)
    nearest = np.hypot(found.x[:, None] - x, found.y[:, None] - y).argmin(axis=1)
    return quality, quality.fluxes.flux[quality.stars.is_psf] / true_flux[nearest]


@pytest.mark.parametrize("fwhm_px", [3.0, 4.0, 6.0])
def test_stars_on_a_nebula_have_their_true_size_and_flux(fwhm_px):
    quality, flux_ratios = measure_field(make_nebula(1000.0), fwhm_px=fwhm_px)
    assert len(flux_ratios) >= 15
    assert np.median(flux_ratios) == pytest.approx(1.0, abs=0.03)
    measured_fwhm_px = SIGMA_TO_FWHM * np.median(quality.stars.sigma_px[quality.stars.is_psf])
    assert measured_fwhm_px == pytest.approx(fwhm_px, rel=0.02)
    assert not quality.morphology.is_defocused


@pytest.mark.parametrize("rms_e", [0.0, 30.0, 60.0, 100.0, 300.0, 1000.0])
def test_the_noise_stays_near_that_of_the_photons_however_bright_the_nebula_is(rms_e):
    nebula = make_nebula(rms_e)
    quality, _ = measure_field(nebula)
    assert quality.sky.noise == pytest.approx(np.sqrt(SKY_E + np.median(nebula)), rel=0.3)


def test_the_background_of_a_star_includes_the_nebula():
    nebula = make_nebula(1000.0)
    quality, _ = measure_field(nebula)
    stars = quality.stars
    rows, columns = (np.rint(position[stars.is_psf]).astype(int) for position in (stars.y, stars.x))
    np.testing.assert_allclose(quality.star_backgrounds[stars.is_psf], SKY_E + nebula[rows, columns], rtol=0.04)


def test_stars_that_are_too_wide_for_the_smallest_cells_keep_their_size():
    quality, _ = measure_field(make_nebula(300.0), fwhm_px=12.0, flux=(5.7, 6.0))
    measured_fwhm_px = SIGMA_TO_FWHM * np.median(quality.stars.sigma_px[quality.stars.is_psf])
    assert measured_fwhm_px == pytest.approx(12.0, rel=0.02)


def test_an_even_sky_is_measured_on_the_original_image():
    quality, _ = measure_field(0.0)
    assert quality.repaired_image is None
