"""Compare the processes with each other: a fault is one process's only if others work at the same time.

Pure. The leading head judges the workers with this. A head or a gather decides for itself whether it steps back.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from rapid.base.runtime.progress import Stage
from rapid.base.text.name_lists import join_first
from rapid.coordination.health.reports import ROLLOUT, DependencyCheck, ProcessReport
from rapid.errors import Store

MIN_OVERLAP_S = 5.0
"""Time for which one process must have failed while another worked. At the ends of an outage, they differ for less."""

RETRY_AFTER_S = 30.0
"""Time after its last failure at which a process takes work again, if nothing else can show that it has recovered."""

VERSION = "version"
"""The definition that is the software's version. Processes in a rolling upgrade are not compared."""

DEFINITIONS, CLOCK_SOURCE = "definitions", "clock"

MAX_CLOCK_ERROR_S = 30.0
"""Error of a machine's clock from which it is named. The system corrects for it, but its logs and files have wrong times."""


class Oddity(NamedTuple):
    """The way in which a process differs from the others. ``source`` is the name of a check, `DEFINITIONS` or `CLOCK_SOURCE`."""

    report: ProcessReport
    source: str
    reason: str
    waited_s: float


def list_failures(reports: Sequence[ProcessReport]) -> Iterator[tuple[ProcessReport, str, DependencyCheck]]:
    """Yield each failing check with its process and its name."""
    for report in reports:
        for name, check in report.checks.items():
            if check.error:
                yield report, name, check


def list_working(name: str, reports: Sequence[ProcessReport]) -> list[ProcessReport]:
    """Return the processes whose last check of something has succeeded. A head does not try to write products."""
    witnesses = [report for report in reports if name != Store.PRODUCTS or report.role != "head"]
    return [report for report in witnesses if name in report.checks and not report.checks[name].error]


def measure_overlap_s(name: str, first: ProcessReport, second: ProcessReport) -> float:
    """Return the time that the series of a check in two processes have in common; negative if there is a gap."""
    begins_s = [report.checks[name].first_s + report.age_s for report in (first, second)]
    ends_s = [report.checks[name].last_s + report.age_s for report in (first, second)]
    return min(begins_s) - max(ends_s)


def list_oddities(reports: Sequence[ProcessReport], leader: str) -> Iterator[Oddity]:
    """Yield what fails in one process while it works in another, and what differs from the leading head."""
    for report, name, check in list_failures(reports):
        if any(measure_overlap_s(name, report, peer) >= MIN_OVERLAP_S for peer in list_working(name, reports)):
            yield Oddity(report, name, check.error, check.first_s + report.age_s)

    for report in reports:
        if abs(report.clock_error_s) >= MAX_CLOCK_ERROR_S:
            side = "ahead of" if report.clock_error_s > 0 else "behind"
            yield Oddity(
                report,
                CLOCK_SOURCE,
                f"its clock is {abs(report.clock_error_s) / 60:.1f} min {side} that of Redis",
                _measure_age_s(report),
            )

    head = _find_head(reports, leader)
    compared = [report for report in reports if head and _is_comparable(report, head, reports)]
    differing = [(report, names) for report in compared if head and (names := _list_differences(report, head, reports))]
    if head and len(differing) == len(compared) > 1 and all(names == differing[0][1] for _, names in differing):
        yield _describe_difference(head, differing[0][1], "all others")
    else:
        yield from (_describe_difference(report, names, "the head") for report, names in differing)


def find_reason_to_step_back(own: ProcessReport, others: Sequence[ProcessReport], leader: str) -> str:
    """Return why a process should leave its work to others of its role, which can do it; empty if it should not."""
    head = _find_head(others, leader)
    if not any(list_failures([own])) and not (head and _list_differences(own, head, others)):
        return ""

    others = [report for report in others if report.process != own.process]
    peers = [report for report in others if report.role == own.role]
    for _, name, check in list_failures([own]):
        is_brief = own.role == "head" and check.first_s < MIN_OVERLAP_S  # A new leader must compare all raws again.
        if (
            not is_brief
            and check.last_s < RETRY_AFTER_S
            and any(_is_as_fit(peer, own) for peer in list_working(name, peers))
        ):
            return check.error

    reports = [own, *others]
    if not head or not _is_comparable(own, head, reports) or not (names := _list_differences(own, head, reports)):
        return ""

    # While a new configuration is rolled out, its first few workers could not do all the work.
    peers = [peer for peer in peers if names[0] in peer.definitions and _is_as_fit(peer, own)]
    n_agreeing = sum(not _list_differences(peer, head, reports) for peer in peers)
    return _describe_difference(own, names, "the head").reason if 2 * n_agreeing > len(peers) else ""


def _is_as_fit(peer: ProcessReport, own: ProcessReport) -> bool:
    """Return whether a peer has no fault besides those that this process has too."""
    return all(name in own.checks and own.checks[name].error for _, name, _ in list_failures([peer]))


def _find_head(reports: Sequence[ProcessReport], leader: str) -> ProcessReport | None:
    return next((report for report in reports if report.process == leader and report.definitions), None)


def _is_comparable(report: ProcessReport, head: ProcessReport, reports: Sequence[ProcessReport]) -> bool:
    groups = tuple(other.process.removeprefix(f"{ROLLOUT} ") for other in reports if other.role == ROLLOUT)
    has_same_version = report.definitions.get(VERSION) == head.definitions[VERSION]
    return report.role != head.role and has_same_version and not report.process.startswith(groups)


def _list_differences(report: ProcessReport, head: ProcessReport, reports: Sequence[ProcessReport]) -> list[str]:
    """Return the definitions that differ. One that the head need not have counts only if a peer lacks it too."""
    names = []
    for name, value in report.definitions.items():
        if (expected := head.definitions.get(name, value)) == value:
            continue
        if expected or any(peer.role == report.role and peer.definitions.get(name) == "" for peer in reports):
            names.append(name)
    return names


def _describe_difference(report: ProcessReport, names: Sequence[str], others: str) -> Oddity:
    reason = f"it differs from {others} in its {join_first(names, 2, separator=' and ')}"
    return Oddity(report, DEFINITIONS, reason, _measure_age_s(report))


def _measure_age_s(report: ProcessReport) -> float:
    started = report.checks.get(Stage.START)
    return started.first_s if started else 0.0
