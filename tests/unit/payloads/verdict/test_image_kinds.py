"""A series decides what its images show, and what stays on the same pixels belongs to the sensor."""

import pytest

from tests.support.features import judge_last, make_features, reported
from tests.support.judged_series import judge_series

TRAILS = {"n_stars": 0, "trail_fraction": 0.9, "trail_length_arcsec": 40.0}
DOUBLES = {"n_stars": 0, "double_fraction": 0.8, "double_distance_arcsec": 150.0}


def make_starless(index, *, is_spectrum=False, **groups):
    groups["sources"] = {"n_sources": 2, "n_stars": 0} | groups.get("sources", {})
    return make_features(index, fwhm=None, dimming=None, **groups).model_copy(update={"is_spectrum": is_spectrum})


def test_a_majority_of_overcast_frames_that_look_like_spectra_has_lost_its_stars():
    overcast = [make_starless(index, is_spectrum=True) for index in range(2, 40)]
    records = [make_features(0), make_features(1, dimming=1.0), *overcast, make_features(40, dimming=1.0)]
    live, hindsight = judge_series(records)
    assert {verdict.main_cause for verdict in live[2:40]} == {"no_stars"}
    assert {verdict.causes[0].variant for verdict in hindsight[2:40]} == {"cloud"}


def test_hindsight_completes_a_series_that_begins_without_stars():
    live, hindsight = judge_series([make_starless(0, is_spectrum=True), make_features(1), make_features(2)])
    assert (live[0].judgement, hindsight[0].main_cause) == ("cannot_tell", "no_stars")


def test_an_arc_among_spectra_is_no_jump_of_the_telescope():
    arc = make_starless(2, sources=DOUBLES | {"n_sources": 46}, setup={"target": "neon", "exposure_time_s": 5.0})
    assert judge_last([make_features(0), arc]).main_cause == "double_stars"

    verdict = judge_last([make_starless(0, is_spectrum=True), make_starless(1, is_spectrum=True), arc])
    assert (verdict.judgement, reported(verdict)) == ("cannot_tell", [])
    assert "among spectra or arcs" in verdict.reason


@pytest.mark.parametrize(("n_spectra", "judgement"), [(4, "cannot_tell"), (1, "bad")])
def test_elongated_spots_that_recur_are_arcs_if_most_exposures_are_spectra(n_spectra, judgement):
    spectra = [make_starless(index, is_spectrum=True) for index in range(n_spectra)]
    spots = [make_features(index, ellipticity=0.7, sources={"is_recognised": True}) for index in (5, 6)]
    assert judge_last([*spectra, *spots]).judgement == judgement


def test_the_images_that_acquire_a_target_leave_its_spectra_as_they_are():
    acquisition = [make_features(index, setup={"exposure_time_s": 5.0}) for index in range(3)]
    _, hindsight = judge_series([*acquisition, make_starless(3, is_spectrum=True)])
    assert [verdict.judgement for verdict in hindsight] == ["good"] * 3 + ["cannot_tell"]


def test_a_blank_frame_among_spectra_has_lost_its_spectrum():
    verdict = judge_last([make_starless(0, is_spectrum=True), make_starless(1, sources={"is_blank": True})])
    assert (verdict.judgement, verdict.main_cause_title) == ("bad", "No spectrum")
    assert "or far fainter" in verdict.reason  # A search for stars does not find faint lines.


@pytest.mark.parametrize(("n_with_point", "cause"), [(5, "moving_target"), (2, "tracking"), (0, "tracking")])
def test_trails_are_intended_if_a_source_stays_sharp_in_most_of_the_series(n_with_point, cause):
    sources = [TRAILS | {"n_sources": 40, "n_untrailed": int(index < n_with_point)} for index in range(6)]
    verdict = judge_last([make_starless(index, sources=one) for index, one in enumerate(sources)])
    assert reported(verdict) == [cause]
    assert verdict.reason.startswith("Probably") is (cause == "moving_target")


@pytest.mark.parametrize(("dec_deg", "is_sensor"), [(-20.0, True), (-30.0, False)], ids=["two fields", "guided"])
def test_sources_on_the_same_pixels_in_two_fields_are_no_stars(dec_deg, is_sensor):
    fixed = {"brightest_px": ((10, 20), (300, 40), (500, 400)), "is_recognised": True}
    first = [make_features(index, fwhm=0.9, sources=fixed) for index in range(3)]
    second = [make_features(index, fwhm=0.9, system=2, sources=fixed, setup={"dec_deg": dec_deg}) for index in (3, 4)]
    _, hindsight = judge_series([*first, *second])
    assert {verdict.judgement for verdict in hindsight} == {"bad" if is_sensor else "good"}


