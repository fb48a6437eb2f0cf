"""Read the load of the job queue for the autoscaler."""

import statistics
from itertools import pairwise

from rapid.board.dispatch.board import JobQueue
from rapid.board.dispatch.models import BatchKey
from rapid.system.cluster.elastic import QueueLoad, ScalingPolicy

N_RECENT_BATCHES = 12
"""Number of recent batches from which the run time of jobs and the cadence are estimated."""

MAX_INTERVAL_S = 600.0
"""Maximum interval between exposures that counts towards the cadence [s]."""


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
    pipelines = list(dict.fromkeys(key.pipeline for key in recent)) or [""]
    loads = {pool: [job_queue.get_load(pool, pipeline) for pipeline in pipelines] for pool in policy.pools}
    # Use the slowest pipeline: one worker too many is better than a late exposure.
    job_times = [load.job_s for pool_loads in loads.values() for load in pool_loads if load.job_s is not None]
    live_workers = [
        worker for worker in status.workers if worker.state != "silent" and pools & set(worker.pools.split(","))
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
