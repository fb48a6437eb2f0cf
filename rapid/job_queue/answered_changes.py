"""Remember the replies to changes over HTTP for a while, so that any display can repeat one instead of the change."""

from typing import NamedTuple

from rapid.job_queue.redis_operation import Command, RedisOperation

KEPT_FOR_S = 600
"""Time for which a reply is kept. It outlasts a restart of the display, and a user's second attempt."""


class EarlierChange(NamedTuple):
    """The digest of a request that has used a key, and its reply. That is empty while the change is under way."""

    fingerprint: str
    reply: bytes


def claim_change(prefix: str, digest: str, fingerprint: str) -> RedisOperation[EarlierChange | None]:
    """Record that a change begins, and return None. If its key has been used, return for what."""
    key = f"{prefix}answered:{digest}"
    if (yield Command(("SET", key, fingerprint, "NX", "EX", KEPT_FOR_S))):
        return None
    earlier_fingerprint, _, reply = bytes((yield Command(("GET", key))) or b"").partition(b" ")
    return EarlierChange(earlier_fingerprint.decode(), reply)


def record_reply(prefix: str, digest: str, fingerprint: str, reply: bytes) -> RedisOperation[None]:
    """Record the reply to a change that was made."""
    yield Command(("SET", f"{prefix}answered:{digest}", f"{fingerprint} ".encode() + reply, "EX", KEPT_FOR_S))


def release_change(prefix: str, digest: str) -> RedisOperation[None]:
    """Record that a change was refused, so that it may be tried again."""
    yield Command(("DEL", f"{prefix}answered:{digest}"))
