"""Inject the faults of a night into a system's processes, broker and bucket."""

import signal
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime

from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.system.supervisor import Supervisor
from replay.playing import processes
from replay.playing.bucket_proxy import BucketProxy
from replay.playing.faults import (
    AWAIT_KIND,
    VALKEY,
    Await,
    ClockSkew,
    Freeze,
    FullDisk,
    Kill,
    OutageFault,
    PowerCut,
    ProcessFault,
    S3Outage,
    Slow,
    parse_fault,
)
from replay.playing.queue_events import Milestone, QueueEventFollower, QueueEventHistory
from replay.recording.events import FaultEvent

START_TIMEOUT_S = 120.0
"""Timeout for the restart of a process. If it expires, the night has failed."""

WAIT_TIMEOUT_S = 120.0
"""Timeout for a worker to take a job, or for a summary to appear."""

MAX_FREEZE_ATTEMPTS = 5
"""Attempts to freeze a worker during a job, because the job may end at that moment."""


@dataclass
class FaultInjector:
    """Injects faults one after the other, and resumes frozen processes.

    Attributes
    ----------
    bucket
        The bucket of raws, if it can be made unreachable.
    timeout_s, condition_timeout_s
        Timeouts for the start of a process and for the condition of a fault [s].
    injected
        The faults that were injected, with their times.
    problems
        Descriptions of the faults that could not be injected.
    """

    supervisor: Supervisor
    job_queue: JobQueue
    follower: QueueEventFollower
    bucket: BucketProxy | None = None
    timeout_s: float = START_TIMEOUT_S
    condition_timeout_s: float = WAIT_TIMEOUT_S
    on_timeout: Callable[[], object] = lambda: None
    injected: list[tuple[datetime, ProcessFault]] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    _fault_end_waiters: list[Callable[[], object]] = field(default_factory=list)

    def __call__(self, event: FaultEvent) -> None:
        """Inject the fault of an event. A failure is recorded as a problem, and the night continues."""
        if event.fault.get("kind") == AWAIT_KIND:
            self._await_milestone(Await.model_validate(event.fault))
            return
        fault = parse_fault(event.fault)
        if not isinstance(fault, ProcessFault):
            return  # raw and payload faults are applied elsewhere
        try:
            self.inject(fault)
        except (StoreError, ConfigurationError, OSError, ValueError) as error:
            self.problems.append(f"fault {fault.kind} at {event.at_s:g} s: {error}")

    def inject(self, fault: ProcessFault) -> None:
        """Inject a fault as soon as its process is running.

        Raises
        ------
        StoreError
            Raised if it does not run in time, because a killed process did not restart.
        ConfigurationError
            Raised if the system has no such role, or no bucket.
        """
        if isinstance(fault, ClockSkew):
            self.job_queue.advance_clock(round(fault.by_s * 1000))
        elif isinstance(fault, S3Outage):
            self._start_bucket_outage(fault)
        else:
            self._inject_into_process(fault)
        self.injected.append((datetime.now(UTC), fault))

    def finish(self) -> None:
        """Wait until all temporary faults have ended."""
        for end in self._fault_end_waiters:
            end()
        self._fault_end_waiters.clear()

    def _inject_into_process(self, fault: Kill | Freeze | Slow | OutageFault | PowerCut | FullDisk) -> None:
        name = VALKEY if isinstance(fault, PowerCut) else fault.target
        if isinstance(fault, Freeze) and fault.until_reassigned:
            self._freeze_until_reassigned(fault)
            return
        if isinstance(fault, Kill | Freeze) and fault.busy:
            self._await_job(name)
        pid = self.supervisor.wait_for_process(name, timeout_s=self.timeout_s)
        match fault:
            case Kill(what="payload"):
                processes.kill_payload(pid)
            case Kill(what=what):
                send = processes.signal_group if what == "all" and name != VALKEY else processes.signal_process
                send(pid, signal.SIGKILL)
                self.supervisor.wait_for_end(name, pid, timeout_s=self.timeout_s)
            case Freeze(for_s=for_s, what=what):
                self._join_at_finish(processes.freeze(pid, for_s, alone=what == "role"))
            case Slow(for_s=for_s, share=share):
                self._join_at_finish(processes.slow_down(pid, share, for_s))
            case FullDisk(for_s=for_s):
                self._join_at_finish(processes.fill_disk(pid, for_s))
            case OutageFault(for_s=for_s) | PowerCut(for_s=for_s):
                if isinstance(fault, PowerCut) and fault.lost_since:
                    # The file must have the exposure's first write, because it is cut there.
                    processes.wait_for_append_only_file(self.supervisor.redis_url, self.timeout_s)
                self.supervisor.delay_restart(name, for_s)
                processes.signal_process(pid, signal.SIGKILL)
                self.supervisor.wait_for_end(name, pid, timeout_s=self.timeout_s)
                if isinstance(fault, PowerCut):
                    # The server stays down long enough for its append-only file to be truncated.
                    since = f".{fault.lost_since}.".encode() if fault.lost_since else b""
                    aof_folder = self.supervisor.data / VALKEY / "appendonlydir"
                    processes.truncate_append_only_file(aof_folder, lost_bytes=fault.lost_bytes, since=since)

    def _start_bucket_outage(self, fault: S3Outage) -> None:
        bucket = self.bucket
        if bucket is None:
            raise ConfigurationError(
                "s3_outage", "the raws of this system are not in a bucket that can be made unreachable"
            )
        bucket.cut(fault.for_s)
        self._fault_end_waiters.append(lambda: bucket.wait_until_open(fault.for_s + self.timeout_s))

    def _freeze_until_reassigned(self, fault: Freeze) -> None:
        """Freeze a worker during a job until another worker has the job, so that its report comes late."""
        send = processes.signal_process if fault.what == "role" else processes.signal_group
        for _ in range(MAX_FREEZE_ATTEMPTS):
            self._await_job(fault.target)
            pid = self.supervisor.wait_for_process(fault.target, timeout_s=self.timeout_s)
            send(pid, signal.SIGSTOP)
            try:
                if self._wait_until_reassigned(find_running_jobs(self.follower.history, fault.target), fault):
                    return
            finally:
                processes.signal_group(pid, signal.SIGCONT)
        raise StoreError(f"{fault.target} ended its job before it was frozen, {MAX_FREEZE_ATTEMPTS} times")

    def _wait_until_reassigned(self, frozen_jobs: frozenset[tuple[str, int]], fault: Freeze) -> bool:
        """Return whether another worker got the job; False if it had ended before the freeze."""
        history = self.follower.history

        def is_reassigned() -> bool:
            return any(history.starts[job][-1][1] != fault.target for job in frozen_jobs)

        def is_decided() -> bool:
            return is_reassigned() or not frozen_jobs & find_running_jobs(history, fault.target)

        if not self.follower.wait_until(is_decided, timeout_s=min(fault.for_s, self.condition_timeout_s)):
            raise StoreError(f"no other worker got the job of {fault.target} in {fault.for_s:g} s")
        return is_reassigned()

    def _join_at_finish(self, thread: threading.Thread) -> None:
        self._fault_end_waiters.append(lambda: thread.join(self.timeout_s))

    def _await_job(self, worker: str) -> None:
        if not self.follower.wait_until(
            lambda: bool(find_running_jobs(self.follower.history, worker)), timeout_s=self.condition_timeout_s
        ):
            self.problems.append(f"{worker} took no job in {self.condition_timeout_s:.0f} s")
            self.on_timeout()

    def _await_milestone(self, awaited: Await) -> None:
        milestone = Milestone(awaited.until, awaited.exposure, awaited.scope)
        if not self.follower.wait_until(
            lambda: milestone in self.follower.history.milestones, timeout_s=self.condition_timeout_s
        ):
            what = f"{awaited.exposure} {awaited.scope}".strip()
            self.problems.append(f"exposure {what} was not {awaited.until} in {self.condition_timeout_s:.0f} s")
            self.on_timeout()


def find_running_jobs(history: QueueEventHistory, worker: str) -> frozenset[tuple[str, int]]:
    """Return the jobs that a worker has started and that have not ended, by batch and detector."""
    return frozenset(
        job
        for job, starts in history.starts.items()
        if starts[-1][1] == worker and history.ends.get(job, -1) < starts[-1][0]
    )
