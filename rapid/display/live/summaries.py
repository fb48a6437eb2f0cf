"""Read a night as all pages show it: with hindsight, and from memory if it is the current one."""

import asyncio
import contextlib
from concurrent.futures import Future
from functools import partial
from typing import Any

from rapid.base.http.fair_queue import release_slot
from rapid.display.live.broadcast import ServerSentEvent
from rapid.display.live.reader import EventReader
from rapid.errors import ConfigurationError, RapidError, StoreError
from rapid.judging.hindsight import Hindsight
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.sql import to_naive_utc

PAGE_TIMEOUT_S = 5.0
"""Time for which a page waits while the display itself settles its night. With a gather, pages never wait."""
EXPORT_TIMEOUT_S = 120.0
"""Time after which an export of a night that is still due is refused."""
POLL_S = 1.0
"""Interval at which the store is asked while a night is due and a page is open."""


async def wait_for_settling(settling: Future[None], timeout_s: float) -> bool:
    """Return whether a call of `StoredHindsight.settle` has ended in time, or raise its error. It is never cancelled."""
    outcome = asyncio.wrap_future(settling)
    outcome.add_done_callback(lambda _: outcome.cancelled() or outcome.exception())
    await asyncio.wait([outcome], timeout=timeout_s)
    if outcome.done():
        outcome.result()
    return outcome.done()


async def read_hindsight(reader: EventReader, day_obs: int) -> Hindsight:
    """Return the stored hindsight of a night for a page, or the last known one if the results store is unavailable."""
    if not reader.backend_monitor.results_probe.is_unresponsive:
        with contextlib.suppress(RapidError):  # Exports and reports say what is wrong.
            await wait_for_settling(reader.hindsight.settle(frozenset({day_obs}), waits=False), PAGE_TIMEOUT_S)
    with contextlib.suppress(StoreError, TimeoutError):
        async with asyncio.timeout(PAGE_TIMEOUT_S):
            return await _load_hindsight(reader, day_obs)
    return reader.hindsight.get_cached(day_obs)


async def wait_for_hindsight(reader: EventReader, day_obs: int) -> Hindsight:
    """Return the hindsight of a night for an export, once it reflects all changes so far.

    Raises
    ------
    StoreError
        Raised if that fails or takes too long.
    """
    list_errors = partial(reader.hindsight.store.list_errors, reader.camera.name, reader.settings.run)
    await reader.query_results(reader.results.ping)
    try:
        async with release_slot():
            settling = reader.hindsight.settle(frozenset({day_obs}), waits=True)
            if not await wait_for_settling(settling, EXPORT_TIMEOUT_S):
                raise StoreError(f"the grades of {day_obs} are still being renewed; try again later")
    except ConfigurationError as error:
        return Hindsight(problem=error.message)
    if problem := (await reader.query_results(list_errors)).get(day_obs):
        raise StoreError(f"the grades of {day_obs} could not be renewed: {problem}")
    return await _load_hindsight(reader, day_obs)


async def _load_hindsight(reader: EventReader, day_obs: int) -> Hindsight:
    hindsight = await reader.query_results(partial(reader.hindsight.read, day_obs))
    if day_obs == reader.night.day_obs and hindsight is not reader.night.hindsight:
        await reader.show_hindsight(hindsight)
    return hindsight


async def follow_settling(reader: EventReader) -> None:
    """Tell open pages which nights are due, and which have been renewed. While nothing happens, no store is asked."""
    store, camera, run = reader.hindsight.store, reader.camera.name, reader.settings.run
    known_revisions: dict[int, str] = {}
    known_due: set[int] = set()
    known_event_id = None
    while True:
        await asyncio.sleep(POLL_S)
        event_id, shown_due = reader.last_event_id, set(reader.hindsight.shown_as_due)
        if not reader.broadcaster.n_browsers or (event_id == known_event_id and not known_due and not shown_due):
            continue
        with contextlib.suppress(StoreError):
            marked = await reader.query_results(partial(store.list_due, camera))
            revisions = await reader.query_results(partial(store.read_revisions, camera, run))
            reader.hindsight.shown_as_due -= shown_due
            for day_obs in filter(None, {reader.night.day_obs, *shown_due}):
                await read_hindsight(reader, day_obs)

            due = {marks.stage.night.day_obs for marks in marked if marks.stage.night.run == run}
            due |= reader.hindsight.renewing
            renewed = {day for day, revision in known_revisions.items() if revisions.get(day) != revision}
            renewed |= (known_due | shown_due) - due
            if renewed or due != known_due:
                message = {"due": sorted(due), "renewed": sorted(renewed)}
                reader.broadcaster.publish(ServerSentEvent.make("settling", message), is_kept=True)
            known_revisions, known_due, known_event_id = revisions, due, event_id


async def read_stored_summaries(reader: EventReader, day_obs: int) -> list[ExposureSummary]:
    """Return the newest summary of every exposure and pipeline of a night; none for an unknown night.

    Raises
    ------
    StoreError
        Raised if the results store is unavailable for a past night.
    """
    return reader.night.summaries if day_obs == reader.night.day_obs else await reader.read_summaries(day_obs)


async def read_exact_summaries(reader: EventReader, day_obs: int) -> list[ExposureSummary]:
    """Return a night's summaries for an export. Those in memory serve only if the results store has no later change.

    Raises
    ------
    StoreError
        Raised if the results store is unavailable.
    """
    if day_obs == (night := reader.night).day_obs:
        list_states = partial(reader.results.list_summary_states, reader.camera.name, day_obs=day_obs)
        states = (await reader.query_results(partial(list_states, run=reader.settings.run))).values()
        in_memory = {(summary.exposure, summary.pipeline): summary for summary in night.summaries}
        stored: dict[Any, Any] = {
            (exposure, pipeline): (at, n_changes) for _, exposure, pipeline, at, n_changes in states
        }
        known = {key: (to_naive_utc(one.gathered_at), night.change_counts.get(key)) for key, one in in_memory.items()}
        if stored == known:
            return [in_memory[key] for key in stored]
    return await reader.read_summaries(day_obs)


async def read_night_summaries(reader: EventReader, day_obs: int) -> list[ExposureSummary]:
    """Return `read_stored_summaries` with hindsight."""
    return (await read_hindsight(reader, day_obs)).revise(await read_stored_summaries(reader, day_obs))
