"""Measure the delay from LSSTCam's last raw to its final verdict on the display, with one worker for each CCD.

    python bench/bench_summit_delay.py [--ccd-s 0.37] [--ccds 189] [--exposures 4] [--beside b122d50d]

Head, Valkey, gather, display and the stores are real. The workers are stand-ins in this process: each claims a job, waits
for the time of one CCD, stores a recorded result with its products, and completes the job. The results are recorded from
one simulated CCD of each vendor. The raws have their full headers but only a few rows, and all arrive at once.

The timeline gives the seconds after the last raw, for each exposure. The first one also pays for loading the libraries.
The stand-ins store 189 results on the cores of the other roles, which real workers do not. With ``--beside``, the roles
of an earlier commit get the same exposures.
"""

import argparse
import asyncio
import os
import sys
import tempfile
import time
from collections import Counter
from contextlib import chdir, closing
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import httpx
import numpy as np

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from earlier_commit import list_versions
from sky_raws import CAMERA_NAME, SharedPixelRaws, make_science_block, plan_exposures
from whole_system import measure_cpu_s

from rapid.base.runtime.open_files import raise_file_limit
from rapid.base.runtime.tasks import background_tasks
from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.models import EventKind, Job, WorkerSpec
from rapid.definitions.exposure.naming import raw_key
from rapid.stores.products.naming import detector_key
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from rapid.worker.child import write_binned_fits, write_table_json
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import expected_sensors, primary_header
from replay.simulated.plan import PlannedExposure

N_RAW_ROWS = 2
TIMEOUT_S = 600.0
STAGES = ("first_job", "last_job", "last_result", "verdict", "displayed", "mosaic")
"""The first and the last job are claimed; the last result is stored; the final verdict is published; the display serves
it; the mosaic is published."""


class Recording:
    """The results and products of one CCD of each vendor, and short raws of all CCDs."""

    def __init__(self, exposures: list[PlannedExposure], folder: Path) -> None:

        raws, runner = SharedPixelRaws(exposures[0].detectors, 1), PipelineRunner()
        self.camera, self._donors = raws.camera, raws.pixel_donors
        self._exposures = {exposure.exposure_id: exposure for exposure in exposures}
        self._runs: dict[int, tuple[DetectorResult, dict[str, Path]]] = {}
        for number in {donor.id for donor in self._donors.values()}:
            run = runner.run(RawInput("raw.fits", raws.make_raw(exposures[0], number)))
            contents = {f"{name}.json": write_table_json(table) for name, table in run.frame.tables.items()}
            contents["binned.fits"] = write_binned_fits(run)
            self._runs[number] = run.result, {name: folder / f"{number}.{name}" for name in contents}
            for name, content in contents.items():
                self._runs[number][1][name].write_bytes(content)
        rng = np.random.default_rng(1)
        self.raws: dict[int, list[Path]] = {}
        for exposure in exposures:
            for detector in (self.camera.by_id[number] for number in exposure.detectors):
                shape = len(detector.amps), N_RAW_ROWS, detector.amps[0].raw_width
                keys = primary_header(exposure, self.camera, detector)
                path = folder / Path(raw_key(CAMERA_NAME, exposure.obs_id, detector.name)).name
                path.write_bytes(raw_bytes(keys, rng.integers(20_000, 20_050, shape, np.int32), detector))
                self.raws.setdefault(exposure.exposure_id, []).append(path)

    def store_result(self, job: Job, results: ResultsStore, products: Path) -> DetectorResult:
        """Store the recorded result and products as those of a job."""
        recorded, files = self._runs[self._donors[job.detector].id]
        exposure, name = self._exposures[job.batch.exposure_id], self.camera.by_id[job.detector].name
        identity = {"exposure": exposure.exposure_id, "seq_num": exposure.seq_num, "begin": exposure.begin}
        changes = {"detector": job.detector, "detector_name": name, "products": {}, "finished_at": datetime.now(UTC)}
        provenance = recorded.provenance.model_copy(update={"raw": job.raw_uri})
        result = recorded.model_copy(update=identity | changes | {"provenance": provenance})
        for file_name, source in files.items():
            kind, extension = file_name.split(".")
            result.products[kind] = key = detector_key(result, kind=kind, extension=extension)
            (products / key).parent.mkdir(parents=True, exist_ok=True)
            (products / key).hardlink_to(source)
        results.put_result(result)
        return result


