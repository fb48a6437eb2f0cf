"""Draw a night's timeline and charts as inline SVG, so that the report stays one file and prints sharply.

Horizontal positions are percentages, and vertical ones are pixels. The drawings thus fill any width, while their text
keeps its size. CSS classes of the page set the colours, and hide the labels that fit only on a wide screen.
"""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import groupby, pairwise

from markupsafe import Markup, escape

from payloads.night.digest import NightDigest
from payloads.night.graded import ReportedExposure
from payloads.night.models import Series
from payloads.night.targets import UNNAMED_ROW, name_target
from payloads.verdict.verdict import Judgement
from rapid.base.runtime.numbers import clamp
from rapid.base.text.plurals import pluralize

NARROW_PX, WIDE_PX = 300, 640
"""Smallest widths of a drawing on a phone, and on any other screen or on paper."""

CHARACTER_PX = 7.0
"""Generous width of a character of a label."""

ROW_PX, GRADES_PX, PANEL_PX = 20, 24, 98
"""Heights of a row of labels, of the strip of grades, and of a chart with its title."""

GRADE_HEIGHTS = {"good": 0.35, "unjudged": 0.35, "usable": 0.65, "bad": 1.0}
"""Grades differ by height as well as by colour, for paper and for colour-blind readers."""

MAX_SHOWN_MISS = 3.0
"""Multiple of its limit beyond which a value is drawn at the edge, so that the others stay legible."""
MAX_LARGE_MARKERS = 150

_MARKERS = {"bad": "M-3-3L3 3M-3 3L3-3", "usable": "M0-3.5L3.5 3H-3.5Z"}


@dataclass(frozen=True)
class _Point:
    x: float
    value: float
    grade: str
    name: str
    limit: float | None = None


class NightAxis:
    """The horizontal axis that all drawings of a night share: UTC, or the order of exposures if most have no time."""

    def __init__(self, exposures: Sequence[ReportedExposure]) -> None:
        dated = {
            exposure.exposure_id: (exposure.begin.timestamp(), exposure.begin.timestamp() + exposure.exposure_time_s)
            for exposure in exposures
            if exposure.begin is not None
        }
        self.is_by_order = 2 * len(dated) < len(exposures)
        in_order = {exposure.exposure_id: (n - 0.3, n + 0.3) for n, exposure in enumerate(exposures, 1)}
        spans = in_order if self.is_by_order else dated
        first, last = min(span[0] for span in spans.values()), max(span[1] for span in spans.values())
        margin = max(0.015 * (last - first), 0.5 if self.is_by_order else 60.0)
        self._first, self._last = first - margin, last + margin
        self.spans = {key: (self._to_percent(begin), self._to_percent(end)) for key, (begin, end) in spans.items()}
        """Start and end of each exposure that has a place, in percent of the width, by exposure id."""

    def _to_percent(self, position: float) -> float:
        return 100 * (position - self._first) / (self._last - self._first)

    def find_middle(self, exposure_id: int) -> float:
        """Return the middle of an exposure, in percent of the width."""
        return sum(self.spans[exposure_id]) / 2

    def list_ticks(self) -> list[tuple[float, str]]:
        """Return the position and label of each tick."""
        if self.is_by_order:
            numbers = round_ticks(self._first, self._last, 8)
            return [(self._to_percent(number), f"{number:.0f}") for number in numbers if number >= 1 and not number % 1]
        minutes = (self._last - self._first) / 60
        steps = (1, 2, 5, 10, 15, 30, 60, 120, 180)
        step_s = 60 * next((step for step in steps if minutes / step <= 10), 360 * math.ceil(minutes / 3600))
        times = range(math.ceil(self._first / step_s) * step_s, math.floor(self._last) + 1, step_s)
        return [(self._to_percent(time), f"{datetime.fromtimestamp(time, tz=UTC):%H:%M}") for time in times]


