"""Requeue detectors of an exposure's batch of jobs, because a calibration was bad or a raw file was replaced or moved.

The other detectors do not change. If the batch has expired from Redis, the caller enqueues it again, with the stored
results of the other detectors (`BatchSpec.finished`).
"""

from collections.abc import Mapping
from enum import Enum
from typing import Any

from rapid.board.dispatch import keys
from rapid.board.dispatch.connection import AsyncConnection
from rapid.board.dispatch.library import function_name
from rapid.board.dispatch.models import BatchKey
from rapid.board.dispatch.redis_operation import Command, RedisOperation, to_json


class RedoSkipped(Enum):
    """The reasons why nothing was queued."""

    BATCH_NOT_FOUND = -1
    """The batch has expired from Redis, or was never enqueued."""

    SUMMARY_IN_PROGRESS = -2
    """Its results are being combined into a summary. Try again when the summary is ready."""


async def redo(
    connection: AsyncConnection, instrument: str, key: BatchKey, raws: Mapping[int, str]
) -> int | RedoSkipped:
    """Queue finished or failed detectors of a batch again, as backlog (low-priority) jobs.

    Parameters
    ----------
    raws
        URI of the raw, by detector. Queued and running detectors do not change. The caller must leave out detectors that
        are excluded.

    Returns
    -------
    queued
        Number of queued detectors, or the reason for which none was queued.

    Raises
    ------
    StoreError
        Raised if the server does not answer.
    """
    return await _call_function(connection, instrument, "redo", key, raws)


async def process_replaced(
    connection: AsyncConnection, instrument: str, key: BatchKey, raws: Mapping[int, str], *, info: Mapping[str, Any]
) -> int | RedoSkipped:
    """Process detectors again whose raws were replaced, because the exposure was taken again under the same id.

    The jobs are queued as current jobs, behind those of newer exposures, and not as backlog. See also `redo`.

    Parameters
    ----------
    info
        The exposure's metadata, from the new raws.
    """
    return await _call_function(connection, instrument, "take_again", key, raws, to_json(dict(info)))


async def move_raws(
    connection: AsyncConnection, instrument: str, key: BatchKey, raws: Mapping[int, str]
) -> int | RedoSkipped:
    """Correct the URIs of moved raws, and return the number of corrected jobs. Raises like `redo`."""
    return await _call_function(connection, instrument, "move_raws", key, raws)


async def _call_function(
    connection: AsyncConnection,
    instrument: str,
    function: str,
    key: BatchKey,
    raws: Mapping[int, str],
    *extra_args: str,
) -> int | RedoSkipped:
    def operation() -> RedisOperation[int]:
        name = function_name(function)
        reply = yield Command(("FCALL", name, 1, keys.prefix(instrument), key.id, to_json(dict(raws)), *extra_args))
        return int(reply)

    n_queued = await connection.run(operation())
    return n_queued if n_queued >= 0 else RedoSkipped(n_queued)
