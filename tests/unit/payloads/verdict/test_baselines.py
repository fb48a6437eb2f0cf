"""Without limits, an exposure is judged against what is usual for its telescope."""

import math
from dataclasses import replace

import numpy as np
import pytest

from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.judge import judge_features, judge_records
from payloads.verdict.requirements import load_requirements
from tests.support.features import judge_last, make_features, reported

RING_FEATURES = {"ring_fraction": 0.9, "ring_diameter_arcsec": 12.0}
TRAIL_FEATURES = {"trail_fraction": 0.9, "trail_length_arcsec": 23.0, "n_stars": 0}
CALIBRATED = {"dark_level_e": 900.0, "moon_ratio": 1.0, "sun_altitude_deg": -40.0}


def make_steady_series(n=12, **fields):
    return [make_features(index, **fields) for index in range(n)]


def make_random_walk_series(n, step, seed):
    rng, level, records = np.random.default_rng(seed), 0.0, []
    for index in range(n):
        level = 0.8 * level + rng.normal(0, step)
        scatter = {"ellipticity": abs(rng.normal(0.1, 0.04)), "dimming": rng.normal(0, 0.015)}
        records.append(make_features(index, fwhm=2.5 * math.exp(level), **scatter))
    return records


def load_site_requirements(tmp_path, text):
    (path := tmp_path / "requirements.yaml").write_text(text, encoding="utf-8")
    return load_requirements(path)


@pytest.mark.parametrize("fields", [{"fwhm": 5.5}, {"ellipticity": 0.22}], ids=["wide", "mildly elongated"])
def test_the_first_exposure_of_a_telescope_may_be_normal_there(fields):
    verdict = judge_last([make_features(0, **fields)])
    assert (verdict.judgement, verdict.reason, verdict.advice) == ("good", "", "")


@pytest.mark.parametrize(
    ("fields", "judgement", "kind"),
    [
        ({"ellipticity": 0.42}, "usable", "motion"),
        ({"ellipticity": 0.7}, "bad", "motion"),
        ({"fwhm": 14.0}, "usable", "blur"),
        ({"sources": RING_FEATURES}, "bad", "focus"),
        ({"sources": TRAIL_FEATURES, "fwhm": None}, "bad", "tracking"),
    ],
)
def test_an_obvious_fault_is_reported_in_the_first_exposure(fields, judgement, kind):
    verdict = judge_last([make_features(0, **fields)])
    assert (verdict.judgement, verdict.main_cause) == (judgement, kind)


@pytest.mark.slow("judges long series of exposures")
@pytest.mark.parametrize("step", [0.05, 0.1])
def test_wandering_seeing_is_hardly_ever_reported_unless_it_costs_half_of_the_exposure_time(step):
    verdicts = [verdict for seed in range(3) for verdict in judge_records(make_random_walk_series(70, step, seed))]
    assert sum(verdict.judgement == "good" and bool(verdict.reason) for verdict in verdicts) < 0.02 * len(verdicts)
    assert sum(verdict.judgement == "usable" for verdict in verdicts) <= (0.08 if step > 0.05 else 0.0) * len(verdicts)
    assert not any(verdict.judgement == "bad" for verdict in verdicts)


