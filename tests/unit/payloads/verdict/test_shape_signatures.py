"""Defocus, motion and seeing are told apart by how the stars change within a series."""

import math
from dataclasses import replace

import numpy as np
import pytest

from payloads.verdict.judge import judge_features
from tests.support.features import judge_last, make_features, reported
from tests.support.judged_series import StoredSeries, judge_records
from tests.support.verdict.series import (
    RING_FEATURES,
    TRAIL_FEATURES,
    load_site_requirements,
    make_defocused_series,
    make_random_walk_series,
    make_series_with_changing_seeing,
    make_single_source,
    make_steady_series,
)


@pytest.mark.slow("judges long series of exposures")
@pytest.mark.parametrize("step", [0.05, 0.1])
def test_wandering_seeing_is_hardly_ever_reported_unless_it_costs_half_of_the_exposure_time(step):
    verdicts = [verdict for seed in range(3) for verdict in judge_records(make_random_walk_series(70, step, seed))]
    assert sum(verdict.judgement == "good" and bool(verdict.reason) for verdict in verdicts) < 0.02 * len(verdicts)
    assert sum(verdict.judgement == "usable" for verdict in verdicts) <= (0.1 if step > 0.05 else 0.0) * len(verdicts)
    assert not any(verdict.judgement == "bad" for verdict in verdicts)


@pytest.mark.parametrize("filters", ["RRR", "BVR"])
def test_elongation_gets_an_unconditional_action_only_if_it_persists(filters):
    elongated = [
        make_features(12 + index, ellipticity=0.45, setup={"physical_filter": name})
        for index, name in enumerate(filters)
    ]
    verdicts = list(judge_records([*make_steady_series(), *elongated]))
    assert [verdict.causes[0].variant for verdict in verdicts[-3:]] == ["once", "once", "persistent"]


def test_a_steady_defocus_is_usable_and_asks_but_a_lost_focus_stays_bad():
    verdict = judge_last([*make_steady_series(), *make_defocused_series()])
    assert (verdict.judgement, reported(verdict)) == ("usable", ["focus"])
    assert verdict.advice.startswith("Is it deliberate?")
    lost = judge_last([*make_steady_series(), *make_defocused_series(ra_deg=60.0)])
    assert (lost.judgement, lost.main_cause) == ("bad", "focus")


def test_a_defocus_is_deliberate_if_the_header_the_settings_or_an_observer_says_so(tmp_path):
    sharp, (accepted, *others, last) = make_steady_series(), make_defocused_series()
    limits = "requirements: [{require: image_quality, limit: null, targets: [WASP-*], reason: r, source: s}]"
    history = StoredSeries([*sharp, *others]).read_history(last)
    for verdict in (
        judge_last([*sharp, make_defocused_series(is_deliberately_defocused=True)[0]]),
        judge_last([*sharp, accepted], load_site_requirements(tmp_path, limits)),
        judge_features(last, replace(history, accepted=[accepted])),
    ):
        assert (verdict.judgement, reported(verdict), verdict.advice) == ("good", ["deliberate_defocus"], "")


def judge_rings_with_limit(tmp_path, limit, **setup):
    limits = f"requirements: [{{require: image_quality, limit: {limit}, reason: r, source: s}}]"
    rings = make_features(12, fwhm=9.0, ellipticity=0.02, sources=RING_FEATURES, setup=setup)
    return judge_last([*make_steady_series(), rings], load_site_requirements(tmp_path, limits))


@pytest.mark.parametrize(
    ("limit", "grade", "cause"),
    [(10.0, "good", "deliberate_defocus"), (8.5, "usable", "deliberate_defocus"), (7.0, "bad", "focus")],
)
def test_a_limit_that_rejects_rings_does_not_declare_them(tmp_path, limit, grade, cause):
    verdict = judge_rings_with_limit(tmp_path, limit)
    assert (verdict.judgement, reported(verdict)) == (grade, [cause])
    assert ("focus sweep" in verdict.advice) == (cause == "focus")


def test_round_rings_that_miss_a_limit_are_not_called_elongated(tmp_path):
    verdict = judge_rings_with_limit(tmp_path, 7.0, is_deliberately_defocused=True)
    assert (verdict.judgement, reported(verdict), verdict.advice) == ("bad", ["deliberate_defocus"], "")


