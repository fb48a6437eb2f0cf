"""Compare the values of a replay with the recorded ones, within their tolerances."""

import math
from collections.abc import Mapping

from rapid.base.runtime.numbers import is_number
from rapid.stores.results.models import Scalar
from replay.checking.check_report import CheckReport, MetricDifferences
from replay.checking.findings import (
    ISR_METRIC,
    CheckFindingKind,
    CheckStage,
    describe_change,
)
from replay.checking.sentences import quote_difference, texts_agree
from replay.checking.tolerances import AllowedDifference, Tolerances


def find_tolerance(report: CheckReport, tolerances: Tolerances, metric: str) -> AllowedDifference | None:
    """Return the tolerance of a metric; None if it is not compared."""
    is_sentence = report.compares_outcomes and metric.endswith("_note")  # It may be reworded, like a verdict.
    return None if is_sentence else tolerances.for_metric(metric)


def compare_values(
    report: CheckReport,
    tolerances: Tolerances,
    owner: str,
    recorded_metrics: Mapping[str, Scalar],
    replayed_metrics: Mapping[str, Scalar],
    *,
    stage: CheckStage,
) -> None:
    """Compare values by name. In a name such as ``amplifier C00/gain``, the last part is the metric."""
    for path, expected in recorded_metrics.items() if report.has_compared_metrics else ():
        part, _, metric = path.rpartition("/")
        location = f"{owner} {part}".rstrip()
        actual = replayed_metrics.get(path)
        tolerance = find_tolerance(report, tolerances, metric)
        if tolerance is None:
            continue
        report.n_values += 1

        if is_number(expected) and is_number(actual):
            differences = report.differences.setdefault(metric, MetricDifferences(metric, tolerance))
            problem = _compare_numbers(differences, location, float(expected), float(actual))
        else:
            problem = _compare_others(metric, expected, actual, tolerance)
        if problem is None:
            continue

        message, excess = problem
        kind = CheckFindingKind.MISSING_METRIC if actual is None else CheckFindingKind.METRIC
        made_in = CheckStage.ISR if stage is CheckStage.MEASUREMENT and ISR_METRIC.fullmatch(metric) else stage
        change = describe_change(expected, actual)
        report.add(kind, location, f"{metric}: {message}", excess, topic=metric, change=change, made_in=made_in)


def _compare_numbers(differences: MetricDifferences, location: str, old: float, new: float) -> tuple[str, float] | None:
    """Add two numbers to those of their metric. If they differ, return a message and the excess."""
    differences.expected.append(old)
    differences.actual.append(new)
    differences.where.append(location)
    if differences.tolerance.covers(old, new):
        return None

    differences.n_outside += 1
    excess = differences.tolerance.excess(old, new)
    return f"{new:.6g} instead of {old:.6g}, {_format_excess(excess)} what is allowed", excess


def _compare_others(metric: str, old: Scalar, new: Scalar, tolerance: AllowedDifference) -> tuple[str, float] | None:
    if isinstance(old, str) and isinstance(new, str):
        return None if texts_agree(metric, old, new, tolerance.covers) else (quote_difference(old, new), math.inf)
    if type(old) is type(new) and old == new:
        return None
    return f"{new!r} instead of {old!r}", math.inf


def _format_excess(excess: float) -> str:
    if math.isfinite(excess) and excess >= 1000:
        return "more than 1000 times"
    return f"{excess:.3g} times" if math.isfinite(excess) else "more than"
