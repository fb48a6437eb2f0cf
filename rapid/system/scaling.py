"""Apply users' requests to change the number of workers of `rapid up`, within limits, and record the outcome.

This runs alongside a supervisor. Roles in pods are scaled by Kubernetes instead.
"""

import contextlib
import os
import socket
import threading

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.text.plurals import pluralize
from rapid.errors import RapidError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.cluster_commands.models import CommandKind, CommandState, SupervisorRecord
from rapid.stores.results.cluster_commands.store import ClusterCommandStore
from rapid.stores.results.store import ResultsStore
from rapid.system.starting import open_results_as_role
from rapid.system.supervisor import Supervisor

log = structlog.get_logger()

HEARTBEAT_INTERVAL_S = 15.0
"""Interval between heartbeats in the results store [s]. After three missed ones, displays stop offering scaling."""

WORKERS_PER_CORE = 2
"""Maximum number of workers per core. More would only compete for the CPU, and each keeps calibs in memory."""


def get_max_workers(n_workers: int) -> int:
    """Return the maximum number of workers that users may set on this machine. It is at least the initial number."""
    return max(n_workers, WORKERS_PER_CORE * (os.cpu_count() or 1))


class WorkerScaler:
    """A thread that receives scaling commands and applies them to a supervisor.

    Parameters
    ----------
    supervisor
        The supervisor whose general workers are scaled. It must be running.
    """

    def __init__(
        self, supervisor: Supervisor, camera: str, *, max_workers: int, heartbeat_s: float = HEARTBEAT_INTERVAL_S
    ) -> None:
        self._supervisor = supervisor
        self._camera = camera
        self._max_workers = max_workers
        self._heartbeat_s = heartbeat_s
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, name="scaler", daemon=True)
        host = socket.gethostname().split(".")[0]
        self._host = host
        self.name = f"{host}:{supervisor.data}"[-200:]

    def start(self) -> None:
        """Start listening for commands."""
        self._thread.start()

    def stop(self) -> None:
        """Stop listening. Call it before the supervisor stops, so that no more workers are started."""
        self._stopping.set()
        if not self._thread.is_alive():
            return
        with (
            contextlib.suppress(RapidError),
            JobQueue(self._supervisor.redis_url, self._camera, outage_s=1.0) as job_queue,
        ):
            # This wakes the thread, which is waiting for events.
            job_queue.publish(EventKind.CLUSTER_CHANGED, data={"supervisor": self.name, "state": "stopping"})
        self._thread.join(self._heartbeat_s + 5.0)

    def _wait_for_results(self) -> ResultsStore | None:
        """Return the results store once it is available and migrated; None if it never will be."""
        while not self._stopping.is_set():
            try:
                return open_results_as_role(self._supervisor.settings)
            except StoreError:  # The roles report it.
                self._stopping.wait(self._heartbeat_s)
            except RapidError as error:
                log.error("workers cannot be scaled", error=error.message)
                break
        return None

    def _run(self) -> None:
        if (results := self._wait_for_results()) is None:
            return
        store = ClusterCommandStore(results.engine)
        try:
            with JobQueue(self._supervisor.redis_url, self._camera, outage_s=5.0) as job_queue:
                self._listen(store, job_queue)
        finally:
            with contextlib.suppress(StoreError):
                store.drop_supervisor(self._camera, self.name)
            results.close()

    def _listen(self, store: ClusterCommandStore, job_queue: JobQueue) -> None:
        last_id = ""
        while not self._stopping.is_set():
            try:
                # Read the last event id before the commands, so that no command is missed.
                last_id = last_id or job_queue.last_event_id()
                self._write_heartbeat(store)
                self._carry_out_commands(store, job_queue)
                should_check = False
                while not should_check and not self._stopping.is_set():
                    events = job_queue.events(last_id, timeout_s=self._heartbeat_s)
                    last_id = events[-1].event_id if events else last_id
                    should_check = not events or any(event.kind is EventKind.CLUSTER_CHANGED for event in events)
            except StoreError as error:
                log.warning("commands cannot be received", error=error.message)
                self._stopping.wait(2.0)

    def _write_heartbeat(self, store: ClusterCommandStore) -> None:
        record = SupervisorRecord(
            name=self.name,
            host=self._host,
            n_workers=self._supervisor.n_workers,
            max_workers=self._max_workers,
            seen_at=utc_now(),
        )
        store.put_supervisor(self._camera, record)

    def _carry_out_commands(self, store: ClusterCommandStore, job_queue: JobQueue) -> None:
        store.expire(self._camera, now=utc_now())
        for command in store.waiting(self._camera, frozenset({CommandKind.SCALE}), target=self.name):
            n_before, target = self._supervisor.n_workers, command.value or 0
            if 1 <= target <= self._max_workers:
                self._supervisor.scale(target)
                state, outcome = CommandState.DONE, f"{n_before} before, {target} now"
            else:
                state = CommandState.FAILED
                outcome = f"this machine can run 1 to {pluralize(self._max_workers, 'worker')}"
            log.info("workers scaled", before=n_before, target=target, by=command.author, outcome=outcome)
            store.end(command.id, state, outcome, now=utc_now())
            self._write_heartbeat(store)
            job_queue.publish(
                EventKind.CLUSTER_CHANGED, data={"order": command.id, "kind": "scale", "state": state.value}
            )
