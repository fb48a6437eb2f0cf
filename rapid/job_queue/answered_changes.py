"""Remember the replies to changes over HTTP for a while, so that any display can repeat one instead of the change."""

from rapid.job_queue.redis_operation import Command, RedisOperation

KEPT_FOR_S = 600
"""Time for which a reply is kept. It outlasts a restart of the display, and a user's second attempt."""

UNDER_WAY = b""
"""Stands for the reply to a change that has begun."""


def claim_change(prefix: str, digest: str) -> RedisOperation[bytes | None]:
    """Record that a change begins, and return None. If it has begun before, return its reply or `UNDER_WAY`."""
    key = f"{prefix}answered:{digest}"
    if (yield Command(("SET", key, UNDER_WAY, "NX", "EX", KEPT_FOR_S))):
        return None
    return bytes((yield Command(("GET", key))) or UNDER_WAY)


def record_reply(prefix: str, digest: str, reply: bytes) -> RedisOperation[None]:
    """Record the reply to a change that was made."""
    yield Command(("SET", f"{prefix}answered:{digest}", reply, "EX", KEPT_FOR_S))


def release_change(prefix: str, digest: str) -> RedisOperation[None]:
    """Record that a change was refused, so that it may be tried again."""
    yield Command(("DEL", f"{prefix}answered:{digest}"))
