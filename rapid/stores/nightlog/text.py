"""The report of a night as plain text, for the terminal and for messages."""

import textwrap
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from payloads.night.wording import bind_units, format_duration, format_minutes
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize

if TYPE_CHECKING:  # `rapid judge` wraps sentences without a report
    from rapid.stores.nightlog.report_models import NightReport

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
        "\n".join(_describe_targets(report)),
        "\n".join(_describe_losses(report)),
        "\n".join(_describe_periods(report)),
        "\n".join(_describe_regraded(report)),
    ]
    return "\n\n".join(filter(None, sections))


def _align(rows: Sequence[Sequence[str]], *, n_text_columns: int) -> Iterator[str]:
    """Yield a table whose first row is its header, unless it has no other row."""
    cells = [[one_line(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    for row in cells if len(cells) > 1 else ():
        aligned = (cell.ljust(widths[n]) if n < n_text_columns else cell.rjust(widths[n]) for n, cell in enumerate(row))
        yield "  ".join(aligned).rstrip()


def _describe_targets(report: "NightReport") -> Iterator[str]:
    header = (*(("Program", "Band") if report.is_survey else ("Target", "Filter")), "Good [min]", "Usable", "Bad")
    largest = max((row.minutes for row in report.targets), default=0.0)
    rows = [
        (
            row.target,
            row.physical_filter or "–",
            *(format_minutes(minutes, largest) for minutes in (row.good_minutes, row.usable_minutes, row.bad_minutes)),
        )
        for row in report.targets
    ]
    return _align([header, *rows], n_text_columns=2)


def _describe_losses(report: "NightReport") -> Iterator[str]:
    rows = [
        (
            loss.text,
            format_duration(loss.hours) if loss.hours else "–",
            str(loss.n_bad or "–"),
            str(loss.n_usable or "–"),
        )
        for loss in report.lost
    ]
    return _align([("Cause", "Lost", "Bad exposures", "Only Usable"), *rows], n_text_columns=1)


def _describe_periods(report: "NightReport") -> Iterator[str]:
    periods = report.main_periods
    title = (
        "Periods with problems" if len(periods) == len(report.story) else f"The worst of {len(report.story)} periods"
    )
    rows = [(period.line, period.names, str(period.n_bad or "–")) for period in periods]
    return _align([(title, "Exposures", "Bad"), *rows], n_text_columns=2)


def _describe_regraded(report: "NightReport") -> Iterator[str]:
    for one in report.regraded[:MAX_REGRADED]:
        name = report.names[one.exposure_id]
        yield f"{name} is {one.grade.word} with hindsight, and was {one.grade_at_the_time.word} at the time."
    if len(report.regraded) > MAX_REGRADED:
        yield f"Hindsight has also changed {pluralize(len(report.regraded) - MAX_REGRADED, 'other grade')}."
