"""`rapid focus`: advise the position of the focuser."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson
from rapid.cli.output import print_result
from rapid.cli.stores import DataStores, Stores

if TYPE_CHECKING:
    from payloads.focus.surface_models import FocusSurface
    from rapid.stores.results.focus import FocusAdvice, LearnedTerm


def focus(
    stores: DataStores,
    physical_filter: Annotated[
        str | None, typer.Option("--filter", help="Filter of the next exposure; by default that of the newest one.")
    ] = None,
    temperature: Annotated[
        float | None,
        typer.Option(metavar="CELSIUS", help="Present temperature; by default that of the newest exposure."),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Advise where to set the focuser, in its own unit, and give the tilt of the focal plane. This command moves nothing.

    Example: rapid focus --filter R --json
    """
    from rapid.coordination.verdicts.focus import read_focus_advice
    from rapid.stores.results.focus import FocusStore

    if temperature is not None and not -100.0 <= temperature <= 100.0:
        raise typer.BadParameter("give degrees Celsius, from -100 to 100", param_hint="--temperature")
    store = FocusStore(stores.results, stores.camera)
    state = store.read_state()
    surface = store.read_newest_surface(state)
    if stores.camera.has_hexapod and surface is not None:  # Its verdicts advise the moves.
        print_result({"surface": surface}, "\n".join(map(one_line, _format_surface(surface, stores))), as_json=as_json)
        return

    advice = read_focus_advice(stores.results, store, state, physical_filter=physical_filter, temperature_c=temperature)
    advice = advice.model_copy(update={"surface": surface})
    print_result(advice, "\n".join(map(one_line, _format_lines(advice, stores))), as_json=as_json)


def _format_surface(surface: "FocusSurface", stores: Stores) -> Iterator[str]:
    from payloads.focus.tilt import format_with_error
    from rapid.stores.results.named_exposures import read_short_name

    first, last = (read_short_name(stores.results, stores.camera.name, surface.exposures[end]) for end in (0, -1))
    yield f"From the sweep of {first} to {last}: {surface.note}"
    yield "Best focus relative to the middle of the field:"
    for part in surface.parts:
        yield f"{part.name}: {format_with_error(part.offset, part.error)} {surface.unit}"


def _format_lines(advice: "FocusAdvice", stores: Stores) -> Iterator[str]:
    yield advice.message
    if advice.exposure_id is not None:
        when = f" on {advice.begin:%Y-%m-%d at %H:%M} UTC" if advice.begin else ""
        name = advice.file_name or advice.exposure_id
        yield f"Newest exposure: {name}{when}, with the focuser at {advice.current_position} {advice.unit}."
    if advice.temperature_slope:
        yield f"Temperature slope: {_format_term(advice.temperature_slope, f'{advice.unit} per °C')}."
    for name, offset in advice.filter_offsets.items():
        filters = f"{name or 'no filter'} from {advice.reference_filter or 'no filter'}"
        yield f"Offset of {filters}: {_format_term(offset, advice.unit)}."
    if advice.surface:
        yield from _format_surface(advice.surface, stores)


def _format_term(term: "LearnedTerm", unit: str) -> str:
    basis = "sweeps" if term.source == "sweeps" else "positions with sharp exposures"
    return f"{term.value:+g} ± {term.error:g} {unit}, from {term.n_positions} {basis}"
