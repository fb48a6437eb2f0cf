"""Waits and errors become one finding for each cause, and work that merely takes its time becomes none."""

from types import SimpleNamespace

import pytest

from rapid.base.runtime import progress as progress_module
from rapid.base.runtime.guard import Guard
from rapid.base.runtime.progress import Progress, Stage, StageReport
from rapid.board.health.findings import FindingKind, list_findings
from rapid.board.health.reports import WorkState
from rapid.errors import Store, StoreError
from rapid.head.services.waiting_work import MAX_RETRY_GAP_S, WaitingJobs, WaitingNights
from rapid.job_queue.models import Event, EventKind, JobQueueStatus, QueueDepth, WorkerMode, WorkerState
from rapid.stores.results import due as due_module

STATUS = JobQueueStatus(
    now_ms=0,
    mode=WorkerMode.CONSUMING,
    running=1,
    delayed=0,
    gathers_due=0,
    gathers_running=0,
    dead_letters=0,
    leader="a",
)


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now_s=0.0, monotonic=lambda: clock.now_s)
    monkeypatch.setattr(progress_module, "time", clock)
    return clock


def find(*records: Progress) -> list[tuple[FindingKind, bool]]:
    reports = [report for record in records if (report := record.report())]
    return [(finding.kind, finding.is_lasting) for finding in list_findings(WorkState(STATUS, reports, 0))]


def test_an_attempt_that_never_ends_is_found_without_any_error(clock):
    progress = Progress(Stage.ENQUEUING)
    with progress.attempt(allowed_s=600):
        clock.now_s = 650
        assert find(progress) == []
        clock.now_s = 661
        assert find(progress) == [(FindingKind.STOPPED, True)]
    assert find(progress) == []


def test_failures_count_from_the_first_until_they_end(clock):
    progress, history = Progress(Stage.LISTING), []
    for clock.now_s in range(0, 56, 8):
        progress.fail(ZeroDivisionError("nobody has foreseen this"))
        history.append(find(progress))
    assert history == [[], *[[(FindingKind.STOPPED, False)]] * 5, [(FindingKind.STOPPED, True)]]
    clock.now_s += 11
    assert find(progress) == []


def test_one_cause_is_one_finding_and_a_shared_store_hides_its_consequences():
    reports = [StageReport(stage, 70, Store.RAWS, "access refused") for stage in (Stage.JOBS, Stage.LISTING)]
    (finding,) = list_findings(WorkState(STATUS, reports, 0))
    assert finding.cause == "New raws cannot be found (raws: access refused)."

    reports.append(StageReport(Stage.BACKGROUND, 70, Store.RESULTS, "it is read-only"))
    (finding,) = list_findings(WorkState(STATUS.model_copy(update={"leader": ""}), reports, 3))
    assert finding.kind is FindingKind.SHARED_STORE


def test_a_job_is_stuck_from_a_lasting_outage_until_its_own_end(clock):
    jobs = WaitingJobs()

    def add(kind, at_s, detector=0, **data):
        clock.now_s = at_s
        jobs.add_event(Event(kind=kind, at_ms=0, batch_id="prompt.1.build_dark", detector=detector, data=data))
        return find(jobs.retries)

    error = StoreError("full", store=Store.PRODUCTS).to_dict() | {"retry": "wait"}
    stuck = [(FindingKind.STUCK_JOBS, True)]
    assert [add(EventKind.JOB_RETURNED, at_s, detector=2, code="released") for at_s in (0, 100)] == [[], []]
    assert [add(EventKind.JOB_RETURNED, at_s, **error) for at_s in (100, 160)] == [[], stuck]
    assert add(EventKind.JOB_FINISHED, 170, detector=1) == stuck
    assert add(EventKind.JOB_FINISHED, 180) == []

    assert [add(EventKind.JOB_RETURNED, at_s, **error) for at_s in (200, 260)][-1] == stuck
    clock.now_s += MAX_RETRY_GAP_S + 1  # It was cancelled.
    assert find(jobs.retries) == []


@pytest.mark.parametrize(
    ("n_current", "worker_jobs", "starting", "is_stuck"),
    [(5, (), set(), True), (5, ("a job",), set(), False), (5, (), {"science"}, False), (0, (), set(), False)],
)
def test_a_pool_is_stuck_only_if_nobody_takes_its_newest_jobs(clock, n_current, worker_jobs, starting, is_stuck):
    queue = QueueDepth(pool="science", current=n_current, backlog=100_000, parked=0)
    worker = WorkerState(worker_id="w", state="busy", seen_ms=0, pools="science", jobs=worker_jobs)
    jobs = WaitingJobs()
    for clock.now_s in (0, 3600):
        jobs.add_status(STATUS.model_copy(update={"queues": (queue,), "workers": (worker,)}), starting_pools=starting)
    assert find(jobs.pools) == [(FindingKind.STUCK_JOBS, True)] * is_stuck
    jobs.close()


def test_nights_are_stuck_if_their_queue_stands_still_and_not_if_it_is_long():
    keys = [due_module.NightKey("LATISS", "prompt", 20261101 + n) for n in range(4)]
    stages = [due_module.Stage(key, is_hindsight=True) for key in keys]
    due = [due_module.DueStage(stage, n, n, is_awaited=False, error=None) for n, stage in enumerate(stages)]

    nights, counts = WaitingNights(), []
    for n, left in enumerate([[], [], due, due[1:], due[2:], due[2:], due[2:], due[3:]]):
        nights.add_marks(left, now_s=600.0 * n)
        counts.append(report.n_items if (report := nights.progress.report()) else 0)
    assert counts == [0, 0, 0, 0, 0, 0, 2, 0]


def test_one_failure_of_a_plugin_lasts_until_its_next_success_however_long_the_exposures_are(clock):
    progress = Guard("gather step slow").progress
    progress.fail("it has not returned")
    clock.now_s += 61
    assert find(progress) == [(FindingKind.SERVICE, True)]

    progress.succeed()
    assert find(progress) == []
