"""Store in Redis the status of the publish process, and the times at which it sent each exposure's table row."""

import json
from datetime import datetime

from pydantic import ValidationError

from rapid.base.text.stored_records import read_record
from rapid.board.publishing.status import PublishStatus, SentRow
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs

STATUS_KEY = "publish_status"
CHECKPOINTS_KEY = "publish_marks"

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
        return read_record(PublishStatus, json.loads(document))
    except (ValidationError, ValueError):
        return None


def get_marks(prefix: str) -> RedisOperation[dict[str, datetime]]:
    """Read the delivery checkpoints that earlier versions stored: the time up to which each destination was complete."""
    reply = yield Command(("HGETALL", f"{prefix}{CHECKPOINTS_KEY}"))
    checkpoints = {}
    for name, text in decode_pairs(reply).items():
        try:
            complete_until = datetime.fromisoformat(text.decode())
        except ValueError:
            continue
        if complete_until.tzinfo is not None:
            checkpoints[name.decode()] = complete_until
    return checkpoints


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
