"""The result of comparing a replay with its recording."""

from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from replay.checking.findings import (
    CheckFinding,
    CheckFindingKind,
)
from replay.checking.same_requests import ComparableRuns, comparable_runs
from replay.checking.tolerances import AllowedDifference
from replay.checking.unrepeated import Unrepeated
from replay.recording.models import RecordedSummary, Recording

FIRST_VERSION_WITH_OUTPUTS = 4


@dataclass
class MetricDifferences:
    """All values of one metric, in both nights."""

    metric: str
    tolerance: AllowedDifference
    expected: list[float] = field(default_factory=list)
    actual: list[float] = field(default_factory=list)
    where: list[str] = field(default_factory=list)
    n_outside: int = 0

    @property
    def worst(self) -> float:
        """Maximum difference, as a multiple of the allowed one."""
        pairs = zip(self.expected, self.actual, strict=True)
        return max((self.tolerance.excess(expected, actual) for expected, actual in pairs), default=0.0)


@dataclass
class CheckReport:
    """The result of a comparison."""

    expected: Recording
    actual: Recording
    has_compared_metrics: bool = True
    """Whether metrics were compared."""

    is_orchestration_only: bool = False
    """Whether the user has asked to compare no values."""

    notes: list[str] = field(default_factory=list)
    """What was not compared, or may explain a difference."""

    changed_verdicts: list[tuple[RecordedSummary, RecordedSummary]] = field(default_factory=list)
    n_verdicts: int = 0
    unused: tuple[str, ...] = ()
    """Metric patterns in the tolerances that match no metric."""

    findings: list[CheckFinding] = field(default_factory=list)
    differences: dict[str, MetricDifferences] = field(default_factory=dict)
    runs: ComparableRuns = field(default_factory=lambda: comparable_runs(()))
    unrepeated: Unrepeated = field(default_factory=Unrepeated)
    n_values: int = 0
    latencies: list[tuple[str, float, float]] = field(default_factory=list)
    """For each exposure: its name, and the seconds from the last raw to the summary in the recording and the replay."""
    invariants: dict[str, list[str]] = field(default_factory=dict)

    @property
    def can_compare_latencies(self) -> bool:
        """Whether the speed of both machines is known, so that latencies can be compared."""
        return self.expected.manifest.loop_s is not None and self.actual.manifest.loop_s is not None

    @property
    def is_good(self) -> bool:
        """Whether there are no findings."""
        return not self.findings

    @property
    def is_inconclusive(self) -> bool:
        """Whether nothing was found only because no value was compared. An incident is compared by its failures."""
        needs_values = not self.is_orchestration_only and self.expected.manifest.incident is None
        return needs_values and not self.findings and not self.n_values

    @property
    def compares_outcomes(self) -> bool:
        """Whether verdicts, alerts, calibs, answers, amplifiers and tables are compared, besides the metrics."""
        has_outcomes = self.expected.outcome is not None and self.actual.outcome is not None
        return has_outcomes and self.has_compared_metrics and self.expected.manifest.is_exact

    @property
    def compares_outputs(self) -> bool:
        """Whether what has left the system is compared too. A stalled replay has failed without that."""
        manifest = self.actual.manifest
        may_lack_outputs = manifest.version < FIRST_VERSION_WITH_OUTPUTS or any(manifest.invariants.values())
        return self.compares_outcomes and bool(self.expected.outputs and (self.actual.outputs or not may_lack_outputs))

    def add(self, kind: CheckFindingKind, where: str, message: str, excess: float = 0.0, **details: Any) -> None:
        """Record a finding."""
        self.findings.append(CheckFinding(kind, where, message, excess, **details))

    def count(self) -> dict[str, int]:
        """Return how many findings of each kind there are."""
        counts = Counter(finding.kind for finding in self.findings)
        return {kind.value: counts[kind] for kind in CheckFindingKind if kind in counts}