@pytest.mark.parametrize(
    ("fields", "judgement", "kinds"),
    [
        pytest.param({"fwhm": 2.7}, "good", ["blur"], id="a seventh lost to wider stars"),
        pytest.param({"fwhm": 3.6}, "usable", ["blur"], id="much wider"),
        pytest.param({"fwhm": 5.2}, "bad", ["blur"], id="twice as wide"),
        pytest.param({"fwhm": 3.6, "kurtosis": 2.02}, "usable", ["focus"], id="wider and flatter"),
        pytest.param({"fwhm": 2.0}, "good", [], id="sharper"),
        pytest.param({"dimming": 0.07}, "good", ["clouds"], id="an eighth lost to cloud"),
        pytest.param({"dimming": 0.9}, "bad", ["clouds"], id="thick cloud"),
        pytest.param({"dimming": 0.9, "sky": 400.0}, "bad", ["light_missing"], id="stars and sky fainter"),
        pytest.param({"dimming": 0.9, "sky": 1800.0}, "bad", ["clouds"], id="moonlit cloud"),
        pytest.param({"sky": 1300.0}, "good", ["bright_sky"], id="a lamp"),
        pytest.param({"sky": 1300.0, "setup": {"ra_deg": 90.0}}, "good", [], id="a brighter field"),
        pytest.param({"noise": 42.0}, "good", ["excess_noise"], id="stripes"),
        pytest.param({"noise": 500.0}, "bad", ["excess_noise"], id="a warm sensor"),
        pytest.param({"noise": 55.0}, "usable", ["excess_noise"], id="two thirds lost to noise"),
        pytest.param(
            {"noise": 60.0, "ellipticity": 0.45}, "usable", ["excess_noise", "motion"], id="noise and a drift"
        ),
        pytest.param({"sky": 8100.0}, "bad", ["bright_sky"], id="a sky nine times as bright"),
        pytest.param({"noise": 55.0, "setup": {"ra_deg": 90.0}}, "good", [], id="a crowded field"),
        pytest.param({"fwhm": 3.1, "dimming": 0.2}, "usable", ["blur", "clouds"], id="two losses that add up"),
        pytest.param(
            {"fwhm": None, "dimming": None, "sources": {"n_stars": 0, "n_sources": 0}},
            "bad",
            ["no_stars"],
            id="overcast",
        ),
    ],
)
def test_a_change_after_a_steady_series(fields, judgement, kinds):
    verdict = judge_last([*make_steady_series(), make_features(12, **fields)])
    assert (verdict.judgement, reported(verdict)) == (judgement, kinds), verdict.text


def test_a_learned_limit_says_what_is_usual():
    verdict = judge_last([*make_steady_series(), make_features(12, fwhm=5.2)])
    assert "(usually 2.50″ on this telescope)" in verdict.reason
    assert [(check.is_learned, check.baseline) for check in verdict.checks[:1]] == [(True, 2.5)]


def test_baselines_are_kept_across_nights_and_apart_by_filter():
    blue = {"physical_filter": "U"}
    earlier = [
        *make_steady_series(),
        *(make_features(20 + index, fwhm=3.3, system=2, setup=blue) for index in range(6)),
    ]
    assert judge_last([*earlier, make_features(0, night=1, fwhm=3.5)]).judgement == "usable"
    assert judge_last([*earlier, make_features(0, night=1, fwhm=3.5, system=2, setup=blue)]).is_plain


def test_a_filter_that_has_never_been_in_focus_has_no_usual_fwhm_of_its_own():
    blurred = [make_features(12 + index, fwhm=5.0, system=2, setup={"physical_filter": "U"}) for index in range(30)]
    assert judge_last([*make_steady_series(), *blurred]).main_cause == "blur"


def test_bad_exposures_still_give_the_clear_level():
    windy = make_steady_series(ellipticity=0.7)
    assert reported(judge_last([*windy, make_features(12, ellipticity=0.7, dimming=1.8)])) == ["clouds", "motion"]


def test_long_cloud_does_not_become_the_clear_level():
    cloudy = [make_features(3 + index, dimming=0.6) for index in range(40)]
    assert judge_last([*make_steady_series(3), *cloudy]).main_cause == "clouds"


def test_a_sites_limit_wins_over_the_baseline(tmp_path):
    entry = "requirements: [{{require: image_quality, limit: {}, reason: r, source: s}}]"
    assert judge_last(make_steady_series(), load_site_requirements(tmp_path, entry.format(2.0))).judgement == "bad"
    assert (
        judge_last(
            [*make_steady_series(), make_features(12, fwhm=5.2)], load_site_requirements(tmp_path, entry.format(6.0))
        ).judgement
        == "good"
    )


def test_a_site_can_raise_the_threshold_for_notes(tmp_path):
    records = [*make_steady_series(), make_features(12, dimming=0.1)]
    assert reported(judge_last(records)) == ["clouds"]
    assert judge_last(records, load_site_requirements(tmp_path, "thresholds: {min_loss: 0.3}")).is_plain


