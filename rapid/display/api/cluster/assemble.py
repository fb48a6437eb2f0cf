"""Convert the job queue's status to the response models of the Cluster page, without I/O."""

from collections.abc import Iterable, Mapping

from rapid.coordination.health.findings import FindingKind, HealthFinding
from rapid.coordination.publishing.status import PublishStatus
from rapid.definitions.camera.models import Camera
from rapid.display.api.cluster.models import (
    ClusterView,
    DeadLetterView,
    DetectorWorkers,
    LatencyStatistics,
    PublishView,
    QueueView,
    RunningJobView,
    WorkerCondition,
    WorkerView,
)
from rapid.display.live.night import ms_to_datetime
from rapid.documents import from_attributes
from rapid.job_queue.models import BatchKey, DeadLetter, JobQueueStatus, WorkerState
from rapid.job_queue.worker_stats import WorkerStats
from rapid.stores.results.cluster_commands.models import ClusterCommand, SupervisorRecord

_CONDITIONS_BY_URGENCY = (
    WorkerCondition.MISSING,
    WorkerCondition.RESTARTING,
    WorkerCondition.RESTING,
    WorkerCondition.BUSY,
    WorkerCondition.QUEUED,
    WorkerCondition.FREE,
)
"""Order of worker states by urgency: the first is shown if a detector has several workers."""


def make_cluster_view(
    camera: Camera,
    status: JobQueueStatus,
    stats_by_worker: Mapping[str, WorkerStats],
    dead_letters: Iterable[DeadLetter],
    *,
    latencies: list[LatencyStatistics],
    supervisors: list[SupervisorRecord],
    orders: list[ClusterCommand],
    n_browsers: int,
    publish_status: PublishStatus | None = None,
    findings: Iterable[HealthFinding] = (),
) -> ClusterView:
    """Return the current state of the cluster. ``orders`` are the recent operator commands, such as worker restarts."""
    workers = [
        _make_worker_view(worker, stats_by_worker.get(worker.worker_id, WorkerStats()), camera, now_ms=status.now_ms)
        for worker in sorted(status.workers, key=lambda worker: _natural_sort_key(worker.worker_id))
    ]
    return from_attributes(
        ClusterView,
        status,
        as_of=ms_to_datetime(status.now_ms),
        mode=status.mode.value,
        n_dead_letters=status.dead_letters,
        viewers=n_browsers,
        odd_processes=[finding.text for finding in findings if finding.kind is FindingKind.ODD_PROCESS],
        workers=workers,
        detectors=_make_detector_states(workers, camera),
        queues=[
            QueueView(
                pool=queue.pool,
                current=queue.current,
                backlog=queue.backlog,
                free_workers=queue.parked,
                oldest_exposure=queue.oldest,
            )
            for queue in status.queues
        ],
        latencies=latencies,
        dead_letters=[_make_dead_letter_view(dead_letter, camera) for dead_letter in dead_letters],
        publish=None
        if publish_status is None
        else PublishView(status=publish_status, age_s=max(status.now_ms - publish_status.at_ms, 0) / 1000),
        supervisors=supervisors,
        orders=orders,
    )


def get_worker_condition(worker: WorkerState, worker_stats: WorkerStats) -> WorkerCondition:
    """Return the condition of a worker as the Cluster page shows it."""
    if worker.state == "silent":  # Its heartbeats have stopped.
        return WorkerCondition.MISSING
    if worker.state == "resting":
        return WorkerCondition.RESTING
    if worker_stats.is_restarting:
        return WorkerCondition.RESTARTING
    if worker.jobs:
        return WorkerCondition.BUSY
    has_jobs_for_pinned_detectors = worker_stats.n_own > 0
    return WorkerCondition.QUEUED if has_jobs_for_pinned_detectors else WorkerCondition.FREE


