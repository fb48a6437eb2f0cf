"""Plot a night's time series as inline SVG, so that the report stays one file and prints sharply."""

import math
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from markupsafe import Markup, escape

from payloads.night.models import Series
from rapid.base.text.plurals import pluralize

WIDTH, HEIGHT = 720.0, 190.0
LEFT_MARGIN, RIGHT_MARGIN, TOP_MARGIN, BOTTOM_MARGIN = 56.0, 12.0, 14.0, 26.0

BAND_MARKERS = {"u": "triangle", "g": "square", "r": "circle", "i": "diamond", "z": "triangle", "y": "square"}
"""Marker of each band: filters differ by shape as well as by colour."""


def draw_svg_chart(series: Series, *, begin: datetime | None, end: datetime | None) -> Markup:
    """Return a chart as an ``svg`` element; CSS classes of the page set its colours.

    Parameters
    ----------
    begin, end
        Start and end of the night. Each is marked with a line if it lies within the plotted time range.
    """
    times = [point.at for point in series.points]
    first_time, last_time = min(times), max(times)
    time_margin = max((last_time - first_time) * 0.02, timedelta(minutes=3))
    first_time, last_time = first_time - time_margin, last_time + time_margin
    lows = sorted(point.value - (point.error or 0.0) for point in series.points)
    highs = sorted(point.value + (point.error or 0.0) for point in series.points)
    low, high = robust_limits(lows, highs)
    pad = (high - low) * 0.08 or abs(high) * 0.05 or 1.0
    low, high = low - pad, high + pad
    span_s = (last_time - first_time).total_seconds()

    def time_to_x(at: datetime) -> float:
        return LEFT_MARGIN + (at - first_time).total_seconds() / span_s * (WIDTH - LEFT_MARGIN - RIGHT_MARGIN)

    def value_to_y(value: float) -> float:
        return (
            HEIGHT
            - BOTTOM_MARGIN
            - min(max((value - low) / (high - low), 0.0), 1.0) * (HEIGHT - BOTTOM_MARGIN - TOP_MARGIN)
        )

    svg_elements = []
    for tick in round_ticks(low, high, 5):
        svg_elements.append(
            f'<line class="grid" x1="{LEFT_MARGIN}" x2="{WIDTH - RIGHT_MARGIN}" y1="{value_to_y(tick):.1f}" y2="{value_to_y(tick):.1f}"/>'
        )
        svg_elements.append(
            f'<text class="end" x="{LEFT_MARGIN - 6}" y="{value_to_y(tick) + 4:.1f}">{_format_tick(tick, low, high)}</text>'
        )
    for at in _time_ticks(first_time, last_time):
        svg_elements.append(
            f'<line class="tick" x1="{time_to_x(at):.1f}" x2="{time_to_x(at):.1f}" y1="{HEIGHT - BOTTOM_MARGIN}" y2="{HEIGHT - BOTTOM_MARGIN + 4}"/>'
        )
        svg_elements.append(f'<text class="middle" x="{time_to_x(at):.1f}" y="{HEIGHT - 8}">{at:%H:%M}</text>')
    for twilight, twilight_label in ((begin, "sun −12°"), (end, "sun −12°")):
        if twilight is not None and first_time < twilight < last_time:
            svg_elements.append(
                f'<line class="edge" x1="{time_to_x(twilight):.1f}" x2="{time_to_x(twilight):.1f}" y1="{TOP_MARGIN}" y2="{HEIGHT - BOTTOM_MARGIN}"/>'
            )
            svg_elements.append(f'<text x="{time_to_x(twilight) + 4:.1f}" y="{TOP_MARGIN + 8}">{twilight_label}</text>')
    for point in series.points:
        band = (point.physical_filter or "").removeprefix("SDSS").strip()[:1].lower()
        px, py = time_to_x(point.at), value_to_y(point.value)
        title = (
            f"{point.seq_num:06d} {point.physical_filter or ''} {point.at:%H:%M:%S} UTC: "
            f"{point.value:.{series.decimals}f} {series.unit}"
        )
        error = point.error or 0.0
        error_bar = f'<line x1="{px:.1f}" x2="{px:.1f}" y1="{value_to_y(point.value - error):.1f}" y2="{value_to_y(point.value + error):.1f}"/>'
        is_outlier = not low <= point.value <= high
        shape = (
            _draw_outlier_arrow(px, py, is_up=point.value > high)
            if is_outlier
            else _draw_marker(BAND_MARKERS.get(band, "circle"), px, py)
        )
        svg_elements.append(
            f'<g class="band-{band or "none"}"><title>{escape(title)}</title>{error_bar if error else ""}{shape}</g>'
        )
    label = f"{series.title} through the night, {pluralize(len(series.points), 'exposure')}"
    return Markup(  # noqa: S704 - only numbers and escaped text
        f'<svg viewBox="0 0 {WIDTH:.0f} {HEIGHT:.0f}" role="img" aria-label="{escape(label)}">{"".join(svg_elements)}</svg>'
    )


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


def _format_tick(value: float, low: float, high: float) -> str:
    decimals = max(0, -math.floor(math.log10((high - low) / 5.0)))
    text = f"{value:.{min(decimals, 6)}f}"
    return text.replace("-", "−") if float(text) else text.replace("-", "")


def _time_ticks(first: datetime, last: datetime) -> list[datetime]:
    minutes = (last - first).total_seconds() / 60.0
    step = next((m for m in (1, 2, 5, 10, 15, 30, 60, 120, 180, 240) if minutes / m <= 9), 360)
    start = math.ceil(first.timestamp() / 60.0 / step) * step
    stop = last.timestamp() / 60.0
    return [datetime.fromtimestamp(60.0 * at, tz=UTC) for at in range(start, math.floor(stop) + 1, step)]


def _draw_outlier_arrow(x: float, y: float, *, is_up: bool) -> str:
    """Return the marker for a point outside the axis limits."""
    base = y + 8 if is_up else y - 8
    return f'<path d="M{x - 4:.1f} {base:.1f}L{x + 4:.1f} {base:.1f}L{x:.1f} {y:.1f}Z"/>'


def _draw_marker(kind: str, x: float, y: float) -> str:
    r = 3.2
    if kind == "square":
        return (
            f'<rect x="{x - r + 0.4:.1f}" y="{y - r + 0.4:.1f}" width="{2 * r - 0.8:.1f}" height="{2 * r - 0.8:.1f}"/>'
        )
    if kind == "diamond":
        return f'<path d="M{x:.1f} {y - r - 1:.1f}L{x + r + 1:.1f} {y:.1f}L{x:.1f} {y + r + 1:.1f}L{x - r - 1:.1f} {y:.1f}Z"/>'
    if kind == "triangle":
        return f'<path d="M{x:.1f} {y - r - 1:.1f}L{x + r + 0.6:.1f} {y + r:.1f}L{x - r - 0.6:.1f} {y + r:.1f}Z"/>'
    return f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{r}"/>'