def test_trails_are_expected_for_a_moving_target(tmp_path):
    by_header = make_features(0, fwhm=None, sources=TRAIL_FEATURES, setup={"is_moving_target": True})
    by_program = make_features(0, ellipticity=0.8, setup={"program": "neo"})
    limits = load_site_requirements(
        tmp_path, "requirements: [{require: ellipticity, limit: null, programs: [neo], reason: r, source: s}]"
    )
    for verdict in (judge_last([by_header]), judge_last([by_program], limits)):
        assert (reported(verdict), verdict.advice, verdict.judgement.is_miss) == (["moving_target"], "", False)


def test_a_slow_widening_is_reported_as_a_drift():
    rng = np.random.default_rng(1)
    records = [make_features(index, fwhm=2.5 * (1 + index / 120) * rng.normal(1, 0.03)) for index in range(60)]
    verdicts = list(judge_records(records))
    assert reported(verdicts[-1]) == ["focus_drift"]
    assert not any(verdict.reason for verdict in verdicts[:30])
    assert all("focus sweep" in verdict.advice for verdict in verdicts if verdict.judgement != "good")


def test_a_slight_widening_after_a_refocusing_is_not_extrapolated_to_the_start_of_the_night():
    records = [make_features(index, fwhm=5.0) for index in range(2)]
    records += [make_features(60 + index, fwhm=2.0 * 1.012**index) for index in range(14)]
    assert "focus_drift" not in reported(judge_last(records))


def test_flat_topped_stars_of_the_usual_size_are_no_fault():
    records = [make_features(index, fwhm=5.0, sources=RING_FEATURES if index % 2 else {}) for index in range(12)]
    assert not any(verdict.reason for verdict in judge_records(records))


def test_trailing_is_found_in_a_deliberately_defocused_series():
    records = [
        *make_steady_series(fwhm=9.0, sources=RING_FEATURES),
        make_features(12, fwhm=10.5, ellipticity=0.55, sources=RING_FEATURES),
    ]
    assert judge_last(records).main_cause == "motion"


@pytest.mark.parametrize(
    ("kurtosis_by_fwhm", "fwhm", "kinds"),
    [
        pytest.param(lambda _: 2.15, 2.5, ["focus"], id="flatter than sharper exposures"),
        pytest.param(lambda _: 2.15, 2.0, [], id="the best seeing so far"),
        pytest.param(lambda fwhm: 2.15 if fwhm > 2.4 else 2.11, 2.35, [], id="as flat as the other sharp exposures"),
    ],
)
def test_a_defocus_that_the_seeing_hides_is_found_by_the_profile(kurtosis_by_fwhm, fwhm, kinds):
    records = [*make_series_with_changing_seeing(kurtosis_by_fwhm), make_features(27, fwhm=fwhm, kurtosis=2.11)]
    assert reported(judge_last(records)) == kinds


def test_a_flatter_profile_in_the_worst_seeing_of_a_series_is_no_defocus():
    records = [*make_series_with_changing_seeing(lambda _: 2.15), make_features(27, fwhm=2.95, kurtosis=2.11)]
    assert reported(judge_last(records)) == []


@pytest.mark.parametrize(
    ("fwhms", "kinds"), [((2.0, 2.0, 2.95), ["blur"]), ((2.5, 2.7, 2.95), [])], ids=["jump", "drift"]
)
def test_a_jump_of_the_fwhm_is_reported_in_a_night_whose_seeing_varies_as_much(fwhms, kinds):
    night = [
        make_features(index, fwhm=2.7 * math.exp(0.3 * math.sin(index / 3)), setup={"ra_deg": 90.0})
        for index in range(20)
    ]
    series = [make_features(20 + index, fwhm=fwhm) for index, fwhm in enumerate(fwhms)]
    assert reported(judge_last(night + series)) == kinds


@pytest.mark.parametrize(("tilt", "kind"), [(None, "focus"), ({"value": 5.5, "error": 0.1}, "tilt")])
def test_rings_that_a_tilted_camera_explains_are_not_called_defocus(tilt, kind):
    budget = {"total": 6.0, "remainder": {"value": 2.5}, "is_fitted": True, "tilt": tilt}
    verdict = judge_last([make_features(0, fwhm=6.0, sources=RING_FEATURES, psf={"budget": budget})])
    assert reported(verdict)[0] == kind


def test_a_defocus_after_a_spell_of_good_seeing_is_reported_although_the_fwhm_is_usual_for_the_night():
    night = [make_features(index, fwhm=2.6 + 0.25 * (index % 3), setup={"ra_deg": 90.0}) for index in range(20)]
    series = [make_features(20 + index, fwhm=2.25 + 0.02 * index) for index in range(6)]
    assert reported(judge_last([*night, *series, make_features(26, fwhm=2.9)])) == []
    assert reported(judge_last([*night, *series, make_features(26, fwhm=2.9, kurtosis=2.0)])) == ["focus"]


