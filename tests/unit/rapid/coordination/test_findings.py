"""Waits and errors become one finding for each cause, and work that merely takes its time becomes none."""

from types import SimpleNamespace

import pytest

from rapid.base.runtime import progress as progress_module
from rapid.base.runtime.guard import Guard
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.coordination.health.findings import FindingKind, WorkState, list_findings
from rapid.coordination.health.oddities import find_reason_to_step_back
from rapid.coordination.health.reports import LAST_PUBLISHER, ROLLOUT, DependencyCheck, ProcessReport
from rapid.coordination.health.waits import Waits
from rapid.coordination.health.worker_judge import judge_workers
from rapid.errors import Store
from rapid.head.services.waiting_nights import WaitingNights
from rapid.job_queue.work import Work
from rapid.stores.results import due as due_module
from tests.support.coordination.findings import NO_GATHER, STATUS

NO_WAITS = Waits()


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now_s=0.0, monotonic=lambda: clock.now_s)
    monkeypatch.setattr(progress_module, "time", clock)
    return clock


def find(*records: StageProgress) -> list[tuple[FindingKind, bool]]:
    reports = [report for record in records if (report := record.report())]
    return [(finding.kind, finding.is_lasting) for finding in list_findings(WorkState(STATUS, NO_WAITS), reports)]


def test_an_attempt_that_never_ends_is_found_without_any_error(clock):
    progress = StageProgress(Stage.ENQUEUING)
    with progress.attempt(allowed_s=600):
        clock.now_s = 650
        assert find(progress) == []
        clock.now_s = 661
        assert find(progress) == [(FindingKind.STOPPED, True)]
    assert find(progress) == []


def test_failures_count_from_the_first_until_they_end(clock):
    progress, history = StageProgress(Stage.LISTING), []
    for clock.now_s in range(0, 56, 8):
        progress.fail(ZeroDivisionError("nobody has foreseen this"))
        history.append(find(progress))
    assert history == [[], *[[(FindingKind.STOPPED, False)]] * 5, [(FindingKind.STOPPED, True)]]
    clock.now_s += 11
    assert find(progress) == []


def make_process(name: str, *, error: str = "", first_s: float = 70, last_s: float = 0, **fields) -> ProcessReport:
    checks = {
        Store.RESULTS: DependencyCheck(error=error, first_s=first_s, last_s=last_s),
        Stage.START: DependencyCheck(first_s=70, last_s=0),
    }
    return ProcessReport(process=name, role=name.partition("-")[0], host="node", checks=checks, **fields)


def list_sources(*processes: ProcessReport, waits: Waits = NO_WAITS, **state) -> dict[str, FindingKind]:
    status = STATUS.model_copy(update={"leader": "head-a"})
    state["odd_workers"] = judge_workers(Work(), (), processes, status.leader).odd_workers
    return {finding.source: finding.kind for finding in list_findings(WorkState(status, waits, processes, **state))}


def test_a_store_that_fails_everywhere_is_one_finding_and_hides_its_consequences():
    processes = [make_process(name, error="refused") for name in ("head-a", "worker-a", "gather-a")]
    assert list_sources(*processes, waits=NO_GATHER) == {Store.RESULTS: FindingKind.SHARED_STORE}


def test_a_store_that_fails_in_one_process_names_it_and_hides_nothing():
    processes = make_process("head-a"), make_process("worker-a"), make_process("worker-b", error="refused")
    assert list_sources(*processes, waits=NO_GATHER) == {
        "gather": FindingKind.NO_GATHER,
        "worker-b": FindingKind.ODD_PROCESS,
    }


@pytest.mark.parametrize(
    ("failing", "working"),
    [({"first_s": 8}, {"last_s": 9}), ({"first_s": 300, "last_s": 4}, {"first_s": 2})],
    ids=["begins", "ends"],
)
def test_a_process_is_not_named_because_it_notices_a_common_outage_at_another_time(failing, working):
    assert not list_sources(make_process("worker-a", error="refused", **failing), make_process("worker-b", **working))


@pytest.mark.parametrize(
    ("versions", "cameras", "named", "steps_back"),
    [
        ("1111", "aaab", {"worker-3"}, True),
        ("1112", "aaab", set(), False),
        ("1111", "aabb", {"worker-2", "worker-3"}, False),
        ("1111", "abbb", {"head-a"}, False),
    ],
    ids=["one worker", "rolling upgrade", "most workers", "the head"],
)
def test_who_has_other_definitions_is_named_and_steps_back_only_from_a_majority(versions, cameras, named, steps_back):
    names = ("head-a", "worker-1", "worker-2", "worker-3")
    processes = [
        make_process(name, definitions={"version": version, "camera": camera})
        for name, version, camera in zip(names, versions, cameras, strict=True)
    ]
    assert list_sources(*processes).keys() == named
    assert bool(find_reason_to_step_back(processes[-1], processes[:-1], "head-a")) == steps_back
    assert not list_sources(*processes, ProcessReport(process="rollout worker", role=ROLLOUT))


def test_a_publisher_is_missed_only_if_there_was_one():
    mark = ProcessReport(process=LAST_PUBLISHER, role=LAST_PUBLISHER, age_s=61)
    assert list_sources(mark) == {"publisher": FindingKind.SERVICE}
    assert not list_sources(mark, has_publisher=True)
    assert not list_sources()


def test_nights_are_stuck_if_their_queue_stands_still_and_not_if_it_is_long():
    keys = [due_module.NightKey("LATISS", "prompt", 20261101 + n) for n in range(4)]
    stages = [due_module.SettlingStage(key, is_hindsight=True) for key in keys]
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
