"""Stand-ins for the camera, the workers and a browser, around the real head, gather and display.

Each stand-in worker claims a job, stores a recorded result with noise, and completes the job when the time of one CCD has
passed. The raws have headers of the real size but only a few rows.
"""

import asyncio
import json
import shutil
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from datetime import UTC, datetime
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

import httpx
import numpy as np
import psutil
from sky_raws import CAMERA_NAME, add_noise
from slow_bucket import BUCKET, make_notification
from whole_system import wait_until_idle

from rapid.config import reveal_secret
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.naming import raw_key
from rapid.image_files.fits_cards import card
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import EventKind, WorkerSpec
from rapid.stores.products.naming import detector_key
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import FileLedger, LedgerEntry
from rapid.system.supervisor import Supervisor
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import expected_sensors, primary_header
from replay.simulated.plan import PlannedExposure

N_RAW_ROWS = 16
"""Number of rows of each amplifier, which is enough for the samples of pixels that the head reads."""
END_CARD = b"END".ljust(80)
FURTHER_CARDS = "".join(card(f"KEY{number}", number / 7) for number in range(3 * 36)).encode()
"""Three blocks of cards, which make each simulated header as long as the camera's."""
TIMEOUT_S = 600.0
SLOWDOWN = 20
IDLE_INTERVAL_S = 0.5
ROLES = ("head", "valkey", "gather", "display")
STAGES = ("last raw", "last job claimed", "last result", "verdict published", "verdict displayed", "mosaic displayed")

Timeline = dict[str, list[float]]
"""For each stage, its time and the CPU times of `ROLES` and of the stand-ins [s]."""


class RecordedJob(NamedTuple):
    """The result of a real job, and the files of its products by kind."""

    result: DetectorResult
    files: Mapping[str, Path]


@cache
def _describe_file(path: Path) -> LedgerEntry:
    return LedgerEntry.of(path.read_bytes())


class Recording:
    """Makes the raws, results and products of any CCD from a few recorded jobs, of its vendor if there is one."""

    def __init__(self, jobs: Iterable[RecordedJob]) -> None:
        self.camera = load_camera(CAMERA_NAME)
        self._jobs: dict[tuple[str, str | None], RecordedJob] = {}
        for job in jobs:
            self._jobs[job.result.image_type, None] = job
            self._jobs[job.result.image_type, self.camera.by_id[job.result.detector].vendor] = job

    def write_raws(self, exposure: PlannedExposure, folder: Path) -> list[Path]:
        """Write short raws of all CCDs of an exposure into a folder."""
        rng, paths = np.random.default_rng(exposure.exposure_id), []
        for detector in (self.camera.by_id[number] for number in exposure.detectors):
            shape = len(detector.amps), N_RAW_ROWS, detector.amps[0].raw_width
            keys = primary_header(exposure, self.camera, detector)
            raw = raw_bytes(keys, rng.integers(20_000, 20_050, shape, np.int32), detector)
            paths.append(folder / Path(raw_key(CAMERA_NAME, exposure.obs_id, detector.name)).name)
            paths[-1].write_bytes(raw.replace(END_CARD, FURTHER_CARDS + END_CARD))
        return paths

    def make_results(
        self, exposure: PlannedExposure, uris: Iterable[str], products: Path, ledger: FileLedger
    ) -> Iterator[DetectorResult]:
        """Store the recorded products as those of an exposure, and yield its results."""
        identity = {name: getattr(exposure, name) for name in ("day_obs", "seq_num", "begin")}
        identity["exposure"] = exposure.exposure_id
        entries = {}
        for number, uri in zip(exposure.detectors, uris, strict=True):
            detector, rng = self.camera.by_id[number], np.random.default_rng((exposure.exposure_id, number))
            image_type = exposure.image_type.value
            recorded, files = self._jobs.get((image_type, detector.vendor)) or self._jobs[image_type, None]

            calibs = {
                kind: calib_id.replace(f"-{recorded.detector:03d}-", f"-{number:03d}-")
                for kind, calib_id in recorded.provenance.calibs.items()
            }
            origin = {"raw": uri, "raw_sha256": rng.bytes(32).hex(), "calibs": calibs}
            changes = {"detector": number, "detector_name": detector.name, "products": {}}
            changes["provenance"] = recorded.provenance.model_copy(update=origin)
            result = recorded.model_copy(update=identity | changes | add_noise(recorded, rng))

            for kind, source in files.items():
                result.products[kind] = key = detector_key(result, kind=kind, extension=source.suffix[1:])
                (products / key).parent.mkdir(parents=True, exist_ok=True)
                link_or_copy(source, products / key)
                entries[key] = _describe_file(source)
            yield result
        ledger.record(entries)


