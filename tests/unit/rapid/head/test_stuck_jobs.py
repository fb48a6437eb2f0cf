"""Work that neither finishes nor fails is counted with its reason."""

from datetime import UTC, datetime, timedelta

from rapid.board.dispatch.models import Event, EventKind
from rapid.head.alerts.stuck_jobs import MAX_SILENCE, StuckJobs

START = datetime(2026, 11, 20, tzinfo=UTC)


def add(jobs, kind, at_s, detector=0, **data):
    now = START + timedelta(seconds=at_s)
    jobs.add_event(Event(kind=kind, at_ms=0, batch_id="prompt.1.build_dark", detector=detector, data=data), now)
    reading = jobs.measure(now)
    return reading.value, reading.detail


def test_a_job_is_stuck_from_a_lasting_outage_until_its_own_end():
    jobs = StuckJobs()
    readings = [add(jobs, EventKind.JOB_RETURNED, at_s, retry="wait", message="full") for at_s in (0, 60, 120)]
    assert readings == [(0, ""), (0, ""), (1, "full")]
    assert add(jobs, EventKind.JOB_FINISHED, 130, detector=1) == (1, "full")
    assert add(jobs, EventKind.JOB_FINISHED, 140) == (0, "")


def test_preempted_and_cancelled_jobs_are_not_stuck():
    jobs = StuckJobs()
    for at_s in 0, 120:
        add(jobs, EventKind.JOB_RETURNED, at_s, code="released")
        n_stuck, _ = add(jobs, EventKind.JOB_RETURNED, at_s, detector=1, retry="wait")
    assert n_stuck == 1
    assert jobs.measure(START + 2 * MAX_SILENCE).value == 0


def test_refused_raws_count_until_one_fits_again():
    jobs = StuckJobs()
    jobs.add_refused_raw("other amplifiers")
    assert jobs.measure(START).detail == "other amplifiers"
    jobs.add_accepted_raw()
    assert jobs.measure(START).value == 0
