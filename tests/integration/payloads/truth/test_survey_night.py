"""A few exposures of Rubin's survey with the telescope as built. `bench/bench_survey.py` judges whole nights."""

import pytest

from payloads.verdict.causes import CauseKind
from payloads.verdict.verdict import Judgement
from tests.support.small_field import SmallField
from tests.support.survey_nights import FAULTS, judge_next, plan_survey
from tests.support.verdict_series import Series

N_FAULT_FREE = 5


@pytest.mark.slow("measures six exposures of 25 CCDs")
@pytest.mark.timeout(900)
def test_ordinary_exposures_advise_nothing_and_a_defocus_is_named(tmp_path):
    field = SmallField(tmp_path)
    series = Series(field.camera, tmp_path / "results.sqlite")
    *ordinary, defocused = (
        judge_next(series, planned, field.measure(planned.exposure), has_telemetry=True)
        for planned in plan_survey([*[{}] * N_FAULT_FREE, FAULTS["defocus"]], seed=0)
    )
    assert [(verdict.judgement, verdict.advice) for verdict in ordinary] == [(Judgement.GOOD, "")] * N_FAULT_FREE
    assert defocused.main_cause == CauseKind.FOCUS
    assert defocused.advice