@pytest.mark.parametrize("filters", ["RRR", "BVR"])
def test_elongation_gets_an_unconditional_action_only_if_it_persists(filters):
    elongated = [
        make_features(12 + index, ellipticity=0.45, setup={"physical_filter": name})
        for index, name in enumerate(filters)
    ]
    verdicts = list(judge_records([*make_steady_series(), *elongated]))
    assert [verdict.causes[0].variant for verdict in verdicts[-3:]] == ["once", "once", "persistent"]


def make_defocused_series(**setup):
    return [
        make_features(
            12 + index, fwhm=9.0, sources=RING_FEATURES, setup={"ra_deg": 90.0, "target": "WASP-12"} | setup, system=2
        )
        for index in range(30)
    ]


def test_a_steady_defocus_is_usable_and_asks_but_a_lost_focus_stays_bad():
    verdict = judge_last([*make_steady_series(), *make_defocused_series()])
    assert (verdict.judgement, reported(verdict)) == ("usable", ["focus"])
    assert verdict.advice.startswith("Is it deliberate?")
    lost = judge_last([*make_steady_series(), *make_defocused_series(ra_deg=60.0)])
    assert (lost.judgement, lost.main_cause) == ("bad", "focus")


def test_a_defocus_is_deliberate_if_the_header_the_settings_or_an_observer_says_so(tmp_path):
    sharp, (accepted, *others, last) = make_steady_series(), make_defocused_series()
    limits = "requirements: [{require: image_quality, limit: null, targets: [WASP-*], reason: r, source: s}]"
    history = ExposureHistory.from_records([*sharp, *others], last)
    for verdict in (
        judge_last([*sharp, make_defocused_series(is_deliberately_defocused=True)[0]]),
        judge_last([*sharp, accepted], load_site_requirements(tmp_path, limits)),
        judge_features(last, replace(history, accepted=[accepted])),
    ):
        assert (verdict.judgement, reported(verdict), verdict.advice) == ("good", ["deliberate_defocus"], "")


def test_trails_are_expected_for_a_moving_target(tmp_path):
    by_header = make_features(0, fwhm=None, sources=TRAIL_FEATURES, setup={"is_moving_target": True})
    by_program = make_features(0, ellipticity=0.8, setup={"program": "neo"})
    limits = load_site_requirements(
        tmp_path, "requirements: [{require: ellipticity, limit: null, programs: [neo], reason: r, source: s}]"
    )
    for verdict in (judge_last([by_header]), judge_last([by_program], limits)):
        assert (reported(verdict), verdict.advice, verdict.judgement.is_miss) == (["moving_target"], "", False)


def test_a_starless_exposure_is_a_fault_only_if_stars_are_expected():
    empty = {"fwhm": None, "dimming": None, "sources": {"n_stars": 0, "n_sources": 1}}
    narrow_band = judge_last([*make_steady_series(), make_features(12, setup={"physical_filter": "Ha"}, **empty)])
    assert (narrow_band.judgement, narrow_band.causes) == ("cannot_tell", ())
    flat = judge_last([make_features(0, sky=20_000.0, **empty)])
    assert (flat.judgement, reported(flat)) == ("cannot_tell", ["looks_like_flat"])


def test_a_slow_widening_is_reported_as_a_drift():
    rng = np.random.default_rng(1)
    records = [make_features(index, fwhm=2.5 * (1 + index / 120) * rng.normal(1, 0.03)) for index in range(60)]
    verdicts = list(judge_records(records))
    assert reported(verdicts[-1]) == ["focus_drift"]
    assert not any(verdict.reason for verdict in verdicts[:30])
    assert 0 < sum("next break" in verdict.advice for verdict in verdicts) <= 2


def test_a_slight_widening_after_a_refocusing_is_not_extrapolated_to_the_start_of_the_night():
    records = [make_features(index, fwhm=5.0) for index in range(2)]
    records += [make_features(60 + index, fwhm=2.0 * 1.012**index) for index in range(14)]
    assert "focus_drift" not in reported(judge_last(records))


