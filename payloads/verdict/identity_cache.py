"""Remember what was computed from a record, which is compared with many exposures in a row."""

from collections.abc import Callable
from functools import wraps
from typing import TypeVar

RecordT = TypeVar("RecordT")
ResultT = TypeVar("ResultT")

MAX_RECORDS = 1024
"""Number of records after which a cache starts afresh. One verdict looks at a few hundred."""


def cache_by_identity(function: Callable[[RecordT], ResultT]) -> Callable[[RecordT], ResultT]:
    """Cache a function of one immutable record. Threads may share it.

    `functools.cache` would hash all of the record, and `functools.cached_property` would survive ``model_copy``.
    """
    entries: dict[int, tuple[RecordT, ResultT]] = {}

    @wraps(function)
    def cached(record: RecordT) -> ResultT:
        if (entry := entries.get(id(record))) is None:
            if len(entries) >= MAX_RECORDS:
                entries.clear()
            # The entry keeps the record alive, so that no other object can get its id.
            entry = entries[id(record)] = record, function(record)
        return entry[1]

    return cached
