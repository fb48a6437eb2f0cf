"""`rapid night pause|end|resume|state`: set and show whether exposures are expected."""

from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson
from rapid.cli.output import print_result
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import DataStores, LiveStores, Stores, whoami
from rapid.errors import BadRequestError

if TYPE_CHECKING:
    from rapid.stores.alerts.night_state import NightStateChange

night_state_app = CommandGroup()

Reason = Annotated[str, typer.Option(help="Reason, which is shown on the display.")]


@night_state_app.command("pause")
def pause(stores: LiveStores, reason: Reason = "") -> None:
    """Pause the night, so that the lack of new images raises no alert.

    Example: rapid night pause --reason humidity
    """
    _set_state("paused", reason, stores)


@night_state_app.command("end")
def end(stores: LiveStores, reason: Reason = "") -> None:
    """End the night, and resolve its alerts about exposures.

    Example: rapid night end
    """
    _set_state("ended", reason, stores)


@night_state_app.command("resume")
def resume(stores: LiveStores) -> None:
    """Resume a paused or ended night. The next sky exposure also resumes it.

    Example: rapid night resume
    """
    _set_state("observing", "", stores)


@night_state_app.command("state")
def show_state(stores: DataStores, as_json: AsJson = False) -> None:
    """Show whether the night is observing, paused or ended.

    Example: rapid night state
    """
    from rapid.stores.alerts.night_state import NightStateStore

    change = NightStateStore(stores.results.engine).current(stores.camera.name)
    print_result(change, _describe_night_state(change), as_json=as_json)


def _set_state(state: str, reason: str, stores: Stores) -> None:
    from rapid.stores.alerts.night_state import MAX_REASON_LENGTH, NightState, NightStateChange, NightStateStore

    if len(reason) > MAX_REASON_LENGTH:
        raise BadRequestError("reason", f"must have at most {MAX_REASON_LENGTH} characters")
    change = NightStateChange(state=NightState(state), reason=reason, by=whoami(), at=stores.now)
    NightStateStore(stores.results.engine).put(stores.camera.name, change)
    stores.notify("alert_changed", **change.to_event())
    print(_describe_night_state(change))


def _describe_night_state(change: "NightStateChange") -> str:
    since = f" since {change.at:%Y-%m-%d %H:%M} UTC" if change.at else ""
    by = f" ({change.by})" if change.by else ""
    return one_line(f"{change.state.capitalize()}{since}{by}. {change.reason}".strip())
