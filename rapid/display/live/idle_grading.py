"""Grade the outdated nights while nothing happens, so that nobody has to wait for them later."""

import asyncio
import contextlib
from functools import partial

from rapid.display.live.reader import EventReader
from rapid.errors import RapidError
from rapid.reports.keepers import GradedNights

IDLE_S = 120.0
"""Length of an interval without an event, after which the nights are graded."""


async def grade_when_idle(reader: EventReader, graded: GradedNights) -> None:
    """Fill the cache of the grades once in each quiet period. An event interrupts that after the night in work."""
    graded_at = None
    while True:
        event_id = reader.last_event_id
        await asyncio.sleep(IDLE_S)
        if event_id != reader.last_event_id or event_id == graded_at:
            continue
        with contextlib.suppress(RapidError):  # The pages report the error to whoever asks for the totals.
            nights = await reader.query_results(graded.read_all)
            judging = graded.judge([day for day, night in nights.items() if night is None])
            while event_id == reader.last_event_id and await reader.query_results(partial(next, judging, None)):
                pass
            graded_at = event_id
