"""Faults that need no baseline are reported in a telescope's first exposure, and ordinary properties are not."""

import pytest

from tests.support.features import judge_last, make_features

BLANK = {"n_sources": 1, "n_stars": 0, "is_blank": True}


def summarise(*records):
    verdict = judge_last(records)
    return verdict.judgement.value, [f"{cause.kind}.{cause.variant}" for cause in verdict.causes_to_correct]


def make_starless(sources=BLANK, **groups):
    return make_features(0, fwhm=None, dimming=None, sources=sources, **groups)


def test_a_long_blank_exposure_is_bad():
    assert summarise(make_starless()) == ("bad", ["no_stars.blank"])


@pytest.mark.parametrize(("image_type", "grade"), [("unknown", "cannot_tell"), ("focus", "good")])
def test_a_possible_dark_or_a_focus_exposure_may_be_blank(image_type, grade):
    assert summarise(make_starless(setup={"image_type": image_type})) == (grade, [])


def test_a_bright_image_looks_like_a_flat_only_if_it_has_few_sources():
    assert summarise(make_starless(sky=20_000.0)) == ("cannot_tell", ["looks_like_flat.flat"])
    assert summarise(make_starless({"n_sources": 200, "n_stars": 0}, sky=20_000.0)) == ("cannot_tell", [])


@pytest.mark.parametrize(
    ("fraction", "distance_arcsec", "fwhm", "expected"),
    [
        (0.5, 30.0, 2.5, ("bad", ["tracking.smeared"])),
        (0.15, 30.0, 2.5, ("usable", ["tracking.tails"])),
        (0.15, 6.0, None, ("bad", ["tracking.smeared"])),
        (0.25, 5.0, 2.5, ("good", [])),
    ],
    ids=["tails", "faint tails", "no star is left", "the ellipticity describes it"],
)
def test_displaced_light_is_a_motion_of_the_telescope(fraction, distance_arcsec, fwhm, expected):
    sources = {"displaced_fraction": fraction, "displaced_distance_arcsec": distance_arcsec}
    assert summarise(make_features(0, fwhm=fwhm, sources=sources)) == expected


def test_smeared_stars_have_the_more_specific_cause_if_there_is_one():
    smeared = {"displaced_fraction": 0.45, "displaced_distance_arcsec": 20.0}
    doubled = smeared | {"double_fraction": 0.9, "double_distance_arcsec": 20.0}
    assert summarise(make_features(0, sources=doubled)) == ("bad", ["double_stars.jump"])
    following = make_features(0, sources=smeared, setup={"is_moving_target": True})
    assert summarise(following) == ("good", ["moving_target.trails"])


@pytest.mark.parametrize(
    ("shape", "expected"),
    [
        ({"fwhm": 5.0, "kurtosis": 1.85}, ("usable", ["focus.flat"])),
        ({"fwhm": 5.0, "kurtosis": 2.0}, ("good", [])),
        ({"fwhm": 2.0, "kurtosis": 1.85}, ("good", [])),
    ],
    ids=["flat tops", "a Gaussian", "a few pixels wide"],
)
def test_flat_tops_suggest_defocus(shape, expected):
    assert summarise(make_features(0, **shape)) == expected


def test_flat_tops_are_usual_only_if_the_stars_are_no_wider_than_without_them():
    flat = [make_features(6 + index, fwhm=5.0, kurtosis=1.85) for index in range(6)]
    assert summarise(*flat) == ("usable", ["focus.steady"])
    assert summarise(
        *(make_features(index, fwhm=4.8, kurtosis=1.95 - 0.1 * (index % 2)) for index in range(6)), *flat
    ) == ("good", [])


def test_a_very_wide_second_exposure_does_not_excuse_a_wider_third():
    records = [make_features(index, fwhm=fwhm) for index, fwhm in enumerate((2.0, 4.2, 5.0))]
    assert summarise(*records)[0] == "bad"
