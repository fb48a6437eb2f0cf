"""The events that announce verdicts. They only wake a reader, which then asks for the current verdict."""

import time

from rapid.job_queue.models import PROMPT, EventKind
from rapid.job_queue.redis_operation import RedisOperation, follow_stream
from rapid.job_queue.replies import decode_events
from rapid.stores.results.models import ExposureSummary

PAGE_SIZE = 1000
"""Number of events that are read at a time."""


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


def wait_for_judged_exposure(
    prefix: str, exposure_id: int | None, *, after_id: str, timeout_s: float
) -> RedisOperation[int | None]:
    """Wait for the event of a new verdict in the night's own processing, and return its exposure; None after the timeout.

    Parameters
    ----------
    exposure_id
        The exposure; None for the next one that gets its first verdict.
    """
    deadline_s = time.monotonic() + timeout_s
    while True:
        remaining_s = max(deadline_s - time.monotonic(), 0.0)
        entries = yield from follow_stream(f"{prefix}events", after_id, timeout_s=remaining_s, limit=PAGE_SIZE)
        if not entries:
            return None

        after_id = entries[-1][0].decode()
        for event in (event for event_id, fields in entries for event in decode_events(event_id, fields)):
            is_prompt = event.kind is EventKind.SUMMARY_READY and (event.batch_id or "").startswith(f"{PROMPT}.")
            is_wanted = event.data.get("version") == 1 if exposure_id is None else event.exposure_id == exposure_id
            if is_prompt and is_wanted and event.data.get("verdict"):
                return event.exposure_id
