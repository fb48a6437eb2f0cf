"""`rapid calib build`: build a calib from exposures, and verify it."""

import sys
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson, CameraName, Redis
from rapid.cli.output import print_json
from rapid.cli.request import NOT_DONE, end_of, open_client
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from rapid.board.requests.answers import CalibAnswer


DEADLINE_S = 4 * 3600.0
"""Time for a build: twenty exposures of a whole focal plane, after a night's backlog."""

MAX_SHOWN = 20

AGAIN = {"withdrawn": "rapid calib exclude {} --undo", "rejected": "rapid calib certify {} --reason WHY"}
"""Commands that certify a calib again, by its state."""


def build(
    kind: Annotated[str, typer.Argument(help=f"{', '.join(CALIB_KINDS)}.")],
    exposures: Annotated[
        list[str] | None, typer.Option("--exposure", "-e", help="Exposure id or range FIRST-LAST; may be repeated.")
    ] = None,
    next_n: Annotated[int | None, typer.Option("--next", help="The next N exposures of the right type.")] = None,
    group: Annotated[
        str | None, typer.Option(help="GROUPID of the exposures; also of those still to be taken.")
    ] = None,
    detectors: Annotated[
        str | None, typer.Option(help="A pattern expression; all science detectors by default.")
    ] = None,
    config: Annotated[
        list[str] | None, typer.Option("--config", "-c", help="SETTING=VALUE of the build; may be repeated.")
    ] = None,
    wait: Annotated[bool, typer.Option("--wait/--no-wait", help="Wait for the result.")] = True,
    timeout: Annotated[float, typer.Option(min=0.001, help="Timeout [s].")] = DEADLINE_S,
    camera: CameraName = None,
    redis: Redis = None,
    as_json: AsJson = False,
) -> None:
    """Build and verify a calib. Example: rapid calib build bias -e 2026112000001-2026112000020

    A calib that passes is certified; one that fails is stored as rejected. Exit status: 0 certified, 1 not certified, 3 not finished.
    """
    from rapid.board.requests.models import Combine, RequestState
    from rapid.cli.request import read_config
    from rapid.client import make_spec

    if kind not in CALIB_KINDS:
        raise ConfigurationError("kind", f"{kind!r} is none of {', '.join(CALIB_KINDS)}")
    fields: dict[str, Any] = {"combine": f"build_{kind}", "deadline_s": DEADLINE_S, "label": f"build {kind}"}
    if exposures:
        fields["exposures"] = exposures
    types = sorted(one.value for one in Combine(f"build_{kind}").input_types)
    of_type = {"image_type": types[0]} if len(types) == 1 else {}
    if next_n is not None:
        fields["next"] = {"n": next_n, **of_type}
    if group is not None:
        fields["group"] = {"group_id": group, **of_type}
    if detectors is not None:
        fields["detectors"] = detectors
    if config:
        fields["config"] = read_config([f"build_{kind}.{item}" for item in config])
    with open_client(camera, redis) as client:
        request = client.submit(make_spec(**fields))
        record = end_of(client, request.ticket, is_waited_for=wait, timeout_s=timeout, as_json=as_json)
    if as_json:
        print_json(record.model_dump(mode="json", exclude_none=True))
    elif record.error is not None:
        print(f"rapid: {one_line(record.error.message)}", file=sys.stderr)
    answer = record.answer.calib if record.answer else None
    if answer is not None and not as_json:
        print(_answer_text(answer))
    if record.state is not RequestState.DONE or answer is None or not _is_certified(answer):
        raise typer.Exit(NOT_DONE)


def _is_certified(answer: "CalibAnswer") -> bool:
    return answer.passed and not AGAIN.keys() & set(answer.states.values())


def _answer_text(answer: "CalibAnswer") -> str:
    verdict = "passed" if answer.passed else f"did not pass ({answer.outcome.replace('_', ' ')})"
    lines = [
        f"{answer.kind} of {len(answer.inputs)} exposures, {len(answer.calib_ids)} detectors, {answer.n_amps} amps: {verdict}"
    ]
    lines += [
        f"  {name}: {calib_id} {answer.states.get(name, '')}"
        for name, calib_id in list(answer.calib_ids.items())[:MAX_SHOWN]
    ]
    for one in answer.failures[:MAX_SHOWN]:
        place = f"{one.detector} {one.amp}".rstrip()
        lines.append(
            f"  {place} {one.test}: {one.value:.4g}, limit {one.limit:.4g}"
            if one.value is not None and one.limit is not None
            else f"  {place} {one.test}"
        )
    lines += [f"  {name}: {why}" for name, why in list(answer.not_tested.items())[:MAX_SHOWN]]
    # An equal build does not certify them again. Those that failed now are listed above with the reason.
    good = answer.calib_ids.keys() - answer.failing_amps.keys() - answer.not_tested.keys()
    for state, command in AGAIN.items():
        if equal := sorted(answer.calib_ids[name] for name in good if answer.states.get(name) == state):
            again = command.format(equal[0])
            lines.append(f"  {len(equal)} equal calibs were {state} before and stay so; to certify them again: {again}")
    return "\n".join(lines)
