"""`rapid request`: submit, follow and cancel requests to process or analyse chosen exposures."""

import json
import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, Any

import typer

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.exposure_names import resolve_exposure, resolve_exposures
from rapid.cli.model_options import add_model_options, select_fields
from rapid.cli.options import AsJson, Timeout, WaitOption
from rapid.cli.output import print_json, print_note, print_result
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import LiveStores
from rapid.client import RapidClient, explain_timeout, make_spec, wait_for_record
from rapid.coordination.requests.models import RequestRecord, RequestSpec, RequestState, request_schema
from rapid.coordination.requests.reading import read_json
from rapid.coordination.requests.selection import Selection
from rapid.coordination.requests.time_span import LAST_HALF_HOUR
from rapid.errors import BadRequestError

EXIT_NOT_DONE = 1
"""Exit status if the work has ended without success."""
EXIT_TIMEOUT = 3
"""Exit status if the timeout expires before the request has finished."""

PayloadConfigOption = Annotated[
    list[str] | None, typer.Option("--config", "-c", help="PAYLOAD.SETTING=VALUE; may be repeated.")
]

request_app = CommandGroup("Request extra processing of chosen exposures.")


@request_app.command("submit")
@add_model_options(
    RequestSpec, "analysis", "pipeline", "detectors", "combine", "priority", "on_missing", when_whole="--when-complete"
)
@add_model_options(
    RequestSpec,
    "guaranteed",
    "run",
    "label",
    deadline_s="--deadline",
    arrival_s="--arrival-timeout",
    client_key="--key",
)
@add_model_options(Selection, exposures="--exposure -e")
def submit(
    stores: LiveStores,
    file: Annotated[
        str, typer.Argument(help="File with the request as JSON; - reads standard input. Options replace its fields.")
    ] = "",
    group: Annotated[
        str | None, typer.Option(help="Select the exposures with this GROUPID, including future ones.")
    ] = None,
    next_n: Annotated[int | None, typer.Option("--next", help="Select the next N exposures.")] = None,
    image_type: Annotated[str | None, typer.Option(help="With --next or --group: only this image type.")] = None,
    count: Annotated[
        int | None, typer.Option("--count", help="With --group: number of exposures; MAXINDEX by default.")
    ] = None,
    sequence: Annotated[
        str | None, typer.Option(help="Select the whole sequence that this exposure belongs to.")
    ] = None,
    begin: Annotated[
        str | None,
        typer.Option(
            "--from", help="With --analysis: the start, as 2026-11-21T03:00 (UTC) or an age such as 2h; 30m by default."
        ),
    ] = None,
    end: Annotated[str | None, typer.Option("--to", help="With --analysis: the end; now by default.")] = None,
    config: PayloadConfigOption = None,
    reprocess: Annotated[bool, typer.Option("--reprocess", help="Do not reuse existing results.")] = False,
    wait: WaitOption = False,
    timeout: Timeout = 3600.0,
    as_json: AsJson = False,
    require: Annotated[
        list[str] | None,
        typer.Option("--require", help="Limit for the verdict, such as image_quality=0.8; may be repeated."),
    ] = None,
    **options: Any,
) -> None:
    """Submit a request.

    Example: rapid request submit -e 2026112000012-2026112000016 --combine focus_sweep --wait

    Process a group when it is complete, or report after two minutes what is missing:

    rapid request submit --group 2026-11-20T23:12:01.123 --when-complete --arrival-timeout 120 --wait
    """
    fields = (
        select_fields(RequestSpec, options)
        | select_fields(Selection, options)
        | ({"reuse": False} if reprocess else {})
    )
    if sequence is not None:
        fields["sequence"] = resolve_exposure(sequence, stores)
    if "exposures" in fields:
        fields["exposures"] = resolve_exposures(fields["exposures"], stores)
    if begin or end:
        fields["time"] = (begin or LAST_HALF_HOUR[0], end or LAST_HALF_HOUR[1])
    type_filter = {"image_type": image_type} if image_type else {}
    if count is not None and group is None:
        raise BadRequestError("count", "needs --group; for the next exposures use --next N")
    if group is not None:
        fields["group"] = {"group_id": group, **type_filter, **({"n": count} if count is not None else {})}
    if next_n is not None:
        fields["next"] = {"n": next_n, **type_filter}
    if config:
        fields["config"] = parse_payload_config(config)
    if require:
        fields["requirements"] = dict(item.partition("=")[::2] for item in require)
    if file:
        text = sys.stdin.buffer.read(1024 * 1024) if file == "-" else _read_file(file)
        document = read_json(text)
        if not isinstance(document, dict):
            raise BadRequestError("request", "must be a JSON object")
        fields = {**document, **fields}
    request = stores.client.submit(make_spec(**{str(name): value for name, value in fields.items()}))
    record = wait_for_request(stores.client, request.ticket, should_wait=wait, timeout_s=timeout, as_json=as_json)
    _print_outcome(record, as_json=as_json)


