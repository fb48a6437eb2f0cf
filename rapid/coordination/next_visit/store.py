"""Store announcements of upcoming visits in Redis. Each expires by itself, and workers read a stream of the changes.

The observatory's fan-out service sends one message per detector, all at the same time and perhaps to several processes.
The detectors are therefore kept in a separate Redis set, to which concurrent additions are safe. Each member starts with
a hash of the announcement. If the announcement changes, the detectors of its earlier version no longer match the hash
and are ignored.
"""

import contextlib
import json
from collections.abc import Sequence
from dataclasses import dataclass

from pydantic import ValidationError

from rapid.base.text.checksums import sha256_hex
from rapid.coordination.next_visit.models import NextVisit
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, follow_stream, read_newest_id

STREAM_KEY = "visits"
VISIT_PREFIX = "visit:"
DETECTORS_PREFIX = "visit_detectors:"
RECENT_KEY = "visits_recent"
MAX_RECENT = 1_000
MAX_STREAM_LENGTH = 10_000
"""Length of the stream, enough for fifty visits with one message per detector."""
ALL_DETECTORS = "*"
BLOCK_S = 10.0
MAX_BYTES = 1 << 20
"""Maximum size of an announcement, as over HTTP. A longer one is not read and counts as missing."""


@dataclass(frozen=True)
class VisitUpdate:
    """A visit was announced, or canceled."""

    entry_id: str
    group_id: str
    visit: NextVisit | None
    """None if it was canceled."""


def announce(prefix: str, visit: NextVisit, *, validity_s: float, now_ms: int) -> RedisOperation[bool]:
    """Announce a visit; return False if the same announcement for these detectors was made before."""
    key, detectors_key = f"{prefix}{VISIT_PREFIX}{visit.group_id}", f"{prefix}{DETECTORS_PREFIX}{visit.group_id}"
    ttl_s = max(round(validity_s), 1)
    digest = _make_digest(visit)
    members = (ALL_DETECTORS,) if visit.detectors is None else visit.detectors
    n_new = yield Command(("SADD", detectors_key, *(f"{digest} {detector}" for detector in members)))
    yield Command(("EXPIRE", detectors_key, ttl_s))
    stored = _decode_announcement((yield Command(("GET", key), max_bytes=MAX_BYTES)))
    if stored is not None and stored[0].identity_json == visit.identity_json:
        if not int(n_new):
            return False
        now_ms = stored[1]
    document = json.dumps({"visit": json.loads(visit.identity_json), "announced_at_ms": now_ms})
    yield Command(("SET", key, document, "EX", ttl_s))
    yield Command(("ZADD", f"{prefix}{RECENT_KEY}", now_ms, visit.group_id))
    yield Command(("ZREMRANGEBYRANK", f"{prefix}{RECENT_KEY}", 0, -MAX_RECENT - 1))
    text = visit.model_dump_json(by_alias=False)
    yield Command(
        ("XADD", f"{prefix}{STREAM_KEY}", "MAXLEN", "~", MAX_STREAM_LENGTH, "*", "group", visit.group_id, "visit", text)
    )
    return True


def cancel(prefix: str, group_id: str) -> RedisOperation[bool]:
    """Cancel an announcement; return whether there was one."""
    n_deleted = yield Command(("DEL", f"{prefix}{VISIT_PREFIX}{group_id}"))
    yield Command(("DEL", f"{prefix}{DETECTORS_PREFIX}{group_id}"))
    yield Command(("ZREM", f"{prefix}{RECENT_KEY}", group_id))
    if not int(n_deleted):
        return False
    yield Command(("XADD", f"{prefix}{STREAM_KEY}", "MAXLEN", "~", MAX_STREAM_LENGTH, "*", "group", group_id))
    return True


def _make_digest(visit: NextVisit) -> str:
    return sha256_hex(visit.identity_json)[:16]


def _decode_announcement(text: bytes | None) -> tuple[NextVisit, int] | None:
    """Return an announcement and its time [ms]; None if there is none, or another version wrote it."""
    if text is None:
        return None
    try:
        document = json.loads(text)
        return NextVisit.model_validate(document["visit"]), int(document["announced_at_ms"])
    except (ValidationError, ValueError, KeyError, TypeError):
        return None


def _with_detectors(prefix: str, visit: NextVisit) -> RedisOperation[NextVisit]:
    entries = yield Command(("SMEMBERS", f"{prefix}{DETECTORS_PREFIX}{visit.group_id}"))
    digest = _make_digest(visit)
    detector_ids = {
        detector_id
        for entry in entries
        for entry_digest, _, detector_id in [bytes(entry).decode().partition(" ")]
        if entry_digest == digest
    }
    if not detector_ids or ALL_DETECTORS in detector_ids:
        return visit
    return visit.model_copy(update={"detectors": tuple(sorted(int(detector_id) for detector_id in detector_ids))})


def get_announced(
    prefix: str, limit: int = 200, *, remove_expired: bool = False
) -> RedisOperation[list[tuple[NextVisit, int]]]:
    """Return the current announcements with their times [ms], newest first.

    Parameters
    ----------
    remove_expired
        Whether to also remove expired announcements from the index of recent ones.
    """
    groups = yield Command(("ZREVRANGE", f"{prefix}{RECENT_KEY}", 0, limit - 1), max_bytes=MAX_BYTES)
    visits = []
    expired = []
    for group in groups:
        text = yield Command(
            ("GET", f"{prefix}{VISIT_PREFIX}{bytes(group).decode(errors='replace')}"), max_bytes=MAX_BYTES
        )
        if text is None:
            expired.append(bytes(group))
            continue
        announcement = _decode_announcement(text)
        if announcement is not None:
            visits.append(((yield from _with_detectors(prefix, announcement[0])), announcement[1]))
    if expired and remove_expired:
        yield Command(("ZREM", f"{prefix}{RECENT_KEY}", *expired))
    return visits


def last_update_id(prefix: str) -> RedisOperation[str]:
    """Return the id of the newest change."""
    return read_newest_id(f"{prefix}{STREAM_KEY}")


def follow(prefix: str, after_id: str, *, timeout_s: float = BLOCK_S) -> RedisOperation[list[VisitUpdate]]:
    """Wait for changes; return an empty list after the timeout."""
    entries = yield from follow_stream(
        f"{prefix}{STREAM_KEY}", after_id, timeout_s=timeout_s, limit=100, max_bytes=MAX_BYTES
    )
    return [_decode_update(entry_id.decode(), keys_and_values) for entry_id, keys_and_values in entries]


def _decode_update(entry_id: str, keys_and_values: Sequence[bytes]) -> VisitUpdate:
    fields = decode_pairs(keys_and_values)
    visit = None
    if b"visit" in fields:
        with contextlib.suppress(ValidationError):  # written by another version: treated as canceled
            visit = NextVisit.model_validate_json(fields[b"visit"])
    return VisitUpdate(entry_id, fields.get(b"group", b"").decode(errors="replace"), visit)
