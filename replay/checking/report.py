"""Render a comparison as text for a terminal, as one HTML file, or as JSON for programs."""

import math
import statistics
from collections import Counter
from collections.abc import Iterable
from itertools import zip_longest
from pathlib import Path
from typing import Any, TypeVar

from payloads.measured import as_finite_float
from rapid.base.text.plurals import pluralize
from replay.checking.causes import Difference, trace_differences
from replay.checking.check_report import CheckReport, MetricDifferences
from replay.checking.findings import VERDICT_KINDS, CheckFinding, CheckFindingKind, CheckStage
from replay.recording.models import PLAYED, PixelKind, RecordedSummary

T = TypeVar("T")

MAX_VERDICTS = 3
MAX_METRICS = 5
MAX_NAMED_TOPICS = 4
MAX_MESSAGE_LENGTH = 160
"""The limits with which the text fits on one screen."""

MAX_JSON_FINDINGS = 1000
"""Maximum number of findings in the JSON report."""

_PIXEL_DIFFERENCE_REASONS = {
    PixelKind.SEED: "a replay simulates new pixels, which differ from the original ones",
    PixelKind.BINNED: "only binned pixels were recorded",
    PixelKind.STAMPS: "only cutouts of the brightest sources were recorded",
}


def render_text(report: CheckReport, *, limit: int = 14) -> str:
    """Return a comparison as one screen of text: the differences from the earliest stage on, and what was compared.

    Parameters
    ----------
    limit
        Number of lines up to which further examples are added. Each kind of difference gets one in any case.
    """
    sections = [
        _list_differences(report, limit),
        [_format_result_line(report), describe_scope(report), *(f"note: {note}" for note in report.notes)],
        _list_metrics(report),
    ]
    return "\n\n".join("\n".join(lines) for lines in sections if lines)


def _list_verdicts(report: CheckReport) -> list[str]:
    by_change: dict[object, list[tuple[RecordedSummary, RecordedSummary]]] = {}
    for pair in report.changed_verdicts:
        change = tuple(one.verdict and (one.verdict.headline, one.verdict.causes) for one in pair)
        by_change.setdefault(change, []).append(pair)

    lines = []
    for then, now in _take_turns(by_change.values())[:MAX_VERDICTS]:
        for label, verdict in ((f"{then.exposure} was:", then.verdict), ("now:", now.verdict)):
            lines.append(f"{CheckStage.VERDICT:12}{label:>18} {verdict.text if verdict else 'No verdict.'}")
    if (n_more := len(report.changed_verdicts) - MAX_VERDICTS) > 0:
        lines.append(f"{CheckStage.VERDICT:12}and {pluralize(n_more, 'more changed verdict')}")
    return lines


def _list_metrics(report: CheckReport) -> list[str]:
    shown = [one for one in _worst_first(report.differences.values()) if one.n_outside or report.is_good]
    lines = [
        f"{one.metric:36}{len(one.expected):>8}{one.n_outside:>9}{_format_excess(one.worst):>17}"
        for one in shown[:MAX_METRICS]
    ]
    return [f"{'metric':36}{'values':>8}{'outside':>9}{'worst / allowed':>17}", *lines] if lines else []


def _list_differences(report: CheckReport, limit: int) -> list[str]:
    kinds = trace_differences(report.findings)
    further = _take_turns([index] * (len(kind) - 1) for index, kind in enumerate(kinds) if not kind[0].is_copy)
    n_further = Counter(further[: max(limit - len(kinds), 0)])

    lines = [f"{CheckStage.SYSTEM:12}{problem}" for problem in report.invariants.get(PLAYED, ())]
    verdict_lines = _list_verdicts(report)
    for index, differences in enumerate(kinds):
        example = differences[0].example
        if example.kind in VERDICT_KINDS:
            lines += verdict_lines
            verdict_lines = []
        elif differences[0].is_copy:
            lines.append(_describe_copies(differences))
        elif example.where != PLAYED:
            n_shown = 1 + n_further[index]
            lines += map(_describe_difference, differences[:n_shown])
            lines[-1] += _name_others(differences[n_shown:])
    return lines


def _describe_difference(difference: Difference) -> str:
    example = difference.example
    message = example.message
    if len(message) > MAX_MESSAGE_LENGTH:
        message = f"{message[:MAX_MESSAGE_LENGTH]}…"

    line = f"{example.stage:12}{example.kind}: {example.where}: {message}"
    n_more = len(difference.findings) - 1
    if len(difference.sources) > 1:
        return f"{line} (and {n_more} more, at {', '.join(difference.sources)})"
    return f"{line} (and {n_more} more)" if n_more else line


def _name_others(differences: list[Difference]) -> str:
    names = [difference.example.topic for difference in differences[:MAX_NAMED_TOPICS]]
    if len(differences) > MAX_NAMED_TOPICS:
        names.append(f"and {len(differences) - MAX_NAMED_TOPICS} more")
    return f"; also {', '.join(names)}" if names else ""


def _describe_copies(differences: list[Difference]) -> str:
    n_findings = sum(len(difference.findings) for difference in differences)
    line = f"{differences[0].example.stage:12}{pluralize(n_findings, 'finding')} about the same quantities as above"
    sources = sorted({source for difference in differences for source in difference.sources})
    return f"{line}, at {', '.join(sources)}" if sources else line