def draw_timeline(digest: NightDigest, axis: NightAxis) -> Markup:
    """Return the timeline: periods with problems, grades, targets, and the FWHM and transparency with their limits.

    It also has the ellipticity if that has spoilt an exposure.
    """
    placed = [exposure for exposure in digest.exposures if exposure.exposure_id in axis.spans]

    def list_points(
        read: Callable[[ReportedExposure], tuple[float | None, float | None]], scale: float
    ) -> list[_Point]:
        readings = ((exposure, *read(exposure)) for exposure in placed if not exposure.is_for_focus)
        return [
            _Point(
                axis.find_middle(exposure.exposure_id),
                scale * value,
                _grade(exposure),
                exposure.name,
                limit and scale * limit,
            )
            for exposure, value, limit in readings
            if value is not None
        ]

    panels = {
        f"FWHM [{digest.fwhm_unit}]": list_points(lambda exposure: (exposure.fwhm, exposure.fwhm_limit), 1.0),
        "Transparency [%]": list_points(lambda exposure: (exposure.transparency, exposure.transparency_limit), 100.0),
    }
    ellipticities = list_points(lambda exposure: (exposure.ellipticity, exposure.ellipticity_limit), 1.0)
    if any(point.limit and point.value > point.limit and point.grade == "bad" for point in ellipticities):
        panels["Ellipticity"] = ellipticities
    elements = [*_draw_grades(placed, axis, top=ROW_PX)]
    top = ROW_PX + GRADES_PX + 2
    if targets := [*_draw_targets(placed, axis, top=top, by_program=digest.is_survey)]:
        elements, top = elements + targets, top + ROW_PX + 4
    for title, points in panels.items():
        if points:
            elements, top = [*elements, *_draw_panel(title, points, top=top)], top + PANEL_PX
    label = f"Timeline of {pluralize(placed, 'exposure')}"
    return _frame([*_draw_periods(digest, axis, bottom=top), *elements], axis, bottom=top, label=label)


def draw_series(series: Series, digest: NightDigest, axis: NightAxis) -> Markup:
    """Return the chart of a metric on the timeline's axis; empty if none of its exposures has a place there."""
    exposures = {exposure.exposure_id: exposure for exposure in digest.exposures if exposure.exposure_id in axis.spans}
    points = [
        _Point(axis.find_middle(point.exposure_id), point.value, _grade(exposure), exposure.name)
        for point in series.points
        if (exposure := exposures.get(point.exposure_id))
    ]
    if not points:
        return Markup()
    elements = _draw_panel(series.title + (f" [{series.unit}]" if series.unit else ""), points, top=0)
    label = f"{series.title} through the night, {pluralize(points, 'exposure')}"
    return _frame(elements, axis, bottom=PANEL_PX, label=label)


def _grade(exposure: ReportedExposure) -> str:
    return "unjudged" if exposure.grade in {None, Judgement.CANNOT_TELL} else str(exposure.grade)


def _frame(elements: Iterable[str], axis: NightAxis, *, bottom: int, label: str) -> Markup:
    """Return the ``svg`` element, with the axis at the bottom."""
    parts = [*elements, f'<line class="tick" x2="100%" y1="{bottom}" y2="{bottom}"/>']
    parts.append(f'<text class="end" x="-8" y="{bottom + 17}">{"No." if axis.is_by_order else "UTC"}</text>')
    ticks = axis.list_ticks()
    for index, (x, text) in enumerate(ticks):
        parts.append(f'<line class="tick" x1="{x:.2f}%" x2="{x:.2f}%" y1="{bottom}" y2="{bottom + 4}"/>')
        if 2.5 < x < 98.5:
            is_crowded = (len(ticks) > 5 and index % 2 == 0) or not 5 < x < 96
            parts.append(f'<text class="middle{" wide" * is_crowded}" x="{x:.2f}%" y="{bottom + 17}">{text}</text>')
    svg = f'<svg class="chart" height="{bottom + 24}" role="img" aria-label="{escape(label)}">{"".join(parts)}</svg>'
    return Markup(svg)  # noqa: S704 - only numbers and escaped text


def _draw_stretched(css_class: str, path: str, *, top: float, height: float) -> str:
    """Return a path whose x is in percent of the width, and whose y is in pixels below ``top``."""
    box = f'y="{top}" height="{height}" width="100%" viewBox="0 0 100 {height}" preserveAspectRatio="none"'
    return f'<svg {box}><path class="{css_class}" d="{path}"/></svg>' if path else ""


