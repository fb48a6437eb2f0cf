"""Write the cluster status for RubinTV's page: streams of JSON documents in Redis.

The formats are those of ``background/clusterstatushandler.py`` in lsst-ts/rubintv. The page draws a grid with one
*cell* for each detector or worker. Each entry of a stream ``stream:CLUSTER_STATUS_*`` has one field, ``data``, which maps
a cell's id to ``{"type": "worker_status", "status": "free|busy|missing|restarting"}``; the status may also be a queue's
length as text. The type ``worker_count`` gives the number of cells, and ``text_status`` fills the table of other queues.

The names do not contain the camera, so only one camera per Redis database may write them.
"""

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from rapid.coordination.publishing.status import DestinationStatus
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.job_queue.models import BatchState, JobQueueStatus, WorkerState
from rapid.job_queue.redis_operation import Command, RedisOperation
from rapid.stores.results.models import DetectorState

STREAM_KEY_PREFIX = "stream:CLUSTER_STATUS_"
"""Prefix of the Redis keys of the streams."""
MAX_STREAM_LENGTH = 2
"""Length of the streams: the page reads only the last entry."""

EXPIRE_S = 900
"""Expiry of the streams [s]. A running publisher rewrites them every few seconds, so they expire only after it stops."""

SILENT_WORKER_STATE = "silent"
"""The state of a worker whose heartbeats have stopped."""


Document = dict[str, dict[str, str]]


@dataclass(frozen=True)
class ClusterSnapshot:
    """A snapshot of the job queue and the destinations."""

    status: JobQueueStatus
    batches: Sequence[BatchState] = ()
    """The newest batches, newest first."""

    destinations: Sequence[DestinationStatus] = ()
    restarting: frozenset[str] = field(default_factory=frozenset)
    """Workers that were asked to restart and have not reported since."""

    @property
    def has_active_jobs(self) -> bool:
        """Whether jobs run or wait, so that the status will change soon."""
        status = self.status
        return bool(
            status.gathers_running
            or status.gathers_due
            or any(worker.jobs for worker in status.workers)
            or any(queue.current or queue.backlog for queue in status.queues)
        )


def decide_streams(camera: Camera, view: ClusterSnapshot) -> dict[str, Document]:
    """Return the document of every stream, by the part of its name after ``CLUSTER_STATUS_``. Pure function."""
    wavefront_ids = [detector.id for detector in camera.detectors if detector.purpose is DetectorPurpose.WAVEFRONT]
    imaging_ids = [
        detector.id
        for detector in camera.detectors
        if detector.purpose not in {DetectorPurpose.WAVEFRONT, DetectorPurpose.GUIDER}
    ]
    workers = view.status.workers
    science_workers = [worker for worker in workers if _serves(worker, "science")]
    wavefront_workers = [worker for worker in workers if _serves(worker, "wavefront")]
    unpinned_workers = [worker for worker in workers if not worker.pinned]
    streams = {
        "SFM_SET_0": _detector_cells(imaging_ids, science_workers, view),
        "SPAREWORKERS_SET_0": _worker_cells(unpinned_workers, view),
        "SFM_STEP1B_SET_0": _gather_cells(view),
        "OTHER_QUEUES": _queue_rows(view),
    }
    if wavefront_ids:
        streams["AOS_SET_0"] = _detector_cells(wavefront_ids, wavefront_workers or science_workers, view)
    return streams


def _serves(worker: WorkerState, pool: str) -> bool:
    return pool in worker.pools.replace(",", " ").split()


