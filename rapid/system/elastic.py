"""Run the autoscaler of `rapid cluster elastic`."""

import asyncio
import statistics
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path

import structlog
from pydantic import TypeAdapter, ValidationError

from rapid.base.http.health import HealthChecks, make_health_app, serve_app
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.known_names import find_misspelled
from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import describe_file_error
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError, RapidError
from rapid.job_queue.address_watch import watch_address
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey
from rapid.system.cluster.api import Cluster
from rapid.system.cluster.elastic import QueueLoad, ScalingController, ScalingDecider, ScalingPolicy
from rapid.system.cluster.lost_nodes import remove_lost_pods
from rapid.system.cluster.outdated_pods import replace_outdated_pods

log = structlog.get_logger()

THREAD_TIMEOUT_S = 10.0

POD_REPLACEMENTS = (remove_lost_pods, replace_outdated_pods)

N_RECENT_BATCHES = 12
"""Number of recent batches from which the run time of jobs and the cadence are estimated."""

MAX_INTERVAL_S = 600.0
"""Maximum interval between exposures that counts towards the cadence [s]."""


def default_policies() -> list[ScalingPolicy]:
    """Return the scaling policies for the worker StatefulSets in k8s/base."""
    return [
        ScalingPolicy(group="rapid-worker-backlog", pools=("science", "build"), min_workers=1, max_workers=50),
        ScalingPolicy(
            group="rapid-worker-wavefront", pools=("wavefront",), min_workers=2, max_workers=32, drain_s=300.0
        ),
    ]


def read_policies(path: Path) -> list[ScalingPolicy]:
    """Read policies from a YAML list.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a file that is not valid.
    """
    try:
        policies = TypeAdapter(list[ScalingPolicy]).validate_python(
            read_yaml(path, model=list[ScalingPolicy], kind="scaling policies", field="policy")
        )
    except ValidationError as error:
        field, reason = describe_file_error(error, path, ScalingPolicy)
        raise ConfigurationError(field or "policy", f"{path}: {reason}") from error
    pools = {pipeline.pool for pipeline in default_pipeline_registry().pipelines}
    for index, policy in enumerate(policies):
        for pool in policy.pools:
            if suggestion := find_misspelled(pool, pools):
                raise ConfigurationError(
                    f"{index}.pools", f"{path}: no pipeline has pool {pool}; did you mean {suggestion}?"
                )
    return policies


def run_elastic(
    cluster: Cluster,
    job_queue: JobQueue,
    policies: list[ScalingPolicy],
    *,
    interval_s: float,
    dry_run: bool,
    once: bool,
    stop: threading.Event,
    report: Callable[[str], None],
    metrics_port: int = 0,
    metrics_host: str = "",
) -> None:
    """Resize the groups of workers periodically until ``stop`` is set, and replace lost and outdated pods.

    If the load of a group cannot be read, its size stays as it is.

    Raises
    ------
    RapidError
        Raised only with ``once``, if Redis or the Kubernetes API does not respond.
    """
    controller = ScalingController(
        [ScalingDecider(policy) for policy in policies],
        read_load=lambda policy: read_queue_load(job_queue, policy),
        read_size=cluster.size,
        set_size=cluster.scale,
        dry_run=dry_run,
    )
    # This needs its own thread, because calls to Redis block while Valkey's node is lost.
    pods_thread = threading.Thread(
        target=watch_pods,
        args=(cluster,),
        kwargs={"interval_s": interval_s, "dry_run": dry_run, "stop": stop, "report": report},
        name="pods",
        daemon=True,
    )
    if once:
        for replace_pods in POD_REPLACEMENTS:
            replace_pods(cluster, dry_run=dry_run, report=report)
    else:
        pods_thread.start()
    with watch_address(job_queue.connection.url), serve_health_in_thread(job_queue, metrics_port, metrics_host):
        _run_control_loop(controller, interval_s=interval_s, once=once, stop=stop, report=report)


def watch_pods(
    cluster: Cluster, *, interval_s: float, dry_run: bool, stop: threading.Event, report: Callable[[str], None]
) -> None:
    """Replace lost and outdated pods periodically until ``stop`` is set."""
    while not stop.wait(interval_s):
        for replace_pods in POD_REPLACEMENTS:
            try:
                replace_pods(cluster, dry_run=dry_run, report=report)
            except RapidError as error:
                log.warning("lost or outdated pods cannot be replaced", error=error.message)


