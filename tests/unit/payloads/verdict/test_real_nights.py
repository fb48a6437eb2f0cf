"""Three real nights, judged again from their stored features. The expected periods are model-labelled."""

from functools import cache

import pytest

from payloads.verdict.features.models import Features
from payloads.verdict.formatting import axis_ratio
from tests.support.features import reported
from tests.support.judged_series import judge_records
from tests.support.paths import ROOT

NIGHTS = ROOT / "tests" / "data" / "real_nights"


@cache
def judge_night(name):
    records = [
        Features.model_validate_json(line) for line in (NIGHTS / f"{name}.jsonl").read_text("utf-8").splitlines()
    ]
    return list(zip(records, judge_records(records), strict=True))


def select_verdicts_between(name, first, last):
    """Return the verdicts between two times, given as day of the month, hour and minute in UTC."""
    verdicts = [
        verdict for features, verdict in judge_night(name) if first <= f"{features.setup.begin:%d %H:%M}" <= last
    ]
    assert verdicts
    return verdicts


@pytest.mark.slow("judges a whole night")
def test_an_unguided_photometric_night_has_only_trailed_exposures():
    night = judge_night("hatp32")
    assert {kind for _, verdict in night for kind in reported(verdict)} == {"motion"}
    ratios = [(axis_ratio(features.psf.ellipticity.value), verdict) for features, verdict in night]
    assert all(verdict.is_plain for ratio, verdict in ratios[1:] if ratio < 1.3)
    assert all(verdict.judgement.is_miss for ratio, verdict in ratios if ratio > 1.5)


@pytest.mark.parametrize(
    ("night", "first", "last", "grades", "kinds"),
    [
        pytest.param("xo1", "02 04:23", "02 04:32", {"usable", "bad"}, ["motion"], id="trailing"),
        pytest.param("xo1", "02 04:43", "02 04:54", {"good"}, [], id="clear"),
        pytest.param("xo1", "02 04:55", "02 04:55", {"good"}, ["streaks"], id="a satellite"),
        pytest.param("xo1", "02 04:56", "02 04:56", {"bad"}, ["clouds", "header_conflict"], id="AIRMASS sticks"),
        pytest.param("xo1", "02 04:57", "02 05:04", {"bad"}, ["clouds"], id="cloud behind a wrong AIRMASS"),
        pytest.param("xo1", "02 05:34", "02 05:47", {"good", "usable"}, ["clouds"], id="thin cloud"),
        pytest.param("xo1", "02 06:02", "02 06:08", {"bad"}, ["clouds"], id="thick cloud"),
        pytest.param("nickel", "23 00:46", "23 00:48", {"cannot_tell"}, ["looks_like_flat"], id="flats typed OBJECT"),
        pytest.param("nickel", "23 03:18", "23 03:29", {"good"}, [], id="poor seeing that is usual here"),
        pytest.param("nickel", "24 03:13", "24 03:16", {"bad"}, ["light_missing"], id="fainter than the night before"),
        pytest.param("nickel", "24 03:17", "24 03:19", {"good"}, [], id="the light is back"),
        pytest.param("nickel", "24 05:43", "24 06:16", {"good"}, [], id="a cluster and a sparse field"),
    ],
)
def test_a_period_of_a_night(night, first, last, grades, kinds):
    for verdict in select_verdicts_between(night, first, last):
        assert verdict.judgement in grades, verdict.text
        assert reported(verdict) == kinds, verdict.text
        assert kinds or not verdict.advice