def _take_turns(lists: Iterable[list[T]]) -> list[T]:
    """Return the first item of each list, then the second of each, and so on."""
    return [item for turn in zip_longest(*lists) for item in turn if item is not None]


def _format_result_line(report: CheckReport) -> str:
    if report.is_inconclusive:
        return "no value could be compared"
    if report.is_good and report.is_orchestration_only:
        return "the orchestration matches the recording"
    if report.is_good:
        return "the replay matches the recording"
    counts = ", ".join(f"{n} {name}" for name, n in report.count().items())
    return f"{pluralize(report.findings, 'finding')}: {counts}"


def describe_scope(report: CheckReport) -> str:
    """Return a line that says how much was compared."""
    manifest = report.expected.manifest
    exposures = {summary.exposure for summary in report.expected.summaries}
    title = f"{manifest.title}: " if manifest.title else ""
    values = f"{report.n_values} values compared"
    if report.compares_outputs:
        values += f", and {pluralize(report.expected.outputs, 'output')}"
    if report.n_verdicts:
        values = f"{pluralize(report.n_verdicts, 'verdict')} and {values}"
    if report.is_orchestration_only:
        values = "no values compared"
    elif not report.has_compared_metrics:
        reason = _PIXEL_DIFFERENCE_REASONS.get(manifest.pixels, "the replayed pixels differ from the recorded ones")
        values = f"no values compared: {reason} (record the raws, give tolerances with -t, or use --orchestration-only)"
    if report.latencies and not report.can_compare_latencies:
        values += "; latencies not compared: the speed of the machine was not measured"
    if report.unused:
        values += f"; no metric is called {', '.join(report.unused)}, as the tolerances say"
    return f"{title}{manifest.camera}, {len(exposures)} exposures, {values}"


def _format_excess(value: float) -> str:
    return f"{value:.3g}" if math.isfinite(value) else "nothing allowed"


def _sort_findings(findings: Iterable[CheckFinding]) -> list[CheckFinding]:
    # Grades first, then other words and missing results, then values, the worst first, and last the outputs.
    kinds = list(CheckFindingKind)
    return sorted(
        findings,
        key=lambda finding: (
            bool(finding.source),
            finding.excess > 0,
            -finding.excess,
            kinds.index(finding.kind),
            finding.where,
        ),
    )


def _worst_first(differences: Iterable[MetricDifferences]) -> list[MetricDifferences]:
    return sorted(differences, key=lambda difference: (-difference.n_outside, -difference.worst, difference.metric))


def serialize_report(report: CheckReport) -> dict[str, Any]:
    """Return a comparison as JSON data: the findings, largest first, and a row for every metric."""
    return {
        "is_good": report.is_good,
        "n_exposures": len({entry.exposure for entry in report.actual.summaries}),
        "n_values": report.n_values,
        "counts": report.count(),
        "metrics": [
            {
                "metric": entry.metric,
                "n": len(entry.expected),
                "n_outside": entry.n_outside,
                # None if no difference was allowed.
                "worst": as_finite_float(entry.worst),
                "median_before": statistics.median(entry.expected),
                "median_after": statistics.median(entry.actual),
                "median_change": statistics.median(
                    after - before for before, after in zip(entry.expected, entry.actual, strict=True)
                ),
            }
            for entry in _worst_first(report.differences.values())
        ],
        "findings": [
            {"kind": entry.kind.value, "stage": entry.stage.value, "where": entry.where, "message": entry.message}
            for entry in _sort_findings(report.findings)[:MAX_JSON_FINDINGS]
        ],
    }


def render_html(report: CheckReport, *, title: str = "", grades: Iterable[str] = ()) -> str:
    """Return the comparison as one self-contained page, which begins with the lines of ``grades``."""
    from jinja2 import Environment, FileSystemLoader, StrictUndefined

    loader = FileSystemLoader(Path(__file__).parent)
    environment = Environment(loader=loader, autoescape=True, undefined=StrictUndefined, trim_blocks=True)
    environment.filters |= {"excess": _format_excess, "deviations": _list_deviations}
    loops_s = report.expected.manifest.loop_s or 1.0, report.actual.manifest.loop_s or 1.0
    recorded_unit_s, replayed_unit_s = loops_s if report.can_compare_latencies else (1.0, 1.0)
    return environment.get_template("report.html").render(
        report=report,
        grades=list(grades),
        title=title or f"Replay of {report.expected.manifest.title or report.expected.manifest.camera}",
        result=_format_result_line(report),
        pictures={picture.exposure: picture.jpeg for picture in (*report.expected.pictures, *report.actual.pictures)},
        scope=describe_scope(report),
        findings=_take_turns(one.findings for one in _take_turns(trace_differences(report.findings))),
        differences=_worst_first(report.differences.values()),
        latencies=[(name, then / recorded_unit_s, now / replayed_unit_s) for name, then, now in report.latencies],
    )


def _list_deviations(difference: MetricDifferences) -> list[float]:
    """Return the signed differences in units of the tolerance; 10 where nothing is allowed."""
    pairs = zip(difference.expected, difference.actual, strict=True)
    excesses = ((difference.tolerance.excess(before, after), after - before) for before, after in pairs)
    return [math.copysign(excess if math.isfinite(excess) else 10.0, change) for excess, change in excesses]
