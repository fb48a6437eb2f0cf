"""Combine the pods from Kubernetes with the workers from the job queue. This module does no I/O."""

from collections.abc import Collection, Sequence

from rapid.job_queue.models import JobQueueStatus, WorkerState
from rapid.system.cluster.models import ClusterStatus, Pod, PodWithWorker, Workload

DEAD_STATES = frozenset({"silent"})
"""The states of a worker that sends no heartbeats."""


def make_cluster_status(
    namespace: str,
    camera: str,
    groups: Sequence[Workload],
    pods: Sequence[Pod],
    job_queue: JobQueueStatus | None,
    detectors: Collection[int],
    *,
    pool: str = "science",
    board_error: str = "",
) -> ClusterStatus:
    """Return the state of all workloads, pods and workers.

    Parameters
    ----------
    job_queue
        The status of the job queue; None if Redis does not respond.
    detectors
        Detectors that should have a worker.
    pool
        Pool whose workers process them.
    """
    workers = {worker.worker_id: worker for worker in job_queue.workers} if job_queue else {}
    rows = tuple(_make_row(pod, workers.get(pod.name), job_queue) for pod in pods)
    live_workers = [
        worker for worker in workers.values() if worker.state not in DEAD_STATES and pool in worker.pools.split(",")
    ]
    has_unpinned_worker = any(not worker.pinned for worker in live_workers)
    pinned_detectors = {detector for worker in live_workers for detector in _parse_detectors(worker.pinned)}
    pod_names = {pod.name for pod in pods}
    return ClusterStatus(
        namespace=namespace,
        camera=camera,
        groups=tuple(groups),
        pods=rows,
        strangers=tuple(sorted(set(workers) - pod_names)),  # registered workers without a pod
        # The detectors that no live worker processes.
        unowned=() if has_unpinned_worker or job_queue is None else tuple(sorted(set(detectors) - pinned_detectors)),
        board_error=board_error,
    )


def _make_row(pod: Pod, worker: WorkerState | None, job_queue: JobQueueStatus | None) -> PodWithWorker:
    if worker is None or job_queue is None:
        return PodWithWorker(pod=pod)
    return PodWithWorker(
        pod=pod,
        worker_state=worker.state,
        jobs=worker.jobs,
        pinned=tuple(sorted(_parse_detectors(worker.pinned))),
        heartbeat_age_s=(job_queue.now_ms - worker.seen_ms) / 1000,
    )


def _parse_detectors(text: str) -> list[int]:
    return [int(number) for number in text.replace(",", " ").split()]