@pytest.mark.parametrize(("sun_altitude_deg", "advice"), [(-3.0, "sun is lower"), (-40.0, "source of the light")])
def test_a_saturated_frame_blames_the_sun_only_if_it_is_near_the_horizon(sun_altitude_deg, advice):
    saturated = make_starless(
        0, electronics={"saturated_fraction": 1.0}, background={"sun_altitude_deg": sun_altitude_deg}
    )
    assert advice in judge_last([saturated]).advice


def test_a_blank_series_of_a_spectrograph_has_lost_nothing():
    faint = [make_starless(index, sources={"is_blank": True}, setup={"target": "nebula"}) for index in (1, 2)]
    verdict = judge_last([make_starless(0, is_spectrum=True), *faint])
    assert (verdict.judgement, reported(verdict)) == ("cannot_tell", [])


@pytest.mark.parametrize(("has_stars", "causes"), [(False, []), (True, ["tracking"])])
def test_the_night_decides_on_lines_in_another_setup_unless_it_has_shown_stars(has_stars, causes):
    first = make_features(0) if has_stars else make_starless(0, is_spectrum=True)
    spectra = [make_starless(index, is_spectrum=True) for index in (1, 2)]
    lines = make_starless(3, sources=TRAILS | {"n_sources": 7}, setup={"physical_filter": "narrow"})
    assert reported(judge_last([first, *spectra, lines])) == causes


@pytest.mark.parametrize(("n_smooth", "is_flat"), [(3, True), (0, False)])
def test_the_dust_on_one_of_a_series_of_flats_is_no_defocus(n_smooth, is_flat):
    lit = {"background": {"level_e": 20000.0, "noise_e": 150.0}}
    dusty = make_starless(3, sources={"n_sources": 4, "ring_fraction": 1.0, "ring_diameter_arcsec": 30.0}, **lit)
    verdict = judge_last([*(make_starless(index, **lit) for index in range(n_smooth)), dusty])
    assert verdict.main_cause == ("looks_like_flat" if is_flat else "focus")


def test_a_smooth_bright_frame_among_rings_is_no_flat():
    rings = {"n_sources": 40, "ring_fraction": 1.0, "ring_diameter_arcsec": 30.0}
    lit = make_starless(0, background={"level_e": 20000.0, "noise_e": 150.0})
    live, hindsight = judge_series([lit, *(make_starless(index, sources=rings) for index in (1, 2))])
    assert live[0].main_cause == "looks_like_flat"
    assert "looks_like_flat" not in reported(hindsight[0])


def make_dark(index, *, n_hits=0, image_type="unknown", is_recognised=None):
    """Return an exposure with many warm pixels, of which some clusters have been measured as sharp stars."""
    groups = {"setup": {"image_type": image_type}, "background": {"speckled_fraction": 0.01}}
    if not n_hits:
        return make_starless(index, sources={"n_sources": 20}, **groups)
    sources = {"n_sources": 30, "n_stars": n_hits, "is_recognised": is_recognised}
    return make_features(index, fwhm=0.8, system=index + 1, sources=sources, **groups)


def test_darks_without_a_type_are_decided_for_their_series():
    _, hindsight = judge_series([make_dark(0, n_hits=18), make_dark(1), make_dark(2, n_hits=10, is_recognised=False)])
    assert {verdict.judgement for verdict in hindsight} == {"cannot_tell"}
    assert all("may be a dark" in verdict.reason for verdict in hindsight)


@pytest.mark.parametrize(
    "second", [{"is_recognised": True}, {"image_type": "science"}], ids=["they recur", "it has a type"]
)
def test_sharp_stars_among_warm_pixels_are_no_darks(second):
    assert judge_last([make_dark(0, n_hits=18), make_dark(1, n_hits=18, **second)]).judgement == "good"


def test_a_soft_corner_that_the_next_exposures_share_is_no_fault_of_the_first():
    corner = {"blurred": {"loss": {"value": 0.2, "error": 0.01}, "extent": 0.5, "unusable": 0.125}}
    system = make_features(0).exposure_id
    first = make_features(0, system=system, regions=corner)
    tied = [make_features(index, system=system, sources={"is_recognised": True}) for index in (1, 2, 3)]
    assert judge_series([first, *tied])[1][0].judgement == "good"

    other_fields = [make_features(index, system=make_features(index).exposure_id) for index in (1, 2, 3)]
    assert judge_series([first, *other_fields])[1][0].main_cause == "blur"
