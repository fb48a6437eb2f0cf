"""Store in Redis the status of the publish process, and the times at which it sent each exposure's table row."""

import json

from pydantic import ValidationError

from rapid.coordination.publishing.status import PublishStatus, SentRow
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs

STATUS_KEY = "publish_status"

SENT_TIMES_KEY = "publish_sent"

SENT_TIMES_TTL_S = 3 * 86_400
"""Expiry of the send times [s], which an exposure's timeline shows."""

STATUS_TTL_S = 60
"""Expiry of the status [s]. It is rewritten at least every ten seconds, so it expires only if no publish role runs."""


def put_status(prefix: str, status: PublishStatus) -> RedisOperation[None]:
    """Write the status."""
    yield Command(("SET", f"{prefix}{STATUS_KEY}", status.model_dump_json(), "EX", STATUS_TTL_S))


def get_status(prefix: str) -> RedisOperation[PublishStatus | None]:
    """Read the status; None if no publish role runs or a newer release wrote it in an unknown form."""
    document = yield Command(("GET", f"{prefix}{STATUS_KEY}"))
    if document is None:
        return None
    try:
        return PublishStatus.model_validate(json.loads(document))
    except (ValidationError, ValueError):
        return None


def put_sent(prefix: str, day_obs: int, rows: list[SentRow]) -> RedisOperation[None]:
    """Store the times at which rows were sent."""
    key = f"{prefix}{SENT_TIMES_KEY}:{day_obs}"
    fields = (part for row in rows for part in (row.field, f"{row.begin_ms} {row.end_ms}"))
    yield Command(("HSET", key, *fields))
    yield Command(("EXPIRE", key, SENT_TIMES_TTL_S))


def get_sent(prefix: str, day_obs: int) -> RedisOperation[list[SentRow]]:
    """Read the times at which rows of a night were sent; invalid ones are left out."""
    reply = yield Command(("HGETALL", f"{prefix}{SENT_TIMES_KEY}:{day_obs}"))
    rows = (SentRow.parse(name.decode(), text.decode()) for name, text in decode_pairs(reply).items())
    return [row for row in rows if row is not None]


def has_active_publisher(prefix: str) -> RedisOperation[bool]:
    """Return whether a publish process holds the lease."""
    n_keys = yield Command(("EXISTS", f"{prefix}publish_lead"))
    return bool(n_keys)
