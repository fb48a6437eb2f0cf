"""Listen to the display's stream of events."""

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager

import httpx

from tests.support.waiting import TIMEOUT_S


class Listener:
    """A client of the event stream that needs no browser."""

    def __init__(self, response: httpx.Response) -> None:
        self._lines = response.iter_lines()

    def next(self, kind: str) -> tuple[str, dict]:
        """Return id and data of the next message of a kind."""
        event_id, event = "", ""
        deadline = time.monotonic() + TIMEOUT_S
        for line in self._lines:
            # Heartbeats keep arriving, so a read timeout alone would never detect a lost message.
            assert time.monotonic() < deadline, f"no {kind} came"
            name, _, value = line.partition(": ")
            if name == "id":
                event_id = value
            elif name == "event":
                event = value
            elif name == "data" and event == kind:
                data = json.loads(value)
                if (
                    kind != "exposures" or data["exposures"]
                ):  # Every event of the job queue, even an alert, sends an empty update.
                    return event_id, data
        raise AssertionError(f"the stream ended before {kind}")


@contextmanager
def listen(url: str, **headers: str) -> Iterator[Listener]:
    query = headers.pop("query", "")
    with httpx.stream("GET", f"{url}/api/events{query}", headers=headers, timeout=TIMEOUT_S) as response:
        assert response.headers["content-type"].startswith("text/event-stream")
        yield Listener(response)
