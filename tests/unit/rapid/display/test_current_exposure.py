"""For how long a final verdict applies while the next exposure is being processed."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.coordination.verdicts.currency import Arrival
from rapid.coordination.verdicts.situation import CameraSituation

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)


@pytest.mark.parametrize(
    ("verdict_age_s", "arrival_age_s", "exposure_time_s", "expected"),
    [
        pytest.param(40, 5, 30, 1, id="the usual cadence"),
        pytest.param(200, 170, 30, None, id="overdue"),
        pytest.param(10, 900, 30, 1, id="a backlog that moves"),
        pytest.param(1850, 5, 1800, 1, id="a long exposure"),
        pytest.param(1850, 5, 30, None, id="after a pause"),
    ],
)
def test_a_verdict_applies_until_it_is_outdated(verdict_age_s, arrival_age_s, exposure_time_s, expected):
    waiting = Arrival(2, NOW - timedelta(seconds=arrival_age_s), exposure_time_s=exposure_time_s)
    judged = Arrival(1, None, judged_at=NOW - timedelta(seconds=verdict_age_s))
    assert CameraSituation(arrivals=(waiting, judged)).judge(NOW).exposure_id == (expected or waiting.exposure_id)
