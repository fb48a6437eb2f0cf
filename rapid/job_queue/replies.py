"""Convert the replies of the server-side functions to models."""

import json
from collections.abc import Iterable
from functools import lru_cache
from typing import Any

from rapid.errors import LeaseLostError
from rapid.job_queue.models import (
    BatchKey,
    BatchState,
    Completion,
    DeadLetter,
    Event,
    EventKind,
    GatherJob,
    Job,
    JobQueueStatus,
    PostReceipt,
    Priority,
    QueueDepth,
    WorkerMode,
    WorkerState,
)
from rapid.job_queue.redis_operation import decode_pairs
from rapid.stores.results.models import DROPPED_REASON, DetectorState, DetectorStatus, GatherReason


@lru_cache(maxsize=64)
def _parse_spec(text: bytes) -> dict[str, Any]:
    spec: dict[str, Any] = json.loads(text)
    return spec


@lru_cache(maxsize=256)
def parse_key(batch_id: str) -> BatchKey:
    """Read a batch id; results are cached."""
    return BatchKey.parse(batch_id)


def decode_jobs(message: bytes) -> tuple[Job, ...]:
    """Decode the message that a worker gets: the jobs as JSON, a newline, and the spec of their batch."""
    claim_text, _, spec_text = message.partition(b"\n")
    claim = json.loads(claim_text)
    spec = _parse_spec(spec_text)
    batch = parse_key(claim["batch"])
    common_fields = {
        "batch": batch,
        "camera": spec["camera"],
        "image_type": spec["image_type"],
        "priority": Priority(claim["priority"]),
        "lease_ms": claim["lease_ms"],
        "time_limit_ms": spec["time_limit_ms"],
        "posted_ms": claim["posted_ms"],
        "claimed_ms": claim["claimed_ms"],
        "config": spec["config"],
        "inputs": tuple(spec["inputs"]),
        "mode": WorkerMode(claim.get("mode", WorkerMode.CONSUMING)),
    }
    return tuple(
        Job(
            job_id=batch.job_id(detector),
            detector=detector,
            raw_uri=raw_uri,
            attempt=attempt,
            token=int(token),
            **common_fields,
        )
        for detector, raw_uri, attempt, token in claim["jobs"]
    )


def get_next_job(completion: Completion) -> Job | None:
    """Return the next job after a single one was completed.

    Raises
    ------
    LeaseLostError
        Raised if its result was refused.
    """
    for job_id in completion.refused:
        raise LeaseLostError(f"the lease on {job_id} was given to another process", what=job_id)
    return completion.following[0] if completion.following else None


def _decode_int_set(items: Iterable[bytes]) -> frozenset[int]:
    return frozenset(int(item) for item in items)


_FINISHED = DetectorStatus(state=DetectorState.FINISHED)
_RUNNING = DetectorStatus(state=DetectorState.RUNNING)
_WAITING = DetectorStatus(state=DetectorState.WAITING, reason="its raw has not arrived")
QUEUED_REASON = "waits for a worker"
_QUEUED = DetectorStatus(state=DetectorState.QUEUED, reason=QUEUED_REASON)
EXPIRED_CODE = "expired"
"""What Redis has in place of the reason of a superseded detector whose job has left the backlog."""
_REASONS_BY_CODE = {"": None, EXPIRED_CODE: DROPPED_REASON}


def _decode_statuses(
    expected: frozenset[int],
    waiting: frozenset[int],
    running: frozenset[int],
    finished: frozenset[int],
    reason_pairs: list[bytes],
    *,
    is_for_summary: bool,
) -> dict[int, DetectorStatus]:
    reasons = {int(key): text.decode().partition("|") for key, text in decode_pairs(reason_pairs).items()}
    if is_for_summary:  # It does not wait for a deferred detector, even if an idle worker has started on that.
        running -= {detector for detector, (state, *_) in reasons.items() if state == DetectorState.SUPERSEDED}

    statuses = {}
    for detector in sorted(expected):
        if detector in finished:
            status = _FINISHED
        elif detector in running:
            status = _RUNNING
        elif detector in reasons:
            state, _, reason = reasons[detector]
            status = DetectorStatus(state=DetectorState(state), reason=_REASONS_BY_CODE.get(reason, reason))
        elif detector in waiting:
            status = _WAITING
        else:
            status = _QUEUED
        statuses[detector] = status
    return statuses


