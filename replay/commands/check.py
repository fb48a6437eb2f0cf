"""`rapid replay check` and `rapid replay report`: compare the results of a night with the expected ones."""

import json
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from payloads.measured import as_finite_float
from rapid.errors import RapidError

if TYPE_CHECKING:
    from replay.checking.check_report import CheckReport

EXIT_DIFFERENT = 1
EXIT_UNUSABLE = 2
"""Exit status if nothing could be compared: a file is not valid, or the replay has other pixels."""

ExpectedArgument = Annotated[Path, typer.Argument(help="The expected night: a recording with results.")]
ActualArgument = Annotated[
    Path, typer.Argument(metavar="ACTUAL", help="The night to check: the recording of a replay.")
]
TolerancesOption = Annotated[
    Path | None, typer.Option("--tolerances", "-t", help="YAML file with the allowed differences.")
]


def check(
    expected: ExpectedArgument,
    found: ActualArgument,
    tolerances: TolerancesOption = None,
    report: Annotated[Path | None, typer.Option(help="Write a report with plots to this HTML file.")] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print as JSON.")] = False,
    orchestration_only: Annotated[
        bool,
        typer.Option("--orchestration-only", help="Compare only what was processed and how it ended, and no values."),
    ] = False,
    accept: Annotated[
        bool,
        typer.Option(
            "--accept", help="Print the differences, and then store the replay's results in the expected night."
        ),
    ] = False,
) -> None:
    """Compare two recordings. The exit status is 1 if they differ, and 2 if no value could be compared.

    Example: rapid replay check night.zip replayed.zip
    """
    from replay.checking.expected_results import accept_replay
    from replay.checking.report import render_html, render_text

    comparison = _compare(expected, found, tolerances, orchestration_only=orchestration_only)
    if report is not None:
        _write(report, render_html(comparison))
    print(json.dumps(_serialize(comparison)) if as_json else render_text(comparison))
    if report is not None and not as_json:
        print(f"report    {report}")
    if accept:
        accept_replay(expected, comparison.actual)
        print(f"rapid: {expected} now has the results of {found}", file=sys.stderr)
    elif comparison.is_inconclusive:
        raise typer.Exit(EXIT_UNUSABLE)
    elif not comparison.is_good:
        raise typer.Exit(EXIT_DIFFERENT)


def report(
    expected: ExpectedArgument,
    found: ActualArgument,
    out: Annotated[Path, typer.Option(help="HTML file to write.")] = Path("replay-report.html"),
    tolerances: TolerancesOption = None,
) -> None:
    """Write a comparison as one HTML file.

    Example: rapid replay report night.zip replayed.zip
    """
    from replay.checking.report import render_html

    _write(out, render_html(_compare(expected, found, tolerances)))
    print(out)


def _compare(
    expected: Path, actual: Path, tolerances: Path | None, *, orchestration_only: bool = False
) -> "CheckReport":
    from replay.checking.expected_results import check_replay
    from replay.recording.files import read_recording

    try:
        return check_replay(expected, read_recording(actual), tolerances, orchestration_only=orchestration_only)
    except RapidError as error:
        print(f"rapid: {error.message}", file=sys.stderr)
        raise typer.Exit(EXIT_UNUSABLE) from error


def _write(path: Path, text: str) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        print(f"rapid: {path} cannot be written: {error.strerror}", file=sys.stderr)
        raise typer.Exit(EXIT_UNUSABLE) from error


def _serialize(report: "CheckReport") -> dict[str, object]:
    return {
        "is_good": report.is_good and not report.is_inconclusive,
        "has_numbers": report.has_compared_metrics,
        "n_values": report.n_values,
        "n_verdicts": report.n_verdicts,
        "notes": report.notes,
        "counts": report.count(),
        "invariants": report.invariants,
        "findings": [
            {
                "kind": finding.kind.value,
                "where": finding.where,
                "message": finding.message,
                "excess": as_finite_float(finding.excess),
            }
            for finding in report.findings
        ],
    }
