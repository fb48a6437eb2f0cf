"""The report of a night as one HTML file that loads nothing else: it can be mailed and archived."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined, select_autoescape

from payloads.night.chart import NightAxis, draw_series, draw_timeline
from payloads.night.contact_sheet import (
    MAX_LISTED,
    MAX_PICTURES,
    choose_comparison,
    list_pictured,
    sample_rejects,
    size_stars,
)
from payloads.night.wording import bind_units, format_day, format_duration, format_fwhm, format_minutes, format_percent
from payloads.verdict.verdict import Judgement
from rapid.base.text.people import name_person
from rapid.reports.analyses import AnalysisFiles, read_analysis_files
from rapid.reports.handover import Handover
from rapid.reports.report_models import NightReport
from rapid.stores.exclusions.groups import group_exclusions, name_group
from rapid.stores.nightlog.models import group_notes
from rapid.stores.products.store import ProductsStore

MISSING_VALUE = "–"

TIMELINE_QUANTITIES = frozenset({"psf_fwhm_arcsec_median", "transparency_median"})
"""The series that the timeline shows, and that need no chart of their own."""


@dataclass(frozen=True)
class IllustratedReport:
    """A report with its thumbnails, which are ``data:`` URLs by exposure id, and with the files of its analyses."""

    report: NightReport
    pictures: Mapping[int, str] = field(default_factory=dict)
    analysis_files: Mapping[str, AnalysisFiles] = field(default_factory=dict)

    @classmethod
    def read(cls, report: NightReport, products: ProductsStore) -> "IllustratedReport":
        """Return a report with the files that can be read."""
        from rapid.reports.thumbnails import make_thumbnails  # Most pages need no OpenCV.

        return cls(report, make_thumbnails(report, products), read_analysis_files(report.analyses, products))


def _format_number(value: float | None, decimals: int = 2) -> str:
    return MISSING_VALUE if value is None else f"{value:.{decimals}f}".replace("-", "−")


def _format_percent(value: float | None) -> str:
    return MISSING_VALUE if value is None else format_percent(value)


_ENVIRONMENT = Environment(
    loader=FileSystemLoader(Path(__file__).parent / "templates"),
    autoescape=select_autoescape(default=True),
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_ENVIRONMENT.filters |= {
    "notes": group_notes,
    "number": _format_number,
    "percent": _format_percent,
    "duration": format_duration,
    "minutes": format_minutes,
    "fwhm": format_fwhm,
    "day": format_day,
    "bind_units": bind_units,
    "person": name_person,
    "group_exclusions": group_exclusions,
    "name_group": name_group,
}


def render_handover(
    handover: Handover, *, link_to: str | None, next_pattern: str = "", is_beside_log: bool = False
) -> str:
    """Return a handover as a fragment of HTML.

    Parameters
    ----------
    link_to
        URL or path prefix of a display, without the last slash; None for no links.
    next_pattern
        The name of the CCD selection pattern that is set for the next exposure; empty if it is unknown.
    is_beside_log
        Whether to leave out the night's notes, which the log has, and the transparency, which the report has.
    """
    template = _ENVIRONMENT.get_template("handover.html")
    return template.render(handover=handover, link_to=link_to, next_pattern=next_pattern, is_beside_log=is_beside_log)


def render_reports(
    nights: Sequence[IllustratedReport], *, link_to: str = "", problems: Sequence[str] = (), with_handover: bool = True
) -> str:
    """Return the reports of one or more nights as one HTML file.

    Parameters
    ----------
    link_to
        Address of a display, without the last slash; exposures then link to their pages there. Empty for no links.
    problems
        Warnings about invalid parameters in the page's URL, shown at the top.
    """
    laid_out = [_lay_out(night, link_to=link_to, with_handover=with_handover) for night in nights]
    return _ENVIRONMENT.get_template("report.html").render(nights=laid_out, link_to=link_to, problems=problems)


def _lay_out(night: IllustratedReport, *, link_to: str, with_handover: bool) -> dict[str, Any]:
    report, comparison = night.report, choose_comparison(night.report)
    axis = NightAxis(report.exposures) if report.exposures else None
    other_series = (series for series in report.series if series.quantity not in TIMELINE_QUANTITIES)
    return {
        "report": report,
        "pictures": night.pictures,
        "analysis_files": night.analysis_files,
        "timeline": axis and draw_timeline(report, axis),
        "charts": [chart for series in other_series if axis and (chart := draw_series(series, report, axis))],
        "shown_rejects": sample_rejects(report, MAX_PICTURES if night.pictures else MAX_LISTED),
        "comparison": comparison if comparison and comparison.exposure_id in night.pictures else None,
        "stars": size_stars(list_pictured(report), largest_px=30.0),
        "unjudged": [exposure for exposure in report.exposures if exposure.grade in {None, Judgement.CANNOT_TELL}],
        "handover": with_handover and render_handover(report.handover, link_to=link_to or None),
    }
