"""A slow and obvious model of the job queue in plain Python, with which the real one must agree.

Times are in seconds. Milliseconds on the real clock never matter, because all timeouts differ by whole seconds.
"""

import math
from dataclasses import dataclass, field

LEASE_S = 10
WORKER_TIMEOUT_S = 3 * LEASE_S
GATHER_S, REGATHER_S, DEADLINE_S = 5, 45, 120
BACKLOG_S, TTL_S = 12 * 3600, 60 * 3600
MAX_ATTEMPTS = 3
GATHER_LEASE_S = 60
NEWEST_EXPOSURE_TTL_S = 3600


@dataclass
class Slot:
    """One detector of one batch."""

    state: str = "waiting"
    attempts: int = 0
    worker: str | None = None
    token: int = 0
    until: float = 0
    """End of the lease, or of the wait before a retry."""

    is_delivered: bool = False
    failed_by: set[str] = field(default_factory=set)
    finished_sibling: set[str] = field(default_factory=set)
    finished_since: set[str] = field(default_factory=set)
    """The workers that had just finished a job of its exposure when they failed it, and those that have succeeded since."""

    is_open: bool = True
    is_doubted: bool = False
    is_overdue: bool = False


@dataclass(frozen=True)
class Progress:
    """The state of a batch that a summary reports. After a loss of the data, only the finished detectors are known."""

    finished: frozenset[int] = frozenset()
    n_without_result: float = math.inf
    is_complete: bool = True


@dataclass
class Batch:
    """One posted exposure."""

    seq_num: int
    posted: float
    touched_at: float
    last_queued_at: float = 0
    slots: dict[int, Slot] = field(default_factory=dict)
    version: int = 0
    gathered: Progress = field(default_factory=Progress)
    gathering: tuple[int, float, Progress] | None = None
    first: float | None = None
    regather: float | None = None

    @property
    def finished(self) -> frozenset[int]:
        return frozenset(d for d, slot in self.slots.items() if slot.state == "finished")

    @property
    def is_complete(self) -> bool:
        return all(slot.state in {"finished", "failed", "excluded", "superseded"} for slot in self.slots.values())

    @property
    def progress(self) -> Progress:
        n_without_result = sum(slot.state in {"failed", "excluded", "superseded"} for slot in self.slots.values())
        return Progress(self.finished, n_without_result, self.is_complete)

    @property
    def is_summary_outdated(self) -> bool:
        return (
            self.finished != self.gathered.finished
            or self.progress.n_without_result > self.gathered.n_without_result
            or (self.is_complete and not self.gathered.is_complete)
        )