def test_the_growth_of_elongated_stars_is_that_of_their_whole_fwhm():
    series = make_steady_series(fwhm=3.87, ellipticity=0.45)
    verdict = judge_last([*series, make_features(12, fwhm=5.8, ellipticity=0.2)])
    assert "the FWHM is 50 % above its usual value" in verdict.text


def test_a_jump_of_the_fwhm_is_reported_even_if_it_leaves_only_two_stars():
    two_stars = {"fwhm_arcsec": {"value": 3.8, "error": 0.55}, "is_certain": False}
    assert reported(judge_last([*make_steady_series(), make_features(12, fwhm=3.8, psf=two_stars)])) == ["blur"]


def test_flat_topped_stars_that_earlier_nights_had_too_are_no_fault():
    earlier = [make_features(index, fwhm=5.0) for index in range(12)]
    tonight = [make_features(index, night=1, fwhm=5.0, sources=RING_FEATURES) for index in range(2)]
    assert not judge_last([*earlier, *tonight]).reason


def test_very_wide_stars_that_keep_growing_do_not_become_good():
    verdicts = judge_records([make_features(index, fwhm=fwhm) for index, fwhm in enumerate((14.0, 18.0, 18.5, 21.0))])
    assert {(verdict.judgement.value, *reported(verdict)) for verdict in verdicts} == {("usable", "blur")}


def test_one_unconfirmed_source_is_no_evidence_of_a_tracking_error():
    other_field = make_features(0, setup={"ra_deg": 120.0})
    verdict = judge_last([other_field, make_single_source(1, ellipticity=0.7)])
    assert verdict.reason.startswith("Elongated source: axis ratio 2.38. With so few sources")
    assert not verdict.advice
    assert not judge_last([make_single_source(index, ellipticity=0.7) for index in range(4)]).advice


def test_one_nearly_round_source_is_not_called_elongated():
    verdict = judge_last([make_features(0, setup={"ra_deg": 120.0}), make_single_source(1, ellipticity=0.13)])
    assert "motion" not in {cause.kind for cause in verdict.causes}


def test_the_reported_growth_includes_that_from_an_elongation():
    verdict = judge_last([*make_steady_series(), make_features(12, fwhm=7.5, ellipticity=0.55)])
    assert "the FWHM is 200 % above" in verdict.text


def test_ordinary_seeing_of_a_finely_sampled_telescope_is_no_extreme_width():
    fwhms = (6.0, 5.4, 6.6, 5.5, 7.0, 6.2, 5.6, 6.8, 6.1, 7.4)
    assert not judge_last([make_features(index, fwhm=fwhm) for index, fwhm in enumerate(fwhms)]).reason


def test_a_kurtosis_that_happened_to_be_steady_does_not_make_a_small_change_a_defocus():
    other_field = [
        make_features(
            index, fwhm=2.5 + 0.3 * (-1) ** index, kurtosis=2.13 + 0.02 * (-1) ** index, setup={"ra_deg": 90.0}
        )
        for index in range(8)
    ]
    series = [make_features(8 + index, kurtosis=2.127) for index in range(6)]
    assert not judge_last([*other_field, *series, make_features(14, fwhm=2.55, kurtosis=2.106)]).reason


@pytest.mark.parametrize(("has_hexapod", "n_actions"), [(True, 1), (False, 20)])
def test_with_active_optics_a_spell_of_wide_stars_gets_one_action(has_hexapod, n_actions):
    fwhms = [*[2.5] * 8, *[4.0, 4.3] * 10]
    records = [make_features(index, fwhm=fwhm, setup={"has_hexapod": has_hexapod}) for index, fwhm in enumerate(fwhms)]
    verdicts = list(judge_records(records))[8:]
    assert {verdict.main_cause for verdict in verdicts} == {"blur"}
    assert sum(bool(verdict.advice) for verdict in verdicts) == n_actions


@pytest.mark.parametrize(("fwhm", "cause"), [(3.7, "focus_drift"), (8.0, "blur")])
def test_a_jump_after_a_drift_is_no_drift(fwhm, cause):
    drifting = [make_features(index, fwhm=2.5 + 0.04 * max(index - 8, 0)) for index in range(38)]
    assert judge_last([*drifting, make_features(38, fwhm=fwhm)]).main_cause == cause
