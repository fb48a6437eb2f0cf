"""Monitor whether the processes that handle new images are running, so that pages can report missing ones.

These are the head (which enqueues jobs), the workers, and the gather (which combines their results into a summary).
"""

import asyncio
import time
from collections.abc import Sequence

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.coordination.health.findings import ABSENT_ROLES, FindingKind, HealthFinding, list_findings
from rapid.coordination.health.reader import read_work
from rapid.coordination.verdicts.currency import SCIENCE_POOL
from rapid.display.headline import AvailableRoles
from rapid.display.live.backend_health import needs_banner
from rapid.display.live.reader import EventReader
from rapid.errors import StoreError
from rapid.job_queue.models import JobQueueStatus
from rapid.job_queue.worker_stats import count_starting_workers
from rapid.stores.results.cluster_commands.models import SupervisorRecord
from rapid.stores.results.cluster_commands.store import ClusterCommandStore

log = structlog.get_logger()

STARTUP_GRACE_S = 60.0
"""Time that a new worker may need for its first heartbeat. After that it sends them even while it compiles code."""


class StartupGracePeriod:
    """Decides whether a worker that has been launched by its supervisor, but has sent no heartbeat, counts as starting.

    Such a worker may instead be frozen, so it counts only for `STARTUP_GRACE_S`, and only until a worker has been seen.
    """

    def __init__(self) -> None:
        self._deadline_s: float | None = None

    def should_count(self, status: JobQueueStatus, *, n_starting: int, n_supervised: int, now_s: float) -> bool:
        """Return whether launched workers without a heartbeat count as starting.

        A worker that replaces another one reports its start within seconds.
        """
        if states := _worker_states(status):
            self._deadline_s = now_s
        elif self._deadline_s is None and n_supervised:
            self._deadline_s = now_s + STARTUP_GRACE_S
        is_working = any(state != "silent" for state in states)
        return is_working or n_starting > 0 or self._deadline_s is None or now_s < self._deadline_s


def _worker_states(status: JobQueueStatus) -> list[str]:
    return [worker.state for worker in status.workers if SCIENCE_POOL in worker.pools.split(",")]


def available_roles(
    status: JobQueueStatus,
    supervisors: list[SupervisorRecord],
    *,
    n_starting: int = 0,
    findings: Sequence[HealthFinding] = (),
) -> AvailableRoles:
    """Return the available roles, with the most basic of the findings that has no banner of its own.

    Parameters
    ----------
    supervisors
        Supervisors of workers. Workers that they run but that have not registered yet are counted as starting.
    n_starting
        Number of workers that have reported that they are starting.
    """
    states = _worker_states(status)
    n_workers = len(states) - states.count("silent")
    n_launched = sum(supervisor.n_workers for supervisor in supervisors) - len(states)
    n_starting = 0 if n_workers else max(n_starting, n_launched)

    stoppages = [finding for finding in findings if finding.kind.stops_verdicts and not needs_banner(finding)]
    problem, advice = (stoppages[0].cause, stoppages[0].action) if stoppages else ("", "")
    if n_starting:
        problem = f"No worker is ready yet: {n_starting} {'is' if n_starting == 1 else 'are'} starting."
        advice = "Wait: the first start on a machine takes a few minutes to compile code."
    elif not n_workers:
        problem, advice = ABSENT_ROLES["worker"]

    return AvailableRoles(
        n_workers=n_workers,
        n_starting=n_starting,
        has_head=bool(status.leader),
        has_gather=all(finding.kind is not FindingKind.NO_GATHER for finding in findings),
        problem=problem,
        advice=advice,
    )


async def poll_available_roles(reader: EventReader) -> None:
    """Poll the running roles, and pass them to the reader, until the task is cancelled."""
    camera, operations_store = reader.camera.name, ClusterCommandStore(reader.results.engine)
    grace_period = StartupGracePeriod()
    while True:
        try:
            if (work := reader.backend_monitor.recent_work) is None:
                work = await reader.query_redis(reader.job_queue.execute(read_work))
            status, findings = work.status, list_findings(work)
            supervisors = await reader.query_results(lambda: operations_store.supervisors(camera, now=utc_now()))
            count_starting_operation = count_starting_workers(
                reader.job_queue.prefix, pool=SCIENCE_POOL, now_ms=status.now_ms
            )
            n_starting = await reader.query_redis(reader.job_queue.connection.run(count_starting_operation))
            n_supervised = sum(supervisor.n_workers for supervisor in supervisors)
            if not grace_period.should_count(
                status, n_starting=n_starting, n_supervised=n_supervised, now_s=time.monotonic()
            ):
                supervisors = []
            reader.set_available_roles(available_roles(status, supervisors, n_starting=n_starting, findings=findings))
        except StoreError:
            reader.set_available_roles(None)  # The page reports which backend is unavailable.
        await reader.read_people()  # This also notices what time alone has changed, which raises no event.
        await asyncio.sleep(reader.settings.heartbeat_s / 2)
