import numpy as np
import pytest

from payloads.isr.statistics import clipped_statistics, measure_levels, measure_region
from payloads.isr.steps import CLIPPED_SIGMA_BIAS, SIGMA_PER_IQR
from payloads.mask import BAD, SUSPECT


def compute_with_numpy(values):
    """Compute the same statistics directly with numpy, as a reference."""
    n = len(values)
    ranked = np.sort(values).astype(float)
    median = 0.5 * (ranked[(n - 1) // 2] + ranked[n // 2])
    sigma = SIGMA_PER_IQR * (ranked[(3 * (n - 1)) // 4] - ranked[(n - 1) // 4])
    mean = 0.0
    stdev = 0.0
    for _ in range(3):
        off = values.astype(float) - median
        kept = off[np.abs(off - mean) <= 3 * sigma] if sigma > 0 else off
        mean, stdev = kept.mean(), kept.std() / (CLIPPED_SIGMA_BIAS if sigma > 0 else 1.0)
        if stdev == 0:
            break
        sigma = stdev
    return median, median + mean, stdev


@pytest.mark.parametrize("dtype", [np.float32, np.float64, np.int32])
@pytest.mark.parametrize("n", [1, 2, 3, 4, 7, 8, 9, 10, 100, 30_001])
def test_statistics_match_numpy(n, dtype):
    rng = np.random.default_rng(n)
    values = rng.normal(900, 30, n).astype(dtype)
    values[:: max(n // 7, 2)] = 50_000
    np.testing.assert_allclose(clipped_statistics(values), compute_with_numpy(values), rtol=1e-6, atol=1e-3)


def test_the_values_keep_their_order():
    values = np.arange(100, 0, -1, dtype=np.float32)
    clipped_statistics(values)
    assert values.tolist() == list(range(100, 0, -1))


@pytest.mark.parametrize("dtype", [np.float32, np.float64])
@pytest.mark.parametrize("columns", [slice(3, 9), slice(0, 64), slice(5, 90), slice(5, 90, 2)])
def test_a_region_is_measured_without_masked_and_invalid_pixels(columns, dtype):
    rng = np.random.default_rng(5)
    image, mask = rng.normal(900, 30, (40, 100)).astype(dtype), np.zeros((40, 100), np.int32)
    for plane, value in ((image, np.nan), (image, -np.inf), (mask, BAD), (mask, SUSPECT)):
        plane[rng.random(plane.shape) < 0.02] = value
    values, flags = image[1::3, columns], mask[1::3, columns]
    expected = compute_with_numpy(values[np.isfinite(values) & (flags != BAD)])
    np.testing.assert_allclose(measure_region(image, mask, (slice(1, 40), columns), row_step=3, ignored=BAD), expected)


def test_hits_and_stars_do_not_bias_the_statistics():
    values = np.random.default_rng(1).normal(900, 30, 100_000).astype(np.float32)
    values[:2000] += 1e5
    median, mean, stdev = clipped_statistics(values)
    assert abs(median - 900) < 2
    assert abs(mean - 900) < 1
    assert abs(stdev / 30 - 1) < 0.01


@pytest.mark.parametrize("values", [np.full(10, 7.0), np.array([7.0] * 30 + [8.0])])
def test_identical_pixels(values):
    np.testing.assert_allclose(clipped_statistics(values), compute_with_numpy(values), atol=1e-12)


def test_empty_input_has_no_statistics():
    assert clipped_statistics(np.empty(0, np.float32)) is None


@pytest.mark.parametrize(
    "values",
    [
        np.repeat([0.0, 1e6], [9000, 1000]),
        np.tile(np.arange(20.0), 500),
        np.concatenate([np.zeros(5000), np.random.default_rng(2).normal(1e6, 1, 5001)]),
        np.sort(np.random.default_rng(3).standard_cauchy(20_000)),
        np.where(np.arange(10_240) % 20 == 0, 5.0, np.random.default_rng(4).normal(1e4, 9.0, 10_240)),
    ],
    ids=["two values", "whole numbers", "half alike", "wild tails", "sample that misleads"],
)
@pytest.mark.parametrize("dtype", [np.float32, np.float64])
def test_any_distribution_gives_exact_medians(values, dtype):
    values = values.astype(dtype)
    assert clipped_statistics(values)[0] == pytest.approx(float(np.median(values.astype(float))), rel=1e-7)
    np.testing.assert_allclose(clipped_statistics(values), compute_with_numpy(values), rtol=1e-5, atol=1e-3)


@pytest.mark.parametrize("dtype", [np.float32, np.float64])
@pytest.mark.parametrize("odd", [np.nan, np.inf, -np.inf, 3e38, -3e38], ids=str)
def test_non_finite_and_extreme_values_do_not_crash(odd, dtype):
    values = np.random.default_rng(4).normal(900, 30, 20_000).astype(dtype)
    values[::3] = odd
    statistics = clipped_statistics(values)
    expected = compute_with_numpy(values[np.isfinite(values)])
    assert statistics[0] == pytest.approx(expected[0], rel=1e-6)
    values[1::3] = -values[1::3] if np.isfinite(odd) else odd
    values[2::3] = odd
    statistics = clipped_statistics(values)
    assert statistics is None if not np.isfinite(odd) else np.isfinite(statistics[0])


def test_levels_of_amps_are_measured_alone_or_together():
    levels = np.random.default_rng(1).normal(20_000, 3, (4, 900)).astype(np.float32)
    levels[2] += np.linspace(0, 50, 900, dtype=np.float32)
    together = measure_levels(levels)
    for level, row in zip(together, levels, strict=True):
        assert level == pytest.approx(
            (np.median(row), row.std(dtype=float), row[-100:].mean() - row[:100].mean()), rel=1e-4
        )
    levels[1, 5:9] = np.nan
    levels[3] = np.nan
    statistics = measure_levels(levels)
    assert statistics[0] == pytest.approx(together[0], rel=1e-6)
    assert statistics[1] == pytest.approx(together[1], rel=0.1, abs=0.2)
    assert statistics[3] is None
    assert measure_levels(levels[:, :0]) == [None] * 4
