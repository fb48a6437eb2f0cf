"""The verdict on exposures with known faults. `bench/bench_verdict.py` draws hundreds."""

import pytest

from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import Judgement
from tests.support.assessed_verdicts import assess
from tests.support.faulty_exposures import draw_faulty_exposure
from tests.support.small_field import SmallField

SEEDS = {
    100006: CauseKind.FOCUS,
    100019: None,
    100000: CauseKind.WIND_SHAKE,
    100001: CauseKind.COVER_CLOSED,
    100021: CauseKind.UNSTABLE_BIAS,
    200018: CauseKind.FOCUS,
}
"""Drawn by chance, one of each sort: the cause that was injected, or none that matters. The last one is also smeared."""


@pytest.fixture(scope="module")
def field(tmp_path_factory):
    return SmallField(tmp_path_factory.mktemp("field"))


@pytest.mark.parametrize("seed", SEEDS)
def test_the_verdict_is_right_and_names_the_cause(field, seed):
    case = draw_faulty_exposure(seed)
    assessed = assess(case, field.measure(case.exposure))
    assert assessed.is_right, assessed.verdict.text
    assert assessed.main is SEEDS[seed], assessed.verdict.text
    assert assessed.judgement is Judgement.GOOD or assessed.main in assessed.accepted
    assert (assessed.focus_error_um or 0.0) < 15.0
