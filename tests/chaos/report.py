"""The report of a chaos night, as data and as text."""

import json
import re
import statistics
from collections import Counter
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from replay.playing.queue_events import QueueEventHistory
from tests.chaos.faults import InjectedFault
from tests.chaos.schedule import ODD_KINDS, FaultKind

READY_MESSAGES = {"worker": "worker ready", "gather": "gather ready", "head": "head leads"}
"""The message that each role logs when it works again."""

N_SLOWEST, LOOKBACK_S = 8, 5.0
"""Number of slow exposures to explain, and the time before their first raw whose events are shown [s]."""

CLOCK_STEP_MS = 1_800_000
"""No job takes half an hour, so a longer gap means that the clock was changed."""

KILLING_FAULT_KINDS = frozenset(
    {FaultKind.KILL, FaultKind.KILL_ALL, FaultKind.KILL_PAYLOAD, FaultKind.POWER_CUT, FaultKind.OUTAGE}
)


class DurationStatistics(BaseModel):
    """The number, median, 90th percentile and maximum of some durations."""

    model_config = ConfigDict(frozen=True)

    n: int
    median_s: float
    p90_s: float
    longest_s: float

    @classmethod
    def of(cls, times: list[float]) -> "DurationStatistics | None":
        """Return the distribution, or None if there are no times."""
        if not times:
            return None
        ordered = sorted(times)
        p90 = ordered[min(int(0.9 * len(ordered)), len(ordered) - 1)]
        return cls(
            n=len(ordered),
            median_s=round(statistics.median(ordered), 2),
            p90_s=round(p90, 2),
            longest_s=round(ordered[-1], 2),
        )


class Report(BaseModel):
    """The report of one night."""

    model_config = ConfigDict(extra="forbid")

    seed: int
    exposures: int
    raws: int
    duplicates: int
    late: int
    truncated: int
    mended: int = Field(description="Raws that arrived truncated and were replaced by the complete file later.")
    moved: int = 0
    replaced: int = Field(default=0, description="Raws that were replaced under the same name.")
    unreadable: int = Field(default=0, description="Raws that became readable only later.")
    linked: int = Field(default=0, description="Exposures whose folder was a link.")
    duration_s: float
    faults: dict[str, int] = Field(description="By kind and role.")
    kills: int = Field(description="SIGKILLs.")
    freezes: int
    outages: int
    events: int = Field(default=0, description="Site events, without the faults of single raws.")
    posting: DurationStatistics | None = Field(
        default=None, description="Time from an exposure's first raw to its enqueuing."
    )
    slowest: list[str] = Field(default_factory=list, description="What happened while the slowest exposures waited.")
    fates: dict[str, int] = Field(default_factory=dict, description="Number of raws in each final state.")
    summary_versions: int = 0
    leases_lost: int = 0
    jobs_redone: int = 0
    late_completions_refused: int = 0
    dead_letters: int = 0
    recovery: dict[str, DurationStatistics] = Field(default_factory=dict, description="Recovery times by component.")
    memory_peak_bytes: int = 0
    memory_end_bytes: int = Field(default=0, description="After everything has expired.")
    keys_end: list[str] = Field(default_factory=list, description="Keys left after everything has expired.")
    problems: list[str] = Field(default_factory=list)

    @property
    def is_good(self) -> bool:
        """Whether everything is accounted for."""
        return not self.problems

    def text(self) -> str:
        """Return the report for a reader."""
        fates = ", ".join(f"{n} {fate}" for fate, n in sorted(self.fates.items()))
        lines = [
            f"seed {self.seed}: {self.exposures} exposures, {self.raws} raws in {self.duration_s:.0f} s",
            f"{self.duplicates} came twice, {self.late} late, {self.truncated} truncated, {self.mended} truncated and repaired",
            f"{self.moved} moved, {self.replaced} taken again, {self.unreadable} readable later, {self.linked} folders linked",
            f"{self.kills} kills, {self.freezes} freezes, {self.outages} outages of the Valkey, {self.events} site events",
            ", ".join(f"{label} {n}" for label, n in sorted(self.faults.items())),
            f"raws: {fates}; {self.summary_versions} versions of summaries",
            f"{self.leases_lost} leases lost, {self.jobs_redone} jobs begun again",
            f"{self.late_completions_refused} late calls refused, {self.dead_letters} failed jobs",
        ]
        if self.posting is not None:
            lines.append(
                f"enqueued after its first raw: median {self.posting.median_s:.1f} s, 90 % within {self.posting.p90_s:.1f} s, "
                f"longest {self.posting.longest_s:.1f} s"
            )
        lines += self.slowest
        lines += [
            f"recovery of {label}: median {durations_summary.median_s:.1f} s, 90 % within {durations_summary.p90_s:.1f} s, "
            f"longest {durations_summary.longest_s:.1f} s ({durations_summary.n})"
            for label, durations_summary in sorted(self.recovery.items())
        ]
        lines.append(
            f"Valkey: {self.memory_peak_bytes / 1e6:.1f} MB at most, {self.memory_end_bytes / 1e6:.1f} MB and "
            f"{len(self.keys_end)} keys once all has expired"
        )
        lines += ["everything is accounted for"] if self.is_good else ["PROBLEMS", *self.problems]
        return "\n".join(lines)


