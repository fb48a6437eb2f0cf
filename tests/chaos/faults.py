"""Inject faults into a supervised installation by sending signals to its processes."""

import contextlib
import signal
import sqlite3
import threading
import time
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from rapid.system.supervisor import Supervisor
from replay.playing import processes
from tests.chaos.ordinary import SiteEvents
from tests.chaos.schedule import RESULTS, EventKind, Fault, FaultKind
from tests.support.postgres import frozen

START_TIMEOUT_S = 120.0
"""Time within which a killed process must be restarted [s]."""


SYNC_S = 1.0
"""Interval at which Valkey syncs its log [s]. A power cut loses the writes since the last sync."""


@dataclass(frozen=True)
class InjectedFault:
    """A fault that was injected, with its time and the affected process."""

    fault: Fault
    at: datetime
    pid: int


class Injector:
    """Injects faults one after another, and resumes the processes that it froze."""

    def __init__(self, supervisor: Supervisor, site_events: SiteEvents) -> None:
        self.injected: list[InjectedFault] = []
        self._supervisor = supervisor
        self._site_events = site_events
        self._resume_timers: list[threading.Thread] = []
        self._never_set = threading.Event()

    def inject(self, fault: Fault) -> None:
        """Inject a fault as soon as its target process runs.

        Raises
        ------
        StoreError
            If the process does not run in time, which means that it was not restarted.
        """
        if isinstance(fault.kind, EventKind):
            self.injected.append(InjectedFault(fault, datetime.now(UTC), 0))
            self._site_events.inject(fault)
            return
        if fault.target == RESULTS:
            self.injected.append(InjectedFault(fault, datetime.now(UTC), 0))
            self._hang_results_store(fault.for_s)
            return
        pid = self._supervisor.wait_for_process(fault.target, timeout_s=START_TIMEOUT_S)
        self.injected.append(InjectedFault(fault, datetime.now(UTC), pid))
        match fault.kind:
            case FaultKind.KILL:
                processes.signal_process(pid, signal.SIGKILL)
            case FaultKind.KILL_ALL:
                processes.signal_group(pid, signal.SIGKILL)
                processes.signal_process(pid, signal.SIGKILL)  # A process that has just started has no group yet.
            case FaultKind.KILL_PAYLOAD:
                processes.kill_payload(pid)
            case FaultKind.OUTAGE:
                self._supervisor.delay_restart(fault.target, fault.for_s)
                processes.signal_process(pid, signal.SIGKILL)
            case FaultKind.POWER_CUT:
                self._cut_power(fault, pid)
            case FaultKind.SILENCE:
                processes.freeze(pid, fault.for_s).join()
            case FaultKind.FAILING_MACHINE:
                self._resume_timers.append(
                    threading.Thread(target=self._keep_killing_payloads, args=(pid, fault.for_s))
                )
                self._resume_timers[-1].start()
            case FaultKind.SLOW_MACHINE:
                self._resume_timers.append(processes.slow_down(pid, 0.05, fault.for_s))
            case FaultKind.FREEZE:
                self._resume_timers.append(processes.freeze(pid, fault.for_s))
        if fault.kind in {FaultKind.KILL, FaultKind.KILL_ALL, FaultKind.OUTAGE}:
            # The process must be gone before the next fault looks for it.
            self._supervisor.wait_for_end(fault.target, pid, timeout_s=START_TIMEOUT_S)

    def finish(self) -> None:
        """Wait until all frozen processes are resumed and all site events have ended."""
        self._site_events.finish()
        for timer in self._resume_timers:
            timer.join()

    def _keep_killing_payloads(self, pid: int, for_s: float) -> None:
        end_s = time.monotonic() + for_s
        while time.monotonic() < end_s:
            for child in processes.list_children(pid):
                processes.signal_process(child, signal.SIGKILL)
            self._never_set.wait(1.0)

    def _hang_results_store(self, for_s: float) -> None:
        url = self._supervisor.settings.results
        with contextlib.ExitStack() as silence:
            if url.startswith("postgresql"):
                silence.enter_context(frozen(url))
            else:
                writer = silence.enter_context(contextlib.closing(sqlite3.connect(url, timeout=START_TIMEOUT_S)))
                writer.execute("BEGIN IMMEDIATE")
            self._never_set.wait(for_s)

    def _cut_power(self, fault: Fault, pid: int) -> None:
        folder = self._supervisor.data / fault.target / "appendonlydir"
        synced_bytes = _read_log_size(folder)
        self._never_set.wait(SYNC_S)
        self._supervisor.delay_restart(fault.target, fault.for_s)
        processes.signal_process(pid, signal.SIGKILL)
        self._supervisor.wait_for_end(fault.target, pid, timeout_s=START_TIMEOUT_S)
        # The delayed restart leaves enough time to truncate the log.
        unsynced_bytes = max(_read_log_size(folder) - synced_bytes, 0)
        processes.truncate_append_only_file(folder, lost_bytes=min(fault.lost_bytes, unsynced_bytes))


def _read_log_size(folder: Path) -> int:
    """Return the size of a Valkey's append-only file."""
    return max((path.stat().st_mtime_ns, path.stat().st_size) for path in folder.glob("*.incr.aof"))[1]
