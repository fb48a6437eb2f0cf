"""Format the state of the publish role for a terminal."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from rapid.base.text.plain_text import one_line
from rapid.base.text.tables import format_table

if TYPE_CHECKING:
    from rapid.board.publishing.status import DestinationStatus, PublishStatus

MAX_LISTED = 3
"""Maximum number of failures or problems that are listed. The JSON has more."""


def format_publish_status(status: "PublishStatus") -> str:
    """Return a table with one row for each destination, followed by their errors and notes."""
    night = "no night yet" if status.night is None else f"night {status.night}"
    headings = ("destination", "state", "sent", "waiting", "failed", "last sent (UTC)")
    table = format_table(headings, map(_make_row, status.destinations), align="<<>>>")
    notes = list_publish_notes(status)
    heading = one_line(f"{status.name} publishes {status.camera}, {night}")
    return "\n".join([heading, "", *table, *([""] if notes else []), *notes])


def list_publish_notes(status: "PublishStatus") -> list[str]:
    """Return a line for each error and note of the destinations, and for each problem of the role."""
    notes = [f"{destination.name}: {note}" for destination in status.destinations for note in _list_notes(destination)]
    notes += [f"problem: {problem}" for problem in status.troubles[:MAX_LISTED]]
    return list(map(one_line, notes))


def _make_row(destination: "DestinationStatus") -> tuple[object, ...]:
    return (
        destination.name,
        "available" if destination.is_up else "unavailable",
        destination.n_sent,
        max(destination.n_waiting, destination.n_behind),
        destination.n_dead,
        "never" if destination.last_sent is None else f"{destination.last_sent:%Y-%m-%d %H:%M:%S}",
    )


def _list_notes(destination: "DestinationStatus") -> Iterator[str]:
    if destination.down_since is not None:
        yield f"unavailable since {destination.down_since:%Y-%m-%d %H:%M:%S} UTC"
    if destination.error:
        yield f"last error: {destination.error}"
    yield from destination.notes
    for message in sorted(destination.dead, key=lambda message: message.at, reverse=True)[:MAX_LISTED]:
        yield f"{message.key} failed: {message.error}"
