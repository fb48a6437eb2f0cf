"""Neither a first night nor a first exposure sets the standard if it was faulty."""

import pytest

from tests.support.features import judge_last, make_features
from tests.support.judged_series import judge_records


def grade(records, *, with_hindsight):
    return [verdict.judgement.value for verdict in judge_records(records, with_hindsight=with_hindsight)]


def make_nights(*fwhms, n=4):
    return [make_features(index, night=night, fwhm=fwhm) for night, fwhm in enumerate(fwhms) for index in range(n)]


@pytest.mark.parametrize("fwhms", [(5.0, 2.0), (5.0, 2.0, 2.1, 1.9)])
def test_hindsight_finds_a_blurred_first_night(fwhms):
    assert set(grade(make_nights(*fwhms), with_hindsight=False)) == {"good"}
    assert grade(make_nights(*fwhms), with_hindsight=True) == ["bad"] * 4 + ["good"] * 4 * (len(fwhms) - 1)


def test_a_long_blurred_night_does_not_outvote_a_short_sharp_one():
    records = [*make_nights(5.0, n=9), *(make_features(index, night=1, fwhm=2.0) for index in range(3))]
    assert grade(records, with_hindsight=True) == ["bad"] * 9 + ["good"] * 3


def test_worse_nights_do_not_excuse_a_blur_of_the_first():
    records = make_nights(2.0, 3.0, 3.0)
    records[3] = make_features(3, fwhm=3.0)
    assert grade(records, with_hindsight=True)[3] == "usable"


def test_sharpness_is_not_checked_without_another_exposure():
    first, second = make_nights(5.0, n=2)
    assert "sharpness" in judge_last([first]).unchecked
    assert "sharpness" not in judge_last([first, second]).unchecked


def make_series(dimmings, *, first_sky, night=0):
    tied = {"system": make_features(0).exposure_id}
    following = [make_features(n, night=night, dimming=dimming, **tied) for n, dimming in enumerate(dimmings, 1)]
    return [make_features(0, sky=first_sky, **tied), *following]


@pytest.mark.parametrize("with_hindsight", [False, True])
def test_a_first_exposure_that_was_longer_than_it_says_spoils_no_other(with_hindsight):
    records = make_series([0.75, 0.76, 0.74, 0.75, 0.75, 0.77], first_sky=1800.0)
    assert set(grade(records, with_hindsight=with_hindsight)) == {"good"}


def test_a_first_exposure_in_another_filter_is_outvoted_by_three():
    records = make_series([2.75, 2.76, 2.74, 2.75, 2.75], first_sky=2000.0)
    assert set(grade(records, with_hindsight=True)) == {"good"}
    assert set(grade(records, with_hindsight=False)[3:]) == {"good"}


@pytest.mark.parametrize(
    ("dimmings", "night"),
    [([0.75, 0.9, 0.7, 1.1, 0.8], 0), ([0.75, 0.76, 0.74, 0.75], 1)],
    ids=["changing cloud", "steady haze in another night"],
)
def test_cloud_after_a_single_clear_exposure_is_found(dimmings, night):
    assert set(grade(make_series(dimmings, first_sky=900.0, night=night), with_hindsight=True)[1:]) == {"bad"}
