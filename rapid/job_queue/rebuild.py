"""Rebuild the job queue that an older version has left, so that its keys need never be converted.

Only what exists nowhere else is kept: the control state, requests, files to ingest and announced visits. Everything else
is deleted. The head then enqueues the raws without a result and continues the open requests, as after a loss of the data.
An interrupted rebuild starts again, because the format changes in its last step.
"""

import json

import structlog

from rapid.job_queue.library import QUEUE_FORMAT, call_function
from rapid.job_queue.redis_operation import Command, RedisOperation, to_json
from rapid.stores.results.migrations.requests import convert_request

log = structlog.get_logger()

KEYS_PER_SCAN = 1000

KEPT_KEYS = frozenset(
    {
        *("control", "control_state", "control_log", "camera", "fence"),
        "leader",  # It is deleted in the last step, because it shows a job queue of format 1.
        *("requests", "request", "request_log", "answer"),
        *("requests_open", "requests_recent", "requests_refused"),
        *("ingest_queue", "ingest_taken", "ingest_names", "ingest_lists", "ingest_set_aside", "ingest_handled"),
        "ingested",
        *("visits", "visit", "visit_detectors", "visits_recent"),
    }
)
"""The keys that outlast a rebuild, up to their first colon. A change of their names or content needs a conversion here."""


def is_outdated(prefix: str) -> RedisOperation[bool]:
    """Return whether an older version has written the job queue."""
    return int((yield call_function("format", prefix))) < QUEUE_FORMAT


def rebuild_if_outdated(prefix: str) -> RedisOperation[None]:
    """Give the job queue of an older version this version's format.

    Raises
    ------
    StoreError
        Raised if a head of the older version keeps leading.
    """
    if not (yield from is_outdated(prefix)):
        return

    names = yield from _list_keys(prefix)
    dropped = [name for name in names if name.partition(":")[0] not in KEPT_KEYS]
    for first in range(0, len(dropped), KEYS_PER_SCAN):
        yield call_function("rebuild_delete", prefix, *dropped[first : first + KEYS_PER_SCAN])

    for name in names:
        if name.startswith("request:"):
            yield from _convert_request(prefix, name)

    if (yield call_function("rebuild_finish", prefix)):
        log.warning("the job queue of an older version was rebuilt", format=QUEUE_FORMAT, n_deleted_keys=len(dropped))


def empty_for_older_version(prefix: str) -> RedisOperation[None]:
    """Delete what an older version may not understand. Its head restores that from the results store and the raws."""
    kept = {name for name in KEPT_KEYS if name.startswith(("ingest", "visit"))} | {"fence"}
    dropped = [f"{prefix}{name}" for name in (yield from _list_keys(prefix)) if name.partition(":")[0] not in kept]
    for first in range(0, len(dropped), KEYS_PER_SCAN):
        yield Command(("UNLINK", *dropped[first : first + KEYS_PER_SCAN]))


def _convert_request(prefix: str, name: str) -> RedisOperation[None]:
    """Convert the record of a request. A damaged one is left as it is, because the results store has a copy."""
    if (text := (yield Command(("GET", f"{prefix}{name}")))) is None:
        return
    try:
        record = json.loads(text)
        converted = record if "repeats" in record else convert_request(record)  # The former only names another request.
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        log.warning("a request in Redis cannot be converted", key=name, error=str(error))
        return
    if converted != record:
        yield call_function("rebuild_replace", prefix, name, to_json(converted))


def _list_keys(prefix: str) -> RedisOperation[set[str]]:
    """Return the names of a job queue's keys, without their prefix."""
    names: set[str] = set()
    cursor = 0
    while True:
        next_cursor, keys = yield Command(("SCAN", cursor, "MATCH", f"{prefix}*", "COUNT", KEYS_PER_SCAN))
        names.update(key.decode(errors="replace").removeprefix(prefix) for key in keys)
        if not (cursor := int(next_cursor)):
            return names
