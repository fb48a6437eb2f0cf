"""The job queue's operations for all clients except workers, independent of the kind of connection.

Each operation is a generator of commands (`rapid.job_queue.redis_operation`) that returns a model. An operation that
is added here becomes a blocking method of `JobQueue` and a coroutine of `AsyncJobQueue`. Nothing polls: waiting is a blocking
pop on a list that the server-side functions push to.

A *batch* is all jobs of one pipeline on one exposure, one job per detector. The *head* is the process that enqueues
batches, and a *gather* combines a batch's results into a summary. A *raw* is the camera's file for one detector.
"""

import json
import re
import time
from collections.abc import Iterable, Mapping
from typing import Any

from payloads.focus.pairs import awaits_partner
from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.arrival_stamp import get_clock_epoch
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.times import last_night
from rapid.errors import ConfigurationError
from rapid.job_queue.models import (
    BatchKey,
    BatchSpec,
    BatchState,
    DeadLetter,
    Event,
    EventKind,
    GatherJob,
    JobQueueStatus,
    JobQueueTime,
    PoolLoad,
    PostReceipt,
    Priority,
    WorkerMode,
    WorkerState,
)
from rapid.job_queue.operation import operation
from rapid.job_queue.redis_operation import (
    Command,
    RedisOperation,
    decode_pairs,
    follow_stream,
    read_newest_id,
    to_json,
)
from rapid.job_queue.replies import (
    decode_dead_letter,
    decode_events,
    decode_gather,
    decode_receipt,
    decode_state,
    decode_status,
    parse_key,
)
from rapid.job_queue.settings import GATHER_FAILED, GATHER_LEASE_MS, GATHER_RETRY_MS
from rapid.job_queue.worker_commands import WorkerCommands
from rapid.stores.results.models import DetectorState

MAX_CLOCK_RATE = 1000.0
"""Maximum speed of the job queue's clock, a night in half a minute. The processes could not keep up with more."""

N_BATCHES_FOR_EPOCH = 10
"""Number of the last batches that are searched for the current epoch of the camera's clock. Those of requests have none."""

MAX_RECENT = 5000
"""Number of batches that Redis keeps in the list of recently enqueued ones."""

LEADER_ELECTION_NAMES = {
    "head": ("lead", "resign", "leader_wake"),
    "publish": ("publish_lead", "publish_resign", "publish_lead_wake"),
}
"""For each role that elects a leader: the Lua functions that acquire and resign, and the list that wakes a standby."""

URGENT_LEAD = 20
"""Number of later exposures before whose jobs an urgent batch goes. By then, nobody waits for it any more."""


