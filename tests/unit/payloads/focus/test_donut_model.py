"""The donut model's kernels, derivatives and rays."""

import batoid
import numpy as np
import pytest

from payloads.focus.donut_model import (
    DESIGN_FRACTION,
    FLUX,
    N_PARAMETERS,
    ZERNIKES,
    DonutModel,
    _spread_rays,
    make_parameters,
)
from payloads.focus.pupil import sample_pupil
from rapid.errors import PayloadError


def test_rays_are_spread_with_a_quadratic_spline_and_those_outside_are_lost():
    rays = np.random.default_rng(0).uniform(-3.0, 14.0, (3, 400)).astype(np.float32)
    rays[0, 0] = np.nan
    image = np.zeros((9, 12), np.float32)
    _spread_rays(rays, image)
    x, y, shares = rays[:, (np.abs(rays[0] - 5.5) <= 4.5) & (np.abs(rays[1] - 4.0) <= 3.0)]

    def spline(distance):
        return np.where(distance < 0.5, 0.75 - distance**2, 0.5 * np.maximum(1.5 - distance, 0.0) ** 2)

    along_x, along_y = spline(np.abs(np.arange(12)[:, None] - x)), spline(np.abs(np.arange(9)[:, None] - y))
    np.testing.assert_allclose(image, (along_y * shares) @ along_x.T, atol=1e-4)


@pytest.mark.parametrize("defocus_mm", [1.5, -1.5], ids=["extra", "intra"])
def test_every_derivative_matches_a_finite_difference_in_a_vignetted_corner(defocus_mm):
    angles = {"thx_rad": np.deg2rad(1.3), "thy_rad": np.deg2rad(-1.2)}
    model = DonutModel("LSSTCam", band="r", defocus_mm=defocus_mm, size_px=97, pixel_m=20e-6, **angles)
    parameters = make_parameters(4e6, 2.2, np.random.default_rng(1).normal(0.0, 0.1, 23))
    parameters[DESIGN_FRACTION] = 0.5
    steps = np.full(N_PARAMETERS, 0.02)
    steps[FLUX], steps[ZERNIKES.start :] = 1e4, 0.002
    derivatives = np.moveaxis(model.differentiate(parameters), -1, 0)
    for index, (step, derivative) in enumerate(zip(np.diag(steps), derivatives, strict=True)):
        expected = (model.draw(parameters + step) - model.draw(parameters - step)) / (2.0 * step.sum())
        # The derivatives lack the far wings of the blur.
        assert np.linalg.norm(derivative - expected) < 0.06 * np.linalg.norm(expected), index


@pytest.mark.parametrize(
    ("camera", "prescription", "field_deg"),
    [("LSSTCam", "LSST_i.yaml", (-1.1, 1.45)), ("LSSTCam", "LSST_i.yaml", (2.0, 0.3)), ("LSSTComCam", "ComCam_i.yaml", (0.36, -0.36))],
)  # fmt: skip
def test_interpolated_rays_land_and_are_vignetted_like_traced_ones(camera, prescription, field_deg):
    thx, thy = np.deg2rad(field_deg)
    rays = sample_pupil(camera, band="i", defocus_mm=-1.5, camera_mm=0.0, thx_rad=thx, thy_rad=thy, n_rings=14)
    telescope = batoid.Optic.fromYaml(prescription).withGloballyShiftedOptic("Detector", [0.0, 0.0, -1.5e-3])
    beam = {"optic": telescope, "wavelength": 754e-9, "theta_x": thx, "theta_y": thy}
    traced = telescope.trace(batoid.RayVector.fromStop(*rays.pupil_m, **beam))
    landed_m = np.array([traced.x, traced.y])
    np.testing.assert_allclose(rays.image_m, landed_m - (landed_m @ rays.flux_fractions)[:, None], atol=2e-7)
    assert rays.flux_fractions[traced.vignetted].sum() < 0.01


def test_a_position_far_outside_the_field_is_refused():
    with pytest.raises(PayloadError, match="no light reaches"):
        sample_pupil("LSSTCam", band="r", defocus_mm=1.5, camera_mm=0.0, thx_rad=0.1, thy_rad=0.0, n_rings=14)
