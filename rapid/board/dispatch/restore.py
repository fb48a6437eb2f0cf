"""Restore in the job queue the results that Redis has lost.

Redis writes to disk once a second. A power cut or a failover loses the last writes, including the jobs and results of
raw files that arrived late or were repaired. The results database still has those results.
"""

from collections.abc import Mapping

from rapid.board.dispatch import keys
from rapid.board.dispatch.connection import AsyncConnection
from rapid.board.dispatch.library import function_name
from rapid.board.dispatch.models import BatchKey
from rapid.board.dispatch.redis_operation import Command, RedisOperation, to_json
from rapid.board.dispatch.redo import RedoSkipped
from rapid.stores.results.models import Scalar


async def find_batches_without_raws(connection: AsyncConnection, instrument: str, *, limit: int) -> list[BatchKey]:
    """Return those of the last ``limit`` batches in which a detector's raw file is missing or quarantined."""

    def operation() -> RedisOperation[list[BatchKey]]:
        reply = yield Command(("FCALL", function_name("unread"), 1, keys.prefix(instrument), limit))
        return [BatchKey.parse(batch.decode()) for batch in reply]

    return await connection.run(operation())


async def restore_results(
    connection: AsyncConnection,
    instrument: str,
    key: BatchKey,
    results: Mapping[int, Mapping[str, Scalar]],
    *,
    version: int,
    n_finished: int,
) -> int | RedoSkipped:
    """Record the stored results of detectors that the job queue lists as quarantined or waiting for a raw.

    Parameters
    ----------
    results
        Metrics by detector.
    version, n_finished
        Version of the newest stored summary, and the number of its finished detectors; 0 without a summary.

    Returns
    -------
    restored
        Number of restored detectors, or the reason why nothing could be restored.
    """

    def operation() -> RedisOperation[int]:
        encoded = to_json({detector: to_json(metrics) for detector, metrics in results.items()})
        name = function_name("restore")
        reply = yield Command(("FCALL", name, 1, keys.prefix(instrument), key.id, encoded, version, n_finished))
        return int(reply)

    n_restored = await connection.run(operation())
    return n_restored if n_restored >= 0 else RedoSkipped(n_restored)
