"""`rapid campaign`: reprocess whole nights at low priority, and store the results under a new run name.

`rapid.cli.campaign_reports` defines the subcommands `missing` and `compare`.
"""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.site_files import read_word_list
from rapid.board.requests.campaigns import CampaignSelection
from rapid.board.requests.models import RequestSpec
from rapid.cli.campaign_reports import NightsOption, add_report_commands
from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.model_options import add_model_options, select_fields
from rapid.cli.options import AsJson, Timeout, WaitOption
from rapid.cli.output import print_json
from rapid.cli.request import EXIT_NOT_DONE, EXIT_TIMEOUT, PayloadConfigOption, parse_payload_config, wait_for_request
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import LiveStores
from rapid.definitions.exposure.identifier_parsing import parse_exposures
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from rapid.board.requests.models import RequestRecord
    from rapid.client import RapidClient

MAX_LINES_SHOWN = 40
CAMPAIGN_TIMEOUT_S = 7 * 86_400.0
"""Timeout of a campaign [s]. It is long because the jobs of the current night go first."""

campaign_app = CommandGroup("Reprocess nights at low priority; existing results are kept.")

RunName = Annotated[str, typer.Argument(help="Name of the campaign, and of the run with its results.")]


@campaign_app.command("start")
@add_model_options(RequestSpec, "pipeline", "detectors", "label")  # Each keyword below maps a model field to its flag.
@add_model_options(
    CampaignSelection,
    "where",
    "exclude",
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
    from rapid.client import make_spec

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
    from rapid.board.campaign.records import find_campaign, make_resume_request
    from rapid.board.requests.archive import RequestArchive

    spec = make_resume_request(find_campaign(RequestArchive(stores.results.engine), stores.camera.name, run))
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
    from rapid.board.campaign.records import find_campaign, list_campaigns
    from rapid.board.requests.archive import RequestArchive
    from rapid.board.requests.store import record_to_json

    camera_name, archive = stores.camera.name, RequestArchive(stores.results.engine)
    records = [find_campaign(archive, camera_name, run)] if run else list_campaigns(archive, camera_name)
    if any(not record.state.is_final for record in records):
        # The results store has only the final state. The progress of a running campaign is in Redis.
        records = [
            record if record.state.is_final else stores.client.find(record.request_id).record() for record in records
        ]
    if as_json:
        documents = [record_to_json(record) for record in records]
        print_json(documents[0] if run else documents)
        return
    for record in records:
        print(_format_details(record) if run else _format_summary(record))
    if not records:
        print("no campaigns")


@campaign_app.command("cancel")
def cancel(stores: LiveStores, run: RunName, timeout: Timeout = 30.0) -> None:
    """Cancel a campaign. Running jobs finish, and `rapid campaign resume` continues it.

    Example: rapid campaign cancel newpsf
    """
    from rapid.board.campaign.records import find_campaign
    from rapid.board.requests.archive import RequestArchive
    from rapid.client import wait_for_record

    record = find_campaign(RequestArchive(stores.results.engine), stores.camera.name, run)
    if record.state.is_final:
        print(f"campaign {run} has ended: {record.state.value}")
        return
    stores.client.find(record.request_id).cancel()
    final_record = wait_for_record(stores.client, record.request_id, timeout_s=timeout)
    if final_record is None:
        print(f"campaign {run} has not ended yet: no head process has read the cancellation")
        raise typer.Exit(EXIT_TIMEOUT)
    print(_format_details(final_record))


add_report_commands(campaign_app)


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


def _wait_and_print(client: "RapidClient", request_id: str, *, wait: bool, timeout_s: float, as_json: bool) -> None:
    from rapid.board.requests.models import RequestState
    from rapid.board.requests.store import record_to_json

    record = wait_for_request(client, request_id, should_wait=wait, timeout_s=timeout_s, as_json=as_json)
    print_json(record_to_json(record)) if as_json else print(_format_details(record))
    if record.state is not RequestState.DONE or record.answer is None or not record.answer.is_complete:
        raise typer.Exit(EXIT_NOT_DONE)


def _format_summary(record: "RequestRecord") -> str:
    progress = record.progress
    total = "? exposures" if progress.exposures_of is None else pluralize(progress.exposures_of, "exposure")
    line = (
        f"{record.run:24} {record.state.value:10} {progress.exposures_done}/{total}, "
        f"{progress.done}/{pluralize(progress.of, 'detector')}"
    )
    return f"{line}  [{record.error.code}] {one_line(record.error.message)}" if record.error else line


def _format_details(record: "RequestRecord") -> str:
    lines = [_format_summary(record)]
    result = record.answer.campaign if record.answer is not None else None
    if result is not None:
        lines.append(
            f"  {result.n_done} of {pluralize(result.n_exposures, 'exposure')} done, {pluralize(result.n_results, 'result')}, {pluralize(result.n_failed, 'detector')} without a result"
        )
        if result.n_before:
            lines.append(f"  {result.n_before} were already done")
        lines += [f"  {location}: {reason}" for location, reason in list(result.not_done.items())[:MAX_LINES_SHOWN]]
        if len(result.not_done) > MAX_LINES_SHOWN:
            lines.append("  ... (--json prints all)")
    return "\n".join(lines)
