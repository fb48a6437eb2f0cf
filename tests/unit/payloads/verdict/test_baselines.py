"""Without limits, an exposure is judged against what is usual for its telescope."""

import pytest

from tests.support.features import judge_last, make_features, reported
from tests.support.judged_series import judge_records
from tests.support.verdict.series import (
    RING_FEATURES,
    TRAIL_FEATURES,
    load_site_requirements,
    make_new_field,
    make_single_source,
    make_steady_series,
)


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


def test_an_exposure_with_degraded_stars_does_not_define_the_clear_sky():
    faded = {"loss": {"value": 0.3, "error": 0.05}, "n_faded": 2, "n_compared": 5}
    records = [*make_steady_series(4), make_features(4, dimming=-0.2, photometry={"faded": faded}), make_features(5)]
    assert reported(judge_last(records)) == []


def test_rings_do_not_become_usual_by_lasting():
    records = [make_new_field(index, fwhm=10.0, sources=RING_FEATURES) for index in range(12)]
    assert {(verdict.judgement.value, *reported(verdict)) for verdict in judge_records(records)} == {("bad", "focus")}


def test_one_unconfirmed_source_does_not_set_the_usual_fwhm():
    assert not judge_last([make_single_source(0, fwhm=1.0), make_features(1, fwhm=4.0)]).reason


@pytest.mark.parametrize(
    ("fwhm_arcsec", "fwhm_px", "causes"), [(13.0, 7.0, ["blur"]), (13.0, 3.0, []), (8.0, 7.0, []), (3.0, 14.0, [])]
)
def test_a_first_exposure_is_very_wide_only_both_on_the_sky_and_in_pixels(fwhm_arcsec, fwhm_px, causes):
    assert reported(judge_last([make_features(0, fwhm=fwhm_arcsec, psf={"fwhm_px": fwhm_px})])) == causes


@pytest.mark.parametrize(("mode", "judgement"), [("focal400mm", "good"), ("bin2x2", "bad")])
def test_the_usual_fwhm_carries_over_to_another_binning_but_not_to_another_telescope(mode, judgement):
    last = make_features(12, fwhm=5.2, system=2, setup={"readout_mode": mode})
    assert judge_last([*make_steady_series(), last]).judgement == judgement
