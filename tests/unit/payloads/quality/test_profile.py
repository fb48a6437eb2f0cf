"""The fit of the stacked star profile agrees with a general solver of scipy."""

import math

import numpy as np
import pytest
from scipy.optimize import least_squares

from payloads.quality.profile import StackedProfile, _fit_moffat


def moffat(p, r2):
    return p[0] * np.exp(-np.exp(p[2]) * np.log1p(r2 * np.exp(-p[1])))


def half_radius(p):
    return math.sqrt(math.exp(p[1]) * math.expm1(math.log(2.0) * math.exp(-p[2])))


@pytest.mark.parametrize("beta", [1.5, 2.5, 4.0, 1e6], ids=["wide wings", "bad seeing", "good seeing", "Gaussian"])
@pytest.mark.parametrize("noise", [0.0, 0.05, 0.5])
def test_the_fwhm_agrees_with_a_general_solver(beta, noise):
    rng = np.random.default_rng(3)
    r2 = rng.uniform(0.0, 9.0, 4000)
    values = 1.2 * (1.0 + r2 / (2.0 * beta)) ** -beta + rng.normal(0.0, noise, r2.size)
    fitted = _fit_moffat(r2, values)
    start = [1.0, math.log(8.0), math.log(3.5)]
    expected = least_squares(lambda p: moffat(p, r2) - values, start, method="lm").x
    assert fitted is not None
    assert half_radius(fitted) == pytest.approx(half_radius(expected), rel=1e-4)
    if noise == 0.0:
        assert half_radius(fitted) == pytest.approx(math.sqrt(2.0 * beta * math.expm1(math.log(2.0) / beta)), rel=1e-4)


def test_the_aperture_correction_stays_small_and_continuous_for_a_sharp_core_on_a_halo():
    fractions = np.array([StackedProfile(2.0, beta).enclosed_fraction(5.0) for beta in np.arange(0.8, 6.0, 0.02)])
    assert fractions.min() > 0.9
    assert np.abs(np.diff(fractions)).max() < 0.01