def _draw_labels(labels: Iterable[tuple[float, str, str]], *, y: int) -> Iterator[str]:
    """Draw as many labels as fit in a row. Each is given as position, text and class, the most important first."""
    labels = list(labels)
    for width_px, screen in ((NARROW_PX, "narrow"), (WIDE_PX, "wide")):
        taken: list[tuple[float, float]] = []
        for x, text, css_class in labels:
            width = 100 * CHARACTER_PX * (len(text) + 1) / width_px
            start = min(x, 100 - width)
            if start >= 0 and all(start >= end or start + width <= begin for begin, end in taken):
                taken.append((start, start + width))
                place = f'x="{x:.2f}%"' if start == x else 'x="100%" text-anchor="end"'
                yield f'<text class="{css_class} {screen}" {place} y="{y}">{escape(text)}</text>'


def _draw_periods(digest: NightDigest, axis: NightAxis, *, bottom: int) -> Iterator[str]:
    periods = [
        (chapter, min(span[0] for span in spans), max(span[1] for span in spans), "bad" if chapter.n_bad else "usable")
        for chapter in sorted(digest.story, key=lambda chapter: (-chapter.hours, -chapter.n_bad, -chapter.n_usable))
        if chapter.n_bad + chapter.n_usable
        and not chapter.is_secondary
        and (spans := [axis.spans[exposure_id] for exposure_id in chapter.exposures if exposure_id in axis.spans])
    ]
    for grade in ("usable", "bad"):  # One path for all periods, so that those that overlap are no darker.
        path = "".join(
            f"M{a - 0.2:.2f} 0H{b + 0.2:.2f}V{bottom}H{a - 0.2:.2f}Z" for _, a, b, of in periods if of == grade
        )
        yield _draw_stretched(f"period {grade}", path, top=0, height=bottom)
    yield from _draw_labels(((begin, chapter.text, grade) for chapter, begin, _, grade in periods), y=ROW_PX - 6)


def _draw_grades(exposures: Sequence[ReportedExposure], axis: NightAxis, *, top: int) -> Iterator[str]:
    for grade, fraction in GRADE_HEIGHTS.items():
        spans = (axis.spans[exposure.exposure_id] for exposure in exposures if _grade(exposure) == grade)
        y = GRADES_PX * (1 - fraction)
        path = "".join(f"M{begin:.2f} {y:.0f}H{end:.2f}V{GRADES_PX}H{begin:.2f}Z" for begin, end in spans)
        yield _draw_stretched(f"grade {grade}", path, top=top, height=GRADES_PX)


def _draw_targets(
    exposures: Sequence[ReportedExposure], axis: NightAxis, *, top: int, by_program: bool
) -> Iterator[str]:
    """Draw the runs of exposures of one target, unless the night has only one."""
    runs = [
        (name, [edge for exposure in run for edge in axis.spans[exposure.exposure_id]])
        for name, run in groupby(exposures, lambda exposure: name_target(exposure, by_program=by_program))
    ]
    if len(runs) < 2:
        return
    path = "".join(f"M{min(edges):.2f} 0V3H{max(edges):.2f}V0" for _, edges in runs)
    yield _draw_stretched("target", path, top=top + 3, height=4)
    longest_first = sorted(runs, key=lambda run: min(run[1]) - max(run[1]))
    labels = ((min(edges), name[:24], "") for name, edges in longest_first if name != UNNAMED_ROW)
    yield from _draw_labels(labels, y=top + ROW_PX)