@request_app.command("wait")
def wait(
    stores: LiveStores,
    request_id: Annotated[str, typer.Argument(help="Id of the request.")],
    timeout: Timeout = 3600.0,
    as_json: AsJson = False,
) -> None:
    """Wait for a request, and print its result.

    Example: rapid request wait 1763719222123-0

    The exit status is 0 if the request is done, 1 if it ended in another way, and 3 after a timeout.
    """
    record = wait_for_request(stores.client, request_id, timeout_s=timeout)
    _print_outcome(record, as_json=as_json)


@request_app.command("list")
def list_requests(
    stores: LiveStores,
    refused: Annotated[bool, typer.Option("--refused", help="Only refused requests, with the reason.")] = False,
    state: Annotated[str | None, typer.Option(help="Only requests in this state, such as running or done.")] = None,
    limit: Annotated[int, typer.Option(min=1, max=5000, help="Maximum number of rows.")] = 30,
    as_json: AsJson = False,
) -> None:
    """List requests, newest first.

    Example: rapid request list --state running
    """
    records = stores.client.recent(limit, refused=refused)
    records = [record for record in records if state in {None, record.state.value}]
    text = "\n".join(map(_format_summary, records)) or ("no refused requests" if refused else "no requests")
    print_result([record.model_dump(mode="json", exclude={"answer"}) for record in records], text, as_json=as_json)


@request_app.command("show")
def show(
    stores: LiveStores, request_id: Annotated[str, typer.Argument(help="Id of the request.")], as_json: AsJson = False
) -> None:
    """Show a request and its result.

    Example: rapid request show 1763719222123-0
    """
    record = stores.client.find(request_id).record()
    _print_record(record, as_json=as_json)


@request_app.command("cancel")
def cancel(
    stores: LiveStores, request_id: Annotated[str, typer.Argument(help="Id of the request.")], timeout: Timeout = 30.0
) -> None:
    """Cancel a request; running jobs finish.

    Example: rapid request cancel 1763719222123-0
    """
    stores.client.find(request_id).record()  # raises an error if the request does not exist
    print(_format_summary(cancel_and_wait(stores.client, request_id, name=request_id, timeout_s=timeout)))


@request_app.command("schema")
def schema() -> None:
    """Print the JSON schema of a request.

    Example: rapid request schema > request.schema.json
    """
    print(json.dumps(request_schema(), indent=2))


def _read_file(path: str) -> bytes:
    try:
        with Path(path).open("rb") as file:
            return file.read(1024 * 1024)
    except OSError as error:
        raise BadRequestError("file", f"{path}: {error.strerror}") from error


def parse_payload_config(items: list[str]) -> dict[str, dict[str, Any]]:
    """Parse `PAYLOAD.SETTING=VALUE` arguments into settings by payload."""
    config: dict[str, dict[str, Any]] = {}
    for item in items:
        key, equals, text = item.partition("=")
        payload, dot, name = key.partition(".")
        if not equals or not dot or not payload or not name:
            raise BadRequestError("config", f"{item!r} is not PAYLOAD.SETTING=VALUE")
        try:
            value = json.loads(text)
        except ValueError:
            value = text
        config.setdefault(payload, {})[name] = value
    return config


def wait_for_request(
    client: RapidClient, ticket: str, *, should_wait: bool = True, timeout_s: float, as_json: bool = False
) -> RequestRecord:
    """Wait until a request has finished, and return its record.

    Raises
    ------
    typer.Exit
        Raised with status 0 after printing the id if ``should_wait`` is false, and with status 3 after a timeout.
    """
    if not should_wait:
        print_result({"request_id": ticket}, ticket, as_json=as_json)
        raise typer.Exit
    record = wait_for_record(client, ticket, timeout_s=timeout_s)
    if record is None:
        print_note(explain_timeout(client.find(ticket).record(), timeout_s))
        raise typer.Exit(EXIT_TIMEOUT)
    return record


def cancel_and_wait(client: RapidClient, request_id: str, *, name: str, timeout_s: float) -> RequestRecord:
    """Cancel a request, and return its final record. Exit with `EXIT_TIMEOUT` if it has not ended in time."""
    client.find(request_id).cancel()
    if (record := wait_for_record(client, request_id, timeout_s=timeout_s)) is None:
        print(f"{name} has not ended yet: no head process has read the cancellation")
        raise typer.Exit(EXIT_TIMEOUT)
    return record