def test_a_throughput_below_the_prediction_is_no_cloud_but_cloud_on_top_of_it_is():
    records = make_steady_series(20, system=0, dimming=0.11)
    assert not any(verdict.reason for verdict in judge_records(records))
    assert reported(judge_last([*records, make_features(20, system=0, dimming=0.3)])) == ["clouds"]
    assert judge_last(make_steady_series(20, system=0, dimming=0.6)).main_cause == "clouds"


def test_a_throughput_that_declines_over_months_is_reported_once_a_night_as_a_drift():
    records = [
        make_features(index, night=4 * night, system=0, dimming=0.012 * night)
        for night in range(30)
        for index in range(3)
    ]
    assert [reported(verdict) for verdict in judge_records(records)][-3:] == [["throughput_drift"], [], []]


@pytest.mark.parametrize(
    ("ratio", "background", "cause"),
    [
        pytest.param(25, {"moon_ratio": 25.0}, None, id="a full moon as predicted"),
        pytest.param(25, {}, "bright_sky", id="the same without a moon"),
        pytest.param(78, {"sun_altitude_deg": -17.0}, "bright_sky", id="more than early twilight"),
        pytest.param(78, {"sun_altitude_deg": -9.0}, "twilight", id="twilight"),
        pytest.param(12, {"gradient": {"value": 0.8, "error": 0.02}}, "stray_light", id="uneven"),
    ],
)
def test_the_moon_and_the_sun_explain_only_the_light_that_they_can_give(ratio, background, cause):
    verdict = judge_last([make_features(0, sky=900.0 * ratio, background=CALIBRATED | background)])
    assert (verdict.judgement, reported(verdict)) == (("bad", [cause]) if cause else ("good", [])), verdict.text


def test_a_missing_dark_is_advised_once_and_is_no_camera_fault():
    short = {"corrections": ()}
    long = short | {"exposure_time_s": 120.0}
    records = [
        make_features(0, setup=short),
        *(make_features(index, sky=950.0, noise=55.0, setup=long) for index in (1, 2)),
    ]
    assert [reported(verdict) for verdict in judge_records(records)] == [[], ["missing_dark"], []]


@pytest.mark.parametrize(
    ("offset", "expected"),
    [(31.0, ("good", [])), (200.0, ("good", ["wrong_field"])), (500.0, ("bad", ["wrong_field"]))],
)
def test_a_pointing_offset_counts_as_a_fraction_of_the_field(offset, expected):
    verdict = judge_last([make_features(0, sources={"pointing_offset_arcsec": offset})])
    assert (verdict.judgement, reported(verdict)) == expected


def test_a_new_dead_amplifier_is_reported_by_name_for_the_rest_of_the_night():
    mosaic = {"n_expected": 189, "n_results": 189, "n_amplifiers": 3024}
    dead = mosaic | {"dead": ("R22_S11 C03",)}
    first_night = [
        *make_steady_series(electronics=mosaic),
        *(make_features(12 + index, electronics=dead) for index in range(20)),
    ]
    verdict = judge_last(first_night)
    assert (verdict.judgement, verdict.reason) == ("good", "Dead amplifier: R22_S11 C03.")
    assert judge_last([*first_night, make_features(0, night=1, electronics=dead)]).is_plain
    worse = mosaic | {"dead": ("R22_S11 C03", "R30_S00 C11")}
    verdict = judge_last([*first_night, make_features(0, night=1, electronics=worse)])
    assert verdict.reason == "2 dead amplifiers: R30_S00 C11, R22_S11 C03."


def test_a_header_conflict_is_reported_once():
    conflict = {"header_conflicts": {"airmass": "AIRMASS is 13.37, but the altitude gives 1.06."}}
    verdicts = judge_records([make_features(0), make_features(1, setup=conflict), make_features(2, setup=conflict)])
    assert [reported(verdict) for verdict in verdicts] == [[], ["header_conflict"], []]


def test_flat_topped_stars_of_the_usual_size_are_no_fault():
    records = [make_features(index, fwhm=5.0, sources=RING_FEATURES if index % 2 else {}) for index in range(12)]
    assert not any(verdict.reason for verdict in judge_records(records))


