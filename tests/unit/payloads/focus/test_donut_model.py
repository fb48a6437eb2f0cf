"""The analytic derivatives of the donut model agree with finite differences of its images."""

import numpy as np
import pytest

from payloads.focus.donut_model import DonutModel
from payloads.focus.optics import donut_factory, intrinsic_zernikes_m


@pytest.mark.parametrize("defocus_mm", [1.5, -1.5], ids=["extra", "intra"])
def test_every_derivative_matches_a_finite_difference_in_a_vignetted_corner(defocus_mm):
    angles = {"thx_rad": np.deg2rad(1.2), "thy_rad": np.deg2rad(-1.1)}
    intrinsic_m = intrinsic_zernikes_m("LSSTCam", band="r", defocus_mm=defocus_mm, **angles)
    model = DonutModel(donut_factory("LSSTCam", pixel_m=20e-6), intrinsic_m, size_px=97, **angles)
    parameters = np.r_[4e6, 1.3, -2.6, 2.2, np.random.default_rng(1).normal(0.0, 1e-7, 23)]
    steps = np.diag(np.r_[1e3, 0.01, 0.01, 0.01, np.full(23, 1e-9)])
    for index, (step, derivative) in enumerate(zip(steps, model.differentiate(parameters), strict=True)):
        expected = (model.draw(parameters + step) - model.draw(parameters - step)) / (2.0 * step.sum())
        assert np.linalg.norm(derivative - expected) < 0.01 * np.linalg.norm(expected), index
