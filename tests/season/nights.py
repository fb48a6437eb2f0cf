"""Send the summit's days and nights through the job queues of its two cameras, and skip the idle time.

The single-frame pipeline has the messages of the quick look, because recording its own needs the Science Pipelines.
The number of calibrations and the hours of the day are assumed.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from datetime import date, timedelta
from enum import StrEnum
from pathlib import Path

import redis
import yaml
from kubernetes.utils import parse_quantity

from rapid.coordination.requests.models import RequestState
from rapid.coordination.requests.store import RequestQueue
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerMode, WorkerSpec
from rapid.rubin.ocps.pushed import ACTIVE_OPTICS_LIST, PushedList
from tests.season.messages import read_messages

VISITS_PER_NIGHT = 1000
CALIBRATIONS_PER_VISIT = 0.2
HOUR_MS = 3_600_000
CALIBRATING_MS, OBSERVING_MS, IDLE_MS = 2 * HOUR_MS, 10 * HOUR_MS, 12 * HOUR_MS
FIRST_DAY = date(2026, 7, 13)
SUMMIT_VALUES = Path(__file__).parents[2] / "k8s/chart/values-summit.yaml"

USES = ("batches", "metrics", "events", "requests")

CORNERS = (191, 192, 195, 196, 199, 200, 203, 204)
GUIDERS = (189, 190, 193, 194, 197, 198, 201, 202)
N_PATTERN_CCDS = 21
JOBS_PER_CLAIM = 256
"""Real workers claim one job at a time. This is faster, and leaves more of the large events in the stream."""

AGE_KEYS = """
for _, key in ipairs(redis.call('KEYS', '*')) do
  local left_ms = redis.call('PTTL', key)
  if left_ms >= 0 then redis.call('PEXPIRE', key, left_ms - ARGV[1]) end
end
"""
"""A script that ages the keys which the server expires by its own clock, such as the answers to requests."""


class Fault(StrEnum):
    """What goes wrong for a whole night."""

    NONE = "none"
    NO_WORKERS = "no-workers"
    NO_GATHER = "no-gather"
    MISSING_RAW = "missing-raw"
    """One CCD's raw never arrives."""
    UNSERVED_BACKLOG = "unserved-backlog"
    """A pattern defers most CCDs, and no worker ever takes them."""


def read_summit_limit() -> int:
    """Return the ``maxmemory`` of the summit's Valkey [bytes]."""
    return int(parse_quantity(yaml.safe_load(SUMMIT_VALUES.read_text())["valkey"]["maxMemory"]))


def find_use(key: str) -> str:
    """Return the one of `USES` to which a key belongs."""
    if not key.startswith("rapid:"):
        return "requests"  # the answer to a pushed value
    kind = key.split(":")[2]
    if kind.startswith(("request", "answer")):
        return "requests"
    if kind == "outcomes":  # Like the events, they are limited by their number.
        return "events"
    return kind if kind in USES else "batches"