def test_trailing_is_found_in_a_deliberately_defocused_series():
    records = [
        *make_steady_series(fwhm=9.0, sources=RING_FEATURES),
        make_features(12, fwhm=10.5, ellipticity=0.55, sources=RING_FEATURES),
    ]
    assert judge_last(records).main_cause == "motion"


def test_with_guessed_electronics_an_amplifier_is_noisy_only_if_it_was_quiet_before():
    quiet = {"n_amplifiers": 2, "is_nominal_guessed": True}
    noisy = quiet | {"noisy": ("CCD A",)}
    assert judge_last(make_steady_series(electronics=noisy)).is_plain
    assert (
        judge_last([*make_steady_series(electronics=quiet), make_features(12, electronics=noisy)]).main_cause
        == "noisy_amps"
    )


def make_series_with_changing_seeing(kurtosis_by_fwhm):
    """Return a night with two fields. The stars of the first are flatter, and the seeing of the second changes."""
    other_field = [make_features(index, fwhm=3.0, kurtosis=2.1, setup={"ra_deg": 90.0}) for index in range(20)]
    fwhms = (2.9, 2.3, 2.6, 2.2, 2.8, 2.5, 2.7)
    return other_field + [
        make_features(20 + index, fwhm=fwhm, kurtosis=kurtosis_by_fwhm(fwhm)) for index, fwhm in enumerate(fwhms)
    ]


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


@pytest.mark.parametrize(
    ("fields", "kinds"),
    [
        pytest.param({}, ["stars_missing"], id="the others are unchanged"),
        pytest.param({"dimming": 1.5}, ["clouds"], id="the others are fainter"),
        pytest.param({"fwhm": 5.2}, ["blur"], id="the others are wider"),
    ],
)
def test_the_loss_of_most_stars_of_a_recognised_field_is_reported(fields, kinds):
    series = make_steady_series(sources={"n_star_like": 30, "n_stars": 12, "is_recognised": True})
    last = make_features(12, sources={"n_star_like": 5, "n_stars": 3, "is_recognised": True}, **fields)
    assert reported(judge_last([*series, last])) == kinds


def test_an_exposure_with_degraded_stars_does_not_define_the_clear_sky():
    faded = {"loss": {"value": 0.3, "error": 0.05}, "n_faded": 2, "n_compared": 5}
    records = [*make_steady_series(4), make_features(4, dimming=-0.2, photometry={"faded": faded}), make_features(5)]
    assert reported(judge_last(records)) == []


def test_stars_that_fade_in_front_of_a_target_are_reported():
    def make_exposure(index, star_loss):
        faded = {"loss": {"value": 0.0, "error": 0.004}, "n_faded": 0, "n_compared": 90}
        glow = {"loss": {"value": 0.1 + star_loss}, "extent": 0.2, "unusable": 0.0, "star_loss": star_loss}
        background = {"structure": {"floor_e": 900.0, "excess_e": 90.0, "ceiling_e": 950.0, "deficit": 0.02}}
        return make_features(index, photometry={"faded": faded}, regions={"glow": glow}, background=background)

    series = [make_exposure(index, 0.0) for index in range(14)]
    assert reported(judge_last([*series, make_exposure(14, 0.1)])) == ["faded_stars"]


@pytest.mark.parametrize(("tilt", "kind"), [(None, "focus"), ({"value": 5.5, "error": 0.1}, "tilt")])
def test_rings_that_a_tilted_camera_explains_are_not_called_defocus(tilt, kind):
    budget = {"total": 6.0, "remainder": {"value": 2.5}, "is_fitted": True, "tilt": tilt}
    verdict = judge_last([make_features(0, fwhm=6.0, sources=RING_FEATURES, psf={"budget": budget})])
    assert reported(verdict)[0] == kind


def test_a_defocus_after_a_spell_of_good_seeing_is_reported_although_the_fwhm_is_usual_for_the_night():
    night = [make_features(index, fwhm=2.6 + 0.25 * (index % 3), setup={"ra_deg": 90.0}) for index in range(20)]
    series = [make_features(20 + index, fwhm=2.0 + 0.02 * index) for index in range(6)]
    assert reported(judge_last([*night, *series, make_features(26, fwhm=2.9)])) == []
    assert reported(judge_last([*night, *series, make_features(26, fwhm=2.9, kurtosis=2.0)])) == ["focus"]