def _run_control_loop(
    controller: ScalingController,
    *,
    interval_s: float,
    once: bool,
    stop: threading.Event,
    report: Callable[[str], None],
) -> None:
    while True:
        decisions, errors = controller.step()
        for decision in decisions:
            change = (
                f"{decision.current_size} -> {decision.size}"
                if decision.is_change
                else f"stays at {decision.current_size}"
            )
            dry_run_note = " (dry run)" if controller.dry_run and decision.is_change else ""
            report(f"{decision.group}: {change}{dry_run_note}: {decision.reason}")
        if once and errors:
            raise errors[0]
        for error in errors:
            log.warning("the size of a worker group cannot be changed", error=error.message)
        if once or stop.wait(interval_s):
            return


@contextmanager
def serve_health_in_thread(job_queue: JobQueue, port: int, host: str) -> Iterator[None]:
    """Serve ``/healthz``, ``/readyz`` and ``/metrics`` from a separate thread, if a port is set."""
    if not port:
        yield
        return
    loop_and_task: list[tuple[asyncio.AbstractEventLoop, asyncio.Task[None]]] = []
    listening = threading.Event()

    async def serve() -> None:
        async def check() -> None:
            await asyncio.to_thread(job_queue.ping)

        ready = asyncio.Event()
        ready.set()
        app = make_health_app(HealthChecks(check, ready))
        task = asyncio.create_task(serve_app(app, port=port, host=host))
        loop_and_task.append((asyncio.get_running_loop(), task))
        listening.set()
        await asyncio.gather(task, return_exceptions=True)

    thread = threading.Thread(target=lambda: asyncio.run(serve()), name="health", daemon=True)
    thread.start()
    listening.wait(THREAD_TIMEOUT_S)
    try:
        yield
    finally:
        loop, task = loop_and_task[0]
        loop.call_soon_threadsafe(task.cancel)
        thread.join(THREAD_TIMEOUT_S)


def read_queue_load(job_queue: JobQueue, policy: ScalingPolicy) -> QueueLoad:
    """Return the load on the pools of a worker group.

    Raises
    ------
    StoreError
        Raised if Redis does not respond.
    """
    status = job_queue.status()
    recent = job_queue.recent(N_RECENT_BATCHES)
    pools = set(policy.pools)
    queues = [queue for queue in status.queues if queue.pool in pools]
    pipelines = drop_repeats(key.pipeline for key in recent) or [""]
    loads = {pool: [job_queue.get_load(pool, pipeline) for pipeline in pipelines] for pool in policy.pools}
    # Use the slowest pipeline: one worker too many is better than a late exposure.
    job_times = [load.job_s for pool_loads in loads.values() for load in pool_loads if load.job_s is not None]
    live_workers = [
        worker
        for worker in status.workers
        if worker.state not in {"silent", "resting"} and pools & set(worker.pools.split(","))
    ]
    running = sum(pool_loads[0].running_current for pool_loads in loads.values())
    return QueueLoad(
        backlog=sum(queue.backlog for queue in queues),
        current=sum(queue.current for queue in queues) + running,
        workers=len(live_workers),
        job_s=max(job_times, default=None),
        cadence_s=_measure_cadence_s(job_queue, recent),
    )


def _measure_cadence_s(job_queue: JobQueue, recent: list[BatchKey]) -> float | None:
    """Return the median time between the last exposures [s]; None with fewer than three."""
    enqueued_ms: dict[int, int] = {}
    for key in recent:
        state = job_queue.state(key)
        if state is not None and key.run == "prompt":
            enqueued_ms[key.exposure_id] = min(state.posted_ms, enqueued_ms.get(key.exposure_id, state.posted_ms))
    intervals_s = [(after - before) / 1000 for before, after in pairwise(sorted(enqueued_ms.values()))]
    intervals_s = [interval_s for interval_s in intervals_s if 0 < interval_s <= MAX_INTERVAL_S]
    return statistics.median(intervals_s) if len(intervals_s) >= 2 else None
