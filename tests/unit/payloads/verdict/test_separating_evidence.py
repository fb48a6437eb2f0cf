"""A cause is named only where the other exposures separate it from those with the same symptom."""

import pytest

from tests.support.features import judge_last, make_features
from tests.support.verdict.separating_evidence import SERIES

CLEAR = [make_features(index) for index in range(6)]


@pytest.mark.parametrize("expected", SERIES)
def test_the_leading_cause(expected):
    verdict = judge_last(CLEAR + SERIES[expected])
    assert f"{verdict.causes[0].kind}.{verdict.causes[0].variant}" == expected
    assert verdict.judgement.is_miss


@pytest.mark.parametrize(
    ("may_be_hits", "dimming", "grade"), [(True, None, "cannot_tell"), (True, 0.0, "good"), (False, None, "good")]
)
def test_possible_hits_far_sharper_than_the_cameras_stars_must_be_recognised(may_be_hits, dimming, grade):
    sources = {} if dimming is None else {"is_recognised": True}
    last = make_features(6, fwhm=0.85, dimming=dimming, psf={"may_be_hits": may_be_hits}, sources=sources)
    assert judge_last([*CLEAR, last]).judgement == grade