class JobQueueCommands(WorkerCommands):
    """The operations on one instrument's job queue."""

    # Head -----------------------------------------------------------------

    @operation
    def post(self, spec: BatchSpec, *, fencing_token: int | None = None) -> RedisOperation[PostReceipt]:
        """Submit a batch and enqueue its jobs, in one round trip for any number of jobs.

        This is idempotent: submitting a batch again only adds new raws and detectors. Idle workers get jobs at once,
        and the other jobs are queued.

        Parameters
        ----------
        fencing_token
            The token that proves the head's leadership. `RefusedError` is raised if another head has become the leader.
        """
        job_spec = {
            "camera": spec.camera,
            "image_type": spec.image_type,
            "time_limit_ms": spec.time_limit_ms,
            "config": spec.config,
            "inputs": list(spec.inputs),
            "control": spec.control,
        }
        n_summarized_detectors = spec.summary_finished
        if n_summarized_detectors is None:
            n_summarized_detectors = len(spec.finished) if spec.version else 0
        options = {  # the Lua function `post` stores these in the batch's hash
            "order": chronological_key(spec.key.exposure_id) if spec.order is None else spec.order,
            "lead": URGENT_LEAD if spec.is_urgent else 0,
            "pool": spec.pool,
            "forced": int(spec.priority is Priority.BACKLOG),  # backlog even if it is the newest exposure
            "gather_ms": spec.gather_timeout_ms,
            "regather_ms": spec.regather_timeout_ms,
            "deadline_ms": spec.deadline_ms,
            "max_attempts": spec.max_attempts,
            "ttl_ms": spec.ttl_ms or self._batch_ttl_ms,
            "grace_ms": self._grace_ms,
            "backoff_ms": spec.retry_backoff_ms,
            "backlog_age_ms": self._backlog_age_ms,
            "version": spec.version,
            "gathered_n": n_summarized_detectors,
            "final": int(spec.is_expected_final),
            "renews_info": int(spec.renews_info),
            "choice": to_json(spec.control),  # the control state under which the detectors were selected
            # Whether this is the first exposure of an intra-/extra-focal pair.
            "pair": int(awaits_partner({**spec.info, "image_type": spec.image_type}, camera=spec.camera)),
        }
        reply = yield self._fcall(
            "post",
            spec.key.id,
            to_json(job_spec),
            to_json(spec.info),
            to_json(options),
            to_json(sorted(spec.expected)),
            to_json(spec.raws),
            to_json(spec.excluded),
            to_json(spec.superseded),
            to_json({detector: to_json(metrics) for detector, metrics in spec.finished.items()}),
            "" if fencing_token is None else fencing_token,
        )
        return decode_receipt(reply)

    @operation
    def arrive(self, key: BatchKey, raws: Mapping[int, str]) -> RedisOperation[int]:
        """Enqueue the raws (URI by detector) that arrived after `post`. Return their number; -1 for an unknown batch."""
        queued = yield self._fcall("arrive", key.id, to_json(dict(raws)))
        return int(queued)

    @operation
    def settle(self, key: BatchKey, state: DetectorState, reasons: Mapping[int, str]) -> RedisOperation[int]:
        """Give detectors a final state without a result, so that the gather does not wait for them.

        The state is quarantined, excluded or superseded (deferred to the backlog). Detectors that are running or have
        ended do not change. A quarantined detector is still processed if a good raw arrives. Returns the number of
        detectors that were changed; -1 for an unknown batch.
        """
        settled = yield self._fcall("settle", key.id, state.value, to_json(dict(reasons)))
        return int(settled)

    @operation
    def expect(self, key: BatchKey, expected: Iterable[int]) -> RedisOperation[int]:
        """Set the final list of expected detectors, for a partial read-out. Returns their number; -1 for an unknown batch.

        Detectors with a raw stay expected.
        """
        n_expected = yield self._fcall("expect", key.id, to_json(sorted(expected)))
        return int(n_expected)

    @operation
    def acquire_leadership(
        self, head_id: str, *, ttl_ms: int, token: int | None = None, role: str = "head"
    ) -> RedisOperation[tuple[int, float]]:
        """Acquire or renew the leader lease. Return the fencing token, 0 on failure, and the lease's remaining seconds.

        Parameters
        ----------
        token
            The token of the lease to renew. Even an expired lease is renewed, unless there was another leader since.
        role
            The role whose leader is elected: ``head`` or ``publish``.
        """
        granted_token, wait_ms = yield self._fcall(
            LEADER_ELECTION_NAMES[role][0], head_id, ttl_ms, "" if token is None else token
        )
        return int(granted_token), wait_ms / 1000

    @operation
    def wait_for_leader_lease(self, timeout_s: float, *, role: str = "head") -> RedisOperation[None]:
        """Wait as a standby until the leader resigns, or until the timeout."""
        yield from self._wait_until(timeout_s, LEADER_ELECTION_NAMES[role][2])

    @operation
    def resign(self, head_id: str, token: int, *, role: str = "head") -> RedisOperation[None]:
        """Give up the leadership and wake a standby."""
        yield self._fcall(LEADER_ELECTION_NAMES[role][1], head_id, token)

    # Gather ---------------------------------------------------------------

    @operation
    def next_gather(
        self, gatherer_id: str, *, timeout_s: float, lease_ms: int = GATHER_LEASE_MS
    ) -> RedisOperation[GatherJob | None]:
        """Claim the newest gather that is due, and wait for one if necessary; None after the timeout."""
        deadline = time.monotonic() + timeout_s
        while True:
            reply = yield self._fcall("claim_gather", gatherer_id, lease_ms)
            if reply[0] == 0:
                return decode_gather(reply)
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return None
            due_s = reply[0] / 1000 if reply[0] > 0 else remaining
            yield from self._wait(min(due_s, remaining), "gather_wake", "keeper_wake")

    @operation
    def renew_gather(self, gather: GatherJob, *, allowed_s: float | None = None) -> RedisOperation[None]:
        """Renew the lease on a gather that may take ``allowed_s``. Raises `LeaseLostError` if it has expired."""
        allowance = [] if allowed_s is None else [round(1000 * allowed_s)]
        yield self._fcall("renew_gather", gather.batch.id, gather.token, gather.lease_ms, *allowance)

    @operation
    def complete_gather(
        self, gather: GatherJob, data: Mapping[str, Any] | None = None, *, awaits_raws: bool = False
    ) -> RedisOperation[int]:
        """End a gather and announce its summary; returns the version.

        The event ``summary_ready`` contains ``data``, version, reason and counts.
        `LeaseLostError` is raised if another process holds the gather's lease.

        Parameters
        ----------
        awaits_raws
            Whether late raws are expected. The second gather is then due at its time even if none of them arrives.
        """
        event_data = {
            "version": gather.version,
            "reason": gather.reason.value,
            "n_finished": len(gather.finished),
            "n_expected": len(gather.expected),
            **(data or {}),
        }
        version = yield self._fcall(
            "complete_gather", gather.batch.id, gather.token, to_json(event_data), int(awaits_raws)
        )
        return int(version)

    @operation
    def fail_gather(
        self,
        gather: GatherJob,
        *,
        error: Mapping[str, Any] | None = None,
        wait_ms: int = GATHER_RETRY_MS,
        max_failures: int = 3,
    ) -> RedisOperation[str]:
        """Queue a failed gather again (``queued``), or record it as permanently failed after several tries (``dead``).

        With ``max_failures=0`` it is retried until it succeeds, which suits an unavailable or full store.
        """
        text = to_json(dict(error or GATHER_FAILED))
        outcome = yield self._fcall("fail_gather", gather.batch.id, gather.token, text, wait_ms, max_failures)
        return str(outcome.decode())

    # Timers ---------------------------------------------------------------

    @operation
    def tick(self) -> RedisOperation[float | None]:
        """Run the due timers (leases, retries, reservations, expiry); return the seconds to the next one, or None.

        Workers without a heartbeat for ``worker_timeout_ms`` (default: three of their leases) are removed.
        """
        wait_ms = yield self._fcall("tick", "")
        return None if wait_ms < 0 else wait_ms / 1000

    @operation
    def run_timers(self, *, timeout_s: float) -> RedisOperation[None]:
        """Run timers when they are due, until the timeout.

        The leading head always runs this. Others may run it at the same time.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            wait_s = yield from JobQueueCommands.tick(self)
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return
            yield from self._wait(remaining if wait_s is None else min(wait_s, remaining), "keeper_wake")

    # Control, events and queries ------------------------------------------

    @operation
    def get_load(self, pool: str, pipeline: str) -> RedisOperation[PoolLoad]:
        """Return the work ahead of a new exposure in a pool, for load shedding."""
        workers, current, backlog, waiting, mean_job_ms = yield self._fcall("load", pool, pipeline)
        return PoolLoad(
            workers=workers,
            running_current=current,
            running_backlog=backlog,
            queued_current=waiting,
            job_s=float(mean_job_ms) / 1000 if mean_job_ms else None,
        )

    @operation
    def set_mode(self, mode: WorkerMode) -> RedisOperation[WorkerMode]:
        """Change the worker mode at once; return the new mode."""
        reply = yield self._fcall("mode", mode.value)
        return WorkerMode(reply.decode())

    @operation
    def advance_clock(self, delta_ms: int) -> RedisOperation[int]:
        """Advance the job queue's clock, for replays that skip idle time. Return the new time [ms]."""
        now_ms = yield self._fcall("clock", delta_ms)
        return int(now_ms)

    @operation
    def freeze_clock(self) -> RedisOperation[int]:
        """Stop the job queue's clock, so that only `advance_clock` moves it. This is for stepwise replays and tests."""
        now_ms = yield self._fcall("freeze_clock")
        return int(now_ms)

    @operation
    def set_clock_rate(self, rate: float) -> RedisOperation[int]:
        """Set the speed of the job queue's clock, to replay a night faster. A rate of 0 stops it.

        Gather timeouts, leases, retries, the interval between exposures and job durations follow this clock. A lease
        lasts at least 1.5 s of real time, because processes do not run faster. Returns the current time [ms].
        """
        if not 0 <= rate <= MAX_CLOCK_RATE:
            raise ConfigurationError("rate", f"{rate:g} is not between 0 and {MAX_CLOCK_RATE:g}")
        now_ms = yield self._fcall("clock_rate", f"{rate:.6g}")
        return int(now_ms)

    @operation
    def time(self) -> RedisOperation[JobQueueTime]:
        """Return the time and the speed of the job queue's clock."""
        now_ms, rate = yield self._fcall("time")
        return JobQueueTime(now_ms=now_ms, rate=float(rate))

    @operation
    def wait_until_usable(self) -> RedisOperation[None]:
        """Wait until the server has the Lua functions, and a head has rebuilt the job queue of an older version."""
        yield self._fcall("check_format")

    @operation
    def now_ms(self) -> RedisOperation[int]:
        """Return the job queue's time in ms since the Unix epoch: the server's time plus any `advance_clock` offset."""
        now_ms = yield self._fcall("now")
        return int(now_ms)

    @operation
    def publish(
        self,
        kind: EventKind,
        *,
        batch: BatchKey | None = None,
        detector: int | None = None,
        data: Mapping[str, Any] | None = None,
    ) -> RedisOperation[None]:
        """Put an event on the stream."""
        detector_field = "" if detector is None else detector
        yield self._fcall("publish", kind.value, batch.id if batch else "", detector_field, to_json(dict(data or {})))

    @operation
    def last_event_id(self) -> RedisOperation[str]:
        """Return the id of the newest event, ``0-0`` if there is none."""
        return read_newest_id(self.prefix + "events")

    @operation
    def events(self, after_id: str = "$", *, timeout_s: float = 10.0, limit: int = 500) -> RedisOperation[list[Event]]:
        """Wait for events after an id (``$``: from now on; ``0``: from the oldest kept); empty after the timeout.

        To follow without a gap, start with `last_event_id` and continue from the last event's id.
        """
        if after_id == "$":
            after_id = yield from JobQueueCommands.last_event_id(self)
        entries = yield from follow_stream(self.prefix + "events", after_id, timeout_s=timeout_s, limit=limit)
        return [event for event_id, fields in entries for event in decode_events(event_id, fields)]

    @operation
    def state(self, key: BatchKey) -> RedisOperation[BatchState | None]:
        """Return a consistent snapshot of a batch's state; None if the batch is not in Redis."""
        reply = yield self._fcall("state", key.id)
        return decode_state(reply) if reply else None

    @operation
    def has_batch(self, key: BatchKey) -> RedisOperation[bool]:
        """Return whether a batch is in Redis."""
        n_keys = yield Command(("EXISTS", f"{self.prefix}batch:{key.id}"))
        return bool(n_keys)

    @operation
    def raws(self, key: BatchKey) -> RedisOperation[dict[int, str]]:
        """Return the URIs of a batch's raws by detector. A trimmed batch lacks those of its ended jobs."""
        reply = yield Command(("HGETALL", f"{self.prefix}raws:{key.id}"))
        return {int(detector): uri.decode() for detector, uri in decode_pairs(reply).items()}

    @operation
    def recent(self, n: int = 100) -> RedisOperation[list[BatchKey]]:
        """Return the ``n`` most recently enqueued batches, newest first."""
        reply = yield self._fcall("batches", n)
        return [parse_key(batch_id.decode()) for batch_id in reply]

    @operation
    def newest(self) -> RedisOperation[list[BatchKey]]:
        """Return the batches of the exposure that was taken last, even if older exposures were enqueued after it."""
        keys = yield from JobQueueCommands.recent(self, MAX_RECENT)
        last_epoch = 0
        for key in keys[:N_BATCHES_FOR_EPOCH]:
            last_epoch = max(last_epoch, (yield from self._read_clock_epoch(key)))
        now = utc_now()
        while keys:
            night = last_night((exposure_id_to_day_obs(key.exposure_id) for key in keys), now=now)
            keys_of_night = [key for key in keys if exposure_id_to_day_obs(key.exposure_id) == night]
            # The highest ids are not the newest if they are from before the camera's clock was set back.
            for key in sorted(keys_of_night, key=lambda key: chronological_key(key.exposure_id), reverse=True):
                if (yield from self._read_clock_epoch(key)) >= last_epoch:
                    newest = chronological_key(key.exposure_id)
                    return [other for other in keys_of_night if chronological_key(other.exposure_id) == newest]
            keys = [key for key in keys if exposure_id_to_day_obs(key.exposure_id) != night]
        return []

    def _read_clock_epoch(self, key: BatchKey) -> RedisOperation[int]:
        info = yield Command(("HGET", f"{self.prefix}batch:{key.id}", "info"))
        return get_clock_epoch(json.loads(info)) if info else 0

    @operation
    def status(self) -> RedisOperation[JobQueueStatus]:
        """Return queues, workers and counters."""
        reply = yield self._fcall("status")
        return decode_status(reply)

    @operation
    def workers(self) -> RedisOperation[tuple[WorkerState, ...]]:
        """Return the workers that send heartbeats."""
        return (yield from JobQueueCommands.status(self)).workers

    @operation
    def dead_letters(self, limit: int = 100) -> RedisOperation[list[DeadLetter]]:
        """Return the dead letters (the records of permanently failed jobs and gathers), newest first."""
        reply = yield self._fcall("dead", limit)
        return [decode_dead_letter(fields) for fields in reply]

    @operation
    def retry_dead_letter(self, job_id: str) -> RedisOperation[None]:
        """Queue a dead letter's job (or gather) again; `NotFoundError` if there is none.

        Raises `RefusedError` if its batch has expired from Redis. The exposure must then be enqueued again.
        """
        yield self._fcall("retry_dead", job_id)

    @operation
    def discard_dead_letter(self, job_id: str) -> RedisOperation[bool]:
        """Delete a dead letter; its detector stays failed. False if there was none."""
        removed = yield self._fcall("discard_dead", job_id)
        return bool(removed)

    @operation
    def ping(self) -> RedisOperation[None]:
        """Raise `StoreError` if the server does not answer."""
        yield Command(("PING",))

    @operation
    def server_id(self) -> RedisOperation[str]:
        """Return the server's ``run_id``. A new id means a restart, which may have lost the last writes."""
        yield Command(("EXISTS", self.prefix + "leader"))  # in a cluster, redirects to the node with the job queue
        reply = yield Command(("INFO", "server"))
        match = re.search(rb"run_id:(\w+)", reply if isinstance(reply, bytes) else str(reply).encode())
        return match.group(1).decode() if match else ""
