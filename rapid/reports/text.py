"""The report of a night as plain text, for the terminal and for messages."""

import textwrap
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from payloads.night.targets import TargetTime
from payloads.night.wording import bind_units, format_duration, format_fwhm, format_minutes
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table

if TYPE_CHECKING:  # `rapid judge` wraps sentences without a report
    from payloads.night.season import Season
    from rapid.reports.report_models import NightReport

WIDTH = 100

MAX_REGRADED = 10


def wrap_sentences(sentences: Sequence[str]) -> str:
    """Return each sentence on lines of its own."""
    lines = (textwrap.fill(bind_units(one_line(sentence)), WIDTH, subsequent_indent="  ") for sentence in sentences)
    return "\n".join(lines).replace("\N{NO-BREAK SPACE}", " ")


def describe_report(report: "NightReport") -> str:
    """Return the main sections of the HTML report, in the same order and with the same numbers."""
    heading = f"{report.camera} {report.day_obs}: {pluralize(report.n_exposures, 'exposure')}"
    heading += f", {report.efficiency.n_sky} of the sky" if report.n_exposures else ""
    heading += f"\n{one_line(report.import_note)}" if report.import_note else ""
    sections = [
        heading,
        wrap_sentences(report.sentences),
        report.goal_note,
        wrap_sentences([f"Needs attention: {warning}" for warning in report.list_warnings()]),
        _describe_targets([((), row) for row in report.targets], report),
        _describe_losses(report),
        _describe_periods(report),
        "\n".join(_describe_regraded(report)),
        "\n".join(one_line(f"{run.name}: {run.text or f'it has failed: {run.error}'}") for run in report.analyses),
    ]
    return "\n\n".join(filter(None, sections))


def _tabulate(headings: Sequence[str], rows: Sequence[Sequence[str]], *, n_text_columns: int) -> str:
    """Return a table whose further columns are aligned to the right; nothing if it has no rows."""
    return (
        "\n".join(format_table(headings, rows, align=("<" * n_text_columns).ljust(len(headings), ">"))) if rows else ""
    )


def describe_season(season: "Season", *, with_nights: bool = True) -> str:
    """Return the time of each target over some nights, and then what each night has added."""
    days = [night.day_obs for night in season.nights]
    by_night = [((str(night.day_obs),), row) for night in season.nights for row in night.targets or ()]
    sections = [
        f"{season.camera} {days[0]}" + (f"..{days[-1]}: {len(days)} nights" if len(days) > 1 else ""),
        _describe_targets([((), row) for row in season.targets], season) or "There is no exposure of the sky.",
        _describe_targets(by_night, season, "Night") if with_nights and len(days) > 1 else "",
    ]
    return "\n\n".join(filter(None, sections))


def _describe_targets(
    targets: Sequence[tuple[Sequence[str], TargetTime]], report: "NightReport | Season", *titles: str
) -> str:
    """Return a table of times. Each row begins with its own cells, whose columns have the ``titles``."""
    titles += ("Program", "Band") if report.is_survey else ("Target", "Filter")
    largest = max((row.minutes for _, row in targets), default=0.0)
    rows = [
        (
            *cells,
            row.target,
            row.physical_filter or "–",
            *(format_minutes(minutes, largest) for minutes in (row.good_minutes, row.usable_minutes, row.bad_minutes)),
            format_fwhm(row.median_fwhm, report.fwhm_unit) if row.median_fwhm else "–",
        )
        for cells, row in targets
    ]
    return _tabulate((*titles, "Good [min]", "Usable", "Bad", "FWHM"), rows, n_text_columns=len(titles))


def _describe_losses(report: "NightReport") -> str:
    rows = [
        (
            loss.text,
            format_duration(loss.hours) if loss.hours else "–",
            str(loss.n_bad or "–"),
            str(loss.n_usable or "–"),
        )
        for loss in report.lost
    ]
    return _tabulate(("Cause", "Lost", "Bad exposures", "Only Usable"), rows, n_text_columns=1)


def _describe_periods(report: "NightReport") -> str:
    periods = report.main_periods
    title = (
        "Periods with problems" if len(periods) == len(report.story) else f"The worst of {len(report.story)} periods"
    )
    rows = [(period.line, period.names, str(period.n_bad or "–")) for period in periods]
    return _tabulate((title, "Exposures", "Bad"), rows, n_text_columns=2)


def _describe_regraded(report: "NightReport") -> Iterator[str]:
    for change in report.regraded[:MAX_REGRADED]:
        name = report.names[change.exposure_id]
        yield f"{name} is {change.grade.word} with hindsight, and was {change.grade_at_the_time.word} at the time."
    if len(report.regraded) > MAX_REGRADED:
        yield f"Hindsight has also changed {pluralize(len(report.regraded) - MAX_REGRADED, 'other grade')}."
