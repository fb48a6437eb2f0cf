"""Sweeps are recognised without a label, and ordinary exposures give the position to return to."""

import numpy as np
import pytest

from payloads.focus.night import NightFocus
from payloads.focus.points import FocusPoint
from payloads.focus.sweep import fit_focus_sweep
from tests.support.features import judge_last, make_features
from tests.support.focus.focuser import BEST, DEPTH, OFFSETS, SEEING, SLOPE, Telescope
from tests.support.judged_series import judge_records


def test_a_sweep_is_found_between_ordinary_exposures():
    assert Telescope().expose(*[BEST] * 5).sweep().expose(*[BEST] * 5).list_sweeps() == [(5, 7)]


def test_a_sweep_is_separated_from_temperature_compensation():
    assert Telescope().compensate(8).sweep().compensate(8).list_sweeps() == [(8, 7)]


@pytest.mark.parametrize(
    "offsets",
    [
        pytest.param([-200, -200, -100, -100, 0, 0, 100, 100, 200, 200], id="two exposures at each position"),
        pytest.param([300, 200, 100, 0, -100, -200], id="inwards"),
        pytest.param([-100, -75, -50, -25, 0, 25, 50, 75, 100], id="small steps"),
        pytest.param([-300, -100, 200, 50, -20], id="by hand"),
    ],
)
def test_any_kind_of_sweep_gives_the_best_focus(offsets):
    (sweep,) = Telescope().sweep(offsets).night.sweeps
    assert abs(sweep.best.best_focus_mm - BEST) < 2 * sweep.best.total_error_mm < DEPTH / 2


@pytest.mark.parametrize("offsets", [(-160, -80, 0, 80, 160), (-120, -90, -60, -30, 0, 30, 60, 90, 120)])
@pytest.mark.parametrize(("direction", "n_between"), [(1, 0), (1, 1), (-1, 0)])
def test_sweeps_are_not_taken_for_temperature_compensation_around_each_other(offsets, direction, n_between):
    telescope, n = Telescope().sweep(offsets).expose(*[BEST] * n_between), len(offsets)
    for offset in offsets[::direction]:
        assert telescope.expose(BEST + offset).list_sweeps()[0] == (0, n)
    assert telescope.list_sweeps() == [(0, n), (n + n_between, n)]


def test_an_exposure_after_a_sweep_is_an_ordinary_one():
    telescope = Telescope().sweep().expose(BEST + 250, BEST + 250)
    assert telescope.list_sweeps() == [(0, 7)]
    verdict = judge_last(telescope.records)
    assert (verdict.main_cause, verdict.is_in_sweep) == ("focus", False)
    assert int(verdict.advice.split()[-2]) == pytest.approx(BEST, abs=10)


@pytest.mark.parametrize("seed", range(5))
def test_temperature_compensation_is_no_sweep_and_is_not_blamed_for_the_seeing(seed):
    telescope = Telescope(seed).compensate(seed * 3 + 1)
    for telescope.seeing in (3.0, 3.7, 4.6, 4.6):
        telescope.compensate(1)
    assert telescope.list_sweeps() == []
    assert "focuser" not in judge_last(telescope.records).text


def test_one_blurred_exposure_does_not_turn_the_moves_of_a_real_night_into_a_sweep():
    positions, fwhms = (1.936, 1.923, 1.91, 1.897, 1.871, 1.883), (6.9, 2.9, 2.6, 2.7, 3.4, 2.9)
    points = [
        FocusPoint(exposure_id=n, position=z, fwhm=fwhm, exposure_time_s=90.0)
        for n, (z, fwhm) in enumerate(zip(positions, fwhms, strict=True))
    ]
    assert NightFocus(points).sweeps == []


@pytest.mark.parametrize(("diameters", "n_sweeps"), [((39.5, 37.3, 33.7), 1), ((39.5, 39.2, 38.9), 0)])
def test_rings_show_a_sweep_far_from_focus(diameters, n_sweeps):
    points = [FocusPoint(exposure_id=n, position=3 * n, ring_diameter=size) for n, size in enumerate(diameters)]
    assert len(NightFocus(points).sweeps) == n_sweeps


def test_filter_offsets_and_a_refocus_are_no_sweep():
    telescope = Telescope()
    for telescope.filter in "RBRBRB":
        telescope.expose(telescope.best)
    assert telescope.list_sweeps() == []
    assert Telescope().expose(BEST + 200, BEST + 200, BEST, BEST).list_sweeps() == []
    assert Telescope().expose(BEST, BEST + 300, BEST + 10).list_sweeps() == []


