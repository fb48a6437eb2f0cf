"""Faults of the background, the number of stars, the pointing and the camera show within a series."""

import pytest

from payloads.verdict.requirements import Thresholds, load_requirements
from tests.support.features import judge_last, make_features, reported
from tests.support.judged_series import judge_records
from tests.support.verdict.series import (
    CALIBRATED,
    load_site_requirements,
    make_steady_series,
)


def test_a_starless_exposure_is_a_fault_only_if_stars_are_expected():
    empty = {"fwhm": None, "dimming": None, "sources": {"n_stars": 0, "n_sources": 1}}
    narrow_band = judge_last([*make_steady_series(), make_features(12, setup={"physical_filter": "Ha"}, **empty)])
    assert (narrow_band.judgement, narrow_band.causes) == ("cannot_tell", ())
    flat = judge_last([make_features(0, sky=20_000.0, **empty)])
    assert (flat.judgement, reported(flat)) == ("cannot_tell", ["looks_like_flat"])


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


def test_a_missing_dark_is_advised_until_it_is_applied_and_is_no_camera_fault():
    short = {"corrections": ()}
    long = short | {"exposure_time_s": 120.0}
    records = [
        make_features(0, setup=short),
        *(make_features(index, sky=950.0, noise=55.0, setup=long) for index in (1, 2)),
    ]
    records.append(make_features(3, sky=950.0, setup=long | {"corrections": ("dark",)}))
    assert [reported(verdict) for verdict in judge_records(records)] == [[], ["missing_dark"], ["missing_dark"], []]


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


@pytest.mark.parametrize("fault", ["dead", "noisy", "unstable"])
def test_observers_are_not_told_to_continue_if_the_only_amplifier_is_faulty(fault):
    verdict = judge_last([*make_steady_series(), make_features(12, electronics={fault: ("CCD A",)})])
    assert verdict.judgement == "bad"
    assert "Continue" not in verdict.advice


def test_a_header_conflict_is_reported_once():
    conflict = {"header_conflicts": {"airmass": "AIRMASS is 13.37, but the altitude gives 1.06."}}
    verdicts = judge_records([make_features(0), make_features(1, setup=conflict), make_features(2, setup=conflict)])
    assert [reported(verdict) for verdict in verdicts] == [[], ["header_conflict"], []]


def test_with_guessed_electronics_an_amplifier_is_noisy_only_if_it_was_quiet_before():
    quiet = {"n_amplifiers": 2, "is_nominal_guessed": True}
    noisy = quiet | {"noisy": ("CCD A",)}
    assert judge_last(make_steady_series(electronics=noisy)).is_plain
    assert (
        judge_last([*make_steady_series(electronics=quiet), make_features(12, electronics=noisy)]).main_cause
        == "noisy_amps"
    )


MOST_STARS = {"loss": {"value": 0.8, "error": 0.03}, "extent": 1.0, "unusable": 0.8}


@pytest.mark.parametrize(
    ("fields", "kinds"),
    [
        pytest.param({}, [], id="no known star is missing"),
        pytest.param({"regions": {"starless": MOST_STARS}}, ["stars_missing"], id="known stars are missing"),
        pytest.param({"dimming": 1.5}, ["clouds"], id="the others are fainter"),
        pytest.param({"fwhm": 5.2}, ["blur"], id="the others are wider"),
    ],
)
def test_the_matched_stars_of_a_recognised_field_decide_and_not_their_number(fields, kinds):
    series = make_steady_series(sources={"n_star_like": 30, "n_stars": 12, "is_recognised": True})
    last = make_features(12, sources={"n_star_like": 5, "n_stars": 3, "is_recognised": True}, **fields)
    assert reported(judge_last([*series, last])) == kinds


def test_stars_that_fade_in_front_of_a_target_are_reported():
    def make_exposure(index, star_loss):
        faded = {"loss": {"value": 0.0, "error": 0.004}, "n_faded": 0, "n_compared": 90}
        glow = {"loss": {"value": 0.1 + star_loss}, "extent": 0.2, "unusable": 0.0, "star_loss": star_loss}
        background = {"structure": {"floor_e": 900.0, "excess_e": 90.0, "ceiling_e": 950.0, "deficit": 0.02}}
        return make_features(index, photometry={"faded": faded}, regions={"glow": glow}, background=background)

    series = [make_exposure(index, 0.0) for index in range(14)]
    assert reported(judge_last([*series, make_exposure(14, 0.1)])) == ["faded_stars"]


@pytest.mark.parametrize(("n_left", "kinds"), [(2, ["stars_missing"]), (5, [])])
def test_the_loss_of_stars_of_a_sparse_field_must_exceed_their_counting_error(n_left, kinds):
    series = make_steady_series(sources={"n_star_like": 13, "n_stars": 6, "is_recognised": True})
    last = make_features(12, sources={"n_star_like": n_left, "n_stars": 2, "is_recognised": True})
    assert reported(judge_last([*series, last])) == kinds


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


