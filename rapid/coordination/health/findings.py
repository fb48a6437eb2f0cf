"""Decide what is wrong with the work. The status, the display, the alerts and Prometheus all show these findings.

One question decides for each stage: does work wait, and has none succeeded for a minute? Errors only explain the answer.
Pure: `rapid.coordination.health.reader` reads the state.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from rapid.base.runtime.progress import Stage, StageReport
from rapid.coordination.health.oddities import (
    CLOCK_SOURCE,
    DEFINITIONS,
    list_failures,
    list_oddities,
    list_working,
    measure_overlap_s,
)
from rapid.coordination.health.reports import LAST_PUBLISHER, RECEIVER_PREFIX, ProcessReport
from rapid.coordination.health.waits import PoolWait, SummaryWait, Waits
from rapid.coordination.publishing.status import PublishStatus
from rapid.errors import Store
from rapid.job_queue.models import JobQueueStatus
from rapid.job_queue.work import OddWorker

MIN_FAILING_S = 5.0
"""Time for which work must have waited after an error to be shown. A single failure is retried unnoticed."""
MIN_STALL_S = 60.0
"""Time for which work must have waited to be shown without any error."""
MIN_UNCLAIMED_S = 10.0
"""Time for which no gather must have claimed a due summary to count as absent."""
MAX_UNDECIDED_S = 25.0
"""Time that the other processes have for checking a store that one has reported."""


class FindingKind(StrEnum):
    """The kinds of findings, causes before their consequences."""

    SHARED_STORE = "shared_store"
    """Redis or the results store fails, which the stored alerts need too."""
    NO_HEAD = "no_head"
    STOPPED = "stopped"
    NO_GATHER = "no_gather"
    STUCK_JOBS = "stuck_jobs"
    STUCK_NIGHTS = "stuck_nights"
    SERVICE = "service"
    """A destination, a receiver, a plugin, a file of the site or the alerting fails, or a stored row is damaged."""
    ODD_PROCESS = "odd_process"
    """One process fails where others succeed, or has other definitions."""
    IDLE_STORE = "idle_store"
    """Another store fails in all processes, but no work has waited for it yet. This raises no alert."""

    @property
    def stops_verdicts(self) -> bool:
        """Whether exposures get no verdict."""
        return self not in {FindingKind.STUCK_NIGHTS, FindingKind.SERVICE, FindingKind.ODD_PROCESS}


LASTING_S = {
    FindingKind.STUCK_JOBS: 60.0,
    FindingKind.STUCK_NIGHTS: 0.0,
    FindingKind.SERVICE: 60.0,
    FindingKind.ODD_PROCESS: 30.0,
}
DEFAULT_LASTING_S = 45.0
"""The waits from which findings raise an alert. A restart or a failover takes less, and all are told in two minutes."""


@dataclass(frozen=True)
class _StageSpec:
    kind: FindingKind
    effect: str
    action: str = ""


STAGES: dict[str, _StageSpec] = {
    Stage.START: _StageSpec(FindingKind.STOPPED, "A role cannot start"),
    Stage.LEADING: _StageSpec(FindingKind.NO_HEAD, "The head does not work, so new raws are not found"),
    Stage.LISTING: _StageSpec(FindingKind.STOPPED, "New raws cannot be found"),
    Stage.ENQUEUING: _StageSpec(FindingKind.STOPPED, "New raws cannot be enqueued"),
    Stage.ADMISSION: _StageSpec(FindingKind.STUCK_JOBS, "New raws get no jobs", "Remove that cause, and restart."),
    Stage.JOBS: _StageSpec(
        FindingKind.STUCK_JOBS,
        "Jobs cannot finish",
        "Remove that cause. Jobs that are waiting then go on by themselves; `rapid jobs discard` ends one. "
        "`rapid jobs failed` lists those that were given up.",
    ),
    Stage.SUMMARIES: _StageSpec(FindingKind.STOPPED, "Summaries cannot be made"),
    Stage.SETTLING: _StageSpec(
        FindingKind.STUCK_NIGHTS,
        "Grades cannot be renewed",
        "Live verdicts go on. Call support before you use the reports or keepers of these nights.",
    ),
    Stage.ALERTS: _StageSpec(FindingKind.SERVICE, "Alerts cannot be raised"),
    Stage.DELIVERY: _StageSpec(
        FindingKind.SERVICE,
        "Results do not reach {source}",
        "Check that service. What it lacks is sent when it is back.",
    ),
    Stage.PLUGINS: _StageSpec(
        FindingKind.SERVICE, "The {source} does not work", "Check what it needs, or correct or uninstall its package."
    ),
    Stage.FILES: _StageSpec(
        FindingKind.SERVICE,
        "The {source} has a mistake",
        "Correct the file. Its last valid content applies until then.",
    ),
    Stage.RECORDS: _StageSpec(
        FindingKind.SERVICE,
        "A stored result is damaged",
        "Check the disk of the database, and restore the row from a backup.",
    ),
}
SHARED_STORE_EFFECTS: dict[str, str] = {
    Store.REDIS: "Redis fails, so no image is processed",
    Store.RESULTS: "The results store fails, so no image gets a verdict",
}
STORE_ACTIONS: dict[str, str] = {
    Store.REDIS: "Check that Redis runs and accepts the password, and that its memory and its disk have room.",
    Store.RESULTS: "Check that the database runs and accepts the password and writes, and that its disk has room.",
    Store.RAWS: "Check the folder or bucket of the raws, and the key or the permission to read it.",
    Store.PRODUCTS: "Check the folder or bucket of the products, its room, and the key or the permission to write it.",
    Store.CALIBS: "Check the folder of the calibs.",
}
ABSENT_ROLES = {
    "head": ("No head is running, so new raws are not found.", "Start one with `rapid up` or `rapid head`."),
    "worker": ("No worker is running: nothing will be processed.", "Start workers, or call support."),
    "gather": (
        "No gather is responding, so images get no final verdict.",
        "Restart `rapid up`, or start one with `rapid gather`.",
    ),
    "publisher": (
        "No publisher is running, so neither results nor alerts are sent.",
        "Restart `rapid up`, or start one with `rapid publish`.",
    ),
}
"""What the absence of a role means, and what to do."""

STAGES_OF_ROLES = {"worker": Stage.JOBS, "gather": Stage.SUMMARIES}
"""The stages whose outcome the job queue knows, by the role whose errors explain them."""
REPORTED_STAGES = STAGES.keys() - {*STAGES_OF_ROLES.values(), Stage.START}


@dataclass(frozen=True)
class WorkState:
    """What Redis has about the work of all processes. ``server_ms`` is its time."""

    status: JobQueueStatus
    waits: Waits
    processes: Sequence[ProcessReport] = ()
    publishing: PublishStatus | None = None
    has_publisher: bool = False
    odd_workers: Sequence[OddWorker] = ()
    server_ms: float = 0.0


@dataclass(frozen=True)
class HealthFinding:
    """Something that keeps work from advancing.

    Attributes
    ----------
    source
        The store, destination, plugin or process that fails; otherwise the stage.
    n_items
        Number of jobs, summaries or nights that wait.
    host
        The host of an odd process.
    """

    kind: FindingKind
    stage: str
    source: str
    cause: str
    action: str
    waited_s: float
    n_items: int = 1
    host: str = ""

    @property
    def text(self) -> str:
        """What is wrong, and what to do."""
        return f"{self.cause} {self.action}"

    @property
    def is_stored_wait(self) -> bool:
        """Whether its time comes from the job queue, and so includes any time in which nothing could run."""
        return self.stage in {*STAGES_OF_ROLES.values(), "gather"} or self.source == "publisher"

    @property
    def is_lasting(self) -> bool:
        """Whether it has lasted long enough for an alert."""
        return self.kind is not FindingKind.IDLE_STORE and self.waited_s >= LASTING_S.get(self.kind, DEFAULT_LASTING_S)


def list_findings(
    state: WorkState | None, own_reports: Sequence[StageReport] = (), *, without_head_s: float = 0.0
) -> list[HealthFinding]:
    """Return one finding for each source that fails, the most basic first.

    Parameters
    ----------
    state
        None if Redis cannot be read.
    own_reports
        Those of the calling process, which may not have reached Redis.
    without_head_s
        Time for which the caller has seen no leader.
    """
    if state is None:
        return _keep_first_of_sources(_explain(report) for report in own_reports if is_fault(report))

    outages = [_explain(report) for report in own_reports if report.source == Store.REDIS and is_fault(report)]
    outages += _find_common_outages(state.processes)
    if shared := [finding for finding in outages if finding.kind is FindingKind.SHARED_STORE]:
        return _keep_first_of_sources(shared)  # All else waits for it.

    waits = [*_list_reported_waits(state, own_reports), *_list_stored_waits(state)]
    findings = [*outages, *(_explain(report) for report in waits if is_fault(report))]
    if not state.status.leader and not any(report.stage == Stage.LEADING and is_fault(report) for report in waits):
        findings.append(_describe_absence(FindingKind.NO_HEAD, Stage.LISTING, "head", without_head_s))
    findings = [_blame_absent_role(finding, state) for finding in findings]
    return _keep_first_of_sources([*findings, *_name_odd_processes(state, findings)])


def describe_due_night(day_obs: int, reason: str) -> str:
    """Return the error of the stage of settling for a night."""
    return f"{day_obs}: {reason.splitlines()[0]}"


def is_fault(report: StageReport) -> bool:
    """Return whether work has waited so long that it is not merely taking its time."""
    return report.waited_s >= (MIN_FAILING_S if report.error else MIN_STALL_S)


def _find_common_outages(processes: Sequence[ProcessReport]) -> Iterator[HealthFinding]:
    """Yield the stores that no process can use."""
    for report, name, check in list_failures(processes):
        waited_s = check.first_s + report.age_s
        if name not in set(Store) or waited_s < MIN_FAILING_S:
            continue

        working = list_working(name, processes)
        is_contradicted = any(measure_overlap_s(name, report, peer) > 0 for peer in working)
        has_ended = any(peer.checks[name].last_s + peer.age_s < check.last_s + report.age_s for peer in working)
        if not (is_contradicted or has_ended or (working and waited_s < MAX_UNDECIDED_S)):
            yield _explain(StageReport(Stage.BACKGROUND, waited_s, name, check.error))


def _list_reported_waits(state: WorkState, own_reports: Sequence[StageReport]) -> Iterator[StageReport]:
    """Yield the work of which no store knows, such as the raws that the leading head has yet to find."""
    yield from (report for report in own_reports if report.stage in REPORTED_STAGES)

    for process in state.processes:
        if process.role == "head" and state.status.leader not in {"", process.process}:
            continue
        yield from (
            replace(report, process=process.title) for report in process.stages if report.stage in REPORTED_STAGES
        )
        for _, name, check in list_failures([process] if process.role == "head" else []):
            if name in {Store.RAWS, Store.RESULTS} and check.first_s >= MAX_UNDECIDED_S:  # A standby would lead by now.
                yield StageReport(Stage.LISTING, check.first_s, name, _locate(check.error, process))


def _list_stored_waits(state: WorkState) -> Iterator[StageReport]:
    """Yield the jobs, summaries and messages that wait, each with the error that explains it best."""
    for pool in state.waits.pools:
        if pool.error or not pool.is_starting:
            yield _explain_wait(pool, "worker", state.processes, _describe_pool(pool))

    if summaries := state.waits.summaries:
        yield _explain_wait(summaries, "gather", state.processes, None)

    for destination in state.publishing.destinations if state.publishing and state.has_publisher else ():
        source = destination.title or f"destination {destination.name}"
        if destination.unserved_s >= MIN_STALL_S or source.startswith(RECEIVER_PREFIX):
            reason = destination.unserved_reason
            yield StageReport(Stage.DELIVERY, destination.unserved_s, source, reason, max(destination.n_waiting, 1))

    publishers = [report for report in state.processes if report.role in {"publish", LAST_PUBLISHER}]
    if publishers and not state.has_publisher:
        yield StageReport(Stage.DELIVERY, max(report.age_s for report in publishers), process=LAST_PUBLISHER)


def _describe_pool(pool: PoolWait) -> StageReport | None:
    """Return what the job queue knows of why a pool's jobs wait. A failure that names no store may be a bad raw's."""
    if not pool.n_workers:
        reason = f"no worker of pool {pool.pool} is ready; start one with `rapid worker --pools {pool.pool}`"
        return StageReport(Stage.JOBS, 0.0, error=reason)
    if pool.error and (pool.error.store or pool.waited_ms >= 1000 * MIN_STALL_S):
        return StageReport(Stage.JOBS, 0.0, pool.error.store, pool.error.message)
    return None


def _explain_wait(
    wait: PoolWait | SummaryWait, role: str, processes: Sequence[ProcessReport], known: StageReport | None
) -> StageReport:
    """Return a wait with its cause: a store that a process of the role cannot use, or else the last error."""
    stage, own = STAGES_OF_ROLES[role], [process for process in processes if process.role == role]
    causes = [
        StageReport(stage, 0.0, name, _locate(check.error, process) if len(own) == 1 else check.error)
        for process, name, check in list_failures(own)
        if name in set(Store) and not list_working(name, own)
    ]
    causes = [known, *causes] if known and known.source else [*causes, *filter(None, [known])]
    causes += [
        replace(error, process=process.title) for process in own for error in process.stages if error.stage == stage
    ]

    cause = causes[0] if causes else StageReport(stage, 0.0, process=f"the {role}s")
    return replace(cause, waited_s=wait.waited_ms / 1000, n_items=wait.n_items)


def _blame_absent_role(finding: HealthFinding, state: WorkState) -> HealthFinding:
    """Return a finding on summaries or messages as the absence of their role, if nobody has even tried them."""
    summaries = state.waits.summaries
    if finding.source == Stage.SUMMARIES and summaries and summaries.unclaimed_ms >= 1000 * MIN_UNCLAIMED_S:
        return _describe_absence(FindingKind.NO_GATHER, "gather", "gather", finding.waited_s, finding.n_items)
    if finding.source == Stage.DELIVERY:
        return _describe_absence(FindingKind.SERVICE, Stage.DELIVERY, "publisher", finding.waited_s)
    return finding


def _describe_absence(kind: FindingKind, stage: str, role: str, waited_s: float, n_items: int = 1) -> HealthFinding:
    return HealthFinding(kind, stage, role, *ABSENT_ROLES[role], waited_s, n_items)


def _explain(report: StageReport) -> HealthFinding:
    spec = STAGES.get(report.stage, _StageSpec(FindingKind.IDLE_STORE, "A store fails"))
    kind, effect = spec.kind, spec.effect.format(source=report.source)
    if report.source in SHARED_STORE_EFFECTS:
        kind, effect = FindingKind.SHARED_STORE, SHARED_STORE_EFFECTS[report.source]
    elif report.source.startswith(RECEIVER_PREFIX):
        effect = f"Alerts do not reach {report.source.removeprefix('alert ')}"

    action = f"Read the log of {report.process or 'the head'}, and restart it if that does not help."
    if report.error:
        action = STORE_ACTIONS.get(report.source) or spec.action or action
    reason = _name_store(report.source, report.error) or "none has succeeded or failed for a minute"
    source = report.source or report.stage
    return HealthFinding(kind, report.stage, source, f"{effect} ({reason}).", action, report.waited_s, report.n_items)


def _locate(error: str, process: ProcessReport) -> str:
    return f"{error.rstrip('.')}, in {process.title}"


def _name_store(source: str, error: str) -> str:
    is_unnamed = source in {Store.RAWS, Store.PRODUCTS, Store.CALIBS} and source not in error
    return (f"{source}: {error}" if is_unnamed else error).rstrip(".")


def _name_odd_processes(state: WorkState, findings: Sequence[HealthFinding]) -> Iterator[HealthFinding]:
    """Yield the processes that differ from the others, unless their error already explains a stoppage."""
    oddities = [
        (report.process, report.host, source, reason, waited_s)
        for report, source, reason, waited_s in list_oddities(state.processes, state.status.leader)
        if report.role != "worker"
    ]
    oddities += [
        (worker.id, worker.host, worker.source, worker.reason, (state.server_ms - worker.since_ms) / 1000)
        for worker in state.odd_workers
    ]
    for process, host, source, error, waited_s in oddities:
        reason = _name_store(source, error)
        if waited_s < MIN_FAILING_S or any(reason in one.cause and process in one.cause for one in findings):
            continue
        action = "Check that machine. Others do its work if they can, and it returns by itself once it works."
        if source == DEFINITIONS:
            action = "Give it the same files and packages, and restart it."
        elif source == CLOCK_SOURCE:
            action = "Synchronise the clocks of both machines. The system goes by that of Redis meanwhile."
        cause = f"The process {process} on {host} does not work like the others ({reason})."
        yield HealthFinding(FindingKind.ODD_PROCESS, source, process, cause, action, waited_s, host=host)


def _keep_first_of_sources(findings: Iterable[HealthFinding]) -> list[HealthFinding]:
    def rank(finding: HealthFinding) -> tuple[int, bool, float]:
        return list(FindingKind).index(finding.kind), finding.source == finding.stage, -finding.waited_s

    by_source: dict[str, HealthFinding] = {}
    for finding in sorted(findings, key=rank):
        first = by_source.setdefault(finding.source, finding)
        if finding.is_lasting and not first.is_lasting:
            by_source[finding.source] = finding
    return list(by_source.values())
