"""Render a comparison as text for a terminal, as one HTML file, or as JSON for programs."""

import html
import math
import statistics
from collections.abc import Iterable, Iterator
from typing import Any

from replay.checking.compare import CheckReport, Finding, MetricDifferences
from replay.recording.models import PixelKind

MAX_LEADING_FINDINGS = 12
"""Maximum number of findings shown above the plots. Missing results are listed before differing values."""

MAX_HTML_FINDINGS = 200
MAX_JSON_FINDINGS = 1000
"""Maximum number of findings in the JSON report."""

MAX_PLOTS = 24
WIDTH, HEIGHT, MARGIN = 360, 130, 34
TEXT_PX = 11
"""Height of a line of text in a plot."""

STYLE = """
:root { color-scheme: light dark; --good: #1a7f37; --bad: #b42318; --line: #8884; --dot: #2f6fab; }
body { font: 15px/1.45 system-ui, sans-serif; margin: 2rem auto; max-width: 76rem; padding: 0 1rem; }
h1 { font-size: 1.5rem; } h2 { font-size: 1.15rem; margin-top: 2rem; }
.good { color: var(--good); } .bad { color: var(--bad); }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { border-bottom: 1px solid var(--line); padding: .25rem .8rem .25rem 0; text-align: left; vertical-align: top; }
td.n, th.n { text-align: right; }
.plots { display: grid; gap: 1rem; grid-template-columns: repeat(auto-fill, minmax(22rem, 1fr)); }
figure { margin: 0; } figcaption { font-size: .85rem; }
svg { width: 100%; height: auto; } svg text { font-size: 10px; fill: currentColor; }
svg .axis { stroke: currentColor; stroke-opacity: .35; } svg .limit { stroke: var(--bad); stroke-dasharray: 4 3; }
svg .dot { fill: var(--dot); fill-opacity: .6; } svg .out { fill: var(--bad); }
""".strip()


_PIXEL_DIFFERENCE_REASONS = {
    PixelKind.SEED: "a replay simulates new pixels, which differ from the original ones",
    PixelKind.BINNED: "only binned pixels were recorded",
    PixelKind.STAMPS: "only cutouts of the brightest sources were recorded",
    PixelKind.RICE: "the replayed pixels differ from the recorded ones",
}


def render_text(report: CheckReport, *, limit: int = 40) -> str:
    """Return a comparison as text.

    Parameters
    ----------
    limit
        Maximum number of findings to list.
    """
    lines = [_format_result_line(report), _describe_scope(report)]
    if report.invariants:
        lines.append(
            "invariants  "
            + "  ".join(
                f"{name} {'holds' if not problems else f'BROKEN ({len(problems)})'}"
                for name, problems in report.invariants.items()
            )
        )
    if report.differences:
        lines += ["", f"{'metric':36}{'values':>8}{'outside':>9}{'worst / allowed':>17}"]
        lines += [
            f"{difference.metric:36}{len(difference.expected):>8}{difference.n_outside:>9}{_format_excess(difference.worst):>17}"
            for difference in _worst_first(report.differences.values())[:12]
        ]
    if report.findings:
        lines += ["", *(_finding_line(finding) for finding in _sort_findings(report.findings)[:limit])]
        if len(report.findings) > limit:
            lines.append(f"and {len(report.findings) - limit} more")
    return "\n".join(lines)


def _format_result_line(report: CheckReport) -> str:
    if report.is_good:
        return "the replay matches the recording"
    counts = ", ".join(f"{n} {name}" for name, n in report.count().items())
    n = len(report.findings)
    return f"{n} {'finding' if n == 1 else 'findings'}: {counts}"


def _describe_scope(report: CheckReport) -> str:
    manifest = report.expected.manifest
    exposures = {summary.exposure for summary in report.expected.summaries}
    title = f"{manifest.title}: " if manifest.title else ""
    values = f"{report.n_values} values compared"
    if not report.has_compared_metrics:
        values = f"no values compared: {_PIXEL_DIFFERENCE_REASONS[manifest.pixels]} (give tolerances with -t to compare them)"
    if report.latencies and not report.can_compare_latencies:
        values += "; latencies not compared: the speed of the machine was not measured"
    if report.unused:
        values += f"; no metric is called {', '.join(report.unused)}, as the tolerances say"
    return f"{title}{manifest.camera}, {len(exposures)} exposures, {values}"


def _finding_line(finding: Finding) -> str:
    return f"{finding.kind.value:17} {finding.where}: {finding.message}"


def _format_excess(value: float) -> str:
    return f"{value:.3g}" if math.isfinite(value) else "nothing allowed"


def _sort_findings(findings: Iterable[Finding]) -> list[Finding]:
    # Missing results first, then values, the worst first.
    return sorted(
        findings, key=lambda finding: (finding.excess > 0, -finding.excess, finding.kind.value, finding.where)
    )


