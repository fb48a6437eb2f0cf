"""The report of a night as one HTML file that loads nothing else: it can be mailed and archived."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from jinja2 import Environment, FileSystemLoader, StrictUndefined, select_autoescape

from payloads.night.chart import draw_svg_chart
from rapid.stores.nightlog.handover import Handover
from rapid.stores.nightlog.report_models import NightReport

MISSING_VALUE = "—"


def _format_number(value: float | None, decimals: int = 2) -> str:
    return MISSING_VALUE if value is None else f"{value:.{decimals}f}".replace("-", "−")


def _format_percent(value: float | None) -> str:
    return MISSING_VALUE if value is None else f"{100 * value:.1f} %"


def _format_duration(hours: float) -> str:
    """Return a duration in seconds, minutes or hours.

    Examples
    --------
    >>> _format_duration(0.01), _format_duration(0.03), _format_duration(2.5)
    ('36 s', '108 s', '2.5 h')
    """
    if hours < 2 / 60:  # the same threshold as on the display's pages
        return f"{3600 * hours:.0f} s"
    return f"{60 * hours:.0f} min" if hours < 1.5 else f"{hours:.1f} h"


_ENVIRONMENT = Environment(
    loader=FileSystemLoader(Path(__file__).parent / "templates"),
    autoescape=select_autoescape(default=True),
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_ENVIRONMENT.filters |= {"number": _format_number, "percent": _format_percent, "duration": _format_duration}


def render_handover(handover: Handover, *, link_to: str | None, next_pattern: str = "") -> str:
    """Return a handover as a fragment of HTML.

    Parameters
    ----------
    link_to
        URL or path prefix of a display, without the last slash; None for no links.
    next_pattern
        The name of the CCD selection pattern that is set for the next exposure; empty if it is unknown.
    """
    template = _ENVIRONMENT.get_template("handover.html")
    return template.render(handover=handover, link_to=link_to, next_pattern=next_pattern)


def render_report(
    report: NightReport,
    *,
    link_to: str = "",
    problems: Sequence[str] = (),
    pictures: Mapping[int, str] | None = None,
) -> str:
    """Return a report as HTML.

    Parameters
    ----------
    link_to
        Address of a display, without the last slash; exposures then link to their pages there. Empty for no links.
    problems
        Warnings about invalid parameters in the page's URL, shown at the top.
    pictures
        Thumbnails as ``data:`` URLs by exposure id, from `rapid.stores.nightlog.thumbnails`.
    """
    charts = [
        (series, draw_svg_chart(series, begin=report.efficiency.night_begin, end=report.efficiency.night_end))
        for series in report.series
    ]
    day = str(report.day_obs)
    iso_date = f"{day[:4]}-{day[4:6]}-{day[6:]}"
    return _ENVIRONMENT.get_template("report.html").render(
        handover_html=render_handover(report.handover, link_to=link_to or None),
        report=report,
        charts=charts,
        day=iso_date,
        link_to=link_to,
        problems=problems,
        pictures=pictures or {},
    )