class Summit:
    """The stand-in workers of a running installation, and the timeline of the current exposure."""

    def __init__(self, supervisor: Supervisor, recording: Recording, results: ResultsStore, ccd_s: float) -> None:
        self._supervisor, self._recording, self._results, self._ccd_s = supervisor, recording, results, ccd_s
        self._job_queue = AsyncJobQueue(supervisor.redis_url, CAMERA_NAME, lease_ms=round(1000 * TIMEOUT_S))
        self._times_s: dict[str, float] = {}
        self._last_event_id = "0"

    async def run(self, exposures: list[PlannedExposure], label: str) -> None:
        """Deliver the exposures one after the other, and print their timelines."""
        async with asyncio.TaskGroup() as group, httpx.AsyncClient(timeout=TIMEOUT_S, trust_env=False) as client:
            workers = [group.create_task(self._stand_in(number)) for number in exposures[0].detectors]
            for exposure in exposures:
                await self._wait_until_idle()
                async with asyncio.timeout(TIMEOUT_S):
                    cpu_s = await self._deliver(exposure, client)
                timeline = " ".join(f"{self._times_s[stage] - self._times_s['raws']:11.2f}" for stage in STAGES)
                roles = " ".join(f"{cpu_s[role]:7.2f}" for role in ("head", "valkey", "gather", "display"))
                ratio = (self._times_s["displayed"] - self._times_s["raws"]) / self._ccd_s
                print(f"{label:9} {timeline} {ratio:6.1f} {roles}", flush=True)
            for worker in workers:
                worker.cancel()
        await self._job_queue.close()

    async def _stand_in(self, number: int) -> None:
        worker, products = WorkerSpec(worker_id=f"stand-in-{number}"), Path(self._supervisor.settings.products)
        job_queue = AsyncJobQueue(self._supervisor.redis_url, CAMERA_NAME, lease_ms=round(1000 * TIMEOUT_S))
        try:
            while True:
                if (job := await job_queue.claim(worker, timeout_s=TIMEOUT_S)) is not None:
                    self._times_s.setdefault("first_job", time.monotonic())
                    self._times_s["last_job"] = time.monotonic()
                    await asyncio.sleep(self._ccd_s)
                    result = self._recording.store_result(job, self._results, products)
                    await job_queue.complete(job, result.metrics)
                    self._times_s["last_result"] = time.monotonic()
        finally:
            await job_queue.close()

    async def _wait_until_idle(self) -> None:
        previous_s, cpu_s = -1.0, measure_cpu_s(self._supervisor).total()
        while cpu_s - previous_s > 0.2:
            await asyncio.sleep(2.0)
            previous_s, cpu_s = cpu_s, measure_cpu_s(self._supervisor).total()

    async def _deliver(self, exposure: PlannedExposure, client: httpx.AsyncClient) -> Counter[str]:
        """Link an exposure's raws into the watched folder; return the roles' CPU time until the display has the verdict."""
        folder = Path(self._supervisor.settings.raws) / str(exposure.day_obs) / exposure.obs_id
        folder.mkdir(parents=True)
        (folder / f"{exposure.obs_id}_expectedSensors.json").write_bytes(
            expected_sensors(exposure, self._recording.camera)
        )
        cpu_before_s = measure_cpu_s(self._supervisor)
        for path in self._recording.raws[exposure.exposure_id]:
            (folder / path.name).hardlink_to(path)
        self._times_s = {"raws": time.monotonic()}
        has_verdict = asyncio.Event()
        async with background_tasks(self._follow_events(exposure.exposure_id, has_verdict)) as (follower,):
            await has_verdict.wait()
            while not await self._is_displayed(exposure.exposure_id, client):  # noqa: ASYNC110 - the display is polled
                await asyncio.sleep(0.02)
            self._times_s["displayed"] = time.monotonic()
            cpu_s = measure_cpu_s(self._supervisor) - cpu_before_s
            await follower
        return cpu_s

    async def _follow_events(self, exposure_id: int, has_verdict: asyncio.Event) -> None:
        while "mosaic" not in self._times_s:
            for event in await self._job_queue.events(self._last_event_id, timeout_s=5.0):
                self._last_event_id = event.event_id
                if event.exposure_id != exposure_id:
                    continue
                if event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete"):
                    self._times_s["verdict"] = time.monotonic()
                    has_verdict.set()
                if has_verdict.is_set() and "mosaic" in event.data.get("products", {}):
                    self._times_s["mosaic"] = time.monotonic()

    async def _is_displayed(self, exposure_id: int, client: httpx.AsyncClient) -> bool:
        view = (await client.get(f"{self._supervisor.display_url.rstrip('/')}/api/now")).json().get("exposure") or {}
        return any(
            summary["exposure"] == exposure_id and summary["is_complete"] for summary in view.get("summaries", ())
        )


def measure(folder: Path, recording: Recording, exposures: list[PlannedExposure], *, ccd_s: float, label: str) -> None:
    """Start an installation without workers in a folder, and send the exposures through it."""
    (folder / "raws").mkdir(parents=True)
    # No timeout makes a provisional summary, so that a slow machine does the same work.
    timeouts = {"gather_timeout_s": TIMEOUT_S, "regather_timeout_s": TIMEOUT_S, "deadline_s": TIMEOUT_S}
    settings = make_settings(camera=CAMERA_NAME, raws=str(folder / "raws"), data=folder / "data", port=0, **timeouts)
    supervisor = Supervisor(settings, n_workers=0, pool_workers={})
    try:
        with chdir(folder):  # so that the roles find the source through PYTHONPATH
            supervisor.start()
        assert supervisor.display_url
        with closing(open_results(settings.results)) as results:
            asyncio.run(Summit(supervisor, recording, results, ccd_s).run(exposures, label))
    finally:
        supervisor.stop()


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ccd-s", type=float, default=0.37, help="time of one CCD, as bench_calibs.py measures it")
    parser.add_argument("--ccds", type=int, default=189, help="number of CCDs, and of workers")
    parser.add_argument("--exposures", type=int, default=4)
    parser.add_argument("--stars", type=int, default=2000, help="number of stars on a CCD")
    parser.add_argument("--beside", metavar="COMMIT", help="measure the roles of this commit too")
    arguments = parser.parse_args()
    raise_file_limit()
    blocks = [make_science_block(arguments.exposures)]
    exposures = plan_exposures(blocks, stars_per_detector=arguments.stars, n_detectors=arguments.ccds)
    with tempfile.TemporaryDirectory(prefix="rapid-summit-") as name:
        folder = Path(name)
        recording = Recording(exposures, folder)
        print(
            f"version   {' '.join(f'{stage:>11}' for stage in STAGES)}  ratio    head  valkey  gather display [CPU s]"
        )
        for version, environment in list_versions(arguments.beside, folder).items():
            with mock.patch.dict(os.environ, environment):
                measure(folder / f"system-{version}", recording, exposures, ccd_s=arguments.ccd_s, label=version)


if __name__ == "__main__":
    main()
