"""`rapid campaign`: reprocess whole nights at low priority, and store the results under a new run name."""

import contextlib
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.name_lists import join_first
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.site_files import read_word_list
from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.model_options import add_model_options, select_fields
from rapid.cli.options import AsJson, CameraName, DataFolderOption, RawsOption, Timeout, WaitOption
from rapid.cli.output import print_json, print_list, print_note, print_result
from rapid.cli.output_files import ForceOption, write_output
from rapid.cli.request import (
    EXIT_NOT_DONE,
    PayloadConfigOption,
    cancel_and_wait,
    parse_payload_config,
    wait_for_request,
)
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import DataStores, LiveStores, Stores
from rapid.client import RapidClient, make_spec
from rapid.coordination.campaign.records import (
    find_campaign,
    find_run_nights,
    list_campaigns,
    make_resume_request,
    read_nights,
)
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.campaigns import CampaignSelection
from rapid.coordination.requests.models import RequestRecord, RequestSpec, RequestState
from rapid.coordination.requests.store import record_to_json
from rapid.definitions.exposure.identifier_parsing import parse_exposures
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.errors import ConfigurationError, RapidError

if TYPE_CHECKING:
    from rapid.coordination.campaign.missing_results import MissingResultsReport

MAX_LINES_SHOWN = 40
CAMPAIGN_TIMEOUT_S = 7 * 86_400.0
"""Timeout of a campaign [s]. It is long because the jobs of the current night go first."""

campaign_app = CommandGroup("Reprocess nights at low priority; existing results are kept.")

RunName = Annotated[str, typer.Argument(help="Name of the campaign, and of the run with its results.")]


NightsOption = Annotated[list[str], typer.Option("--night", "-n", help="Night or range FIRST-LAST; may be repeated.")]


@campaign_app.command("start")
@add_model_options(RequestSpec, "pipeline", "detectors", "label")  # Each keyword below maps a model field to its flag.
@add_model_options(
    CampaignSelection,
    "where",
    "exclude",
    "outdated",
    of="--source-run",
    holes="--missing",
    exposures="--exposure -e",
    image_types="--image-type",
)
def start(
    stores: LiveStores,
    run: RunName,
    night: NightsOption,
    exclude_file: Annotated[
        Path | None, typer.Option(help="File with ids or ranges to leave out, one per line; # starts a comment.")
    ] = None,
    config: PayloadConfigOption = None,
    wait: WaitOption = False,
    timeout: Timeout = CAMPAIGN_TIMEOUT_S,
    as_json: AsJson = False,
    **options: Any,
) -> None:
    """Start a campaign, which reprocesses nights at low priority and stores the results under the campaign's name.

    Example: rapid campaign start newpsf --night 20261120 --where "physical_filter == 'r_57' and psf_fwhm_arcsec_median > 1.2" --pipeline quicklook
    """
    options["exposures"] = options["exposures"] and resolve_exposures(options["exposures"], stores)
    options["exclude"] = [
        *resolve_exposures(options["exclude"] or [], stores),
        *_read_ids(exclude_file),
    ]
    options["label"] = options["label"] or f"campaign {run}"
    spec = make_spec(
        select={"campaign": {"nights": night, **select_fields(CampaignSelection, options)}},
        run=run,
        priority="backlog",
        deadline_s=CAMPAIGN_TIMEOUT_S,
        config=parse_payload_config(config or []),
        **select_fields(RequestSpec, options),
    )
    _compare_code_with_workers(stores, spec.pipeline)
    _wait_and_print(stores.client, stores.client.submit(spec).ticket, wait=wait, timeout_s=timeout, as_json=as_json)


@campaign_app.command("resume")
def resume(
    stores: LiveStores,
    run: RunName,
    wait: WaitOption = False,
    timeout: Timeout = CAMPAIGN_TIMEOUT_S,
    as_json: AsJson = False,
) -> None:
    """Resume a campaign that has ended, and retry its failed jobs.

    Example: rapid campaign resume newpsf --wait
    """
    spec = make_resume_request(find_campaign(RequestArchive(stores.results.engine), stores.camera.name, run))
    _compare_code_with_workers(stores, spec.pipeline)
    _wait_and_print(stores.client, stores.client.submit(spec).ticket, wait=wait, timeout_s=timeout, as_json=as_json)


@campaign_app.command("status")
def status(
    stores: LiveStores,
    run: Annotated[str, typer.Argument(help="Name of the campaign; all by default.")] = "",
    as_json: AsJson = False,
) -> None:
    """Show the state of campaigns.

    Example: rapid campaign status newpsf
    """
    camera_name, archive = stores.camera.name, RequestArchive(stores.results.engine)
    records = [find_campaign(archive, camera_name, run)] if run else list_campaigns(archive, camera_name)
    if any(not record.state.is_final for record in records):
        # The results store has only the final state. The progress of a running campaign is in Redis.
        records = [
            record if record.state.is_final else stores.client.find(record.request_id).record() for record in records
        ]
    documents = [record_to_json(record) for record in records]
    text = "\n".join(map(_format_details if run else _format_summary, records)) or "no campaigns"
    print_result(documents[0] if run else documents, text, as_json=as_json)


@campaign_app.command("cancel")
def cancel(stores: LiveStores, run: RunName, timeout: Timeout = 30.0) -> None:
    """Cancel a campaign. Running jobs finish, and `rapid campaign resume` continues it.

    Example: rapid campaign cancel newpsf
    """
    record = find_campaign(RequestArchive(stores.results.engine), stores.camera.name, run)
    if record.state.is_final:
        print(f"campaign {run} has ended: {record.state.value}")
        return
    print(_format_details(cancel_and_wait(stores.client, record.request_id, name=f"campaign {run}", timeout_s=timeout)))


