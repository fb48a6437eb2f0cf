"""HTTP routes for the Cluster page.

An operator's command can restart a worker, change the number of workers, or retry or discard a failed job.
Submitting one requires an access token. It is run by the head or by a supervisor (the
process that starts workers).
"""

import asyncio
from datetime import datetime
from typing import Annotated

from fastapi import APIRouter, Query

from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.base.text.plurals import pluralize
from rapid.coordination.health.findings import list_findings
from rapid.coordination.health.reader import read_work
from rapid.display.api.cluster.assemble import make_cluster_view
from rapid.display.api.cluster.latencies import LatencyTracker
from rapid.display.api.cluster.models import ClusterView
from rapid.display.live.reader import EventReader
from rapid.errors import BadRequestError, NotFoundError
from rapid.job_queue.models import EventKind
from rapid.job_queue.waiting import explain_waiting_jobs
from rapid.job_queue.worker_stats import read_worker_stats
from rapid.stores.results.cluster_commands.models import ClusterCommand, CommandKind, CommandSpec, check_command
from rapid.stores.results.cluster_commands.store import ClusterCommandStore

MAX_DEAD_LETTERS = 100
MAX_RECENT_COMMANDS = 30
EVENTS_PER_READ = 500
MAX_EVENT_STREAM_READS = 60
"""Maximum number of reads of the event stream per request. They cover 30,000 events, more than the stream holds."""


def cluster_routes(reader: EventReader) -> APIRouter:
    """Return the routes below ``/api/cluster``."""
    router = APIRouter(tags=["system"])
    camera, store = reader.camera, ClusterCommandStore(reader.results.engine)
    latency_tracker, events_lock = LatencyTracker(), asyncio.Lock()

    async def read_new_events() -> None:
        async with events_lock:
            for _ in range(MAX_EVENT_STREAM_READS):
                events = await reader.query_redis(
                    reader.job_queue.events(latency_tracker.last_event_id, timeout_s=0.0, limit=EVENTS_PER_READ)
                )
                if not events:
                    return
                latency_tracker.add_events(events)

    @router.get("/api/cluster", summary="Workers, queues, latencies, failed jobs, commands")
    async def cluster() -> ClusterView:
        """Return the current state of the cluster."""
        now = utc_now()
        await read_new_events()
        work = await reader.query_redis(reader.job_queue.execute(read_work))
        stats_by_worker = await reader.query_redis(reader.job_queue.execute(read_worker_stats))
        dead_letters = await reader.query_redis(reader.job_queue.dead_letters(MAX_DEAD_LETTERS))
        supervisors = await reader.query_results(lambda: store.supervisors(camera.name, now=now))
        commands = await reader.query_results(lambda: store.recent(camera.name, limit=MAX_RECENT_COMMANDS))
        return make_cluster_view(
            camera,
            work.status,
            stats_by_worker,
            dead_letters,
            latencies=latency_tracker.compute_statistics(),
            supervisors=supervisors,
            orders=commands,
            n_browsers=reader.broadcaster.n_browsers,
            publish_status=work.publishing,
            findings=list_findings(work),
        )

    @router.get("/api/cluster/waits", summary="Why jobs wait")
    async def list_waits() -> list[str]:
        """Return a sentence for each reason why no worker takes a queued job, other than that all are busy."""
        status = await reader.query_redis(reader.job_queue.status())
        return await reader.query_redis(reader.job_queue.execute(explain_waiting_jobs, status, only_faults=True))

    @router.get("/api/cluster/orders", summary="Commands, newest first")
    async def list_commands(limit: Annotated[int, Query(ge=1, le=1000)] = 100) -> list[ClusterCommand]:
        """Return the log of commands with author, reason and outcome."""
        return await reader.query_results(lambda: store.recent(camera.name, limit=limit))

    @router.post("/api/cluster/orders", status_code=202, summary="Restart, scale, retry, discard")
    async def submit_command(spec: CommandSpec, user: Author) -> ClusterCommand:
        """Submit an operator command. The head or the supervisor runs it and records the outcome."""
        now = utc_now()
        await check_target(spec, now)
        stored = await asyncio.to_thread(store.add, camera.name, spec, author=user.name, now=now)
        event_data = {"order": stored.id, "kind": stored.kind.value, "state": stored.state.value}
        await reader.announce(EventKind.CLUSTER_CHANGED, "cluster", event_data)
        return stored

    async def check_target(spec: CommandSpec, now: datetime) -> None:
        """Reject an operator command that cannot succeed, so that the user gets the error immediately."""
        check_command(spec)
        if spec.kind in {CommandKind.RETRY, CommandKind.DISCARD}:
            dead_letters = await reader.query_redis(reader.job_queue.dead_letters(5000))
            if not any(dead_letter.job_id == spec.target for dead_letter in dead_letters):
                raise NotFoundError("failed job", spec.target)
        elif spec.kind is CommandKind.RESTART_WORKER:
            workers = (await reader.query_redis(reader.job_queue.status())).workers
            if not any(worker.worker_id == spec.target for worker in workers):
                raise NotFoundError("worker", spec.target)
        elif spec.kind is CommandKind.SCALE:
            supervisors = await reader.query_results(lambda: store.supervisors(camera.name, now=now))
            supervisor = next((candidate for candidate in supervisors if candidate.name == spec.target), None)
            if supervisor is None:
                raise NotFoundError("supervisor", spec.target)
            if (spec.value or 0) > supervisor.max_workers:
                raise BadRequestError(
                    "value", f"{supervisor.name} can run at most {pluralize(supervisor.max_workers, 'worker')}"
                )

    return router