class Model:
    """The model of the whole job queue."""

    def __init__(self) -> None:
        self.now = 0.0
        self.batches: dict[int, Batch] = {}
        self.last_heartbeats: dict[str, float] = {}
        self.parked: set[str] = set()
        self.silent: set[str] = set()
        self.last_success: dict[str, int] = {}
        self.failing: set[str] = set()
        self.failed_jobs: set[tuple[int, int]] = set()
        self.mode = "consuming"
        self.newest = (0, 0.0)
        """The newest enqueued exposure, and the time until which it counts as current."""

    # Queries

    def slots(self, state: str) -> list[tuple[int, int]]:
        return [(b.seq_num, d) for b in self.batches.values() for d, slot in b.slots.items() if slot.state == state]

    def eligible(self, worker: str) -> list[tuple[int, int]]:
        """Return the jobs that a free worker may claim now. In the mode ``waiting``, these are only the current ones."""
        queued = [job_key for job_key in self.slots("queued") if self.may_take(worker, self.slot(job_key))]
        if self.mode != "waiting":
            return queued
        newest = self.newest[0] if self.now < self.newest[1] else 0
        return [job_key for job_key in queued if job_key[0] >= newest]

    def list_fresh_workers(self, slot: Slot) -> set[str]:
        return self.last_heartbeats.keys() - self.silent - slot.failed_by

    def is_confirmed(self, slot: Slot) -> bool:
        return bool(slot.failed_by & (slot.finished_sibling | slot.finished_since))

    def may_take(self, worker: str, slot: Slot) -> bool:
        return slot.is_open or not (worker in slot.failed_by or (slot.is_doubted and worker in self.failing))

    def slot(self, job_key: tuple[int, int]) -> Slot:
        return self.batches[job_key[0]].slots[job_key[1]]

    def held_by(self, worker: str) -> set[tuple[int, int]]:
        return {job_key for job_key in self.slots("running") if self.slot(job_key).worker == worker}

    # Head

    def post(self, seq_num: int, expected: set[int], arrived: set[int]) -> None:
        newest = self.newest[0] if self.now < self.newest[1] else 0
        if seq_num not in self.batches and seq_num >= newest:
            self.newest = (seq_num, self.now + NEWEST_EXPOSURE_TTL_S)
        batch = self.batches.setdefault(seq_num, Batch(seq_num, self.now, self.now))
        batch.touched_at = self.now
        for detector in expected:
            batch.slots.setdefault(detector, Slot())
        self.arrive(seq_num, arrived)
        self.count_change(batch)

    def arrive(self, seq_num: int, arrived: set[int]) -> None:
        batch = self.batches[seq_num]
        batch.touched_at = self.now
        for detector in arrived & set(batch.slots):
            if batch.slots[detector].state == "waiting":
                batch.slots[detector].state = "queued"
                batch.last_queued_at = self.now

    def exclude(self, seq_num: int, detectors: set[int]) -> None:
        batch = self.batches[seq_num]
        batch.touched_at = self.now
        for detector in detectors & set(batch.slots):
            if batch.slots[detector].state in {"waiting", "queued", "retry"}:
                batch.slots[detector].state = "excluded"
        self.count_change(batch)

    # Workers

    def take(self, job_key: tuple[int, int], worker: str, token: int, *, is_delivered: bool) -> None:
        slot = self.slot(job_key)
        assert slot.state == "queued", f"{job_key} was {slot.state} when it was given away"
        slot.state, slot.worker, slot.token = "running", worker, token
        slot.attempts += 1
        slot.until = self.now + LEASE_S
        slot.is_delivered = is_delivered
        self.parked.discard(worker)
        self.silent.discard(worker)

    def finish(self, job_key: tuple[int, int]) -> None:
        slot = self.slot(job_key)
        slot.state, slot.failed_by = "finished", set()
        self.last_success[slot.worker] = job_key[0]
        self.failing.discard(slot.worker)
        for other in (other for batch in self.batches.values() for other in batch.slots.values() if other.failed_by):
            other.finished_since.add(slot.worker)
        self.record_result(job_key[0])

    def requeue_or_fail(self, job_key: tuple[int, int], how: str, *, retry_after: float = 0) -> str:
        slot = self.slot(job_key)
        if how == "free":
            slot.attempts -= 1
        else:
            is_fatal = how == "last" or slot.attempts >= MAX_ATTEMPTS
            if not slot.failed_by:
                slot.finished_sibling, slot.finished_since, slot.is_overdue = set(), set(), False
            slot.finished_sibling.discard(slot.worker)
            if slot.worker not in self.failing and self.last_success.get(slot.worker) == job_key[0]:
                slot.finished_sibling.add(slot.worker)
            slot.failed_by.add(slot.worker)
            self.failing.add(slot.worker)

            was_overdue, slot.is_overdue, slot.is_doubted = slot.is_overdue, False, False
            if self.list_fresh_workers(slot) and not (is_fatal and was_overdue):
                slot.is_doubted = is_fatal and len(slot.failed_by) > 1 and not self.is_confirmed(slot)
                if len(slot.failed_by) == 1 or slot.is_doubted:
                    how, retry_after = "handed over", 0
        if how == "last" or (how == "counted" and slot.attempts >= MAX_ATTEMPTS):
            slot.state, slot.failed_by, slot.is_open = "failed", set(), True
            self.failed_jobs.add(job_key)
            self.record_result(job_key[0])
            return "dead"
        slot.state, slot.until = "retry", self.now + retry_after
        if not retry_after:
            self.requeue(slot)
        return "queued"

    def requeue(self, slot: Slot) -> None:
        slot.state = "queued"
        slot.is_open = not slot.failed_by or slot.is_overdue or not self.list_fresh_workers(slot)

    # Gathers

    def record_result(self, seq_num: int) -> None:
        batch = self.batches[seq_num]
        if batch.first is None:
            batch.first = batch.touched_at = self.now
        self.count_change(batch)

    def count_change(self, batch: Batch) -> None:
        if batch.gathering or not batch.version or not batch.is_summary_outdated:
            return
        if batch.regather is None:
            due = (self.now if batch.first is None else batch.first) + REGATHER_S
            batch.regather = due if due > self.now else self.now + REGATHER_S

    def is_gather_due(self, batch: Batch) -> bool:
        if batch.gathering:
            return False
        if batch.version == 0:
            first = DEADLINE_S * 2 if batch.first is None else batch.first - batch.posted + GATHER_S
            return batch.is_complete or self.now - batch.posted >= min(first, DEADLINE_S)
        if not batch.is_summary_outdated:
            return False
        awaits_more = any(slot.state == "superseded" for slot in batch.slots.values())
        return (batch.is_complete and not awaits_more) or (batch.regather is not None and self.now >= batch.regather)

    def due_gathers(self) -> list[int]:
        return sorted(seq_num for seq_num, batch in self.batches.items() if self.is_gather_due(batch))

    # Time

    def expire(self) -> None:
        for job_key in self.slots("running"):
            slot = self.slot(job_key)
            if slot.until <= self.now:
                self.requeue_or_fail(job_key, "counted" if slot.is_delivered else "free")
                self.silent.add(slot.worker)
        for job_key in self.slots("retry"):
            if self.slot(job_key).until <= self.now:
                self.requeue(self.slot(job_key))
        for worker, last_heartbeats in list(self.last_heartbeats.items()):
            if last_heartbeats + WORKER_TIMEOUT_S <= self.now:
                del self.last_heartbeats[worker]
                self.parked.discard(worker)
                self.failing.discard(worker)
                self.last_success.pop(worker, None)
                for slot in (slot for batch in self.batches.values() for slot in batch.slots.values()):
                    slot.finished_since.discard(worker)
        for batch in list(self.batches.values()):
            if batch.gathering and batch.gathering[1] <= self.now:
                batch.gathering = None
                self.count_change(batch)
            if batch.last_queued_at + BACKLOG_S <= self.now:
                for detector, slot in batch.slots.items():
                    if slot.state in {"queued", "retry"}:
                        slot.state, slot.failed_by, slot.is_open = "failed", set(), True
                        self.failed_jobs.add((batch.seq_num, detector))
                        self.record_result(batch.seq_num)
                self.count_change(batch)
            if batch.touched_at + TTL_S <= self.now:
                del self.batches[batch.seq_num]
