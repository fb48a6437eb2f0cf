"""The quick test for a move of the focuser misses no exposure that the search of the whole night puts into a sweep."""

import math

import pytest

from payloads.focus.night import NightFocus
from payloads.verdict.focus_points import may_be_in_sweep, read_focus_points
from tests.support.features import make_features


def make_night(positions_mm, **setup):
    return [
        make_features(index, fwhm=math.hypot(2.0, 20 * (position or 0)), setup={"focus_position_mm": position, **setup})
        for index, position in enumerate(positions_mm)
    ]


def list_candidates(night):
    return [
        record.exposure_id
        for index, record in enumerate(night)
        if may_be_in_sweep(record.setup, night[:index], night[index + 1 :])
    ]


@pytest.mark.parametrize("has_hexapod", [False, True])
@pytest.mark.parametrize("n_per_position", [1, 2, 3])
def test_every_exposure_of_a_sweep_is_a_candidate(n_per_position, has_hexapod):
    sweep = [position for position in (-0.2, -0.1, 0.0, 0.1, 0.2) for _ in range(n_per_position)]
    night = make_night([*sweep, *[0.2] * 8], has_hexapod=has_hexapod)

    members = NightFocus(read_focus_points(night)).sweep_by_exposure
    assert len(members) == len(sweep)
    assert set(members) <= set(list_candidates(night))
    assert night[-1].exposure_id not in list_candidates(night)


def test_exposures_without_a_position_do_not_hide_a_move():
    night = make_night([0.0, None, None, None, 0.1])
    assert night[-1].exposure_id in list_candidates(night)


def test_a_hexapod_that_follows_the_elevation_gives_no_candidates():
    assert list_candidates(make_night([0.002 * step for step in range(20)], has_hexapod=True)) == []


def test_a_labelled_exposure_is_a_candidate_before_the_focuser_has_moved():
    assert len(list_candidates(make_night([0.0], image_type="focus"))) == 1