def _worst_first(differences: Iterable[MetricDifferences]) -> list[MetricDifferences]:
    return sorted(differences, key=lambda difference: (-difference.n_outside, -difference.worst, difference.metric))


def serialize_report(report: CheckReport) -> dict[str, Any]:
    """Return a comparison as JSON data: the findings, largest first, and a row for every metric."""
    differences = [entry for entry in report.differences.values() if entry.expected]
    differences.sort(key=lambda entry: (-entry.n_outside, -entry.worst, entry.metric))
    findings = sorted(report.findings, key=lambda entry: (entry.excess > 0, -entry.excess, entry.where))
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
                "worst": entry.worst if math.isfinite(entry.worst) else None,
                "median_before": statistics.median(entry.expected),
                "median_after": statistics.median(entry.actual),
                "median_change": statistics.median(
                    after - before for before, after in zip(entry.expected, entry.actual, strict=True)
                ),
            }
            for entry in differences
        ],
        "findings": [
            {"kind": entry.kind.value, "where": entry.where, "message": entry.message}
            for entry in findings[:MAX_JSON_FINDINGS]
        ],
    }


def render_html(report: CheckReport, *, title: str = "") -> str:
    """Return a comparison as one HTML file without scripts, fonts or other files.

    Parameters
    ----------
    title
        Title of the report; "Replay of ..." if left out.
    """
    title = title or f"Replay of {report.expected.manifest.title or report.expected.manifest.camera}"
    return "\n".join(
        [
            "<!doctype html>",
            '<html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width, initial-scale=1">',
            f"<title>{html.escape(title)}</title><style>{STYLE}</style></head><body>",
            *_body(report, title),
            "</body></html>",
        ]
    )


def _body(report: CheckReport, title: str) -> Iterator[str]:
    css_class = "good" if report.is_good else "bad"
    yield f"<h1>{html.escape(title)}</h1>"
    yield f'<p class="{css_class}"><strong>{html.escape(_format_result_line(report))}</strong></p>'
    yield f"<p>{html.escape(_describe_scope(report))}</p>"
    if report.expected.manifest.story:
        yield f"<p>{html.escape(report.expected.manifest.story)}</p>"
    findings = _sort_findings(report.findings)
    if findings:
        yield "<h2>Findings</h2>"
        yield from _finding_table(findings[:MAX_LEADING_FINDINGS])
    if report.invariants:
        yield "<h2>Invariants</h2>"
        yield from _table(
            ("invariant", "", "first problem"),
            (
                [name, _format_problem_count(len(problems)), problems[0] if problems else ""]
                for name, problems in report.invariants.items()
            ),
        )
    if report.latencies:
        yield "<h2>Latency</h2>"
        yield _latency_plot(report)
    if report.differences:
        yield "<h2>Differences</h2>"
        yield '<div class="plots">'
        yield from (_metric_plot(difference) for difference in _worst_first(report.differences.values())[:MAX_PLOTS])
        yield "</div>"
        yield from _metric_table(report)
    if len(findings) > MAX_LEADING_FINDINGS:
        yield "<h2>More findings</h2>"
        yield from _finding_table(findings[MAX_LEADING_FINDINGS:MAX_HTML_FINDINGS])
    if len(findings) > MAX_HTML_FINDINGS:
        yield f"<p>and {len(findings) - MAX_HTML_FINDINGS} more</p>"


def _finding_table(findings: Iterable[Finding]) -> Iterator[str]:
    yield from _table(
        ("what", "where", "how"), ([finding.kind.value, finding.where, finding.message] for finding in findings)
    )


def _format_problem_count(n: int) -> str:
    return f"{n} {'problem' if n == 1 else 'problems'}" if n else "holds"


def _table(
    headings: Iterable[str], rows: Iterable[list[str]], first_numeric_column: int | None = None
) -> Iterator[str]:
    def cells(tag: str, texts: Iterable[str]) -> str:
        return "".join(
            f"<{tag}{' class=n' if first_numeric_column is not None and index >= first_numeric_column else ''}>{html.escape(text)}</{tag}>"
            for index, text in enumerate(texts)
        )

    yield f"<table><thead><tr>{cells('th', headings)}</tr></thead><tbody>"
    for row in rows:
        yield f"<tr>{cells('td', row)}</tr>"
    yield "</tbody></table>"


def _metric_table(report: CheckReport) -> Iterator[str]:
    yield from _table(
        ("metric", "values", "outside", "worst / allowed", "allowed"),
        (
            [
                difference.metric,
                str(len(difference.expected)),
                str(difference.n_outside),
                _format_excess(difference.worst),
                _format_tolerance(difference),
            ]
            for difference in _worst_first(report.differences.values())
        ),
        first_numeric_column=1,
    )