@pytest.mark.slow("judges a series of exposures")
def test_a_sweep_keeps_the_grades_but_advises_only_when_the_minimum_is_bracketed():
    telescope = Telescope().expose(*[BEST] * 4).sweep((-400, -300, -200, -100, 0, 100, 200))
    verdicts = list(judge_records(telescope.records))[4:]
    assert [verdict.is_in_sweep for verdict in verdicts] == [False, False, *[True] * 5]
    assert {verdict.advice for verdict in verdicts[2:5]} == {"Before you end the sweep, extend it to higher positions."}
    assert int(verdicts[-1].advice.split()[-2]) == pytest.approx(BEST, abs=10)
    in_hindsight = list(judge_records(telescope.records, with_hindsight=True))[4:]
    assert [verdict.judgement for verdict in in_hindsight] == ["bad", "bad", "bad", "usable", "good", "usable", "bad"]
    assert all(verdict.is_in_sweep for verdict in in_hindsight)
    assert [bool(verdict.advice) for verdict in in_hindsight] == [*[False] * 6, True]


def test_a_sweep_does_not_hide_another_fault():
    records = Telescope().expose(*[BEST] * 4).sweep((-200, -100, 0)).records
    records[-1] = make_features(6, dimming=2.0, setup=records[-1].setup.model_dump())
    verdict = judge_last(records)
    assert (verdict.is_in_sweep, verdict.judgement, verdict.main_cause) == (True, "bad", "clouds")


@pytest.mark.parametrize("n", [3, 4, 5, 7])
def test_the_reported_error_covers_the_truth_even_if_the_seeing_scatters_more_than_assumed(n):
    rng, z = np.random.default_rng(n), np.linspace(-2.0, 2.4, n)
    fits = [fit_focus_sweep(z, np.hypot(1.0, z) * rng.normal(1.0, 0.07, n)) for _ in range(30)]
    assert np.mean([abs(fit.best_focus_mm) < 2 * fit.total_error_mm for fit in fits]) >= 0.95


@pytest.mark.slow("judges a series of exposures")
def test_a_wrong_move_is_blamed_for_as_long_as_it_lasts():
    telescope = Telescope().expose(*[BEST] * 4, *[BEST + 120] * 14, BEST)
    verdicts = list(judge_records(telescope.records))
    assert "focuser" not in verdicts[4].text
    assert {verdict.advice for verdict in verdicts[5:-1]} == {"Return the focuser to 5000 steps."}
    assert (verdicts[-1].advice, telescope.advise().action) == ("", "stay")


def test_one_wide_exposure_after_a_move_needs_the_shape_of_defocus():
    telescope = Telescope().expose(*[BEST] * 4, BEST + 150)
    assert telescope.advise().action == "stay"

    wide = telescope.records[-1]
    flat = wide.psf.model_copy(update={"kurtosis": wide.psf.kurtosis.model_copy(update={"value": 1.85})})
    telescope.records[-1] = wide.model_copy(update={"psf": flat})
    assert telescope.advise().action == "move"
    assert judge_last(telescope.records).advice == "Return the focuser to 5000 steps."


def test_a_sharp_exposure_at_the_same_position_withdraws_the_blame():
    telescope = Telescope().expose(*[BEST] * 4)
    telescope.seeing = 2 * SEEING
    telescope.expose(BEST + 10, BEST + 10)
    telescope.seeing = SEEING
    telescope.expose(BEST + 10)

    live, revised = (list(judge_records(telescope.records, with_hindsight=flag)) for flag in (False, True))
    assert [verdict.main_cause for verdict in live[4:]] == ["blur", "focus", None]
    assert [verdict.main_cause for verdict in revised[4:]] == ["blur", "blur", None]


def test_a_wrong_move_is_found_during_temperature_compensation():
    telescope = Telescope().compensate(8)
    good = telescope.best
    advice = telescope.expose(good + 150, good + 154, good + 158).advise()
    assert (advice.action, advice.position) == ("move", pytest.approx(good, abs=5))


def test_a_good_move_is_not_blamed_when_the_seeing_worsens_later():
    telescope = Telescope().expose(*[BEST + 60] * 4, *[BEST] * 4)
    telescope.seeing = 4.5
    advice = telescope.expose(BEST, BEST).advise()
    assert (advice.action, advice.position) == ("sweep", BEST)
    assert "focuser" not in judge_last(telescope.records).text


def test_long_exposures_that_are_wider_than_those_of_the_sweep_need_no_new_sweep():
    telescope = Telescope().sweep()
    telescope.seeing = 1.35 * SEEING
    assert telescope.expose(*[BEST] * 4, exposure_time_s=600.0).advise().action == "stay"


