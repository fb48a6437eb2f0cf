"""Notice that Redis has lost its data, and keep the time of that in Redis, where the next head finds it too."""

import uuid
from datetime import datetime

from rapid.base.runtime.clock import utc_now
from rapid.job_queue.redis_operation import Command, RedisOperation

REPORTED_FOR_S = 1800
"""Time for which a loss is reported. It outlasts an observer's break."""


def read_data_id(prefix: str) -> RedisOperation[bytes]:
    """Return an id that lasts as long as the server's data, also over a restart."""
    while (data_id := (yield Command(("GET", f"{prefix}data_id")))) is None:
        yield Command(("SET", f"{prefix}data_id", uuid.uuid4().hex, "NX"))
    return bytes(data_id)


def is_unused(prefix: str) -> RedisOperation[bool]:
    """Return whether no head of any version has used the server since it was last emptied."""
    return not (yield Command(("EXISTS", f"{prefix}data_id", f"{prefix}fence")))


def record_data_loss(prefix: str) -> RedisOperation[None]:
    """Record that the data were lost just now."""
    yield Command(("SET", f"{prefix}data_lost", utc_now().isoformat(), "EX", REPORTED_FOR_S))


def read_data_loss(prefix: str) -> RedisOperation[datetime | None]:
    """Return when the data were lost; None unless that was recently."""
    text = yield Command(("GET", f"{prefix}data_lost"))
    return datetime.fromisoformat(text.decode()) if text else None