def parse_role(name: str) -> str:
    """Return the role that a process name belongs to.

    Examples
    --------
    >>> parse_role("worker-3"), parse_role("valkey")
    ('worker', 'valkey')
    """
    return name.partition("-")[0]


def count_faults(injected: list[InjectedFault]) -> dict[str, int]:
    """Return how often each kind of fault hit each role."""
    counts = Counter(f"{fault.fault.kind.value} {parse_role(fault.fault.target)}" for fault in injected)
    return dict(sorted(counts.items()))


def explain_slowest_exposures(
    waits: Mapping[int, tuple[datetime, datetime]], injected: list[InjectedFault], logs: Path
) -> list[str]:
    """Return what happened to the heads and the site while the slowest exposures waited to be enqueued.

    Parameters
    ----------
    waits
        For each exposure, the time of its first raw and the time at which it was enqueued.
    """
    events = [(event.at, f"{event.fault.kind.value} {event.fault.target}") for event in injected]
    for log in sorted(logs.glob("*head*.log")):
        events += [(at, f"{log.stem} leads") for at in _find_log_times(log, READY_MESSAGES["head"])]
        events += [(at, f"{log.stem} cannot lead") for at in _find_log_times(log, "the head cannot lead")]
    lines = []
    slowest = sorted(waits.items(), key=lambda item: item[1][0] - item[1][1])[:N_SLOWEST]
    for exposure, (arrived, posted) in slowest:
        since = arrived - timedelta(seconds=LOOKBACK_S)
        meanwhile = [
            f"{(at - arrived).total_seconds():+.1f} {label}"
            for at, label in sorted(events)
            if since <= at <= posted and not label.split()[-1].startswith(("worker", "gather"))
        ]
        lines.append(
            f"{exposure} waited {(posted - arrived).total_seconds():.1f} s: {', '.join(meanwhile) or 'nothing'}"
        )
    return lines


def measure_recovery_times(
    injected: list[InjectedFault], history: QueueEventHistory, logs: Path
) -> dict[str, DurationStatistics]:
    """Return the recovery times after the faults.

    A worker or gather has recovered when it is ready again, and the leadership when any head leads. A job of a killed or
    frozen worker has recovered when it is started again or ends.
    """
    ready = {
        name: _find_log_times(logs / f"{name}.log", READY_MESSAGES[parse_role(name)])
        for name in _list_role_names(injected)
    }
    elections = sorted((when, name) for name, times in ready.items() if parse_role(name) == "head" for when in times)
    times: dict[str, list[float]] = {}
    for event in injected:
        name, role = event.fault.target, parse_role(event.fault.target)
        if event.fault.kind in {FaultKind.FREEZE, *ODD_KINDS} or role not in READY_MESSAGES:
            continue
        if role == "head":
            before = [head for when, head in elections if when <= event.at]
            after = [when for when, _ in elections if when > event.at]
            if before and before[-1] == name and after:
                times.setdefault("the leadership", []).append((after[0] - event.at).total_seconds())
        elif event.fault.kind is not FaultKind.KILL_PAYLOAD:
            later = [when for when in ready[name] if when > event.at]
            if later:
                times.setdefault(f"a {role}", []).append((later[0] - event.at).total_seconds())
    times["jobs"] = _job_recoveries(injected, history)
    return {
        label: durations_summary
        for label, durations in times.items()
        if (durations_summary := DurationStatistics.of(durations)) is not None
    }


def _job_recoveries(injected: list[InjectedFault], history: QueueEventHistory) -> list[float]:
    worker_faults = [
        (event.at.timestamp() * 1000, event.fault.target)
        for event in injected
        if parse_role(event.fault.target) == "worker"
    ]
    times = []
    for job, starts in history.starts.items():
        for index, (start_ms, worker) in enumerate(starts):
            next_ms = starts[index + 1][0] if index + 1 < len(starts) else history.ends.get(job)
            if next_ms is None or not 0 <= next_ms - start_ms < CLOCK_STEP_MS:
                continue  # The clock was changed in between.
            fault_times_ms = [
                at_ms for at_ms, target in worker_faults if target == worker and start_ms <= at_ms < next_ms
            ]
            if fault_times_ms:
                times.append((next_ms - fault_times_ms[0]) / 1000)
    return times


def _list_role_names(injected: list[InjectedFault]) -> set[str]:
    return {event.fault.target for event in injected if parse_role(event.fault.target) in READY_MESSAGES}


def _find_log_times(log: Path, message: str) -> list[datetime]:
    """Return the times at which a role logged a message."""
    if not log.exists():
        return []
    times = []
    for line in log.read_text(errors="replace").splitlines():
        if f'"event": "{message}"' in line and (match := re.search(r'"timestamp": "([^"]+)"', line)):
            times.append(datetime.fromisoformat(json.loads(f'"{match.group(1)}"')).astimezone(UTC))
    return times
