"""RubinTV's cluster status documents, built from a snapshot of the job queue."""

import json

import pytest

from rapid.coordination.publishing.status import DestinationStatus
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.models import (
    BatchKey,
    BatchState,
    JobQueueStatus,
    Priority,
    QueueDepth,
    WorkerMode,
    WorkerState,
)
from rapid.rubin.rubintv.cluster_status import MAX_STREAM_LENGTH, ClusterSnapshot, decide_streams, put_streams
from rapid.stores.results.models import DetectorState, DetectorStatus

LSSTCAM = load_camera("LSSTCam")
NEW, OLD = 2026112000012, 2026112000005


def worker(name: str, state: str = "parked", job: str = "", *, pools: str = "science", pinned: str = "") -> WorkerState:
    jobs = (job,) if job else ()
    return WorkerState(worker_id=name, state=state, jobs=jobs, seen_ms=0, pools=pools, pinned=pinned)


def make_cluster_view(*workers: WorkerState, queued: tuple[int, ...] = (), **status) -> ClusterSnapshot:
    batch = BatchState(
        key=BatchKey(exposure_id=NEW, pipeline="quicklook"),
        camera="LSSTCam",
        image_type="science",
        priority=Priority.CURRENT,
        pool="science",
        version=0,
        gathering=False,
        changed=False,
        expected=frozenset(range(9)),
        finished=frozenset(),
        detectors={detector: DetectorStatus(state=DetectorState.QUEUED) for detector in queued},
        posted_ms=0,
    )
    fields = {"running": 0, "delayed": 0, "gathers_due": 0, "gathers_running": 0, "dead_letters": 0}
    job_queue = JobQueueStatus(now_ms=0, mode=WorkerMode.CONSUMING, workers=workers, **fields | status)
    return ClusterSnapshot(job_queue, (batch,))


def read_statuses(streams: dict, name: str) -> dict[str, str]:
    return {cell: entry["status"] for cell, entry in streams[name].items() if entry["type"] == "worker_status"}


def test_pooled_workers_show_the_detectors_they_run():
    snapshot = make_cluster_view(
        worker("w0", "busy", f"prompt.{NEW}.quicklook.094"),
        worker("w1", "busy", f"prompt.{OLD}.quicklook.004"),
        worker("w2"),
        queued=(7, 8),
    )
    states = read_statuses(decide_streams(LSSTCAM, snapshot), "SFM_SET_0")

    assert states["94"] == "busy"
    assert states["4"] == "busy"
    assert states["7"] == "1"
    assert states["0"] == "free"
    assert set(states) == {str(detector) for detector in range(189)}


def test_without_workers_everything_is_missing():
    streams = decide_streams(LSSTCAM, make_cluster_view())

    assert set(read_statuses(streams, "SFM_SET_0").values()) == {"missing"}
    assert read_statuses(streams, "SPAREWORKERS_SET_0") == {}
    assert streams["SPAREWORKERS_SET_0"]["numWorkers"] == {"type": "worker_count", "status": "0"}


def test_pinned_workers_stand_for_their_detectors():
    snapshot = make_cluster_view(worker("w4", pinned="4"), worker("w5", "silent", pinned="5"))
    states = read_statuses(decide_streams(LSSTCAM, snapshot), "SFM_SET_0")

    assert states["4"] == "free"
    assert states["5"] == "missing"
    assert states["6"] == "missing"


def test_corner_sensors_show_the_wavefront_workers():
    snapshot = make_cluster_view(worker("w0", "busy", f"prompt.{NEW}.wavefront.191", pools="wavefront"), worker("w1"))
    streams = decide_streams(LSSTCAM, snapshot)

    corners = read_statuses(streams, "AOS_SET_0")
    assert corners["191"] == "busy"
    assert set(corners) == {"191", "192", "195", "196", "199", "200", "203", "204"}
    assert read_statuses(streams, "SPAREWORKERS_SET_0") == {"0": "busy", "1": "free"}


def test_queues_and_destinations_are_texts():
    snapshot = make_cluster_view(
        queues=(QueueDepth(pool="science", current=3, backlog=40, parked=0),), dead_letters=2, gathers_due=1
    )  # fmt: skip
    down = DestinationStatus(name="rubintv", is_up=False, n_waiting=12, n_dead=1)
    streams = decide_streams(LSSTCAM, ClusterSnapshot(snapshot.status, snapshot.batches, (down,)))

    texts = {name: entry["status"] for name, entry in streams["OTHER_QUEUES"].items()}
    assert texts["science: backlog"] == "40"
    assert texts["dead letters"] == "2"
    assert texts["publish to rubintv"] == "12 (unavailable), 1 failed"
    assert {entry["type"] for entry in streams["OTHER_QUEUES"].values()} == {"text_status"}


def test_an_invalid_job_id_is_ignored():
    snapshot = make_cluster_view(worker("w0", "busy", "garbage"), worker("w1", "busy", "a.b.c.d.007"))

    assert read_statuses(decide_streams(LSSTCAM, snapshot), "SFM_SET_0")["7"] == "busy"


def test_streams_are_trimmed_and_expire():
    talk = put_streams({"SFM_SET_0": {"0": {"type": "worker_status", "status": "free"}}})

    add = next(talk)
    assert add.args[:5] == ("XADD", "stream:CLUSTER_STATUS_SFM_SET_0", "MAXLEN", MAX_STREAM_LENGTH, "*")
    assert json.loads(add.args[6]) == {"0": {"type": "worker_status", "status": "free"}}
    assert talk.send(b"1-0").args[0] == "EXPIRE"
    with pytest.raises(StopIteration):
        talk.send(1)