def _print_record(record: "RequestRecord", *, as_json: bool) -> None:
    if as_json:
        print_json(record.model_dump(mode="json", exclude_none=True))
    else:
        print(_format_details(record))


def _print_outcome(record: RequestRecord, *, as_json: bool) -> None:
    _print_record(record, as_json=as_json)
    if record.state is not RequestState.DONE:
        raise typer.Exit(EXIT_NOT_DONE)


def _format_summary(record: RequestRecord) -> str:
    created_at = datetime.fromtimestamp(record.created_ms / 1000, UTC).strftime("%m-%d %H:%M:%S")
    progress = f"{record.progress.done}/{record.progress.of}" if record.progress.of else "-"
    label = one_line(f"{record.spec.analysis or ''} {record.spec.label}".strip()) if record.spec else ""
    columns = [
        f"{created_at}  {record.request_id:22} {record.state.value:10} {progress:>10}  {record.source:6} {one_line(record.asked_by):12}"
    ]
    columns += [label] if label else []
    missing_inputs = record.progress.lacks
    columns += [f"waits for {missing_inputs}"] if missing_inputs and not record.state.is_final else []
    columns += [f"[{record.error.code}] {one_line(record.error.message)}"] if record.error else []
    return " ".join(columns).rstrip()


def _format_details(record: RequestRecord) -> str:
    lines = [_format_summary(record)]
    result = record.answer
    if result is None:
        return lines[0]
    for exposure in result.exposures:
        fwhm = exposure.metrics.get("psf_fwhm_arcsec_median")
        fwhm_text = f"   FWHM {fwhm:.2f} arcsec" if isinstance(fwhm, float) else ""
        lines.append(
            f"  {exposure.exposure_id}  {exposure.pipeline:12} {exposure.n_finished}/{pluralize(exposure.n_expected, 'detector')}   run {exposure.run}{fwhm_text}"
        )
        lines += [f"      {one_line(exposure.verdict.description)}"] if exposure.verdict else []
        if exposure.verdict and exposure.current_grade not in {None, exposure.verdict.counted_grade}:
            lines.append(f"      The grade that counts now is {exposure.current_grade}.")
        lines += [f"      {name}: {reason}" for name, reason in list(exposure.not_finished.items())[:10]]
    lines += [f"  {exposure_id}  did not arrive" for exposure_id in result.missing[:20]]
    if result.lacking is not None:
        lines.append(f"  missing: {result.lacking.describe()}")
    if result.focus:
        focus = result.focus
        if unit := focus.get("focuser_unit"):
            best_focus_text = f"{focus['best_focus_position']:.0f} +- {focus['best_focus_position_error']:.0f} {unit}"
        else:
            best_focus_text = f"{focus['best_focus_mm']:.4f} +- {focus['best_focus_error_mm']:.4f} mm"
        caveat = ", but the minimum is not bracketed" if focus.get("is_outside_sweep") else ""
        lines.append(
            f"  best focus {best_focus_text}, from {pluralize(int(focus['n_points'] or 0), 'exposure')}{caveat}"
        )
    if result.focus_surface:
        lines.append(f"  {result.focus_surface.note}")
    if report := result.analysis:
        lines.append(f"  {one_line(report.text)}")
        formatted_numbers = {
            name: f"{value:.4g}" if isinstance(value, float) else value for name, value in report.numbers.items()
        }
        lines += [f"      {one_line(name):40} {one_line(value)}" for name, value in formatted_numbers.items()]
        lines += [f"  product {key}" for key in (*report.plots.values(), *report.tables.values())]
    if result.donut_pair:
        lines.append(f"  focus offset {result.donut_pair['focus_offset_um']:.1f} um")
    if result.calib:
        calib = result.calib
        outcome_text = "passed" if calib.passed else "FAILED"
        lines.append(
            f"  {calib.kind} of {pluralize(calib.inputs, 'exposure')}, {pluralize(calib.calib_ids, 'detector')}: {outcome_text} ({pluralize(calib.n_amps, 'amplifier')})"
        )
        lines += [f"      {name}: {', '.join(amps)}" for name, amps in calib.failing_amps.items()]
        lines += [f"      {name}: not tested, {reason}" for name, reason in calib.not_tested.items()]
    lines += [f"  {one_line(note)}" for note in result.notes]
    return "\n".join(lines)