def link_or_copy(source: Path, target: Path) -> None:
    """Give a file another name. If it has as many as the disk allows, a copy first takes its place."""
    try:
        target.hardlink_to(source)
    except OSError:
        shutil.copy(source, target)
        source.unlink()
        source.hardlink_to(target)


class Summit:
    """The stand-in workers and the browser of a running installation, and the timeline of the current exposure."""

    def __init__(
        self,
        supervisor: Supervisor,
        recording: Recording,
        results: ResultsStore,
        ccd_s: float,
        *,
        on_idle: Callable[[], object] = lambda: None,
        has_odd_workers: bool = False,
    ) -> None:
        """``on_idle`` is called after each exposure, when all roles have finished their work.

        With ``has_odd_workers``, one more worker fails every job at once, and one more is `SLOWDOWN` times slower.
        """
        self._has_odd_workers = has_odd_workers
        self._supervisor, self._recording, self._results, self._ccd_s = supervisor, recording, results, ccd_s
        self._on_idle = on_idle
        self._ledger = FileLedger(results.engine, open_products(supervisor.settings.products))
        pids = {name.rstrip("0123456789-."): pid for name, pid in supervisor.processes().items()}
        self._processes = [*(psutil.Process(pids[role]) for role in ROLES), psutil.Process()]
        self._writer = ThreadPoolExecutor(1)
        self._exposure_id = 0
        self._unclaimed: dict[int, DetectorResult] = {}
        self._n_unfinished = 0
        self._timeline: Timeline = {}
        self._has_ended = asyncio.Event()

    async def run(self, exposures: Iterable[tuple[PlannedExposure, float]], n_workers: int) -> list[Timeline]:
        """Deliver the exposures one after the other, each within its number of seconds; return their timelines."""
        wait = partial(wait_until_idle, self._supervisor, n_stand_ins=n_workers)
        async with asyncio.TaskGroup() as group:
            work = [self._fail_all(), self._stand_in(-1, SLOWDOWN)] if self._has_odd_workers else []
            work += [self._follow_events(), self._follow_display(), *map(self._stand_in, range(n_workers))]
            tasks = [group.create_task(coroutine) for coroutine in work]
            await asyncio.to_thread(wait)
            timelines = []
            for exposure, arrival_s in exposures:
                timelines.append(await self._deliver(exposure, arrival_s))
                await asyncio.to_thread(wait, interval_s=IDLE_INTERVAL_S)
                await asyncio.to_thread(self._on_idle)
            for task in tasks:
                task.cancel()
        return timelines

    def _read_clocks(self) -> list[float]:
        return [time.monotonic(), *(sum(process.cpu_times()[:2]) for process in self._processes)]

    def _reach(self, stage: str) -> None:
        if stage not in self._timeline:
            self._timeline[stage] = self._read_clocks()
        if len(self._timeline) == len(STAGES):
            self._has_ended.set()

    def _connect(self) -> AsyncJobQueue:
        return AsyncJobQueue(self._supervisor.redis_url, CAMERA_NAME, lease_ms=round(1000 * TIMEOUT_S))

    async def _deliver(self, exposure: PlannedExposure, arrival_s: float) -> Timeline:
        settings = self._supervisor.settings
        root, key = Path(settings.data).parent, f"{exposure.day_obs}/{exposure.obs_id}"
        folder = root / BUCKET / key
        staging = root / "staged_raws"
        shutil.rmtree(staging, ignore_errors=True)
        staging.mkdir()
        raws = self._recording.write_raws(exposure, staging)

        uris = (f"{settings.raws}/{key}/{raw.name}" for raw in raws)
        results = self._recording.make_results(exposure, uris, Path(settings.products), self._ledger)
        self._unclaimed = {result.detector: result for result in results}
        self._exposure_id, self._n_unfinished, self._timeline = exposure.exposure_id, len(raws), {}
        self._has_ended.clear()
        sensors = expected_sensors(exposure, self._recording.camera)
        head = httpx.AsyncClient(
            base_url=f"http://127.0.0.1:{settings.metrics_port}",
            headers={"Authorization": f"Bearer {reveal_secret(settings.ingest_secret) or 'none'}"},
            trust_env=False,
            timeout=TIMEOUT_S,
        )

        async def announce(paths: list[Path]) -> None:
            if settings.metrics_port:
                (await head.post("/notify", json=make_notification(root, paths))).raise_for_status()
            paths.clear()

        start = self._read_clocks()
        folder.mkdir(parents=True)
        new_paths = [folder / f"{exposure.obs_id}_expectedSensors.json"]
        new_paths[0].write_bytes(sensors)
        for index, path in enumerate(raws, 1):
            if (wait_s := start[0] + arrival_s * index / len(raws) - time.monotonic()) > 0:
                await asyncio.gather(announce(new_paths), asyncio.sleep(wait_s))
            (folder / path.name).hardlink_to(path)
            new_paths.append(folder / path.name)
        self._reach("last raw")
        async with aclosing(head), asyncio.timeout(TIMEOUT_S):
            await announce(new_paths)
            await self._has_ended.wait()
        start[0] = self._timeline["last raw"][0]
        return {stage: np.subtract(clocks, start).tolist() for stage, clocks in self._timeline.items()}

    async def _fail_all(self) -> None:
        worker, job_queue = WorkerSpec(worker_id="failing", is_judged=True), self._connect()
        try:
            while True:
                job = await job_queue.claim(worker, timeout_s=TIMEOUT_S)
                if job and job.is_trial:
                    await job_queue.end_trial(worker.worker_id, error="a library is missing")
                elif job:
                    await job_queue.fail(job, {"code": "payload", "message": "a library is missing"})
        finally:
            await job_queue.close()

    async def _stand_in(self, number: int, slowdown: float = 1) -> None:
        worker, job_queue = WorkerSpec(worker_id=f"stand-in-{number}", is_judged=self._has_odd_workers), self._connect()
        try:
            while True:
                if (job := await job_queue.claim(worker, timeout_s=TIMEOUT_S)) is None:
                    continue
                duration_s = slowdown * self._ccd_s
                if job.is_trial:
                    await asyncio.sleep(duration_s)
                    await job_queue.end_trial(worker.worker_id, duration_s=duration_s)
                    continue
                end_s, result = time.monotonic() + duration_s, self._unclaimed.pop(job.detector)
                if not self._unclaimed:
                    self._reach("last job claimed")
                result.finished_at = datetime.now(UTC)
                # The time of one CCD includes that of storing its result.
                await asyncio.get_running_loop().run_in_executor(self._writer, self._results.put_result, result)
                await asyncio.sleep(end_s - time.monotonic())
                await job_queue.complete(job, result.metrics)
                self._n_unfinished -= 1
                if not self._n_unfinished:
                    self._reach("last result")
        finally:
            await job_queue.close()

    async def _follow_events(self) -> None:
        job_queue, last_id = self._connect(), "0"
        try:
            while True:
                for event in await job_queue.events(last_id, timeout_s=5.0):
                    last_id = event.event_id
                    is_final = event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete")
                    if is_final and event.exposure_id == self._exposure_id:
                        self._reach("verdict published")
        finally:
            await job_queue.close()

    async def _follow_display(self) -> None:
        url = f"{str(self._supervisor.display_url).rstrip('/')}/api/events"
        async with httpx.AsyncClient(timeout=TIMEOUT_S, trust_env=False) as client, client.stream("GET", url) as stream:
            async for line in stream.raise_for_status().aiter_lines():
                for update in json.loads(line[5:]).get("exposures", ()) if line.startswith("data:") else ():
                    row = update["row"]
                    if row["exposure_id"] == self._exposure_id and row["n_summarised"] == row["n_expected"]:
                        if row["image_type"] == "science" and not row["checks"]:
                            sys.exit(f"The exposure was not judged: {row['headline']}")
                        self._reach("verdict displayed")
                        if "mosaic" in (update["products"] or ()):
                            self._reach("mosaic displayed")
