"""Steps of the bias level are found where they are, and slopes are not taken for them."""

import numpy as np
import pytest

from payloads.isr.payload import Isr, IsrConfig
from payloads.isr.stability import correlate_levels, find_bias_shifts
from tests.support.pixels.amp_raws import detector, expose, make_raw_frame, raw_bytes


def make_noisy_levels(seed, n=2048, sigma=0.6):
    return np.random.default_rng(seed).normal(25_000, sigma, n).astype(np.float32)


@pytest.mark.parametrize("size", [-5.0, -1.5, 1.5, 3.0, 500.0])
@pytest.mark.parametrize("row", [40, 700, 2000])
def test_a_step_is_found_with_its_row_and_size(size, row):
    levels = make_noisy_levels(1)
    levels[row:] += size
    ((shift,),) = find_bias_shifts(levels[None])
    assert abs(shift.row - row) <= (6 if abs(size) < 2 else 1)
    assert shift.size_adu == pytest.approx(size, abs=0.6)


def test_two_steps_are_both_found():
    levels = make_noisy_levels(2)
    levels[500:900] += 4
    ((up, down),) = find_bias_shifts(levels[None])
    assert (abs(up.row - 500) <= 1, abs(down.row - 900) <= 1) == (True, True)
    assert up.size_adu == pytest.approx(4, abs=0.5)
    assert down.size_adu == pytest.approx(-4, abs=0.5)


def test_noise_alone_gives_no_shift():
    assert (
        sum(
            len(bias_shifts)
            for bias_shifts in find_bias_shifts(np.stack([make_noisy_levels(seed) for seed in range(200)]))
        )
        <= 2
    )


@pytest.mark.parametrize("sigma", [0.3, 0.45, 0.65, 0.85])
def test_half_count_quantisation_gives_no_shift(sigma):
    levels = np.round(2 * np.stack([make_noisy_levels(seed, sigma=sigma) for seed in range(200)])) / 2
    assert sum(len(bias_shifts) for bias_shifts in find_bias_shifts(levels.astype(np.float32))) <= 2


@pytest.mark.parametrize(
    "drift",
    [
        pytest.param(lambda y: 0.005 * y, id="slope"),
        pytest.param(lambda y: 30 * np.exp(-y / 40), id="settling after the start"),
        pytest.param(lambda y: 5 * np.sin(y / 150), id="slow wave"),
        pytest.param(lambda y: 200.0 * (y == 800), id="one bad row"),
    ],
)
def test_other_level_changes_are_not_steps(drift):
    levels = make_noisy_levels(3) + drift(np.arange(2048)).astype(np.float32)
    assert find_bias_shifts(levels[None]) == [[]]


@pytest.mark.parametrize("levels", [np.zeros(0), np.zeros(20), np.zeros(500), np.full(500, np.nan)])
def test_insufficient_data_give_no_steps(levels):
    assert find_bias_shifts(levels.astype(np.float32)[None]) == [[]]


def test_rows_after_one_without_level_are_left_out():
    levels = make_noisy_levels(4)
    levels[300:] += 4
    levels[1000:] = np.nan
    ((shift,),) = find_bias_shifts(levels[None])
    assert abs(shift.row - 300) <= 1


def test_steps_are_attributed_to_their_own_amp():
    levels = np.stack([make_noisy_levels(seed, sigma=0.4 + 0.2 * seed) for seed in range(5)])
    levels[1, 600:] += 6
    levels[3, 600:] += 6
    levels[3, 1400:] = np.nan
    levels[4, 0] = np.nan
    bias_shifts = find_bias_shifts(levels)
    assert [len(shifts) for shifts in bias_shifts] == [0, 1, 0, 1, 0]
    assert [bias_shifts] == [[find_bias_shifts(amp_levels[None])[0] for amp_levels in levels]]


def test_amps_that_move_together_correlate():
    rng = np.random.default_rng(5)
    levels = rng.normal(0, 1, (4, 2000)) + np.linspace(0, 50, 2000)
    levels[:2] += rng.normal(0, 1, 2000)
    correlations = correlate_levels(levels.astype(np.float32))
    assert correlations[0, 1] == pytest.approx(0.5, abs=0.06)
    assert np.abs([correlations[0, 2], correlations[1, 3], correlations[2, 3]]).max() < 0.1
    np.testing.assert_allclose(np.diag(correlations), 1.0)
    levels[2], levels[3, 5] = 7.0, np.nan
    correlations = correlate_levels(levels.astype(np.float32))
    assert np.isnan(correlations[2]).all()
    assert np.isnan(correlations[3]).all()
    assert np.isnan(correlate_levels(np.zeros((2, 5), np.float32))).all()


def test_the_payload_reports_shifts_and_correlations():
    det, rng = detector(), np.random.default_rng(6)
    stack = expose(det, np.full((det.height, det.width), 300.0), rng=rng)
    stack[4, 60:] += 200
    common = np.rint(rng.normal(0, 12, stack.shape[1])).astype(int)
    stack[[1, 2]] += common[None, :, None]
    frame = make_raw_frame(raw_bytes(det, stack))
    Isr(IsrConfig()).run(frame)
    names = [amp.name for amp in det.amps]
    row = frame.amps[names[4]]
    assert row["n_bias_shifts"] == 1
    assert row["bias_shift_adu"] == pytest.approx(200, abs=6)
    assert frame.amps[names[7]]["n_bias_shifts"] == 0
    assert frame.amps[names[7]]["bias_shift_adu"] is None
    assert frame.amps[names[1]]["level_correlation_max"] > 0.8
    assert frame.metrics["level_correlation_max"] > 0.8
    assert frame.metrics["n_bias_shifts"] >= 1
    Isr(IsrConfig(serial_overscan=False)).run(frame)
    assert frame.amps[names[4]]["n_bias_shifts"] is None


@pytest.mark.parametrize("size", [-1300.0, 40.0])
def test_settling_in_the_first_rows_is_no_shift_and_hides_no_later_one(size):
    levels = make_noisy_levels(3) + (size * np.exp(-np.arange(2048) / 2.7)).astype(np.float32)
    levels[700:] += 4
    ((shift,),) = find_bias_shifts(levels[None])
    assert abs(shift.row - 700) <= 1
