"""The situation of a camera, which the head publishes in Redis, and which expires unless the head renews it.

The record has deadlines instead of a state, so it stays true while time passes. It is the only entry of a stream, so that
a reader can wait for the next one.
"""

import time
from datetime import datetime

from pydantic import Field, ValidationError

from rapid.coordination.verdicts.actions import FocusPrediction
from rapid.coordination.verdicts.currency import Arrival, NewestVerdict, choose_current_exposure, judge_currency
from rapid.coordination.verdicts.last_image import LastImage
from rapid.documents import FrozenModel
from rapid.job_queue.models import PROMPT, Event, EventKind
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, follow_stream, stream_position
from rapid.job_queue.replies import decode_events
from rapid.stores.alerts.night_state import NIGHT_STATE, NightState

SITUATION_KEY = "situation"

RENEWAL_S, EXPIRY_S = 5.0, 15
"""Longest time between two records, and the time after which one is no longer believed."""

CATCH_UP_S = 0.5
"""Time for which a reader waits for a record that includes the newest events."""

N_SEARCHED_EVENTS = 200

_EXPOSURE_EVENTS = frozenset({EventKind.EXPOSURE_POSTED, EventKind.JOB_FAILED, EventKind.SUMMARY_READY})
_SYSTEM_EVENTS = frozenset({EventKind.RAW_QUARANTINED, EventKind.WORKER_JOINED, EventKind.WORKER_LEFT})


class CameraSituation(FrozenModel):
    """All that decides which verdict of a camera applies, and whether it is current."""

    as_of: str = Field(default="0-0", description="The id of the last event that it includes.")
    arrivals: tuple[Arrival, ...] = Field(default=(), description="From the newest exposure to the last judged one.")
    last: LastImage | None = Field(default=None, description="The newest image, and when the next one is overdue.")
    night_state: NightState = NightState.OBSERVING
    stoppage: str | None = Field(
        default=None, description="Why no verdict can come; empty if one can, null if unknown."
    )
    focus: FocusPrediction | None = None

    def judge(self, now: datetime) -> NewestVerdict:
        """Return which verdict applies at a time, and how current it is."""
        chosen = choose_current_exposure(self.arrivals, now=now)
        return judge_currency(chosen, self.last, stoppage=self.stoppage, night_state=self.night_state, now=now)


def changes_situation(event: Event) -> bool:
    """Return whether the head publishes a new record after an event."""
    if event.kind in _EXPOSURE_EVENTS:
        return (event.batch_id or "").startswith(f"{PROMPT}.")
    return event.kind in _SYSTEM_EVENTS or event.data.get("what") == NIGHT_STATE


def put_situation(prefix: str, situation: CameraSituation) -> RedisOperation[None]:
    """Publish a record in place of the last one."""
    key = f"{prefix}{SITUATION_KEY}"
    yield Command(("XADD", key, "MAXLEN", 1, "*", "record", situation.model_dump_json()))
    yield Command(("EXPIRE", key, EXPIRY_S))


def wait_for_situation(prefix: str, after_id: str, *, timeout_s: float) -> RedisOperation[str]:
    """Wait for a record after an entry of its stream. Return the id of its entry, or the given one after the timeout."""
    entries = yield from follow_stream(f"{prefix}{SITUATION_KEY}", after_id, timeout_s=timeout_s, limit=1)
    return entries[-1][0].decode() if entries else after_id


def get_situation(prefix: str) -> RedisOperation[CameraSituation | None]:
    """Return the published record; None if it has expired, if its head has resigned, or if another release wrote it.

    If an event has just changed the situation, this waits briefly for the next record.
    """
    if (yield Command(("HGET", f"{prefix}leader", "until_ms"))) in {None, b"0"}:
        return None
    entry_id, situation = yield from _read_entry(prefix)
    if situation is None:
        return None

    entries = yield Command(("XREVRANGE", f"{prefix}events", "+", f"({situation.as_of}", "COUNT", N_SEARCHED_EVENTS))
    events = (event for event_id, fields in entries for event in decode_events(event_id, fields))
    needed = stream_position(next((event.event_id for event in events if changes_situation(event)), "0-0"))
    deadline_s = time.monotonic() + CATCH_UP_S
    while stream_position(situation.as_of) < needed and (left_s := deadline_s - time.monotonic()) > 0:
        yield from wait_for_situation(prefix, entry_id, timeout_s=left_s)
        entry_id, later = yield from _read_entry(prefix)
        situation = later or situation
    return situation


def _read_entry(prefix: str) -> RedisOperation[tuple[str, CameraSituation | None]]:
    for entry_id, fields in (yield Command(("XREVRANGE", f"{prefix}{SITUATION_KEY}", "+", "-", "COUNT", 1))):
        try:
            return entry_id.decode(), CameraSituation.model_validate_json(decode_pairs(fields)[b"record"])
        except (KeyError, ValidationError):
            break
    return "0-0", None
