"""Without a filter's name, the sky tells a night of steady haze from a night with another filter."""

import pytest

from payloads.verdict.grades import Judgement
from tests.support.features import make_features
from tests.support.judged_series import judge_records


def make_night(night, *, dimming, sky, moon_ratio):
    groups = {"setup": {"physical_filter": ""}, "background": {"moon_ratio": moon_ratio}}
    return [make_features(5 * index, night=night, dimming=dimming, sky=sky, **groups) for index in range(4)]


@pytest.mark.parametrize(
    ("first", "second", "is_haze"),
    [
        pytest.param((4000.0, 1.0), (4400.0, 1.0), True, id="haze"),
        pytest.param((4000.0, 1.0), (800.0, 1.0), False, id="a filter"),
        pytest.param((4000.0, 1.0), (6000.0, 9.0), False, id="a filter under the moon"),
        pytest.param((6000.0, 9.0), (800.0, 1.0), False, id="a filter after a moonlit night in a city"),
        pytest.param((4000.0, None), (4400.0, None), False, id="an unknown moon"),
    ],
)
def test_a_steady_level_is_haze_if_the_sky_is_known_not_to_have_faded(first, second, is_haze):
    records = make_night(0, dimming=0.0, sky=first[0], moon_ratio=first[1])
    records += make_night(1, dimming=1.8, sky=second[0], moon_ratio=second[1])
    verdict = list(judge_records(records, with_hindsight=True))[-1]
    assert ("unnamed_filter" in [cause.kind for cause in verdict.causes]) is not is_haze
    assert not is_haze or verdict.judgement is Judgement.BAD