def _read_ids(path: Path | None) -> list[str]:
    if path is None:
        return []
    items = read_word_list(path, field="exclude_file")
    for item in items:
        try:
            parse_exposures(item)
        except ValueError as error:
            raise ConfigurationError("exclude_file", f"{path}: {error}") from None
    return items


def _compare_code_with_workers(stores: Stores, pipeline_name: str | None) -> None:
    """Say so if the workers would run other code than this command finds, as after an edit without a restart."""
    from rapid.coordination.health.reports import read_present_code
    from rapid.definitions.pipeline.store import default_pipeline_registry
    from rapid.worker.registry import describe_code

    registry, changes = default_pipeline_registry(), []
    for stage, codes in stores.job_queue.execute(read_present_code).items():
        pipeline = registry.get(stage)
        if pipeline is not None and pipeline_name in {None, base_pipeline_name(stage) or stage}:
            with contextlib.suppress(RapidError):  # A payload need not be installed where the command runs.
                own = describe_code(pipeline, stores.camera.raw_format)
                changes += [change for code in codes for change in code.list_changes(own)]
    if changes:
        print_note(
            f"the campaign runs the workers' code, which differs from that here: {', '.join(dict.fromkeys(changes))}. "
            "To run this code, cancel it, install the code for the workers, restart them, and start another campaign"
        )


def _wait_and_print(client: RapidClient, request_id: str, *, wait: bool, timeout_s: float, as_json: bool) -> None:
    record = wait_for_request(client, request_id, should_wait=wait, timeout_s=timeout_s, as_json=as_json)
    print_json(record_to_json(record)) if as_json else print(_format_details(record))
    if record.state is not RequestState.DONE or record.answer is None or not record.answer.is_complete:
        raise typer.Exit(EXIT_NOT_DONE)


def _format_summary(record: RequestRecord) -> str:
    progress = record.progress
    total = "? exposures" if progress.exposures_of is None else pluralize(progress.exposures_of, "exposure")
    line = (
        f"{record.run:24} {record.state.value:10} {progress.exposures_done}/{total}, "
        f"{progress.done}/{pluralize(progress.of, 'detector')}"
    )
    return f"{line}  [{record.error.code}] {one_line(record.error.message)}" if record.error else line


def _format_details(record: RequestRecord) -> str:
    lines = [_format_summary(record)]
    result = record.answer.campaign if record.answer is not None else None
    if result is not None:
        lines.append(
            f"  {result.n_done} of {pluralize(result.n_exposures, 'exposure')} done, {pluralize(result.n_results, 'result')}, {pluralize(result.n_failed, 'detector')} without a result"
        )
        lines += [f"  {note}" for note in (record.answer.notes if record.answer else ())]
        if result.n_before:
            lines.append(f"  {result.n_before} were already done")
        lines += [f"  {location}: {reason}" for location, reason in list(result.not_done.items())[:MAX_LINES_SHOWN]]
        if len(result.not_done) > MAX_LINES_SHOWN:
            lines.append("  ... (--json prints all)")
    return "\n".join(lines)


@campaign_app.command("missing")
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
    from rapid.coordination.campaign.listings import open_listing
    from rapid.coordination.campaign.missing_results import find_missing_results

    with Stores(camera, data=data, raws=raws) as stores:
        settings, camera_definition, results = stores.settings, stores.camera, stores.results
        raw_listing = open_listing(
            settings.raws, camera_definition, adapter_settings=settings.adapter_settings, results=results
        )
        stored_nights = frozenset(results.list_days(camera_definition.name))
        reports = [
            find_missing_results(day, results=results, camera=camera_definition, listing=raw_listing, run=run)
            for day in read_nights(night, stored_nights)
        ]
    print_list(reports, _format_missing, as_json=as_json, if_empty="")
    if any(report.n_missing for report in reports):
        raise typer.Exit(EXIT_NOT_DONE)


@campaign_app.command("compare")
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
    from replay.checking.compare_runs import compare_runs, compare_verdicts, describe_changed_grades, serialize_verdicts
    from replay.checking.report import render_html, render_text, serialize_report
    from replay.checking.tolerances import AllowedDifference, Tolerances, load_tolerances

    camera_definition, results = stores.camera, stores.results
    stored_nights = frozenset(results.list_days(camera_definition.name))
    archive = RequestArchive(results.engine)
    nights = (
        read_nights(night, stored_nights)
        if night
        else find_run_nights(archive, camera_definition.name, (after, before), stored_nights)
    )
    allowed_differences = load_tolerances(tolerances) if tolerances is not None else Tolerances()
    if rtol is not None:
        allowed_differences = allowed_differences.model_copy(
            update={"default": AllowedDifference(rel=rtol, abs=1e-6 if rtol else 0.0)}
        )
    report = compare_runs(
        results, camera_definition.name, before=before, after=after, nights=nights, tolerances=allowed_differences
    )
    verdict_pairs = compare_verdicts(results, camera_definition.name, before=before, after=after, nights=nights)
    grades = describe_changed_grades(verdict_pairs, before=before, after=after)
    if html is not None:
        write_output(html, render_html(report, title=f"{after} compared with {before}", grades=grades), force=force)
    if as_json:
        runs = {"before": before, "after": after, "nights": nights}
        print_json({**runs, **serialize_verdicts(verdict_pairs), **serialize_report(report)})
    else:
        print(
            *grades, *([""] if grades else []), render_text(report).replace("the replay", f"run {after}", 1), sep="\n"
        )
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
            detector_list = join_first(names, 6, separator=" ")
            lines.append(f"      {detector_list}: {reason}")
    return "\n".join(lines)
