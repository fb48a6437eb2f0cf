"""Read a night as all pages show it: with hindsight, and from memory if it is the current one."""

import asyncio
import contextlib
from functools import partial

from rapid.display.live.reader import EventReader
from rapid.errors import RapidError, StoreError
from rapid.judging.hindsight import Hindsight
from rapid.stores.results.models import ExposureSummary

HINDSIGHT_TIMEOUT_S = 5.0
"""Time after which a table is shown with the stored verdicts. Pages are updated when the night has been judged."""

RENEW_S = 3.0
"""Minimum interval between renewals of the hindsight on open pages."""


async def read_hindsight(reader: EventReader, day_obs: int) -> Hindsight:
    """Return the verdicts of a night with hindsight, and show them on the open pages. Raises `StoreError`."""
    async with reader.hindsight_locks[day_obs]:  # Requests wait here for a long night, and do not each hold a thread.
        await reader.query_results(lambda: reader.hindsight.get(day_obs))
    if day_obs == reader.night.day_obs:
        reader.show_hindsight(reader.hindsight.get_cached(day_obs))
    return reader.hindsight.get_cached(day_obs)


async def wait_for_hindsight(reader: EventReader, day_obs: int) -> Hindsight:
    """Return `read_hindsight`, or the last known verdicts if that takes long or the results store is unavailable."""

    async def read() -> None:
        with contextlib.suppress(StoreError):
            await read_hindsight(reader, day_obs)

    task = asyncio.create_task(read())
    await asyncio.wait([task], timeout=HINDSIGHT_TIMEOUT_S)
    if not task.done() and day_obs != reader.night.day_obs:
        task.add_done_callback(lambda _: reader.publish_reset("hindsight"))
    return reader.hindsight.get_cached(day_obs)


async def renew_hindsight(reader: EventReader) -> None:
    """Keep the current night's hindsight on open pages up to date. Without a new event, no store is asked."""
    renewed_at = None
    while True:
        await asyncio.sleep(RENEW_S)
        event_id, day_obs = reader.last_event_id, reader.night.day_obs
        if event_id != renewed_at and reader.broadcaster.n_browsers and day_obs:
            with contextlib.suppress(RapidError):  # The pages report the error to whoever asks for the night.
                await read_hindsight(reader, day_obs)
                if not await reader.query_results(partial(reader.hindsight.is_outdated, day_obs)):
                    renewed_at = event_id


async def read_stored_summaries(reader: EventReader, day_obs: int) -> list[ExposureSummary]:
    """Return the newest summary of every exposure and pipeline of a night; none for an unknown night.

    Raises
    ------
    StoreError
        Raised if the results store is unavailable for a past night.
    """
    return reader.night.summaries if day_obs == reader.night.day_obs else await reader.read_summaries(day_obs)


async def read_night_summaries(reader: EventReader, day_obs: int) -> list[ExposureSummary]:
    """Return `read_stored_summaries` with hindsight."""
    return (await wait_for_hindsight(reader, day_obs)).revise(await read_stored_summaries(reader, day_obs))
