"""A dome that blocks the whole beam is a fault amid observing, and a test otherwise."""

import pytest

from payloads.verdict.features.groups.telescope import TelescopeState
from tests.support.features import judge_last, make_features

OPEN = [make_features(index) for index in range(3)]


def make_blocked(index, **setup):
    blank = make_features(
        index,
        fwhm=None,
        dimming=None,
        sky=1.0,
        sources={"n_sources": 0, "n_stars": 0},
        setup={"is_said_closed": True} | setup,
    )
    return blank.model_copy(update={"telescope": TelescopeState(vignetting="full", is_vignetted_throughout=True)})


@pytest.mark.parametrize("n_blocked", [1, 12])
def test_a_dome_that_stops_following_is_bad_for_as_long_as_the_series_goes_on(n_blocked):
    verdict = judge_last(OPEN + [make_blocked(3 + index) for index in range(n_blocked)])
    assert verdict.judgement == "bad"
    assert "the dome blocks the whole beam" in verdict.reason


@pytest.mark.parametrize(
    "records",
    [
        pytest.param([make_blocked(0), make_blocked(1)], id="before opening"),
        pytest.param([*OPEN, make_blocked(30), make_blocked(31)], id="after a pause"),
        pytest.param([*OPEN, make_blocked(3, purpose="engineering", program="BLOCK-T250")], id="in a test block"),
    ],
)
def test_a_test_in_the_closed_dome_is_not_graded(records):
    verdict = judge_last(records)
    assert verdict.judgement == "cannot_tell"
    assert "a test in a closed dome" in verdict.reason
