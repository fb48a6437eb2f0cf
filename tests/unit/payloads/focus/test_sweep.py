"""The fit finds the true best focus, with a realistic error."""

import numpy as np
import pytest

from payloads.focus.astigmatism import fit_astigmatism
from payloads.focus.plot import plot_focus_sweep
from payloads.focus.sweep import fit_focus_sweep
from rapid.errors import PayloadError

BLUR_ARCSEC_PER_MM = 11.2
"""Growth of the image with defocus [arcsec/mm]."""


def compute_focus_curve(z, *, best=0.05, fwhm=0.8):
    return np.hypot(fwhm, BLUR_ARCSEC_PER_MM * (z - best))


@pytest.mark.slow("fits hundreds of sweeps")
@pytest.mark.parametrize(
    ("reach_mm", "best_mm", "parabola_bias_um"),
    [
        pytest.param(0.1, 0.05, 5.0, id="sweep of 0.1 mm, focus half way out"),
        pytest.param(0.3, 0.08, -7.5, id="sweep of 0.3 mm, focus a quarter out"),
    ],
)
def test_hundreds_of_noisy_sweeps_are_unbiased_where_a_parabola_in_fwhm_is_not(reach_mm, best_mm, parabola_bias_um):
    rng = np.random.default_rng(5)
    z = np.linspace(-reach_mm, reach_mm, 9)
    ours, errors, parabola = [], [], []
    for _ in range(400):
        fwhm = compute_focus_curve(z, best=best_mm) * (1 + 0.03 * rng.normal(size=9))
        fit = fit_focus_sweep(z, fwhm)
        ours.append(1000 * (fit.best_focus_mm - best_mm))
        errors.append(1000 * fit.best_focus_error_mm)
        p = np.polyfit(z, fwhm, 2)
        parabola.append(1000 * (-p[1] / (2 * p[0]) - best_mm))
    assert abs(np.mean(ours)) < 1.0
    assert abs(np.mean(ours)) < 0.3 + 3 * np.std(ours) / np.sqrt(400)
    assert np.std(ours) == pytest.approx(np.mean(errors), rel=0.15)
    assert np.mean(parabola) == pytest.approx(parabola_bias_um, abs=1.0)
    assert abs(np.mean(parabola)) > 10 * abs(np.mean(ours))


def test_a_perfect_sweep_returns_its_curve():
    z = np.linspace(-0.1, 0.1, 5)
    fit = fit_focus_sweep(z, compute_focus_curve(z))
    assert fit.best_focus_mm == pytest.approx(0.05, abs=1e-9)
    assert fit.best_fwhm_arcsec == pytest.approx(0.8, abs=1e-6)
    assert fit.slope_arcsec_per_mm == pytest.approx(BLUR_ARCSEC_PER_MM, rel=1e-6)
    assert fit.is_outside_sweep is False
    np.testing.assert_allclose(fit.fwhm_at(z), compute_focus_curve(z), rtol=1e-6)


@pytest.mark.parametrize("outlier", [0, 4, 8], ids=["first", "middle", "last"])
def test_an_outlier_is_left_out_and_named(outlier):
    rng = np.random.default_rng(7)
    z = np.linspace(-0.1, 0.1, 9)
    fwhm = compute_focus_curve(z, best=0.01) * (1 + 0.01 * rng.normal(size=9))
    fwhm[outlier] *= 2.0
    fit = fit_focus_sweep(z, fwhm)
    assert list(np.flatnonzero(~fit.used)) == [outlier]
    assert fit.best_focus_mm == pytest.approx(0.01, abs=0.004)


def test_missing_sizes_are_left_out():
    z = np.linspace(-0.1, 0.1, 7)
    fwhm = compute_focus_curve(z)
    fwhm[[1, 5]] = np.nan, np.inf
    fit = fit_focus_sweep(z, fwhm)
    assert fit.best_focus_mm == pytest.approx(0.05, abs=1e-6)
    assert fit.used.sum() == 5


def test_best_focus_outside_the_sweep_is_flagged():
    rng = np.random.default_rng(8)
    z = np.linspace(-0.1, 0.1, 9)
    fit = fit_focus_sweep(z, compute_focus_curve(z, best=0.14) * (1 + 0.002 * rng.normal(size=9)))
    assert fit.is_outside_sweep
    assert fit.best_focus_mm == pytest.approx(0.14, abs=0.02)


@pytest.mark.parametrize(
    ("z", "fwhm", "message"),
    [
        pytest.param([], [], "not 0", id="nothing"),
        pytest.param([0.0, 0.1], [1.0, 0.8], "not 2", id="two points"),
        pytest.param([0, 0, 0.1, 0.1], [1.0, 1.1, 0.8, 0.9], "three different positions", id="two positions"),
        pytest.param([0, 0.1, 0.2, 0.3], [1, np.nan, np.nan, 1], "not 2", id="two points and two NaN"),
        pytest.param([0, 0.1, 0.2, 0.3, 0.4], [1.0, 1.0, 1.0, 1.0, 1.0], "minimum", id="no change with focus"),
        pytest.param([0, 0.1, 0.2, 0.3, 0.4], [0.8, 1.0, 1.1, 1.0, 0.8], "minimum", id="upside down"),
    ],
)
def test_a_sweep_without_a_best_focus_gives_the_reason(z, fwhm, message):
    with pytest.raises(PayloadError, match=message):
        fit_focus_sweep(z, fwhm)


@pytest.mark.parametrize("noise", [0.02, 0.05])
def test_three_points_are_fitted_with_an_error_that_holds(noise):
    rng = np.random.default_rng(10)
    z = np.array([-0.05, 0.03, 0.11])
    pulls = []
    for _ in range(500):
        fit = fit_focus_sweep(z, compute_focus_curve(z) * (1 + noise * rng.normal(size=3)))
        assert fit.is_error_assumed
        assert fit.fractional_scatter is None
        pulls.append((fit.best_focus_mm - 0.05) / fit.best_focus_error_mm)
    assert np.std(pulls) == pytest.approx(noise / 0.05, rel=0.2)


def test_invalid_arguments_raise_value_error():
    with pytest.raises(ValueError, match="same length"):
        fit_focus_sweep([0, 1, 2, 3], [1, 1, 1])


def test_astigmatism_flips_at_focus():
    z = np.linspace(-0.1, 0.1, 9)
    fwhm = compute_focus_curve(z, best=0.02)
    trace = 2 * fwhm**2 / (8 * np.log(2))  # for small ellipticities
    fit = fit_astigmatism(z, fwhm, 0.4 * (z - 0.03) / trace, np.zeros(9))
    assert fit.slope_arcsec2_per_mm[0] == pytest.approx(0.4, rel=0.02)
    assert fit.zero_mm[0] == pytest.approx(0.03, abs=0.002)
    assert fit.zero_mm[1] is None
    with pytest.raises(PayloadError, match="4 images"):
        fit_astigmatism(z[:3], fwhm[:3], z[:3], z[:3])


@pytest.mark.parametrize("best", [0.02, 0.14, 0.4], ids=["inside", "just outside", "far outside"])
def test_the_plot_is_a_picture(best):
    z = np.linspace(-0.1, 0.1, 9)
    fwhm = compute_focus_curve(z, best=best)
    fwhm[2] = np.nan
    fit = fit_focus_sweep(z, fwhm)
    png = plot_focus_sweep(z, fwhm, fit)
    assert png.startswith(b"\x89PNG")
    width, height = int.from_bytes(png[16:20], "big"), int.from_bytes(png[20:24], "big")
    assert (width, height) == (1200, 750)