def _format_tolerance(difference: MetricDifferences) -> str:
    parts = []
    if difference.tolerance.rel:
        parts.append(f"{difference.tolerance.rel:.3g} of it")
    if difference.tolerance.abs:
        parts.append(f"{difference.tolerance.abs:.3g}")
    return " or ".join(parts) or "nothing"


def _metric_plot(difference: MetricDifferences) -> str:
    """Return differences of a metric as multiples of the tolerance, in the order of the night."""
    values = []
    for before, after in zip(difference.expected, difference.actual, strict=True):
        excess = difference.tolerance.excess(before, after) * (1.0 if after >= before else -1.0)
        values.append(excess if math.isfinite(excess) else math.copysign(10.0, excess))
    y_limit = max(1.5, max((abs(value) for value in values), default=0.0) * 1.1)
    middle, scale = HEIGHT / 2, (HEIGHT / 2 - 8) / y_limit
    step = (WIDTH - MARGIN - 8) / max(len(values), 1)
    dots = "".join(
        f'<circle class="dot{" out" if abs(value) > 1 else ""}" cx="{MARGIN + (index + 0.5) * step:.1f}" '
        f'cy="{middle - value * scale:.1f}" r="{2.2 if len(values) < 400 else 1.2}"><title>'
        f"{html.escape(where)}: {after:.6g} instead of {before:.6g}</title></circle>"
        for index, (value, where, before, after) in enumerate(
            zip(values, difference.where, difference.expected, difference.actual, strict=True)
        )
    )
    limits = "".join(
        f'<line class="limit" x1="{MARGIN}" x2="{WIDTH}" y1="{middle - sign * scale:.1f}" '
        f'y2="{middle - sign * scale:.1f}"/>'
        for sign in (-1, 1)
    )
    return (
        f"<figure><figcaption>{html.escape(difference.metric)}: difference divided by the tolerance</figcaption>"
        f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{html.escape(difference.metric)}">'
        f'<line class="axis" x1="{MARGIN}" x2="{WIDTH}" y1="{middle}" y2="{middle}"/>{limits}'
        f'<text x="2" y="{middle + 3}">0</text>{_axis_labels(y_limit, middle, scale)}{dots}</svg></figure>'
    )


def _axis_labels(top: float, middle: float, scale: float) -> str:
    """Return the y-axis labels: the tolerance, or the largest difference if the plot has no room for it."""
    worst = top / 1.1
    mark = 1.0 if scale >= TEXT_PX else worst
    label = "1" if scale >= TEXT_PX else f"{worst:.2g}"
    return "".join(
        f'<text x="2" y="{middle - sign * mark * scale + 3:.1f}">{"+" if sign > 0 else "-"}{label}</text>'
        for sign in (1, -1)
    )


def _latency_plot(report: CheckReport) -> str:
    """Plot the latencies of both nights by exposure, in units of the machine-speed benchmark if both timed it."""
    recorded_loop_s, replayed_loop_s = report.expected.manifest.loop_s, report.actual.manifest.loop_s
    in_loops = recorded_loop_s is not None and replayed_loop_s is not None
    unit = "calibration loops" if in_loops else "s"
    points = [
        (
            name,
            recorded / (recorded_loop_s or 1.0) if in_loops else recorded,
            replayed / (replayed_loop_s or 1.0) if in_loops else replayed,
        )
        for name, recorded, replayed in report.latencies
    ]
    width, height = 2 * WIDTH, HEIGHT + 20
    top = max(max(recorded, replayed) for _, recorded, replayed in points) * 1.1 or 1.0
    step = (width - 50) / max(len(points), 1)

    def y(value: float) -> float:
        return height - 18 - (height - 30) * max(value, 0.0) / top

    marks = "".join(
        f'<line class="axis" x1="{45 + (index + 0.5) * step:.1f}" x2="{45 + (index + 0.5) * step:.1f}" '
        f'y1="{y(recorded):.1f}" y2="{y(replayed):.1f}"/>'
        f'<circle class="axis" fill="none" cx="{45 + (index + 0.5) * step:.1f}" cy="{y(recorded):.1f}" r="2.5"/>'
        f'<circle class="dot" cx="{45 + (index + 0.5) * step:.1f}" cy="{y(replayed):.1f}" r="2.5"><title>'
        f"{html.escape(name)}: {replayed:.3g}, then {recorded:.3g} {unit}</title></circle>"
        for index, (name, recorded, replayed) in enumerate(points)
    )
    return (
        f"<figure><figcaption>From the last raw to the summary [{unit}]; open circles: recorded, filled circles: replayed</figcaption>"
        f'<svg viewBox="0 0 {width} {height}" role="img" aria-label="latency">'
        f'<line class="axis" x1="45" x2="{width}" y1="{y(0):.1f}" y2="{y(0):.1f}"/>'
        f'<text x="2" y="{y(top / 1.1) + 3:.1f}">{top / 1.1:.3g}</text><text x="2" y="{y(0) + 3:.1f}">0</text>'
        f"{marks}</svg></figure>"
    )