def test_three_sweeps_give_the_temperature_slope_and_another_filter_its_offset():
    telescope, slopes = Telescope(), []
    for telescope.temperature_c in (10.0, 7.0, 4.0):
        slopes.append(telescope.sweep().expose(telescope.best).model.slope)
    assert slopes[:2] == [None, None]
    assert abs(slopes[2].value - SLOPE) < 2 * slopes[2].error < 10
    assert telescope.advise(physical_filter="B").position is None
    telescope.filter = "B"
    assert telescope.sweep().model.offsets["B"].value == pytest.approx(OFFSETS["B"], abs=15)
    old_position, telescope.filter, telescope.temperature_c = telescope.best - OFFSETS["B"], "R", 1.0
    advice = telescope.expose(old_position).advise()
    assert (advice.action, advice.position) == ("move", pytest.approx(telescope.best, abs=20))
    assert judge_last(telescope.records).advice == f"Set the focuser to {advice.position:.0f} steps."


def test_sharp_exposures_give_the_slope_and_the_offset_without_any_sweep():
    telescope = Telescope()
    for telescope.temperature_c, telescope.filter in zip(np.linspace(10.0, 3.0, 8), "RBRBRBRB", strict=True):
        telescope.expose(*[telescope.best + round(telescope.rng.normal(0, 8))] * 4)
    model = telescope.model
    assert (model.slope.value, model.slope.source) == (pytest.approx(SLOPE, abs=4), "exposures")
    assert model.offsets["B"].value == pytest.approx(OFFSETS["B"], abs=20)


def test_nothing_is_learned_from_a_focuser_that_stands_still():
    telescope = Telescope()
    for telescope.temperature_c, telescope.filter in zip(np.linspace(10.0, 8.0, 12), "RB" * 6, strict=True):
        telescope.expose(BEST + 75)
    assert (telescope.model.slope, telescope.model.offsets) == (None, {})


def test_an_offset_is_not_learned_from_sweeps_at_different_temperatures():
    telescope = Telescope().sweep()
    telescope.temperature_c, telescope.filter = 5.0, "B"
    assert (telescope.sweep().model.slope, telescope.model.offsets) == (None, {})


@pytest.mark.parametrize(
    ("offset", "seeing_factor", "action"), [(5000, 1.3, "sweep"), (-300, 1.4, "sweep"), (5000, 1.0, "stay")]
)
def test_no_move_is_advised_after_the_counter_has_been_reset(offset, seeing_factor, action):
    telescope = Telescope().sweep().expose(BEST, BEST)
    telescope.filter = "B"
    telescope.sweep().expose(telescope.best)
    telescope.counter_offset, telescope.seeing = offset, SEEING * seeing_factor
    for _ in range(3):
        assert telescope.expose(telescope.best).advise().action == action
    assert telescope.advise(physical_filter="R").position != pytest.approx(BEST, abs=50)
    assert telescope.sweep().advise().position == pytest.approx(telescope.best - offset, abs=25)


def test_no_move_is_advised_after_a_reset_before_the_first_sweep():
    telescope = Telescope().expose(BEST, BEST, BEST)
    telescope.counter_offset, telescope.seeing = BEST, SEEING * 1.3
    advice = telescope.expose(BEST).advise()
    assert (advice.action, advice.position, advice.is_after_wrong_move) == ("sweep", None, False)


def test_a_small_move_is_not_advised_for_very_wide_stars():
    telescope = Telescope().sweep().expose(BEST, BEST)
    telescope.seeing *= 4
    assert telescope.expose(BEST + 60).advise().action == "sweep"


@pytest.mark.parametrize("backlash", [70, 150, 200])
@pytest.mark.parametrize("seed", range(3))
def test_a_sweep_that_begins_with_backlash_gives_best_focus(seed, backlash):
    telescope = Telescope(seed)
    for position in range(BEST + 330, BEST - 271, -60):
        telescope.counter_offset = min(BEST + 330 - backlash - position, 0)
        telescope.expose(position + telescope.counter_offset)
    assert telescope.advise().position == pytest.approx(BEST, abs=15)


@pytest.mark.parametrize("has_own_sweep", [False, True])
def test_a_drift_that_a_sweep_finds_in_one_filter_moves_the_others(has_own_sweep):
    telescope = Telescope().sweep()
    telescope.filter = "B"
    if has_own_sweep:
        telescope.sweep()
    telescope.expose(*[telescope.best] * 5)
    telescope.filter, telescope.counter_offset = "R", 60
    advice = telescope.sweep().advise(physical_filter="B")
    assert advice.position == pytest.approx(BEST + OFFSETS["B"] - 60, abs=15)