def _make_worker_view(worker: WorkerState, worker_stats: WorkerStats, camera: Camera, *, now_ms: int) -> WorkerView:
    return WorkerView(
        worker_id=worker.worker_id,
        condition=get_worker_condition(worker, worker_stats),
        jobs=[_make_job_view(job_id, camera) for job_id in worker.jobs],
        pools=[pool for pool in worker.pools.split(",") if pool],
        pinned=sorted(
            int(detector_id) for detector_id in worker.pinned.replace(",", " ").split() if detector_id.isdigit()
        ),
        host=worker.host,
        heartbeat_age_s=max(now_ms - worker.seen_ms, 0) / 1000,
        memory_mb=worker_stats.memory_mb,
        since_s=None
        if worker_stats.since_ms is None or not worker.jobs
        else max(now_ms - worker_stats.since_ms, 0) / 1000,
    )


def _make_job_view(job_id: str, camera: Camera) -> RunningJobView:
    batch_id, _, detector = job_id.rpartition(".")
    batch_key, detector_id = BatchKey.parse(batch_id), int(detector)
    return RunningJobView(
        job_id=job_id,
        run=batch_key.run,
        exposure_id=batch_key.exposure_id,
        detector=detector_id,
        detector_name=_get_detector_name(camera, detector_id),
        pipeline=batch_key.pipeline,
    )


def _get_detector_name(camera: Camera, detector: int) -> str:
    definition = camera.by_id.get(detector)
    return f"detector {detector}" if definition is None else definition.name


def _make_detector_states(workers: list[WorkerView], camera: Camera) -> list[DetectorWorkers]:
    """Return the worker state for each detector that a worker is pinned (dedicated) to or is processing.

    If a detector has several workers, the most urgent of their states is shown.

    If all workers are pinned, a science detector without a worker would never be processed, so it counts as missing.
    """
    assignments_by_detector: dict[int, list[tuple[WorkerView, str | None]]] = {}
    for worker in workers:
        job_by_detector = {job.detector: job.job_id for job in worker.jobs}
        for detector in {*worker.pinned, *job_by_detector}:
            assignments_by_detector.setdefault(detector, []).append((worker, job_by_detector.get(detector)))
    detector_states = []
    for detector, assignments in sorted(assignments_by_detector.items()):
        # A worker pinned to several detectors is busy with only one of them.
        conditions = [
            WorkerCondition.QUEUED if worker.condition is WorkerCondition.BUSY and job is None else worker.condition
            for worker, job in assignments
        ]
        detector_states.append(
            DetectorWorkers(
                detector=detector,
                condition=min(conditions, key=_CONDITIONS_BY_URGENCY.index),
                workers=[worker.worker_id for worker, _ in assignments],
                job_id=next((job for _, job in assignments if job), None),
            )
        )
    if workers and all(worker.pinned for worker in workers):
        detector_states += [
            DetectorWorkers(detector=detector, condition=WorkerCondition.MISSING, workers=[])
            for detector in sorted(camera.science_ids - assignments_by_detector.keys())
        ]
    return detector_states


def _make_dead_letter_view(dead_letter: DeadLetter, camera: Camera) -> DeadLetterView:
    detector = dead_letter.detector
    return DeadLetterView(
        job_id=dead_letter.job_id,
        exposure_id=dead_letter.batch.exposure_id,
        detector=detector,
        detector_name=None if detector is None else _get_detector_name(camera, detector),
        pipeline=dead_letter.batch.pipeline,
        code=str(dead_letter.error.get("code", "")),
        message=str(dead_letter.error.get("message", "")),
        traceback=dead_letter.error.get("traceback"),
        attempts=dead_letter.attempts,
        at=ms_to_datetime(dead_letter.at_ms),
    )


def _natural_sort_key(name: str) -> list[tuple[int, int, str]]:
    """Return a sorting key that puts worker-2 before worker-10."""
    parts = "".join(char if char.isdigit() else f" {char} " for char in name).split()
    return [(0, int(part), "") if part.isdigit() else (1, 0, part) for part in parts]
