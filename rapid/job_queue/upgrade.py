"""Replace the server's library, and trim the batches that an earlier release has left untrimmed.

A full server refuses to load a library, so room must first be made with plain commands. Only the detectors' metrics are
deleted for that, because the results store has them too. The server's errors are raised inside these operations.
"""

import contextlib
import logging
import re
from typing import NamedTuple

from redis.exceptions import NoPermissionError, OutOfMemoryError

from rapid.job_queue.library import call_function, make_load_command
from rapid.job_queue.redis_operation import Command, RedisOperation

log = logging.getLogger(__name__)  # The client for scripts imports this module, and has no structlog.

KEYS_PER_SCAN = 5000

BATCHES_PER_ATTEMPT = 20
"""Number of batches whose metrics are deleted between two attempts to load the library; 10 MB for LSSTCam."""

_METRICS_KEY = re.compile(r"(rapid:\{[^}]+\}:)metrics:(.+)")


class _Batch(NamedTuple):
    """A batch of any camera, because all cameras of a server share its library."""

    batch_id: str
    prefix: str


def replace_library() -> RedisOperation[None]:
    """Load this release's library, even into a server that is full of finished batches, and then trim those."""
    is_loaded = yield from _try_to_load()
    batches = yield from _list_batches_with_metrics()

    if not is_loaded:
        log.warning("Redis is full: deleting metrics that the results store has too")
        yield from _make_room_and_load(batches)

    for batch in batches:
        with contextlib.suppress(NoPermissionError):  # The user may have no rights to another camera.
            yield call_function("trim", batch.prefix, batch.batch_id)


def _try_to_load() -> RedisOperation[bool]:
    """Load the library; return False if the server is full."""
    try:
        yield make_load_command()
    except OutOfMemoryError:
        return False
    return True


def _list_batches_with_metrics() -> RedisOperation[list[_Batch]]:
    """Return the batches that have metrics, the oldest exposures first."""
    batches, cursor = set(), 0
    while True:
        next_cursor, names = yield Command(("SCAN", cursor, "MATCH", "rapid:{*}:metrics:*", "COUNT", KEYS_PER_SCAN))
        for name in names:
            if match := _METRICS_KEY.fullmatch(name.decode(errors="replace")):
                batches.add(_Batch(batch_id=match[2], prefix=match[1]))

        cursor = int(next_cursor)
        if not cursor:
            return sorted(batches)


def _make_room_and_load(batches: list[_Batch]) -> RedisOperation[None]:
    for first in range(0, len(batches), BATCHES_PER_ATTEMPT):
        for batch in batches[first : first + BATCHES_PER_ATTEMPT]:
            with contextlib.suppress(NoPermissionError):
                yield Command(("DEL", f"{batch.prefix}metrics:{batch.batch_id}"))
        if (yield from _try_to_load()):
            return
    yield make_load_command()  # Something else fills the server, which this reports.
