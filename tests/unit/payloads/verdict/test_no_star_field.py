"""The mount and the focus are blamed only for sources that are stars."""

import pytest

from tests.support.features import judge_last, make_features, reported
from tests.support.verdict.series import RING_FEATURES, TRAIL_FEATURES, make_single_source, make_steady_series

SMEAR = {"displaced_fraction": 0.35, "displaced_distance_arcsec": 30.0}
SCENERY = {"extended_fraction": 0.5}


def test_a_long_source_alone_is_no_star_field():
    verdict = judge_last([make_single_source(0, ellipticity=0.7)])
    assert (verdict.judgement, reported(verdict), verdict.advice) == ("cannot_tell", ["no_star_field"], "")
    assert "does not look like a star field" in verdict.reason


def test_a_round_source_alone_is_a_star():
    assert judge_last([make_single_source(0, ellipticity=0.05)]).judgement == "good"


@pytest.mark.parametrize(
    ("sources", "cause"),
    [
        (SCENERY | {"n_stars": 8}, "no_star_field"),
        (SCENERY | {"n_stars": 60}, "tracking"),
        (SCENERY | {"n_stars": 8, "is_recognised": True}, "tracking"),
        ({"n_stars": 8}, "tracking"),
    ],
    ids=["the edges of clouds", "a rich nebula", "a known nebula", "a sparse field"],
)
def test_a_smear_amid_diffuse_light_needs_many_or_known_stars(sources, cause):
    assert judge_last([make_features(0, sources=SMEAR | sources)]).main_cause == cause


@pytest.mark.parametrize(("shapes", "cause"), [(TRAIL_FEATURES, "tracking"), (RING_FEATURES, "focus")])
def test_trails_and_rings_are_found_in_a_first_exposure(shapes, cause):
    first = make_features(0, fwhm=None, dimming=None, sources=shapes | SCENERY | {"n_stars": 0})
    assert judge_last([first]).main_cause == cause


@pytest.mark.parametrize(("has_shown_stars", "cause"), [(False, None), (True, "tracking")])
def test_lines_are_no_trails_in_a_camera_that_has_shown_only_spectra(has_shown_stars, cause):
    spectrum = make_features(20, fwhm=None, dimming=None).model_copy(update={"is_spectrum": True, "sources": None})
    lines = make_features(21, fwhm=None, dimming=None, sources=TRAIL_FEATURES | {"n_stars": 0})
    stars = make_steady_series() if has_shown_stars else []
    assert judge_last([*stars, spectrum, lines]).main_cause == cause
