"""`rapid campaign missing` and `compare`: missing results, and differences between two runs."""

from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.options import AsJson, CameraName, DataFolderOption
from rapid.cli.output import print_json
from rapid.cli.output_files import ForceOption, write_output
from rapid.cli.request import EXIT_NOT_DONE
from rapid.cli.stores import DataStores, Stores

if TYPE_CHECKING:
    from rapid.board.campaign.missing_results import MissingResultsReport

NightsOption = Annotated[list[str], typer.Option("--night", "-n", help="Night or range FIRST-LAST; may be repeated.")]
RawsOption = Annotated[
    str | None, typer.Option("--raws", help="Folder or bucket with the raws, as for `rapid up` [RAPID_RAWS].")
]


def report_missing(
    night: Annotated[list[str], typer.Argument(help="Night, or range FIRST-LAST.")],
    run: Annotated[str, typer.Option("--run", help="Run, or name of a campaign.")] = "prompt",
    raws: RawsOption = None,
    camera: CameraName = None,
    data: DataFolderOption = None,
    as_json: AsJson = False,
) -> None:
    """List missing results with their reasons. The exit status is 1 if there are any.

    Example: rapid campaign missing 20261120 --raws /data/raws
    """
    from rapid.board.campaign.listings import open_listing
    from rapid.board.campaign.missing_results import find_missing_results
    from rapid.board.campaign.records import read_nights

    with Stores(camera, data=data, raws=raws) as stores:
        settings, camera_definition, results = stores.settings, stores.camera, stores.results
        raw_listing = open_listing(settings.raws, camera_definition, ingest_run=settings.ingest_run, results=results)
        stored_nights = frozenset(day for day, _ in results.nights(camera_definition.name))
        reports = [
            find_missing_results(day, results=results, camera=camera_definition, listing=raw_listing, run=run)
            for day in read_nights(night, stored_nights)
        ]
    if as_json:
        print_json(reports)
    else:
        for report in reports:
            print(_format_missing(report))
    if any(report.n_missing for report in reports):
        raise typer.Exit(EXIT_NOT_DONE)


def compare(
    stores: DataStores,
    before: Annotated[
        str, typer.Argument(help="Earlier run: `prompt` (the live processing) or the name of a campaign.")
    ],
    after: Annotated[str, typer.Argument(help="Later run.")],
    night: Annotated[
        list[str] | None, typer.Option("--night", "-n", help="Night or range; the nights of the campaign by default.")
    ] = None,
    tolerances: Annotated[
        Path | None,
        typer.Option(help="YAML file with the allowed differences, as for `rapid replay check`; 0.1 % by default."),
    ] = None,
    rtol: Annotated[
        float | None,
        typer.Option(
            "--rtol", min=0.0, help="Allowed difference, as a fraction of the earlier value; 0.001 by default."
        ),
    ] = None,
    html: Annotated[Path | None, typer.Option(help="Also write the report as an HTML page.")] = None,
    force: ForceOption = False,
    as_json: AsJson = False,
) -> None:
    """Compare the results of two runs. The exit status is 1 if they differ by more than allowed.

    Example: rapid campaign compare prompt newpsf --html newpsf.html
    """
    from rapid.board.campaign.records import find_run_nights, read_nights
    from rapid.board.requests.archive import RequestArchive
    from replay.checking.compare import Tolerance, Tolerances, load_tolerances
    from replay.checking.compare_runs import compare_runs, compare_verdicts
    from replay.checking.report import render_html, render_text, serialize_report

    camera_definition, results = stores.camera, stores.results
    stored_nights = frozenset(day for day, _ in results.nights(camera_definition.name))
    archive = RequestArchive(results.engine)
    nights = (
        read_nights(night, stored_nights)
        if night
        else find_run_nights(archive, camera_definition.name, (after, before), stored_nights)
    )
    allowed_differences = load_tolerances(tolerances) if tolerances is not None else Tolerances()
    if rtol is not None:
        allowed_differences = allowed_differences.model_copy(
            update={"default": Tolerance(rel=rtol, abs=1e-6 if rtol else 0.0)}
        )
    report = compare_runs(
        results, camera_definition.name, before=before, after=after, nights=nights, tolerances=allowed_differences
    )
    verdict_pairs = compare_verdicts(results, camera_definition.name, before=before, after=after, nights=nights)
    # is_same_word says whether both runs gave the exposure the same grade.
    changed_verdicts = [pair for pair in verdict_pairs if not pair.is_same_word]
    if html is not None:
        write_output(html, render_html(report, title=f"{after} compared with {before}"), force=force)
    if as_json:
        verdict_fields = {
            "n_verdicts": len(verdict_pairs),
            "other_verdicts": [asdict(pair) for pair in changed_verdicts],
        }
        print_json({"before": before, "after": after, "nights": nights, **verdict_fields, **serialize_report(report)})
    else:
        print(render_text(report).replace("the replay", f"run {after}", 1))
        if verdict_pairs:
            print(
                f"\nverdicts: the same grade for {len(verdict_pairs) - len(changed_verdicts)} of {pluralize(len(verdict_pairs), 'exposure')}"
            )
        for pair in changed_verdicts:
            print(f"{pair.exposure_id}\n  {before}: {pair.before}\n  {after}: {pair.after}")
    if not report.is_good:
        raise typer.Exit(EXIT_NOT_DONE)


def _format_missing(report: "MissingResultsReport") -> str:
    raws_note = (
        f"{pluralize(report.n_raws, 'raw')}, " if report.n_raws is not None else "raws not checked (give --raws), "
    )
    heading = f"{report.day_obs} {report.run}: "
    if not report.n_exposures:
        return f"{heading}there are no raws and no results for this night"
    heading += f"{pluralize(report.n_exposures, 'exposure')}, {raws_note}{pluralize(report.n_results, 'result')}, "
    lines = [f"{heading}{report.n_missing} missing, {report.n_excluded} excluded"]
    exposures_with_missing_results = report.holes
    for exposure in exposures_with_missing_results:
        lines.append(
            f"  {exposure.exposure_id}  {exposure.image_type or '?':10} {exposure.pipeline or '-':12} {exposure.n_missing} of {pluralize(exposure.n_expected, 'detector')}"
        )
        for reason, names in exposure.reasons.items():
            detector_list = " ".join(names[:6]) + (f" and {len(names) - 6} more" if len(names) > 6 else "")
            lines.append(f"      {detector_list}: {reason}")
    return "\n".join(lines)


def add_report_commands(campaign_app: typer.Typer) -> None:
    """Add `missing` and `compare` to `rapid campaign`."""
    campaign_app.command("missing")(report_missing)
    campaign_app.command("compare")(compare)
