"""A detector that changes is found with its first exposure, and changes of the sky accuse none."""

import numpy as np
import pytest

from payloads.trend.detector_steps import find_detector_steps


def simulate(rng, n_exposures, n_detectors=189):
    """Return FWHMs: the seeing wanders by a factor of two, and each detector has an offset, noise, outliers and gaps."""
    seeing = np.exp(0.35 * np.sin(np.linspace(0, rng.uniform(2, 9), n_exposures)))[:, None]
    values = seeing + rng.normal(0, 0.05, n_detectors) + 0.03 * rng.standard_t(3, (n_exposures, n_detectors))
    return np.where(rng.random(values.shape) < 0.1, np.nan, values)


@pytest.mark.parametrize("n_exposures", [20, 200])
def test_both_kinds_of_error_are_rare(n_exposures):
    rng, n_false, n_found = np.random.default_rng(n_exposures), 0, 0
    for _ in range(20):
        values, first = simulate(rng, n_exposures), int(rng.integers(5, n_exposures - 5))
        values[first:, 17] += 0.3
        steps = find_detector_steps(values)
        n_found += any(step.column == 17 and abs(step.index - first) <= 2 for step in steps)
        n_false += sum(step.column != 17 for step in steps)
    print(n_found, n_false)
    assert n_found >= 19
    assert n_false <= 0.002 * 20 * 188


def test_a_single_detector_is_compared_with_its_past_and_few_values_give_no_answer():
    (step,) = find_detector_steps(np.array([5.0, 5.1, 4.9, 5.0, 15.0, 15.2, 14.9])[:, None])
    assert (step.index, step.before, step.after) == (4, 5.0, 15.0)
    assert find_detector_steps(np.array([[5.0], [5.0], [15.0]])) == []
    assert find_detector_steps(np.zeros((0, 0))) == []
