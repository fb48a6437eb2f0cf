"""A system that cannot keep up sheds load, reports it, and processes the skipped detectors when it has time."""

import contextlib
from collections.abc import Iterator

from rapid.coordination.control.store import ControlStore
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.models import DetectorState
from rapid.system.camera import load_and_register_camera
from tests.support.night import make_plan, take_all
from tests.support.system.small_installation import start_roles
from tests.support.waiting import wait_until

SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]


@contextlib.contextmanager
def open_control(roles) -> Iterator[ControlStore]:
    with JobQueue(roles.valkey.url, "SmallCam9") as job_queue:
        yield ControlStore(job_queue.connection, load_and_register_camera("SmallCam9"), default_pipeline_registry())


def test_an_exposure_that_would_be_late_is_shed_and_its_gaps_are_filled_later(roles):
    start_roles(roles)
    (first,) = take_all(make_plan(SCIENCE), roles.raws)
    roles.wait_for_summary(first)
    with open_control(roles) as control:
        # No exposure can be finished in a millisecond, so each one is shed.
        control.change({"shedding": {"cadence_s": 0.001, "ladder": ["ccd_checkerboard"]}}, by="test", door="cli")
    (second,) = take_all(make_plan(SCIENCE, first_seq_num=2), roles.raws)
    roles.wait_for(lambda event: event.kind is EventKind.SUMMARY_READY and event.exposure_id == second)
    versions = roles.results.summary_versions("SmallCam9", second)
    summary = min(versions, key=lambda version: version.version)
    assert summary.control["shed_level"] == 1
    assert summary.control["shed_to"] == "ccd_checkerboard"
    assert summary.control["predicted_s"] > summary.control["cadence_s"] == 0.001
    roles.wait_for_summary(second, n_finished=9)
    newest = max(roles.results.summary_versions("SmallCam9", second), key=lambda version: version.version)
    assert {status.state for status in newest.detectors.values()} == {DetectorState.FINISHED}
    assert roles.results.summary_versions("SmallCam9", first)[0].control["shed_level"] == 0


def count_jobs(roles) -> tuple[int, int]:
    """Return the numbers of current and backlog jobs in the science queue."""
    queues = [queue for queue in roles.job_queue.status().queues if queue.pool == "science"]
    return sum(queue.current for queue in queues), sum(queue.backlog for queue in queues)


def test_in_mode_waiting_the_backlog_stays_and_the_gaps_are_named(roles):
    # The timeouts are long and the worker starts last, so that no summary is made before all raws have arrived.
    for role in ("head", "gather"):
        roles.start(role, role)
    with open_control(roles) as control:
        control.change({"pattern": "ccd_checkerboard", "worker_mode": "waiting"}, by="test", door="cli")
    (exposure,) = take_all(make_plan(SCIENCE), roles.raws)
    wait_until(lambda: sum(count_jobs(roles)) == 9, "a job for each raw")
    roles.start("worker", "worker")
    roles.wait_for(lambda event: event.kind is EventKind.SUMMARY_READY and event.exposure_id == exposure)
    (summary,) = roles.results.summary_versions("SmallCam9", exposure)
    skipped = {n for n, status in summary.detectors.items() if status.state is DetectorState.SUPERSEDED}
    assert summary.n_finished == 9 - len(skipped)
    assert 0 < len(skipped) < 9
    assert {summary.detectors[n].reason for n in skipped} == {"not in pattern ccd_checkerboard"}
    assert count_jobs(roles) == (0, len(skipped))