def _detector_cells(detectors: Sequence[int], workers: Sequence[WorkerState], view: ClusterSnapshot) -> Document:
    """Return the state of each detector's cell.

    A detector with a worker pinned (dedicated) to it has that worker's state. Any other is busy while it is processed. While
    jobs wait, it shows their number. Otherwise it is free if a worker could run it, and missing if not.
    """
    running_detectors: set[int] = set()
    pinned: dict[int, list[WorkerState]] = {}
    for worker in workers:
        for token in worker.pinned.replace(",", " ").split():
            if token.isdigit():
                pinned.setdefault(int(token), []).append(worker)
        for job in worker.jobs if worker.state != SILENT_WORKER_STATE else ():
            job_id_suffix = job.rpartition(".")[2]
            if job_id_suffix.isdigit():
                running_detectors.add(int(job_id_suffix))
    n_queued_by_detector = Counter(
        detector
        for batch in view.batches
        for detector, status in batch.detectors.items()
        if status.state is DetectorState.QUEUED
    )
    has_unpinned_worker = any(worker.state != SILENT_WORKER_STATE and not worker.pinned for worker in workers)
    document: Document = {}
    for detector in detectors:
        live_pinned_workers = [worker for worker in pinned.get(detector, ()) if worker.state != SILENT_WORKER_STATE]
        if detector in running_detectors:
            state = "busy"
        elif n_queued_by_detector[detector]:
            state = str(n_queued_by_detector[detector])
        elif any(worker.worker_id in view.restarting for worker in pinned.get(detector, ())):
            state = "restarting"
        else:
            state = "free" if live_pinned_workers or (has_unpinned_worker and detector not in pinned) else "missing"
        document[str(detector)] = _worker_status(state)
    return document


def _worker_cells(workers: Sequence[WorkerState], view: ClusterSnapshot) -> Document:
    """Return the workers without a fixed detector, ordered by name."""
    document: Document = {}
    for number, worker in enumerate(sorted(workers, key=lambda worker: worker.worker_id)):
        if worker.worker_id in view.restarting:
            state = "restarting"
        elif worker.state == SILENT_WORKER_STATE:
            state = "missing"
        elif worker.jobs:
            # Backlog jobs also count as "busy": the page would draw any other status, even "guest", as "missing".
            state = "busy"
        else:
            state = "free"
        document[str(number)] = _worker_status(state)
    document["numWorkers"] = {"type": "worker_count", "status": str(len(workers))}
    return document


def _gather_cells(view: ClusterSnapshot) -> Document:
    n_running = view.status.gathers_running
    n_due = view.status.gathers_due
    n_cells = max(n_running + (1 if n_due else 0), 1)
    document = {str(number): _worker_status("busy" if number < n_running else "free") for number in range(n_cells)}
    if n_due > n_running:
        document[str(n_cells - 1)] = _worker_status(str(n_due - n_running))
    document["numWorkers"] = {"type": "worker_count", "status": str(n_cells)}
    return document


def _queue_rows(view: ClusterSnapshot) -> Document:
    status = view.status
    texts: dict[str, int | str] = {}
    for queue in status.queues:
        texts[f"{queue.pool}: current"] = queue.current
        texts[f"{queue.pool}: backlog"] = queue.backlog
    texts["gathers due"] = status.gathers_due
    texts["retries waiting"] = status.delayed
    texts["dead letters"] = status.dead_letters
    texts["worker mode"] = status.mode.value
    for destination in view.destinations:
        down = "" if destination.is_up else " (unavailable)"
        dead = f", {destination.n_dead} failed" if destination.n_dead else ""
        texts[f"publish to {destination.name}"] = f"{destination.n_waiting}{down}{dead}"
    return {name: {"type": "text_status", "status": str(value)} for name, value in texts.items()}


def _worker_status(state: str) -> dict[str, str]:
    return {"type": "worker_status", "status": state}


def put_streams(streams: Mapping[str, Document]) -> RedisOperation[None]:
    """Write the documents."""
    for name, document in streams.items():
        key = f"{STREAM_KEY_PREFIX}{name}"
        yield Command(("XADD", key, "MAXLEN", MAX_STREAM_LENGTH, "*", "data", json.dumps(document, ensure_ascii=False)))
        yield Command(("EXPIRE", key, EXPIRE_S))