def test_the_growth_of_elongated_stars_is_that_of_their_whole_fwhm():
    series = make_steady_series(fwhm=3.87, ellipticity=0.45)
    verdict = judge_last([*series, make_features(12, fwhm=5.8, ellipticity=0.2)])
    assert "the FWHM is 50 % above its usual value" in verdict.text


@pytest.mark.parametrize(("n_left", "kinds"), [(2, ["stars_missing"]), (5, [])])
def test_the_loss_of_stars_of_a_sparse_field_must_exceed_their_counting_error(n_left, kinds):
    series = make_steady_series(sources={"n_star_like": 13, "n_stars": 6, "is_recognised": True})
    last = make_features(12, sources={"n_star_like": n_left, "n_stars": 2, "is_recognised": True})
    assert reported(judge_last([*series, last])) == kinds


def test_a_jump_of_the_fwhm_is_reported_even_if_it_leaves_only_two_stars():
    two_stars = {"fwhm_arcsec": {"value": 3.8, "error": 0.55}, "is_certain": False}
    assert reported(judge_last([*make_steady_series(), make_features(12, fwhm=3.8, psf=two_stars)])) == ["blur"]


def make_new_field(index, **fields):
    return make_features(index, system=index + 1, setup={"ra_deg": 10.0 * index, "target": f"field {index}"}, **fields)


def test_rings_do_not_become_usual_by_lasting():
    records = [make_new_field(index, fwhm=10.0, sources=RING_FEATURES) for index in range(12)]
    assert {(verdict.judgement.value, *reported(verdict)) for verdict in judge_records(records)} == {("bad", "focus")}


def test_flat_topped_stars_that_earlier_nights_had_too_are_no_fault():
    earlier = [make_features(index, fwhm=5.0) for index in range(12)]
    tonight = [make_features(index, night=1, fwhm=5.0, sources=RING_FEATURES) for index in range(2)]
    assert not judge_last([*earlier, *tonight]).reason


def test_very_wide_stars_that_keep_growing_do_not_become_good():
    verdicts = judge_records([make_features(index, fwhm=fwhm) for index, fwhm in enumerate((14.0, 18.0, 18.5, 21.0))])
    assert {(verdict.judgement.value, *reported(verdict)) for verdict in verdicts} == {("usable", "blur")}


def make_single_source(index, *, fwhm=2.5, ellipticity=0.08):
    psf = {"is_certain": False, "ellipticity": {"value": ellipticity, "error": 0.2}}
    return make_features(index, fwhm=fwhm, ellipticity=ellipticity, psf=psf, sources={"n_stars": 1})


def test_one_unconfirmed_source_is_no_evidence_of_a_tracking_error():
    assert judge_last([make_single_source(0, ellipticity=0.5)]).judgement.value == "good"
    verdict = judge_last([make_single_source(0, ellipticity=0.7)])
    assert verdict.reason.startswith("Elongated source: axis ratio 2.38. With so few sources")
    assert not verdict.advice


def test_one_unconfirmed_source_does_not_set_the_usual_fwhm():
    assert not judge_last([make_single_source(0, fwhm=1.0), make_features(1, fwhm=4.0)]).reason


def test_the_reported_growth_includes_that_from_an_elongation():
    verdict = judge_last([*make_steady_series(), make_features(12, fwhm=7.5, ellipticity=0.55)])
    assert "the FWHM is 200 % above" in verdict.text


@pytest.mark.parametrize(("time_s", "is_flat"), [(60.0, False), (5.0, True)])
def test_a_bright_starless_exposure_is_a_flat_unless_it_continues_the_series(time_s, is_flat):
    setup, sources = {"ra_deg": 90.0, "exposure_time_s": time_s}, {"n_stars": 0, "n_sources": 0}
    starless = make_features(1, fwhm=None, dimming=None, sky=30_000.0, sources=sources, setup=setup)
    assert ("looks_like_flat" in reported(judge_last([make_features(0, sky=6000.0), starless]))) is is_flat


