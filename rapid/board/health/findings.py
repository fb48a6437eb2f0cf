"""Decide what is wrong with the work. The status, the display, the alerts and Prometheus all show these findings.

Pure: `rapid.board.health.reader` reads the state.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import StrEnum

from rapid.base.runtime.progress import Stage, StageReport
from rapid.board.health.reports import OVERDUE_MS, RECEIVER_PREFIX, WorkState
from rapid.errors import Store

MIN_FAILING_S = 5.0
"""Time for which attempts must have failed to be shown. A single failure is retried unnoticed."""
MIN_STALL_S = 60.0
"""Time after which an attempt that neither ends nor fails is a finding."""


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
    """A destination, a receiver, a plugin or the evaluation of alerts fails, or a stored row is damaged."""

    @property
    def stops_verdicts(self) -> bool:
        """Whether exposures get no verdict."""
        return self not in {FindingKind.STUCK_NIGHTS, FindingKind.SERVICE}


LASTING_S = {FindingKind.STUCK_JOBS: 60.0, FindingKind.STUCK_NIGHTS: 0.0, FindingKind.SERVICE: 60.0}
DEFAULT_LASTING_S = 45.0
"""The waits from which findings raise an alert. A restart or a failover takes less, and all are told in two minutes."""

KINDS: dict[str, FindingKind] = {
    Stage.JOBS: FindingKind.STUCK_JOBS,
    Stage.SETTLING: FindingKind.STUCK_NIGHTS,
    Stage.ALERTS: FindingKind.SERVICE,
    Stage.DELIVERY: FindingKind.SERVICE,
    Stage.PLUGINS: FindingKind.SERVICE,
    Stage.RECORDS: FindingKind.SERVICE,
}
EFFECTS: dict[str, str] = {
    Stage.START: "A role cannot start",
    Stage.LISTING: "New raws cannot be found",
    Stage.ENQUEUING: "New raws cannot be enqueued",
    Stage.JOBS: "Jobs cannot finish",
    Stage.SUMMARIES: "Summaries cannot be made",
    Stage.SETTLING: "Grades cannot be renewed",
    Stage.ALERTS: "Alerts cannot be raised",
    Stage.DELIVERY: "Results do not reach {source}",
    Stage.PLUGINS: "The {source} does not work",
    Stage.RECORDS: "A stored result is damaged",
    Store.REDIS: "Redis fails, so no image is processed",
    Store.RESULTS: "The results store fails, so no image gets a verdict",
}
ACTIONS: dict[str, str] = {
    Store.REDIS: "Check that Redis runs and accepts the password, and that its memory and its disk have room.",
    Store.RESULTS: "Check that the database runs and accepts the password and writes, and that its disk has room.",
    Store.RAWS: "Check the folder or bucket of the raws, and the key or the permission to read it.",
    Store.PRODUCTS: "Check the folder or bucket of the products, its room, and the key or the permission to write it.",
    Store.CALIBS: "Check the folder of the calibs.",
    Stage.JOBS: "Remove that cause. Jobs that are waiting then go on by themselves; `rapid jobs discard` ends one.",
    Stage.SETTLING: "Live verdicts go on. Call support before you use the reports or keepers of these nights.",
    Stage.DELIVERY: "Check that service. What it lacks is sent when it is back.",
    Stage.PLUGINS: "Check what it needs, or correct or uninstall its package.",
    Stage.RECORDS: "Check the disk of the database, and restore the row from a backup.",
}


@dataclass(frozen=True)
class Finding:
    """Something that keeps work from advancing.

    Attributes
    ----------
    source
        The store, destination or plugin that fails; otherwise the stage.
    n_items
        Number of jobs, summaries or nights that wait.
    """

    kind: FindingKind
    stage: str
    source: str
    cause: str
    action: str
    waited_s: float
    n_items: int = 1

    @property
    def text(self) -> str:
        """What is wrong, and what to do. It does not change with time."""
        return f"{self.cause} {self.action}"

    @property
    def is_lasting(self) -> bool:
        """Whether it has lasted long enough for an alert."""
        return self.waited_s >= LASTING_S.get(self.kind, DEFAULT_LASTING_S)


def list_findings(
    state: WorkState | None, own_reports: Sequence[StageReport] = (), *, without_head_s: float = 0.0
) -> list[Finding]:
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
    reports = [*own_reports, *(state.reports if state else ())]
    findings = [_explain(report) for report in reports if is_fault(report) and not _is_outdated(report, state)]
    if state is not None:
        findings += _find_absent_roles(state, without_head_s)

    if any(finding.kind is FindingKind.SHARED_STORE for finding in findings):  # All else waits for it.
        findings = [finding for finding in findings if finding.kind is FindingKind.SHARED_STORE]
    return _keep_first_of_sources(findings)


def describe_due_night(day_obs: int, reason: str) -> str:
    """Return the error of the stage of settling for a night."""
    return f"{day_obs}: {reason.splitlines()[0]}"


def is_fault(report: StageReport) -> bool:
    """Return whether a report is one of a fault, and not of work that takes its time."""
    if report.stage == Stage.BACKGROUND and report.source != Store.RESULTS:
        return False
    if report.stage in {Stage.PLUGINS, Stage.RECORDS, Stage.SETTLING}:  # Their failures are not retried at once.
        return bool(report.error)
    return report.waited_s >= (MIN_FAILING_S if report.error else MIN_STALL_S)


def _is_outdated(report: StageReport, state: WorkState | None) -> bool:
    """Return whether another gather has made the summaries for which one has lacked a store."""
    if state is None or report.stage != Stage.SUMMARIES or not report.source:
        return False
    return not state.status.gathers_due and not state.status.gathers_running


def _explain(report: StageReport) -> Finding:
    is_shared = report.source in {Store.REDIS, Store.RESULTS}
    kind = FindingKind.SHARED_STORE if is_shared else KINDS.get(report.stage, FindingKind.STOPPED)
    effect = EFFECTS.get(report.source if is_shared else report.stage, "Work is held up").format(source=report.source)
    if report.source.startswith(RECEIVER_PREFIX):
        effect = f"Alerts do not reach {report.source.removeprefix('alert ')}"

    action = f"Read the log of {report.process or 'the head'}, and restart it if that does not help."
    if report.error:
        action = ACTIONS.get(report.source) or ACTIONS.get(report.stage, action)
    reason = report.error.rstrip(".") or "an attempt has neither ended nor failed for a minute"
    if report.source in {Store.RAWS, Store.PRODUCTS, Store.CALIBS} and report.source not in reason:
        reason = f"{report.source}: {reason}"
    source = report.source or report.stage
    return Finding(kind, report.stage, source, f"{effect} ({reason}).", action, report.waited_s, report.n_items)


def _find_absent_roles(state: WorkState, without_head_s: float) -> Iterable[Finding]:
    if not state.status.leader:
        cause, action = "No head is running, so new raws are not found.", "Start one with `rapid up` or `rapid head`."
        yield Finding(FindingKind.NO_HEAD, Stage.LISTING, "head", cause, action, without_head_s)
    if n_overdue := state.n_overdue_summaries:
        cause = "No gather is responding, so images get no final verdict."
        action = "Restart `rapid up`, or start one with `rapid gather`."
        yield Finding(FindingKind.NO_GATHER, "gather", "gather", cause, action, OVERDUE_MS / 1000, n_overdue)


def _keep_first_of_sources(findings: Iterable[Finding]) -> list[Finding]:
    def rank(finding: Finding) -> tuple[int, bool, float]:
        return list(FindingKind).index(finding.kind), finding.source == finding.stage, -finding.waited_s

    by_source: dict[str, Finding] = {}
    for finding in sorted(findings, key=rank):
        first = by_source.setdefault(finding.source, finding)
        if finding.is_lasting and not first.is_lasting:
            by_source[finding.source] = finding
    return list(by_source.values())
