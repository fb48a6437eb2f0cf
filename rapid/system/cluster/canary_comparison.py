"""Compare the detectors that run a new version (the canary) with all others, before and after the update.

Metrics change with the sky from one exposure to the next, and differ between detectors. To cancel both effects, the
comparison takes the offset between the updated detectors and the others in the same exposure, and tests whether that
offset has changed with the update.
"""

import math
import statistics
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from payloads.gaussian import MAD_TO_SIGMA
from rapid.base.text.plurals import pluralize

MAX_SIGMA = 5.0
"""Significance above which a change in a metric's offset stops the update, in standard deviations."""
MIN_RELATIVE_CHANGE = 0.05
"""Minimum relative change. Smaller ones are ignored, even if they are significant."""

MAX_SLOWDOWN = 1.5
"""Maximum run time relative to the old version."""


@dataclass(frozen=True)
class DetectorSample:
    """The run time and metrics of one detector in one exposure.

    Attributes
    ----------
    run_s
        Run time of the pipeline [s]; None if it failed.
    """

    exposure: int
    detector: int
    run_s: float | None
    metrics: dict[str, float]


@dataclass(frozen=True)
class CanaryComparison:
    """Whether to continue the update, the reasons if not (``findings``), and the numbers of exposures compared."""

    is_good: bool
    findings: tuple[str, ...]
    n_before: int
    n_after: int


def compare_versions(
    before: Sequence[DetectorSample],
    after: Sequence[DetectorSample],
    canary_detectors: Collection[int],
    *,
    min_exposures: int = 3,
) -> CanaryComparison:
    """Return whether the updated detectors work as well as they did before, relative to the other detectors.

    Parameters
    ----------
    before, after
        The results of all detectors, including failed ones, for exposures under the old and the new version.
    canary_detectors
        Detectors that have the new version.
    """
    n_before, n_after = len({row.exposure for row in before}), len({row.exposure for row in after})
    findings: list[str] = []
    if n_after < min_exposures:
        findings.append(
            f"{pluralize(n_after, 'exposure')} since the update; {min_exposures} are needed for a comparison"
        )
    canary_after = [row for row in after if row.detector in canary_detectors]
    canary_before = [row for row in before if row.detector in canary_detectors]
    failed_fraction, failed_fraction_before = _failed_fraction(canary_after), _failed_fraction(canary_before)
    other_failed_fraction = _failed_fraction([row for row in after if row.detector not in canary_detectors])
    if failed_fraction > max(failed_fraction_before, other_failed_fraction) + 1.0 / max(len(canary_after), 1):
        findings.append(
            f"{failed_fraction:.0%} of jobs failed; before {failed_fraction_before:.0%}, elsewhere {other_failed_fraction:.0%}"
        )
    slowdown = _measure_slowdown(before, after, canary_detectors)
    if slowdown is not None and slowdown > MAX_SLOWDOWN:
        findings.append(f"jobs take {slowdown:.2f} times as long")
    for name in sorted({name for row in canary_after for name in row.metrics}):
        finding = _describe_offset_change(name, before, after, canary_detectors)
        if finding:
            findings.append(finding)
    return CanaryComparison(not findings, tuple(findings), n_before, n_after)


def _failed_fraction(rows: Sequence[DetectorSample]) -> float:
    return sum(row.run_s is None for row in rows) / len(rows) if rows else 0.0


def _measure_slowdown(
    before: Sequence[DetectorSample], after: Sequence[DetectorSample], canary_detectors: Collection[int]
) -> float | None:
    """Return the factor by which the canary's run time, relative to the other detectors, has grown with the update."""

    def ratio(rows: Sequence[DetectorSample]) -> float | None:
        canary_times = [row.run_s for row in rows if row.detector in canary_detectors and row.run_s is not None]
        other_times = [row.run_s for row in rows if row.detector not in canary_detectors and row.run_s is not None]
        return (
            statistics.median(canary_times) / statistics.median(other_times) if canary_times and other_times else None
        )

    ratio_after, ratio_before = ratio(after), ratio(before)
    return ratio_after / ratio_before if ratio_after is not None and ratio_before else None


def _describe_offset_change(
    name: str, before: Sequence[DetectorSample], after: Sequence[DetectorSample], canary_detectors: Collection[int]
) -> str:
    """Describe a significant change in the offset of the metric ``name``; return an empty string if there is none."""
    offsets_before = _measure_offsets(name, before, canary_detectors)
    offsets_after = _measure_offsets(name, after, canary_detectors)
    if len(offsets_before) < 2 or not offsets_after:
        return ""
    offset_scatter = max(_mad_sigma(offsets_before), 1e-3)
    change = statistics.median(offsets_after) - statistics.median(offsets_before)
    sigma = offset_scatter * math.sqrt(1 / len(offsets_before) + 1 / len(offsets_after))
    if abs(change) > MIN_RELATIVE_CHANGE and abs(change) > MAX_SIGMA * sigma:
        return f"{name} is {change:+.1%} off ({abs(change) / sigma:.0f} sigma)"
    return ""


def _measure_offsets(name: str, rows: Sequence[DetectorSample], canary_detectors: Collection[int]) -> list[float]:
    """Return the relative difference between the medians of the updated and the other detectors, for each exposure."""
    values_by_exposure: dict[int, tuple[list[float], list[float]]] = {}
    for row in rows:
        value = row.metrics.get(name)
        if value is not None and math.isfinite(value):
            values_by_exposure.setdefault(row.exposure, ([], []))[row.detector not in canary_detectors].append(value)
    offsets = []
    for canary_values, other_values in values_by_exposure.values():
        if canary_values and other_values:
            reference = statistics.median(other_values)
            offsets.append((statistics.median(canary_values) - reference) / max(abs(reference), 1e-12))
    return offsets


def _mad_sigma(values: Sequence[float]) -> float:
    centre = statistics.median(values)
    return MAD_TO_SIGMA * statistics.median(abs(value - centre) for value in values)
