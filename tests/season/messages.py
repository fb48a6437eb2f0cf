"""The messages that the real roles send to the job queue for one exposure of each kind.

``python -m tests.season.messages`` records them again in a few minutes, from simulated CCDs of their real size.
Do so when results, metadata or answers have grown.
"""

import json
import os
import tempfile
from contextlib import chdir
from pathlib import Path
from typing import Any
from unittest import mock

import redis
from pydantic import BaseModel

from rapid.coordination.requests.models import RequestRecord
from rapid.coordination.requests.store import RequestQueue
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.rubin.ocps.pushed import ACTIVE_OPTICS_LIST, PushedList
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.support.fork_server import run_rapid
from tests.support.waiting import wait_until

PATH = Path(__file__).with_name("messages.json")
TIMEOUT_S = 1200.0

SCIENCE_CCDS = ["R22_S11", "R01_S11"]
"""One of each vendor."""
CORNERS = [f"{raft}_SW{half}" for raft in ("R00", "R04", "R40", "R44") for half in (0, 1)]
SKY = {"kind": "science", "n": 1, "program": "BLOCK-419", "bright_stars_per_deg2": 2150}
SPECTRUM = {"kind": "science", "n": 1, "physical_filter": "empty~holo4_003", "standard_star": {"magnitude": 8.7}}
PLANS: dict[str, dict[str, Any]] = {
    "LSSTCam": {
        "camera": "cameras/LSSTCam.yaml",
        "detectors": [*SCIENCE_CCDS, *CORNERS],
        "with_catalogue": True,
        "with_guiders": True,
        "blocks": [{"kind": "flat", "n": 1, "physical_filter": "i_39"}, SKY | {"physical_filter": "i_39"}],
    },
    "LATISS": {"camera": "LATISS", "blocks": [SPECTRUM]},
}
PIPELINES = {"LSSTCam": {"flat", "quicklook", "donut", "wavefront", "guider"}, "LATISS": {"spectrum"}}


class RecordedBatch(BaseModel):
    """What the head, a worker and the gather have sent for one pipeline on one exposure."""

    image_type: str
    pool: str
    info: dict[str, Any]
    control: dict[str, Any]
    metrics: dict[str, Any]
    summary_event: dict[str, Any]


class Messages(BaseModel):
    """The batches by pipeline, and the ended request with which the active optics has asked for a visit's wavefronts."""

    batches: dict[str, RecordedBatch]
    request: RequestRecord


def read_messages() -> Messages:
    """Return the recorded messages."""
    return Messages.model_validate_json(PATH.read_text())


def simulate(plan: dict[str, Any], folder: Path) -> dict[str, str]:
    """Write the raws of a plan, and a quick look that uses a reference catalogue, as the summit's does.

    Returns the environment of the roles.
    """
    definition = {"name": "LSSTCam", "base": "LSSTCam", "only": [*SCIENCE_CCDS, "R00_SG0", *CORNERS]}
    (folder / "cameras").mkdir()
    (folder / "cameras/LSSTCam.yaml").write_text(json.dumps(definition))

    quality = {"payload": "quality", "config": {"reference_catalogue": "night/catalogue"}}
    steps = [{"payload": "isr"}, quality]
    quick_look = {"name": "quicklook", "version": "1", "description": "With zero points.", "steps": steps}
    (folder / "pipelines").mkdir()
    if plan.get("with_catalogue"):
        (folder / "pipelines/quicklook.yaml").write_text(json.dumps({"pipelines": [quick_look]}))

    (folder / "plan.yaml").write_text(json.dumps(plan | {"day_obs": 20260713, "stars_per_detector": 2000}))
    done = run_rapid("replay", "simulate", "plan.yaml", "--out", "night", cwd=folder, timeout=TIMEOUT_S)
    assert done.returncode == 0, done.stderr
    return {"RAPID_CAMERA_PATH": str(folder / "cameras"), "RAPID_PIPELINE_PATH": str(folder / "pipelines")}


def read_batches(job_queue: JobQueue) -> dict[str, RecordedBatch]:
    """Return the batches that have a complete summary, by pipeline."""
    events = job_queue.events("0", timeout_s=1, limit=10_000)
    metrics = {event.batch_id: event.data for event in events if event.kind is EventKind.JOB_FINISHED}

    batches = {}
    for event in events:
        if event.kind is EventKind.SUMMARY_READY and event.data["is_complete"]:
            state = job_queue.state(BatchKey.parse(event.batch_id))
            batches[state.key.pipeline] = RecordedBatch(
                **state.model_dump(include={"image_type", "pool", "info", "control"}),
                metrics=metrics[event.batch_id],
                summary_event=event.data,
            )
    return batches


def request_wavefronts(url: str, job_queue: JobQueue) -> RequestRecord:
    """Ask for the newest visit's wavefronts as MTAOS does, and return the ended request."""
    with redis.Redis.from_url(url) as client:
        client.lpush(PushedList(ACTIVE_OPTICS_LIST).key("LSSTCam"), job_queue.newest()[0].exposure_id)
    requests = RequestQueue(job_queue.connection, "LSSTCam")
    ended = wait_until(lambda: [one for one in requests.recent() if one.state.is_final], timeout_s=TIMEOUT_S)
    assert ended[0].answer.is_complete, ended[0]
    return ended[0]


def record_camera(camera: str, folder: Path) -> dict[str, Any]:
    """Run all roles on a camera's raws, and return their messages."""
    settings = make_settings(camera=camera, raws="night/raws", data=folder / "data", port=0, build_calibs=False)
    supervisor = Supervisor(settings, n_workers=1, with_display=False)
    supervisor.start()
    try:
        with JobQueue(supervisor.redis_url, camera) as job_queue:
            wait_until(lambda: read_batches(job_queue).keys() >= PIPELINES[camera], timeout_s=TIMEOUT_S, interval_s=2)
            recorded: dict[str, Any] = {"batches": read_batches(job_queue)}
            if camera == "LSSTCam":
                recorded["request"] = request_wavefronts(supervisor.redis_url, job_queue)
            return recorded
    finally:
        supervisor.stop()


def record() -> Messages:
    """Record the messages of both cameras."""
    recorded = {}
    for camera in PLANS:
        with tempfile.TemporaryDirectory() as name, chdir(name), mock.patch.dict(os.environ):
            os.environ.update(simulate(PLANS[camera], Path(name)))
            recorded[camera] = record_camera(camera, Path(name))
    batches = recorded["LSSTCam"]["batches"] | recorded["LATISS"]["batches"]
    return Messages(batches=batches, request=recorded["LSSTCam"]["request"])


if __name__ == "__main__":
    PATH.write_text(record().model_dump_json(indent=1) + "\n")