@pytest.mark.parametrize("limit", ["10", "null"])
def test_a_sites_limit_on_the_sky_decides_whether_a_sudden_light_matters(tmp_path, limit):
    text = f"requirements: [{{require: sky, limit: {limit}, reason: Bright targets., source: the site}}]"
    records = [*make_steady_series(), make_features(12, sky=4500.0)]
    assert judge_last(records).judgement.value == "bad"
    assert judge_last(records, load_site_requirements(tmp_path, text)).judgement.value == "good"


def test_light_is_told_from_noise_while_a_bias_that_was_not_subtracted_drifts():
    drifting = [make_features(index, sky=2060.0 - 3 * index, noise=3.0) for index in range(20)]
    lit = judge_last([*drifting, make_features(20, sky=2040.0, noise=7.0)])
    assert (lit.judgement, lit.main_cause) == ("bad", "bright_sky")
    assert judge_last([*drifting, make_features(20, sky=2000.0, noise=7.0)]).main_cause == "excess_noise"


def test_a_sky_that_brightens_at_dusk_is_no_twilight():
    dusk = [make_features(index, background={"sun_altitude_deg": -13.0 - 0.2 * index}) for index in range(8)]
    lamp = make_features(8, sky=4000.0, background={"sun_altitude_deg": -14.6})
    assert reported(judge_last([*dusk, lamp])) == ["bright_sky"]
    dawn = [make_features(index, background={"sun_altitude_deg": -16.2 + 0.2 * index}) for index in range(8)]
    assert reported(judge_last([*dawn, lamp])) == ["twilight"]


def test_the_lit_rest_of_a_mostly_shadowed_field_is_no_stray_light():
    even = {"structure": {"floor_e": 890, "excess_e": 8, "ceiling_e": 910, "deficit": 0.01}}
    shadowed = {"structure": {"floor_e": 90, "excess_e": 250, "ceiling_e": 700, "deficit": 0.5, "dark_fraction": 0.7}}
    rest = {"glow": {"loss": {"value": 0.3}, "extent": 0.3, "unusable": 0.3}}
    series = [make_features(index, background=even) for index in range(8)]
    verdict = judge_last([*series, make_features(8, sky=100.0, noise=35.0, background=shadowed, regions=rest)])
    assert (verdict.judgement, reported(verdict)[0]) == ("bad", "dark_part")
    assert "stray_light" not in reported(verdict)


@pytest.mark.parametrize(
    ("floor_e", "ceiling_e", "is_shadow"),
    [(300, 900, True), (890, 1600, False), (300, 600, False)],
    ids=["a part is darker", "a nebula", "a nebula under a darker sky"],
)
def test_a_shadow_in_a_new_field_leaves_the_rest_as_bright_as_the_other_fields(floor_e, ceiling_e, is_shadow):
    even = {"structure": {"floor_e": 890, "excess_e": 8, "ceiling_e": 910, "deficit": 0.01}}
    uneven = {"floor_e": floor_e, "excess_e": 300, "ceiling_e": ceiling_e, "deficit": 0.2, "dark_fraction": 0.3}
    series = [make_features(index, background=even) for index in range(4)]
    other = make_features(4, system=2, setup={"ra_deg": 90.0, "target": "other"}, background={"structure": uneven})
    assert ("dark_part" in reported(judge_last([*series, other]))) == is_shadow


@pytest.mark.parametrize(("sky", "cause"), [(3000.0, "no_stars"), (30_000.0, "bright_sky")])
def test_a_bright_sky_explains_missing_stars_only_if_it_can_hide_them(sky, cause):
    empty = make_features(12, sky=sky, fwhm=None, dimming=None, sources={"n_stars": 0, "n_sources": 1})
    assert judge_last([*make_steady_series(), empty]).main_cause == cause


@pytest.mark.parametrize(("sky", "noise", "causes"), [(4500.0, None, ["bright_sky"]), (900.0, 45.0, [])])
def test_without_its_flat_an_exposure_can_still_be_too_bright_but_not_too_noisy(sky, noise, causes):
    series = [make_features(index, setup={"corrections": ("bias", "flat")}) for index in range(8)]
    unflattened = make_features(8, sky=sky, noise=noise, setup={"corrections": ("bias",)})
    assert reported(judge_last([*series, unflattened])) == causes


@pytest.mark.parametrize(("significance", "causes"), [(3.0, []), (1.2, ["twilight"])])
def test_twilight_is_stated_by_the_common_test(significance, causes):
    night = [make_features(index, background={"sun_altitude_deg": -16.2 + 0.2 * index}) for index in range(8)]
    dawn = make_features(8, sky=1500.0, background={"sun_altitude_deg": -14.0})
    requirements = load_requirements().model_copy(update={"thresholds": Thresholds(significance=significance)})
    assert reported(judge_last([*night, dawn], requirements)) == causes
