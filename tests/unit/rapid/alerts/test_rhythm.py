"""When the next image is overdue."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.alerts.rhythm import AnnouncedVisit, ExposureTiming, find_overdue_time

START = datetime(2025, 11, 21, 3, tzinfo=UTC)
SURVEY = [{}] * 12


def find_wait_s(exposures, visits=()):
    """Return the time from the last exposure until the next is overdue. A visit's times count from that exposure."""
    timings, now = [], START
    for index, changes in enumerate(exposures):
        fields = {"is_sky": True, "duration_s": 30, "physical_filter": "r", "pointing_deg": (0, 0)} | changes
        now += timedelta(seconds=fields.pop("pause_s", 8) + fields["duration_s"])
        timings.append(ExposureTiming(now, group_id=str(index), **fields))
    announced = [
        AnnouncedVisit(group, now + timedelta(seconds=announced_s), None, duration_s)
        for group, announced_s, duration_s in visits
    ]
    return (find_overdue_time(timings, arrived_at=now, visits=announced) - now).total_seconds()


@pytest.mark.parametrize(
    ("exposures", "wait_s"),
    [
        pytest.param(SURVEY, 330, id="a first filter change is allowed for"),
        pytest.param([{"duration_s": 600}] * 5, 900, id="long exposures"),
        pytest.param([{"duration_s": 600}, *SURVEY * 10], 900, id="a long exposure may come again"),
        pytest.param([{"duration_s": 600}, *SURVEY * 25], 330, id="but not after hours"),
        pytest.param([{"duration_s": 600, "is_sky": False}, *SURVEY], 330, id="a long dark"),
        pytest.param([{}, {"pause_s": 400, "physical_filter": "i"}, *SURVEY], 470, id="a slow filter change"),
        pytest.param([{}, {"pause_s": 1900, "physical_filter": "i"}, *SURVEY], 330, id="an interruption"),
        pytest.param([{}, {"pause_s": 400, "pointing_deg": (40, 0)}, *SURVEY], 330, id="one slow slew"),
        pytest.param([{}, {"pause_s": 400, "pointing_deg": (40, 0)}, {"pause_s": 400}, *SURVEY], 470, id="two"),
        pytest.param([{"pause_s": 400}] * 3 + SURVEY, 330, id="faults teach nothing"),
        pytest.param([{"pause_s": 900}] * 4, 1830, id="a time lapse"),
    ],
)
def test_the_wait_follows_the_rhythm_of_the_night(exposures, wait_s):
    assert find_wait_s(exposures) == pytest.approx(wait_s)


@pytest.mark.parametrize(
    ("visits", "wait_s"),
    [
        pytest.param([("next", -20, 900)], 1020, id="a long visit"),
        pytest.param([("skipped", -90, 30), ("11", -60, 30), ("next", -20, 900)], 1020, id="after a skipped one"),
        pytest.param([("11", -960, 900)], 330, id="one that has arrived"),
        pytest.param([(f"v{n}", 40 * n, 30) for n in range(20)], 330, id="only the camera has stopped"),
        pytest.param([("next", 400, 900)], 330, id="announced when the image was overdue"),
    ],
)
def test_an_announced_visit_is_waited_for(visits, wait_s):
    assert find_wait_s(SURVEY, visits) == wait_s