@pytest.mark.parametrize(("floor_e", "ceiling_e", "kinds"), [(500, 900, ["dark_part"]), (3000, 6000, ["bright_sky"])])
def test_the_less_lit_part_of_a_flooded_field_is_no_shadow(floor_e, ceiling_e, kinds):
    even = {"structure": {"floor_e": 890, "excess_e": 8, "ceiling_e": 910, "deficit": 0.01}}
    uneven = {"structure": {"floor_e": floor_e, "excess_e": ceiling_e / 4, "ceiling_e": ceiling_e, "deficit": 0.2}}
    shadow = {"shadow": {"loss": {"value": 0.2}, "extent": 0.4, "unusable": 0.0}}
    last = make_features(12, sky=(floor_e + ceiling_e) / 2, background=uneven, regions=shadow)
    verdict = judge_last([*make_steady_series(background=even), last])
    assert reported(verdict) == kinds
    assert verdict.judgement.value == ("bad" if kinds == ["bright_sky"] else "good")


def test_ordinary_seeing_of_a_finely_sampled_telescope_is_no_extreme_width():
    fwhms = (6.0, 5.4, 6.6, 5.5, 7.0, 6.2, 5.6, 6.8, 6.1, 7.4)
    assert not judge_last([make_features(index, fwhm=fwhm) for index, fwhm in enumerate(fwhms)]).reason


@pytest.mark.parametrize("limit", ["10", "null"])
def test_a_sites_limit_on_the_sky_decides_whether_a_sudden_light_matters(tmp_path, limit):
    text = f"requirements: [{{require: sky, limit: {limit}, reason: Bright targets., source: the site}}]"
    records = [*make_steady_series(), make_features(12, sky=4500.0)]
    assert judge_last(records).judgement.value == "bad"
    assert judge_last(records, load_site_requirements(tmp_path, text)).judgement.value == "good"


def test_a_kurtosis_that_happened_to_be_steady_does_not_make_a_small_change_a_defocus():
    other_field = [
        make_features(
            index, fwhm=2.5 + 0.3 * (-1) ** index, kurtosis=2.13 + 0.02 * (-1) ** index, setup={"ra_deg": 90.0}
        )
        for index in range(8)
    ]
    series = [make_features(8 + index, kurtosis=2.127) for index in range(6)]
    assert not judge_last([*other_field, *series, make_features(14, fwhm=2.55, kurtosis=2.106)]).reason


@pytest.mark.parametrize(
    ("fwhm_arcsec", "fwhm_px", "causes"), [(13.0, 7.0, ["blur"]), (13.0, 3.0, []), (8.0, 7.0, []), (3.0, 14.0, [])]
)
def test_a_first_exposure_is_very_wide_only_both_on_the_sky_and_in_pixels(fwhm_arcsec, fwhm_px, causes):
    assert reported(judge_last([make_features(0, fwhm=fwhm_arcsec, psf={"fwhm_px": fwhm_px})])) == causes


@pytest.mark.parametrize(("has_hexapod", "n_actions"), [(True, 1), (False, 20)])
def test_with_active_optics_a_spell_of_wide_stars_gets_one_action(has_hexapod, n_actions):
    fwhms = [*[2.5] * 8, *[4.0, 4.3] * 10]
    records = [make_features(index, fwhm=fwhm, setup={"has_hexapod": has_hexapod}) for index, fwhm in enumerate(fwhms)]
    verdicts = list(judge_records(records))[8:]
    assert {verdict.main_cause for verdict in verdicts} == {"blur"}
    assert sum(bool(verdict.advice) for verdict in verdicts) == n_actions


@pytest.mark.parametrize(("mode", "judgement"), [("focal400mm", "good"), ("bin2x2", "bad")])
def test_the_usual_fwhm_carries_over_to_another_binning_but_not_to_another_telescope(mode, judgement):
    last = make_features(12, fwhm=5.2, system=2, setup={"readout_mode": mode})
    assert judge_last([*make_steady_series(), last]).judgement == judgement
