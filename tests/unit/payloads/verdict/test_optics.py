"""The model of a star behind the telescope agrees with drawn images, with galsim's Zernikes and with batoid's telescope."""

import math

import galsim
import numpy as np
import pytest

from payloads.quality.stars import measure_moments
from payloads.verdict.optics import (
    R_INNER_M,
    R_OUTER_M,
    SIGMA_TO_FWHM,
    TERMS,
    Telescope,
    compute_ray_slopes,
    whitening_matrix,
)
from payloads.verdict.star_moments import star_moments
from tests.support.traced_design import EVEN_TERMS, TracedCamera

SCALE = 0.2


def test_each_term_moves_rays_as_the_slopes_of_galsims_zernike() -> None:
    u, v = np.random.default_rng(1).uniform(-4, 4, (2, 50))
    for j, ray_slopes in zip(TERMS, compute_ray_slopes(u, v).swapaxes(0, 1), strict=True):
        zernike = galsim.zernike.Zernike([0.0] * j + [1e-6], R_outer=R_OUTER_M, R_inner=R_INNER_M)
        expected = np.degrees([zernike.gradX(u, v), zernike.gradY(u, v)]) * 3600.0
        # Coma is without its tilt, which moves the image as a whole.
        assert np.ptp(ray_slopes - expected, axis=1).max() < 1e-6


@pytest.mark.parametrize("focus_um", [-60.0, 40.0, 80.0])
@pytest.mark.parametrize("outer_scale", [0.0, 1.0], ids=["kolmogorov", "von karman"])
def test_moments_are_those_of_a_drawn_star(focus_um: float, outer_scale: float) -> None:
    telescope = Telescope.at_field_angles("LSSTCam", "r", np.array([0.8]), np.array([1.65]))
    waves = telescope.design + telescope.camera_shift * focus_um
    waves[0, 1:6] += 0.3, -0.2, 0.1, 0.2, 0.3
    shifts = np.einsum("cj,dcjr->dcr", waves, telescope.slopes)
    seeing_profile = galsim.Kolmogorov(fwhm=0.8) if not outer_scale else galsim.VonKarman(lam=620, r0=0.1347, L0=25.0)
    seeing = 0.8 if not outer_scale else seeing_profile.calculateFWHM()
    x, y = shifts[:, 0] - (shifts[:, 0] * telescope.light[0]).sum(-1)[:, None]
    k = 2 * np.pi * np.fft.fftfreq(96, SCALE)
    wave_x, wave_y = np.meshgrid(k, k)
    line = np.linspace(0, 1.5 * k.max(), 400)
    blur = np.interp(
        np.hypot(wave_x, wave_y), line, [seeing_profile.kValue(wavenumber, 0.0).real for wavenumber in line]
    )
    blur = blur * np.sinc(wave_x * SCALE / 2 / np.pi) * np.sinc(wave_y * SCALE / 2 / np.pi)
    spread = np.exp(-1j * (wave_x[..., None] * x + wave_y[..., None] * y)) @ telescope.light[0]
    image = np.fft.fftshift(np.fft.ifft2(blur * spread).real).astype(np.float32) * 1e6
    at = np.array([48.0])
    star = measure_moments(image, None, at, at, half_size_px=40, guess_sigma_px=2.5, level=np.zeros(1), pixel_noise=1.0)
    width2 = (star.ixx + star.iyy) / 2 * (SIGMA_TO_FWHM * SCALE) ** 2
    moments = star_moments(
        shifts[:, :, None],
        telescope.light,
        seeing_arcsec=np.array([seeing]),
        outer_scale=np.array([outer_scale]),
        blur=np.array([[SCALE**2 / 12, SCALE**2 / 12, 0.0]]),
        whitening=whitening_matrix(width2, star.e1, star.e2),
    )
    higher = star.named_higher_moments()
    assert moments.size == pytest.approx(1.0, abs=0.03)
    assert math.hypot(moments.e1.item(), moments.e2.item()) < 0.01
    assert moments.kurtosis[0] == pytest.approx(higher["kurtosis"], abs=0.015)
    for mine, theirs in (
        ("coma_x", "coma1"),
        ("coma_y", "coma2"),
        ("trefoil_x", "trefoil1"),
        ("trefoil_y", "trefoil2"),
    ):
        assert getattr(moments, mine)[0] == pytest.approx(higher[theirs], abs=0.005)


@pytest.mark.parametrize(("camera", "radius_deg"), [("LSSTCam", 1.8), ("LSSTComCam", 0.3)])
def test_the_table_is_that_of_batoids_telescope(camera: str, radius_deg: float) -> None:
    traced = TracedCamera(camera)
    telescope = Telescope.at_field_angles(camera, "r", np.array([radius_deg]), np.zeros(1))
    expected = traced.fit_zernikes("r", traced.best_focus_um("r"), radius_deg)
    assert telescope.design[0, [TERMS.index(j) for j in EVEN_TERMS]] == pytest.approx(expected, abs=0.002)
    inner, outer = traced.pupil_edges(radius_deg)
    reach = np.hypot(*telescope.slopes[:, 0, 0].reshape(2, -1, 3)) / telescope.slopes[0, 0, 0].max()
    assert np.all(np.diff(reach, axis=1) >= 0.0)
    lit = telescope.light.reshape(-1, 3).sum(axis=1)[: len(inner)]
    area = np.maximum(np.square(outer) - np.square(inner), 0.0)
    assert lit == pytest.approx(area / area.sum() / 2, abs=0.002)
