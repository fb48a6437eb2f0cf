"""`rapid calib build`: make master calibs."""

from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.exposure_names import EXPOSURES_HELP, resolve_exposures
from rapid.cli.options import AsJson
from rapid.cli.output import print_json, print_note
from rapid.cli.request import EXIT_NOT_DONE, parse_payload_config, wait_for_request
from rapid.cli.stores import LiveStores
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from rapid.coordination.requests.answers import CalibAnswer

DEADLINE_S = 4 * 3600.0
"""Timeout of a build [s]. It is enough for twenty exposures of a whole focal plane, even if a night's jobs go first."""

MAX_LINES_SHOWN = 20
"""Maximum number of lines in each list of the text output."""

RECERTIFY_COMMANDS = {"withdrawn": "rapid calib exclude {} --undo", "rejected": "rapid calib certify {} --reason WHY"}
"""The command that certifies a withdrawn or a rejected calib again, by the calib's state."""


def build(
    stores: LiveStores,
    kind: Annotated[str, typer.Argument(help=f"Kind of calib: {', '.join(CALIB_KINDS)}.")],
    exposures: Annotated[list[str] | None, typer.Option("--exposure", "-e", help=EXPOSURES_HELP)] = None,
    next_n: Annotated[
        int | None, typer.Option("--next", help="Use the next N exposures of the matching image type.")
    ] = None,
    group: Annotated[
        str | None, typer.Option(help="Use the exposures with this GROUPID, including future ones.")
    ] = None,
    detectors: Annotated[
        str | None,
        typer.Option(
            help="Detectors, as a CCD selection expression (see `rapid patterns`); all science detectors by default."
        ),
    ] = None,
    config: Annotated[
        list[str] | None,
        typer.Option("--config", "-c", help="A setting of the build, as SETTING=VALUE; may be repeated."),
    ] = None,
    wait: Annotated[bool, typer.Option("--wait/--no-wait", help="Wait for the result.")] = True,
    timeout: Annotated[float, typer.Option(min=0.001, help="Timeout [s].")] = DEADLINE_S,
    as_json: AsJson = False,
) -> None:
    """Build and verify a calib.

    Example: rapid calib build bias -e 2026112000001-2026112000020

    A calib that passes is certified, and one that fails is stored as rejected. The exit status is 0 if it is certified,
    1 if it is not, and 3 after a timeout.
    """
    from rapid.client import make_spec
    from rapid.coordination.requests.models import Combine, RequestState

    if kind not in CALIB_KINDS:
        raise ConfigurationError("kind", f"{kind!r} is not one of {', '.join(CALIB_KINDS)}")
    request_fields: dict[str, Any] = {
        "combine": f"build_{kind}",
        "deadline_s": DEADLINE_S,
        "label": f"build {kind}",
    }
    if exposures:
        request_fields["exposures"] = resolve_exposures(exposures, stores)
    input_image_types = sorted(image_type.value for image_type in Combine(f"build_{kind}").input_types)
    type_filter = {"image_type": input_image_types[0]} if len(input_image_types) == 1 else {}
    if next_n is not None:
        request_fields["next"] = {"n": next_n, **type_filter}
    if group is not None:
        request_fields["group"] = {"group_id": group, **type_filter}
    if detectors is not None:
        request_fields["detectors"] = detectors
    if config:
        request_fields["config"] = parse_payload_config([f"build_{kind}.{item}" for item in config])
    request = stores.client.submit(make_spec(**request_fields))
    record = wait_for_request(stores.client, request.ticket, should_wait=wait, timeout_s=timeout, as_json=as_json)
    if as_json:
        print_json(record.model_dump(mode="json", exclude_none=True))
    elif record.error is not None:
        print_note(record.error.message)
    result = record.answer.calib if record.answer else None
    if result is not None and not as_json:
        print(_format_result(result))
    if record.state is not RequestState.DONE or result is None or not _is_certified(result):
        raise typer.Exit(EXIT_NOT_DONE)


def _is_certified(result: "CalibAnswer") -> bool:
    return result.passed and set(result.states.values()) <= {"certified"}


def _format_result(result: "CalibAnswer") -> str:
    outcome_text = "passed" if result.passed else f"did not pass ({result.outcome.replace('_', ' ')})"
    lines = [
        f"{result.kind} of {pluralize(result.inputs, 'exposure')}, {pluralize(result.calib_ids, 'detector')}, {pluralize(result.n_amps, 'amplifier')}: {outcome_text}"
    ]
    lines += [
        f"  {name}: {calib_id} {result.states.get(name, '')}".rstrip()
        for name, calib_id in list(result.calib_ids.items())[:MAX_LINES_SHOWN]
    ]
    for failure in result.failures[:MAX_LINES_SHOWN]:
        location = f"{failure.detector} {failure.amp}".rstrip()
        lines.append(
            f"  {location} {failure.test}: {failure.value:.4g}, limit {failure.limit:.4g}"
            if failure.value is not None and failure.limit is not None
            else f"  {location} {failure.test}"
        )
    lines += [f"  {name}: {reason}" for name, reason in list(result.not_tested.items())[:MAX_LINES_SHOWN]]
    # A build that reproduces a withdrawn or rejected calib does not certify it again, so say how to do that.
    # Calibs that failed verification are left out here, because they are listed above.
    passed_detectors = result.calib_ids.keys() - result.failing_amps.keys() - result.not_tested.keys()
    for state, command in RECERTIFY_COMMANDS.items():
        if identical_calib_ids := sorted(
            result.calib_ids[name] for name in passed_detectors if result.states.get(name) == state
        ):
            certify_command = command.format(identical_calib_ids[0])
            lines.append(
                f"  {len(identical_calib_ids)} identical calibs remain {state}; to certify them again: {certify_command}"
            )
    return "\n".join(lines)
