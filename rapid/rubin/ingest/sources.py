"""The inputs of the ingest role: watched directories or buckets of raws, and lists in Redis with names of files."""

import time
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import UTC, datetime
from typing import Protocol

import structlog

from rapid.errors import UnsupportedFormatError
from rapid.ingest import store
from rapid.ingest.models import FailedFileRecord, IngestItem, QueueEntry
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.models import Arrival, RawArrived, RawQuarantined
from rapid.rubin.ingest.inbox import IngestQueue

log = structlog.get_logger()

MAX_CLAIMED_ENTRIES = 100
"""Maximum number of entries claimed from a list at once. After a kill, up to this many are processed again."""

MAX_SHOWN_BYTES = 1024
"""Maximum length of an invalid list entry that is kept in its failure record."""


class IngestSource(Protocol):
    """Reports the raw files that arrive in a directory or bucket."""

    def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield all existing raws, then new ones."""
        ...


async def follow_source(
    source: IngestSource, inbox: IngestQueue, quarantine: Callable[[RawQuarantined], Awaitable[None]]
) -> None:
    """Put the raws of a source into the inbox, until cancelled.

    Parameters
    ----------
    quarantine
        Called with raws that cannot be read.
    """
    kept_raws = KeptRaws()
    async for reported in source.arrivals():
        for arrival in kept_raws.admit(reported):
            if isinstance(arrival, RawQuarantined):
                if arrival.code != UnsupportedFormatError.code:  # Other files than raws have rules of their own.
                    await quarantine(arrival)
            elif isinstance(arrival, RawArrived):
                item = IngestItem(
                    arrival.uri,
                    arrived_s=arrival.arrived_monotonic_s,
                    size_bytes=arrival.size_bytes,
                    header=arrival.header,
                    replaces=arrival.replaces is not None,
                )
                await inbox.put(item)


async def read_list(
    job_queue: AsyncJobQueue,
    queue_keys: store.QueueKeys,
    inbox: IngestQueue,
    on_invalid_entry: Callable[[FailedFileRecord], Awaitable[None]],
) -> None:
    """Put the files of a Redis list into the inbox until cancelled, starting with those claimed before a restart.

    Parameters
    ----------
    on_invalid_entry
        Called with entries that name no file.
    """
    entries = await job_queue.connection.run(store.unfinished_files(queue_keys))
    if entries:
        log.info("resuming files claimed before the restart", queue=queue_keys.queue, n=len(entries))
    while True:
        for entry in entries:
            uri = store.entry_uri(entry, is_embargo_butler=queue_keys.is_embargo_butler)
            if uri is None:
                text = entry[:MAX_SHOWN_BYTES].decode(errors="backslashreplace")
                reason = f"an entry of {queue_keys.queue} that names no file"
                await on_invalid_entry(
                    FailedFileRecord(uri=text or "(empty)", code="bad_entry", reason=reason, at=datetime.now(UTC))
                )
                await job_queue.connection.run(store.remove_claimed(queue_keys.claimed_list, entry))
                continue
            await inbox.put(
                IngestItem(uri, arrived_s=time.monotonic(), queue_entries=[QueueEntry(queue_keys.claimed_list, entry)])
            )
        entries = await job_queue.connection.run(store.claim_files(queue_keys, MAX_CLAIMED_ENTRIES))
