"""Wait for verdicts (the quality grades of exposures), which are sent in the event that announces a new summary."""

import time

from pydantic import ValidationError

from payloads.verdict.verdict import ExposureVerdict
from rapid.base.text.stored_records import read_record
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.documents import from_attributes
from rapid.job_queue.models import PROMPT, BatchKey, Event, EventKind
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, follow_stream, read_newest_id
from rapid.job_queue.replies import decode_events
from rapid.stores.results.models import ExposureSummary

PAGE_SIZE, MAX_PAGES = 1000, 20
"""The page size for reading the event stream, and the maximum number of pages."""

MAX_EARLIER_VERDICT_AGE_MS = 600_000
"""Maximum age of an earlier exposure's verdict, relative to the newest exposure, for it to be still relevant."""


def make_revision_data(summary: ExposureSummary) -> dict[str, object]:
    """Return the data of the event ``products_added`` for a stored summary whose verdict may have been made again."""
    verdict = None if summary.verdict is None else summary.verdict.to_stored()
    data: dict[str, object] = {
        "version": summary.version,
        "products": {},
        "image_type": summary.image_type,
        "verdict": verdict,
    }
    data["actions"] = [action.model_dump(mode="json") for action in summary.verdict.actions] if summary.verdict else []
    return data | ({"kept_note": summary.kept_note} if summary.kept_note else {})


def make_exposure_verdict(summary: ExposureSummary) -> ExposureVerdict:
    """Return the verdict of a summary that has one, with its exposure."""
    fields = {name: getattr(summary, name) for name in ("image_type", "version", "kept_note")}
    return from_attributes(ExposureVerdict, summary.verdict, exposure_id=summary.exposure, **fields)


def get_verdict(event: Event) -> ExposureVerdict | None:
    """Return the verdict of a new summary of the night's own processing; None for any other event."""
    return _get_new_or_revised_verdict(event) if event.kind is EventKind.SUMMARY_READY else None


def _get_new_or_revised_verdict(event: Event) -> ExposureVerdict | None:
    has_verdict = event.kind in {EventKind.SUMMARY_READY, EventKind.PRODUCTS_ADDED}
    verdict_fields = event.data.get("verdict") if has_verdict else None
    if not verdict_fields or not (event.batch_id or "").startswith(f"{PROMPT}."):
        return None
    identity = {name: event.data[name] for name in event.data.keys() & {"image_type", "version", "kept_note"}}
    identity |= {"exposure_id": event.exposure_id, "current_grade": verdict_fields.get("judgement")}
    try:
        return read_record(ExposureVerdict, verdict_fields | identity)
    except ValidationError:
        return None


def wait_for_verdict(
    prefix: str, exposure_id: int | None, *, timeout_s: float, after_id: str | None = None
) -> RedisOperation[ExposureVerdict | None]:
    """Return the verdict on an exposure, or on the next one, and wait for it if necessary.

    Of several versions, the newest is returned. A provisional verdict, for which detectors are still missing, is returned
    only after the timeout. The result is None if there is no verdict by then. With ``after_id``, earlier events are ignored.
    """
    deadline = time.monotonic() + timeout_s
    newest: ExposureVerdict | None = None
    last_event_id = after_id or ("0" if exposure_id is not None else (yield from read_newest_id(f"{prefix}events")))
    is_final = False
    while True:
        wait_s = 0.0 if is_final else max(deadline - time.monotonic(), 0.0)
        entries = yield from follow_stream(f"{prefix}events", last_event_id, timeout_s=wait_s, limit=PAGE_SIZE)
        if not entries:
            return newest

        last_event_id = entries[-1][0].decode()
        events = (event for event_id, fields in entries for event in decode_events(event_id, fields))
        for verdict in filter(None, map(get_verdict, events)):
            if verdict.version == 1 if exposure_id is None else verdict.exposure_id == exposure_id:
                exposure_id, newest, is_final = verdict.exposure_id, verdict, not verdict.is_provisional
        if is_final and len(entries) < PAGE_SIZE:
            return newest


def read_summary_event(prefix: str, key: BatchKey) -> RedisOperation[Event | None]:
    """Return the event that has announced a batch's newest summary; None if the stream has none."""
    end = "+"
    for _ in range(MAX_PAGES):
        entries = yield Command(("XREVRANGE", f"{prefix}events", end, "-", "COUNT", PAGE_SIZE))
        for event_id, fields in entries:
            values = decode_pairs(fields)
            if (values[b"kind"].decode(), values[b"batch"].decode()) == (EventKind.SUMMARY_READY, key.id):
                return decode_events(event_id, fields)[0]
        if len(entries) < PAGE_SIZE:
            break
        end = f"({entries[-1][0].decode()}"
    return None


def read_last_verdict(prefix: str, exposure_id: int, *, posted_ms: int) -> RedisOperation[ExposureVerdict | None]:
    """Return the latest verdict on an exposure or, if it has none yet, the newest earlier verdict of that night, or None.

    Parameters
    ----------
    posted_ms
        The time at which the exposure was enqueued. Events from long before it are not searched.
    """

    def rank(verdict: ExposureVerdict) -> tuple[bool, int]:
        # Higher ids than that of the newest exposure are from before the camera's clock was set back.
        return verdict.exposure_id <= exposure_id, verdict.exposure_id

    begin, end = f"{posted_ms - MAX_EARLIER_VERDICT_AGE_MS}", "+"
    newest_verdict: ExposureVerdict | None = None
    for _ in range(MAX_PAGES):  # several pages, because the jobs of older exposures may add many other events
        entries = yield Command(("XREVRANGE", f"{prefix}events", end, begin, "COUNT", PAGE_SIZE))
        events = (event for event_id, fields in entries for event in decode_events(event_id, fields))
        for verdict in filter(None, map(_get_new_or_revised_verdict, events)):
            is_same_night = exposure_id_to_day_obs(verdict.exposure_id) == exposure_id_to_day_obs(exposure_id)
            if is_same_night and (newest_verdict is None or rank(verdict) > rank(newest_verdict)):
                newest_verdict = verdict
        if len(entries) < PAGE_SIZE or (newest_verdict is not None and newest_verdict.exposure_id == exposure_id):
            break
        end = f"({entries[-1][0].decode()}"
    return newest_verdict
