"""`rapid exclude`: exclude detectors and amplifiers from processing, and list them with their reasons."""

from datetime import datetime
from typing import Annotated

import typer

from rapid.base.text.tables import format_table
from rapid.cli.exclude.exposures import add_exposure_commands
from rapid.cli.options import AsJson
from rapid.cli.output import print_result
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import LiveStores, Stores, whoami
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.errors import StoreError
from rapid.stores.exclusions.decide import find_exclusions, find_next_exposure_start, parse_targets, parse_validity_time
from rapid.stores.exclusions.models import Exclusion
from rapid.stores.exclusions.store import ExclusionStore

exclude_app = CommandGroup("Exclude bad detectors, amplifiers and exposures. They never count as missing.")


def _format_time(timestamp: datetime | None) -> str:
    return "-" if timestamp is None else f"{timestamp:%Y-%m-%d %H:%M}"


def _describe_state(exclusion: Exclusion, now: datetime) -> str:
    if exclusion.is_undone:
        return "undone"
    if exclusion.covers(now):
        return "off"
    return "planned" if exclusion.valid_from > now else "ended"


def _format_table(exclusions: list[Exclusion], *, now: datetime, with_history: bool) -> str:
    rows = []
    for exclusion in exclusions:
        period = _format_time(exclusion.valid_from), _format_time(exclusion.valid_to)
        reason = exclusion.reason
        if with_history and exclusion.ended_by:
            action = "undone" if exclusion.is_undone else "ended"
            reason += f"; {action} by {exclusion.ended_by} at {_format_time(exclusion.ended_at)}"
            reason += f": {exclusion.end_reason}" if exclusion.end_reason else ""
        rows.append((exclusion.id, exclusion.name, *period, _describe_state(exclusion, now), exclusion.author, reason))
    return "\n".join(format_table(("id", "what", "from (UTC)", "to (UTC)", "state", "by", "reason"), rows, align=">"))


def estimate_next_exposure_time(stores: Stores) -> datetime:
    """Return the time from which a change applies: that of the next exposure, or now if the last one is unknown."""
    try:
        newest_batch_keys = [] if stores.is_stopped else stores.job_queue.newest()
        batch_state = stores.job_queue.state(newest_batch_keys[0]) if newest_batch_keys else None
    except StoreError:
        return stores.now
    return find_next_exposure_start(StoredMetadata(batch_state.info if batch_state else {}).begin, now=stores.now)


@exclude_app.command("add")
def add(
    stores: LiveStores,
    targets: Annotated[
        list[str], typer.Argument(help="Detectors (R22_S11 or 94), amplifiers (R22_S11/C00), or whole rafts (R22).")
    ],
    reason: Annotated[str, typer.Option(help="Reason; shown with the detector.")],
    valid_from: Annotated[
        str, typer.Option("--from", help="Start: a time or observing day (20261120); the next exposure by default.")
    ] = "",
    valid_to: Annotated[
        str, typer.Option("--to", help="End: a time, or the last observing day; no end by default.")
    ] = "",
    as_json: AsJson = False,
) -> None:
    """Exclude detectors or amplifiers.

    Example: rapid exclude add R22_S11 R01_S00/C07 --reason 'noisy'
    """
    new_exclusions = ExclusionStore(stores.results.engine).exclude(
        stores.camera.name,
        parse_targets(targets, stores.camera),
        reason=reason,
        author=whoami(),
        valid_from=parse_validity_time(valid_from, "--from") if valid_from else estimate_next_exposure_time(stores),
        valid_to=parse_validity_time(valid_to, "--to", is_end=True) if valid_to else None,
        now=stores.now,
    )
    stores.notify("exclusion_changed", what="excluded", names=[exclusion.name for exclusion in new_exclusions])
    print_result(
        new_exclusions,
        _format_table(new_exclusions, now=max(stores.now, new_exclusions[0].valid_from), with_history=False),
        as_json=as_json,
    )


@exclude_app.command("end")
def end(
    stores: LiveStores,
    which: Annotated[
        list[str],
        typer.Argument(metavar="EXCLUSION...", help="Ids from `rapid exclude list`, or names such as R22_S11."),
    ],
    at: Annotated[str, typer.Option(help="End: a time, or the last observing day; the next exposure by default.")] = "",
    undo: Annotated[bool, typer.Option("--undo", help="Remove the exclusion retroactively, as a mistake.")] = False,
    reason: Annotated[str, typer.Option(help="Reason, which is recorded with the change.")] = "",
    as_json: AsJson = False,
) -> None:
    """End an exclusion.

    Example: rapid exclude end R22_S11 --reason 'cable replaced'
    """
    exclusion_store = ExclusionStore(stores.results.engine)
    end_time = parse_validity_time(at, "--at", is_end=True) if at else estimate_next_exposure_time(stores)
    unexpired_exclusions = exclusion_store.list_unexpired(stores.camera.name, min(end_time, stores.now))
    camera, ids = stores.camera.name, list(find_exclusions(which, unexpired_exclusions, stores.camera))
    exclusion_store.end(camera, *ids, by=whoami(), at=end_time, now=stores.now, reason=reason, undo=undo)
    ended = [exclusion_store.get(camera, exclusion_id) for exclusion_id in ids]
    stores.notify(
        "exclusion_changed", what="undone" if undo else "ended", names=[exclusion.name for exclusion in ended]
    )
    print_result(ended, _format_table(ended, now=stores.now, with_history=True), as_json=as_json)


@exclude_app.command("list")
def list_(
    stores: LiveStores,
    with_history: Annotated[bool, typer.Option("--all", help="Also past and undone exclusions.")] = False,
    at: Annotated[str, typer.Option(help="List the exclusions at this time or on this observing day.")] = "",
    as_json: AsJson = False,
) -> None:
    """List current and future exclusions.

    Example: rapid exclude list --all --json
    """
    exclusion_store = ExclusionStore(stores.results.engine)
    if at:
        selected = exclusion_store.active(stores.camera.name, parse_validity_time(at, "--at"))
    elif with_history:
        selected = exclusion_store.history(stores.camera.name, limit=10_000)
    else:
        selected = exclusion_store.list_unexpired(stores.camera.name, stores.now)
    print_result(
        selected,
        _format_table(selected, now=stores.now, with_history=with_history) if selected else "nothing is excluded",
        as_json=as_json,
    )


add_exposure_commands(exclude_app)