class Summit:
    """Stands in for the heads, workers and gathers of LSSTCam and LATISS, which share one server."""

    def __init__(self, url: str, *, visits_per_night: int = VISITS_PER_NIGHT) -> None:
        self._messages = read_messages()
        self._visits_per_night = visits_per_night
        self._stack = ExitStack()
        self._client = self._stack.enter_context(redis.Redis.from_url(url))
        self._cameras = {name: load_camera(name) for name in ("LSSTCam", "LATISS")}
        self.queues = {
            name: self._stack.enter_context(JobQueue(url, name, lease_ms=24 * HOUR_MS, outage_s=5))
            for name in self._cameras
        }
        for queue in self.queues.values():
            queue.freeze_clock()
        self._day = FIRST_DAY
        self._seq_num = 0
        self._unaged_ms = 0
        self._fault = Fault.NONE

    def close(self) -> None:
        self._stack.close()

    def play_night(self, fault: Fault = Fault.NONE) -> Iterator[None]:
        """Play an afternoon's calibrations and a night, and yield after each exposure."""
        self._fault = fault
        mode = WorkerMode.WAITING if fault is Fault.UNSERVED_BACKLOG else WorkerMode.CONSUMING
        self.queues["LSSTCam"].set_mode(mode)
        if self._seq_num:
            self.pass_time(IDLE_MS)
            self._day, self._seq_num = self._day + timedelta(days=1), 0

        n_calibrations = max(round(CALIBRATIONS_PER_VISIT * self._visits_per_night), 1)
        for _ in range(n_calibrations):
            self._take_calibration()
            self.pass_time(CALIBRATING_MS // n_calibrations)
            yield
        for _ in range(self._visits_per_night):
            self._take_visit()
            self.pass_time(OBSERVING_MS // self._visits_per_night)
            yield

    def pass_time(self, duration_ms: int) -> None:
        """Advance the clocks, and run the timers that are then due."""
        for queue in self.queues.values():
            queue.advance_clock(duration_ms)
            while queue.tick() == 0:
                pass
        self._unaged_ms += duration_ms
        if self._unaged_ms >= HOUR_MS:
            self._client.eval(AGE_KEYS, 0, self._unaged_ms)
            self._unaged_ms = 0

    def measure_used_bytes(self) -> int:
        """Return the memory that counts towards ``maxmemory``."""
        memory = self._client.info("memory")
        return memory["used_memory"] - memory["mem_not_counted_for_evict"]

    def measure_bytes_by_use(self) -> Counter[str]:
        """Return the memory of the keys by their use, which is one of `USES`."""
        names = list(self._client.scan_iter(count=10_000))
        pipeline = self._client.pipeline(transaction=False)
        for name in names:
            pipeline.memory_usage(name, samples=0)

        sizes: Counter[str] = Counter()
        for name, n_bytes in zip(names, pipeline.execute(), strict=True):
            sizes[find_use(name.decode())] += n_bytes or 0
        return sizes

    @property
    def _exposure_id(self) -> int:
        return int(f"{self._day:%Y%m%d}{self._seq_num:05d}")

    def _take_calibration(self) -> None:
        self._seq_num += 1
        self._post("LSSTCam", "flat", [*self._cameras["LSSTCam"].science_ids, *CORNERS])
        self._post("LATISS", "flat", [0])
        self._work()

    def _take_visit(self) -> None:
        self._seq_num += 1
        science = sorted(self._cameras["LSSTCam"].science_ids)
        detectors_by_pipeline = {
            "quicklook": science,
            "single_frame": science,
            "donut": CORNERS,
            "wavefront": CORNERS,
            "guider": GUIDERS,
        }
        for pipeline, detectors in detectors_by_pipeline.items():
            self._post("LSSTCam", pipeline, detectors)
        self._post("LATISS", "spectrum", [0])
        self._work()
        self._answer_active_optics()

    def _get_recorded(self, pipeline: str):
        return self._messages.batches["quicklook" if pipeline == "single_frame" else pipeline]

    def _post(self, camera: str, pipeline: str, detectors: Sequence[int]) -> None:
        recorded = self._get_recorded(pipeline)
        obs_id = f"MC_O_{self._day:%Y%m%d}_{self._seq_num:06d}"
        folder = f"s3://rubinobs-raw-{camera.lower()}/{camera}/{self._day:%Y%m%d}/{obs_id}"
        raws = {number: f"{folder}/{obs_id}_{self._cameras[camera].by_id[number].name}.fits" for number in detectors}

        deferred = {}
        if len(detectors) > N_PATTERN_CCDS and self._fault is Fault.UNSERVED_BACKLOG:
            deferred = dict.fromkeys(detectors[N_PATTERN_CCDS:], "not in the pattern per_raft")
        if len(detectors) > N_PATTERN_CCDS and self._fault is Fault.MISSING_RAW:
            del raws[detectors[0]]

        spec = BatchSpec(
            key=BatchKey(exposure_id=self._exposure_id, pipeline=pipeline),
            camera=camera,
            expected=frozenset(detectors),
            raws=raws,
            superseded=deferred,
            **recorded.model_dump(include={"image_type", "pool", "info", "control"}),
        )
        self.queues[camera].post(spec)

    def _work(self) -> None:
        for queue in self.queues.values():
            if self._fault is not Fault.NO_WORKERS:
                self._run_jobs(queue)
            if self._fault is not Fault.NO_GATHER:
                while gather := queue.next_gather("rapid-gather-7c9f6d5b84-x2k9q", timeout_s=0):
                    queue.complete_gather(gather, self._get_recorded(gather.batch.pipeline).summary_event)

    def _run_jobs(self, queue: JobQueue) -> None:
        worker = WorkerSpec(worker_id="rapid-worker-backlog-7c9f6d5b84-x2k9q", pools=("science", "wavefront"))
        jobs = queue.claim_many(worker, JOBS_PER_CLAIM)
        while jobs:
            metrics = self._get_recorded(jobs[0].batch.pipeline).metrics
            jobs = queue.complete_many([(job, metrics) for job in jobs], claim_limit=JOBS_PER_CLAIM).following

    def _answer_active_optics(self) -> None:
        """Write the states of the request with which MTAOS asks for each visit's wavefronts."""
        queue = self.queues["LSSTCam"]
        requests = RequestQueue(queue.connection, "LSSTCam")
        ended = self._messages.request.model_copy(update={"request_id": f"{queue.now_ms()}-0"})
        for state in (RequestState.ACCEPTED, RequestState.RUNNING):
            requests.put(ended.model_copy(update={"state": state, "answer": None}), lead_token=1)
        requests.answer_pushed(PushedList(ACTIVE_OPTICS_LIST).answer_key("LSSTCam", b"%d" % self._exposure_id), ended)
        requests.put(ended, lead_token=1)