def _draw_panel(title: str, points: Sequence[_Point], *, top: int) -> Iterator[str]:
    values = sorted(point.value for point in points)
    low, high = robust_limits(values, values)
    reach = max(2 * (high - low), 0.5 * abs(high))
    limits = [point.limit for point in points if point.limit is not None and low - reach < point.limit < high + reach]
    # A value that misses its limit is the fault that the chart should show, and no outlier.
    graded = [point.value for point in points if point.limit and point.value <= MAX_SHOWN_MISS * point.limit]
    low, high = min([low, *limits, *graded]), max([high, *limits, *graded])
    pad = max(0.08 * (high - low), 0.03 * abs(high)) or 1.0
    low, high, plot_top, height = low - pad, high + pad, top + ROW_PX + 3, PANEL_PX - ROW_PX - 3

    def to_y(value: float) -> float:
        return height * clamp((high - value) / (high - low), 0.0, 1.0)

    yield f'<text class="title" y="{plot_top - 6}">{escape(title)}</text>'
    for tick in round_ticks(low, high, 4):
        tick_y = plot_top + to_y(tick)
        yield f'<line class="grid" x2="100%" y1="{tick_y:.1f}" y2="{tick_y:.1f}"/>'
        yield f'<text class="end" x="-6" y="{tick_y + 4:.1f}">{_format_number(tick)}</text>'
    edges = [points[0].x - 0.5, *((before.x + after.x) / 2 for before, after in pairwise(points)), points[-1].x + 0.5]
    steps = (
        f"M{max(begin, point.x - 1.5):.2f} {to_y(point.limit):.1f}H{min(end, point.x + 1.5):.2f}"
        for point, (begin, end) in zip(points, pairwise(edges), strict=True)
        if point.limit is not None and low <= point.limit <= high
    )
    yield _draw_stretched("limit", "".join(steps), top=plot_top, height=height)
    size = 1.0 if len(points) <= MAX_LARGE_MARKERS else 0.55
    for point in points:
        x, y = f"{point.x:.2f}%", f"{plot_top + to_y(point.value):.1f}"
        tooltip = f"<title>{escape(point.name)}: {_format_number(point.value)}</title>"
        marker = "M-3 2L0-3L3 2" if point.value > high else "M-3-2L0 3L3-2" if point.value < low else None
        if marker := marker or _MARKERS.get(point.grade):
            yield f'<svg x="{x}" y="{y}" class="mark {point.grade}">{tooltip}<path d="{marker}" transform="scale({size})"/></svg>'
        else:
            yield f'<circle class="{point.grade}" cx="{x}" cy="{y}" r="{2.6 * size:.1f}">{tooltip}</circle>'


def _format_number(value: float) -> str:
    """Return three significant digits, in few characters.

    Examples
    --------
    >>> [_format_number(value) for value in (0.1 + 0.2, -25.0, 1500.0, 40_000.0)]
    ['0.3', '−25', '1500', '40k']
    """
    if abs(value) >= 10_000:
        return f"{_format_number(value / 1000)}k"
    return (f"{value:.0f}" if abs(value) >= 999.5 else f"{value:z.3g}").replace("-", "−")


def robust_limits(lows: Sequence[float], highs: Sequence[float]) -> tuple[float, float]:
    """Return the axis limits of a chart, given the sorted lower and upper ends of its error bars.

    Outliers, up to 5% of the points at either end, do not widen the range. They are drawn at the edge.

    Examples
    --------
    >>> values = [0.98, 0.99, 0.99, 1.0, 1.0, 2.46]
    >>> [round(end, 3) for end in robust_limits(values, values)]
    [0.98, 1.025]
    """
    n_clipped = 0 if len(lows) < 4 else math.ceil(0.05 * len(lows))
    low, high = lows[n_clipped], highs[-1 - n_clipped]
    margin = max(high - low, 0.05 * abs(high)) / 2
    return max(lows[0], low - margin), min(highs[-1], high + margin)


def round_ticks(low: float, high: float, n: int) -> Sequence[float]:
    """Return round numbers between two limits.

    Examples
    --------
    >>> [round(tick, 6) for tick in round_ticks(0.71, 1.02, 4)]
    [0.8, 0.9, 1.0]
    """
    rough_step = (high - low) / n
    power = 10.0 ** math.floor(math.log10(rough_step))
    step = next(factor * power for factor in (1.0, 2.0, 5.0, 10.0) if factor * power >= rough_step * 0.999)
    first = math.ceil(low / step - 1e-9)
    return [k * step for k in range(first, first + 20) if k * step <= high + 1e-9 * step]
