"""List the errors and notes of the publish role for a terminal."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from rapid.base.text.plain_text import one_line

if TYPE_CHECKING:
    from rapid.coordination.publishing.status import DestinationStatus, PublishStatus

MAX_LISTED = 3
"""Maximum number of failures or problems that are listed. The JSON has more."""


def list_publish_notes(status: "PublishStatus") -> list[str]:
    """Return a line for each error and note of the destinations, and for each problem of the role."""
    notes = [f"{destination.name}: {note}" for destination in status.destinations for note in _list_notes(destination)]
    notes += [f"problem: {problem}" for problem in status.troubles[:MAX_LISTED]]
    return list(map(one_line, notes))


def _list_notes(destination: "DestinationStatus") -> Iterator[str]:
    if destination.down_since is not None:
        yield f"unavailable since {destination.down_since:%Y-%m-%d %H:%M:%S} UTC"
    if destination.error:
        yield f"last error: {destination.error}"
    yield from destination.notes
    for message in sorted(destination.dead, key=lambda message: message.at, reverse=True)[:MAX_LISTED]:
        yield f"{message.key} failed: {message.error}"
