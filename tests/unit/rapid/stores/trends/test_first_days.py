"""The first days of an installation have too few values for a baseline, and raise no alarms."""

import numpy as np
import pytest

from payloads.trend.decompose import Scale
from payloads.trend.search import Kind, MetricValues, SearchConfig, search_for_changes

N_DETECTORS, N_AMPS = 9, 16
DETECTORS = np.repeat(np.arange(N_DETECTORS), N_AMPS)


def make_values(values: np.ndarray, per_day: int) -> MetricValues:
    return MetricValues(values, np.repeat(np.arange(len(values) // per_day), per_day), DETECTORS)


@pytest.mark.parametrize("n_days", [1, 2])
@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("rounded", [False, True])
def test_a_few_biases_of_the_first_days_raise_no_alarm(n_days, seed, rounded):
    rng = np.random.default_rng(seed)
    values = rng.normal(5.0, 0.3, (5 * n_days, len(DETECTORS)))
    if rounded:
        values = np.round(values * 4) / 4
    assert search_for_changes(make_values(values, 5), Scale.DIFFERENCE, SearchConfig()) == []


@pytest.mark.parametrize("seed", range(5))
def test_a_nearly_constant_count_raises_no_alarm(seed):
    rng = np.random.default_rng(seed)
    values = 4000.0 - (rng.random((60, len(DETECTORS))) < 0.2)
    actual = search_for_changes(make_values(values, 10), Scale.DIFFERENCE, SearchConfig())
    assert [item for item in actual if item.kind is Kind.OUTLIER] == []


def test_a_bad_exposure_of_an_amp_is_found_once_there_are_enough():
    rng = np.random.default_rng(7)
    values = rng.normal(5.0, 0.3, (40, len(DETECTORS)))
    values[27, 20] += 30.0
    (actual,) = search_for_changes(make_values(values, 10), Scale.DIFFERENCE, SearchConfig())
    assert (actual.kind, actual.row, actual.channel) == (Kind.OUTLIER, 27, 20)
    assert actual.size == pytest.approx(30.0, abs=1.5)


@pytest.mark.parametrize("n_before", [2, 3, 5, 7, 13, 14])
@pytest.mark.parametrize("n_days", [16, 40])
def test_a_step_near_either_end_is_dated_and_sized_without_false_outliers(n_before, n_days):
    values = 20_000.0 * np.exp(np.random.default_rng(n_before).normal(0.0, 0.001, (n_days, 16)))
    values[n_before:] *= 0.9
    one_ccd = MetricValues(values, np.arange(n_days), np.zeros(16, int))
    (actual,) = search_for_changes(one_ccd, Scale.RATIO, SearchConfig(min_change=0.005))
    assert (actual.kind, actual.onset) == (Kind.STEP, n_before)
    assert np.expm1(actual.size) == pytest.approx(-0.1, abs=0.001)


def test_an_atypical_first_day_is_not_an_outlier():
    values = np.random.default_rng(1).normal(5.0, 0.3, (30, len(DETECTORS)))
    values[0] += 30.0
    assert search_for_changes(make_values(values, 1), Scale.DIFFERENCE, SearchConfig()) == []