def _decode_common_fields(reply: list[Any], *, is_for_summary: bool = False) -> dict[str, Any]:
    """Return the common part of the replies about a batch."""
    batch_id, fields, expected, waiting, running, finished, reasons, metrics = reply
    spec_text, info, _, enqueued_ms, first_result_ms, last_result_ms, *_ = fields
    spec = _parse_spec(spec_text)
    expected_set, finished_set = _decode_int_set(expected), _decode_int_set(finished)
    values = json.loads(b"[" + b",".join(metrics[1::2]) + b"]")
    return {
        "camera": spec["camera"],
        "image_type": spec["image_type"],
        "expected": expected_set,
        "finished": finished_set,
        "detectors": _decode_statuses(
            expected_set,
            _decode_int_set(waiting),
            _decode_int_set(running),
            finished_set,
            reasons,
            is_for_summary=is_for_summary,
        ),
        "metrics": dict(zip(map(int, metrics[::2]), values, strict=True)),
        "info": json.loads(info),
        "control": spec["control"],
        "key": parse_key(batch_id.decode()),
        "posted_ms": int(enqueued_ms),
        "first_result_ms": int(first_result_ms) if first_result_ms else None,
        "last_result_ms": int(last_result_ms) if last_result_ms else None,
    }


def decode_state(reply: list[Any]) -> BatchState:
    """Read the reply of the Lua function ``state``."""
    common_fields = _decode_common_fields(reply)
    _, _, pool, _, _, _, version, gathering, is_expected_final, n_summarized_detectors, _, _, priority = reply[1]
    return BatchState(
        **common_fields,
        priority=Priority(priority.decode()),
        pool=pool.decode(),
        version=int(version),
        gathering=gathering == b"1",
        changed=len(common_fields["finished"]) != int(n_summarized_detectors),
        is_expected_final=is_expected_final == b"1",
    )


def decode_status(reply: bytes) -> JobQueueStatus:
    """Read the reply of the Lua function ``status``."""
    status = json.loads(reply)
    # Lua cannot distinguish an empty list from an empty mapping, so an empty list arrives as a JSON object.
    workers = tuple(WorkerState.model_validate(worker) for worker in status.pop("workers") or [])
    queues = tuple(
        QueueDepth.model_validate(queue | {"parked": _count_parked(workers, queue["pool"])})
        for queue in sorted(status.pop("queues") or [], key=lambda queue: str(queue["pool"]))
    )
    return JobQueueStatus.model_validate(status | {"queues": queues, "workers": workers})


def _count_parked(workers: Iterable[WorkerState], pool: str) -> int:
    return sum(worker.state == "parked" and pool in worker.pools.split(",") for worker in workers)


def decode_dead_letter(fields: list[bytes]) -> DeadLetter:
    """Read one entry of the reply of the Lua function ``dead``, which lists failed jobs."""
    job_id, error, attempts, at_ms, raw_uri, spec = fields
    return DeadLetter(
        job_id=job_id.decode(),
        error=json.loads(error),
        attempts=int(attempts),
        at_ms=int(at_ms),
        raw_uri=raw_uri.decode(),
        spec=json.loads(spec),
    )


def decode_events(event_id: bytes, keys_and_values: list[bytes]) -> list[Event]:
    """Read one entry of the event stream: an event, or equal events of several detectors."""
    fields = {name.decode(): value.decode() for name, value in decode_pairs(keys_and_values).items()}
    batch_id = fields["batch"] or None
    detectors = fields["detector"].split(",")
    data = json.loads(fields["data"])
    return [
        Event(
            event_id=event_id.decode(),
            kind=EventKind(fields["kind"]),
            at_ms=int(fields["at_ms"]),
            batch_id=batch_id,
            exposure_id=parse_key(batch_id).exposure_id if batch_id else None,
            detector=int(detector) if detector else None,
            data=detector_data,
        )
        for detector, detector_data in zip(detectors, data if len(detectors) > 1 else [data], strict=True)
    ]


def decode_receipt(reply: list[Any]) -> PostReceipt:
    """Read the reply of the Lua function ``post``, which enqueues a batch."""
    created, started, queued, unexpected, priority = reply
    return PostReceipt(
        created=bool(created),
        started=started,
        queued=started + queued,
        unexpected=tuple(sorted(int(detector) for detector in unexpected)),
        priority=Priority(priority.decode()),
    )


def decode_gather(reply: list[Any]) -> GatherJob:
    """Read a gather from the reply of the Lua function ``claim_gather``."""
    _, token, reason, due_ms, state_reply, lease_ms = reply
    common_fields = _decode_common_fields(state_reply, is_for_summary=True)
    return GatherJob(
        batch=common_fields.pop("key"),
        results=common_fields.pop("metrics"),
        reason=GatherReason(reason.decode()),
        version=int(state_reply[1][6]) + 1,  # the number of earlier summaries, plus one
        token=int(token),
        lease_ms=lease_ms,
        due_ms=due_ms,
        **common_fields,
    )
