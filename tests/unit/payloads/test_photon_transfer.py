"""Odd and partly saturated pairs are left out of a transfer curve, and sound pairs are not."""

from dataclasses import replace

import numpy as np
import pytest

from payloads.calibration.photon_transfer import PairPoint, fit_photon_transfer, model_variance

GAIN, NOISE_ADU = 1.7, 4.0
DAILY_LEVELS_ADU = np.array([1600.0, 7200.0, 16_000.0, 27_000.0, 43_000.0, 84_000.0])


def draw_points(seed, levels_adu=DAILY_LEVELS_ADU, *, a00=-2e-6, n_pixels=230_000):
    variances = model_variance(levels_adu, GAIN, a00, NOISE_ADU**2)
    variances *= np.random.default_rng(seed).normal(1.0, np.sqrt(2 / n_pixels), len(variances))
    return [PairPoint(*values, n_pixels, np.zeros((2, 2))) for values in zip(levels_adu, variances, strict=True)]


def scale_variance(point, factor, **changes):
    return replace(point, variance_adu2=factor * point.variance_adu2, **changes)


@pytest.mark.parametrize("n_unsaturated", [5000, 15_000, 30_000, 200_000])
@pytest.mark.parametrize("factor", [0.66, 0.8])
def test_a_partly_saturated_pair_is_the_turnoff_whatever_its_weight(factor, n_unsaturated):
    *sound, brightest = draw_points(1)
    points = [*sound, scale_variance(brightest, factor, n_pixels=n_unsaturated)]
    fit = fit_photon_transfer(points, read_noise_adu=NOISE_ADU)
    assert fit.used.tolist() == [True] * 5 + [False]
    assert fit.gain == pytest.approx(GAIN, rel=0.005)
    assert fit.turnoff_electron == pytest.approx(43_000 * GAIN, rel=0.005)


@pytest.mark.parametrize("a00", [0.0, -3e-6])
def test_sound_pairs_are_all_used(a00):
    for seed in range(5):
        fit = fit_photon_transfer(draw_points(seed, a00=a00), read_noise_adu=NOISE_ADU)
        assert fit.used.all()
        assert fit.turnoff_electron is None


@pytest.mark.parametrize("index", range(5))
@pytest.mark.parametrize("factor", [0.85, 1.2])
def test_an_odd_pair_is_left_out_and_is_no_turnoff(factor, index):
    points = draw_points(2)
    points[index] = scale_variance(points[index], factor)
    fit = fit_photon_transfer(points, read_noise_adu=NOISE_ADU)
    assert np.flatnonzero(~fit.used).tolist() == [index]
    assert fit.gain == pytest.approx(GAIN, rel=0.01)
    assert fit.turnoff_electron is None


def test_a_curve_whose_pairs_all_scatter_keeps_its_poor_fit():
    points = list(map(scale_variance, draw_points(3), [1.05, 0.93, 1.08, 0.97, 0.9, 1.04]))
    fit = fit_photon_transfer(points, read_noise_adu=NOISE_ADU)
    assert fit.used.all()
    assert fit.chi2_per_dof > 50
