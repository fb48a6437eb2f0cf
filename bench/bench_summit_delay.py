"""Measure the delay from LSSTCam's last raw to its final verdict on the display, with one worker for each CCD.

    python bench/bench_summit_delay.py [--ccd-s SECONDS] [--ccds 189] [--exposures 5] [--arrival-s 2 0] [--beside COMMIT]

Head, Valkey, gather and display are real, as are the watched folder, SQLite and the folder of products. The workers are
stand-ins in this process: each claims a job, stores a recorded result, and completes the job when the time of one CCD has
passed. The results are recorded from one simulated CCD of each vendor, and get noise. There is no catalogue, so the gather
matches the stars with those of an earlier exposure. The raws have headers of the real size but only a few rows. They
arrive evenly within ``--arrival-s``: 2 s, as `rapid cluster plan` assumes, and all at once, the worst case.
The verdict counts as displayed when it arrives in the stream of events that a browser reads.

The timeline gives the median time of each stage after the last raw, and the CPU time that each role has used between
the first raw and that stage. One more exposure comes first, which also pays for loading libraries and is shown apart. The
stand-ins use the cores of the other roles, which real workers do not. With ``--beside``, the roles of an earlier commit
get the same exposures. With ``--bucket-ms``, the raws are in a bucket with that latency, which announces them to the head.
"""

import argparse
import asyncio
import json
import os
import socket
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, aclosing, chdir, closing
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import httpx
import numpy as np
import psutil

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from earlier_commit import list_versions
from sky_raws import CAMERA_NAME, SharedPixelRaws, add_noise, make_science_block, plan_exposures
from slow_bucket import BUCKET, make_notification, serve_bucket
from whole_system import wait_until_idle

from rapid.base.runtime.open_files import raise_file_limit
from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.models import EventKind, WorkerSpec
from rapid.definitions.exposure.fits_cards import card
from rapid.definitions.exposure.naming import raw_key
from rapid.stores.products.naming import detector_key
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from rapid.worker.product_writer import write_binned_fits, write_table_json
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.job_costs import BUILT_IN_COSTS
from replay.simulated.night import expected_sensors, primary_header
from replay.simulated.plan import PlannedExposure

N_RAW_ROWS = 16
"""Number of rows of each amplifier, which is enough for the samples of pixels that the head reads."""
END_CARD = b"END".ljust(80)
FURTHER_CARDS = "".join(card(f"KEY{number}", number / 7) for number in range(3 * 36)).encode()
"""Three blocks of cards, which make each simulated header as long as the camera's."""
TIMEOUT_S = 600.0
ROLES = ("head", "valkey", "gather", "display")
STAGES = ("last raw", "last job claimed", "last result", "verdict published", "verdict displayed", "mosaic displayed")

Timeline = dict[str, list[float]]
"""For each stage, its time and the CPU times of `ROLES` and of the stand-ins [s]."""


class Recording:
    """The results and products of one CCD of each vendor, and short raws of all CCDs."""

    def __init__(self, exposures: list[PlannedExposure], folder: Path) -> None:
        raws, runner = SharedPixelRaws(exposures[0].detectors, 1), PipelineRunner()
        self.camera, self._donors = raws.camera, raws.pixel_donors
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
                raw = raw_bytes(keys, rng.integers(20_000, 20_050, shape, np.int32), detector)
                path.write_bytes(raw.replace(END_CARD, FURTHER_CARDS + END_CARD))
                self.raws.setdefault(exposure.exposure_id, []).append(path)

    def make_results(self, exposure: PlannedExposure, raws: str, products: Path) -> Iterator[DetectorResult]:
        """Store the recorded products as those of an exposure whose raws are in a folder, and yield its results."""
        identity = {"exposure": exposure.exposure_id, "seq_num": exposure.seq_num, "begin": exposure.begin}
        for number, raw in zip(exposure.detectors, self.raws[exposure.exposure_id], strict=True):
            recorded, files = self._runs[self._donors[number].id]
            provenance = recorded.provenance.model_copy(update={"raw": f"{raws}/{raw.name}"})
            changes = {"detector": number, "detector_name": self.camera.by_id[number].name, "products": {}}
            changes |= add_noise(recorded, np.random.default_rng((exposure.seq_num, number)))
            result = recorded.model_copy(update=identity | changes | {"provenance": provenance})
            for file_name, source in files.items():
                kind, extension = file_name.split(".")
                result.products[kind] = key = detector_key(result, kind=kind, extension=extension)
                (products / key).parent.mkdir(parents=True, exist_ok=True)
                (products / key).hardlink_to(source)
            yield result


class Summit:
    """The stand-in workers and the browser of a running installation, and the timeline of the current exposure."""

    def __init__(self, supervisor: Supervisor, recording: Recording, results: ResultsStore, ccd_s: float) -> None:
        self._supervisor, self._recording, self._results, self._ccd_s = supervisor, recording, results, ccd_s
        pids = {name.rstrip("0123456789-."): pid for name, pid in supervisor.processes().items()}
        self._processes = [*(psutil.Process(pids[role]) for role in ROLES), psutil.Process()]
        self._writer = ThreadPoolExecutor(1)
        self._exposure_id = 0
        self._unclaimed: dict[int, DetectorResult] = {}
        self._n_unfinished = 0
        self._timeline: Timeline = {}
        self._has_ended = asyncio.Event()

    async def run(self, exposures: list[tuple[PlannedExposure, float]]) -> list[Timeline]:
        """Deliver the exposures one after the other, each within its number of seconds; return their timelines."""
        async with asyncio.TaskGroup() as group:
            work = [self._follow_events(), self._follow_display(), *map(self._stand_in, exposures[0][0].detectors)]
            tasks = [group.create_task(coroutine) for coroutine in work]
            timelines = [await self._deliver(*exposure) for exposure in exposures]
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
        settings, raws = self._supervisor.settings, self._recording.raws[exposure.exposure_id]
        root, key = Path(settings.data).parent, f"{exposure.day_obs}/{exposure.obs_id}"
        folder = root / BUCKET / key
        results = self._recording.make_results(exposure, f"{settings.raws}/{key}", Path(settings.products))
        self._unclaimed = {result.detector: result for result in results}
        await asyncio.to_thread(wait_until_idle, self._supervisor)
        self._exposure_id, self._n_unfinished, self._timeline = exposure.exposure_id, len(raws), {}
        self._has_ended.clear()
        sensors = expected_sensors(exposure, self._recording.camera)
        head = httpx.AsyncClient(
            base_url=f"http://127.0.0.1:{settings.metrics_port}", trust_env=False, timeout=TIMEOUT_S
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

    async def _stand_in(self, number: int) -> None:
        worker, job_queue = WorkerSpec(worker_id=f"stand-in-{number}"), self._connect()
        try:
            while True:
                if (job := await job_queue.claim(worker, timeout_s=TIMEOUT_S)) is None:
                    continue
                end_s, result = time.monotonic() + self._ccd_s, self._unclaimed.pop(job.detector)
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
                        if not row["checks"]:
                            sys.exit(f"The exposure was not judged: {row['headline']}")
                        self._reach("verdict displayed")
                        if "mosaic" in (update["products"] or ()):
                            self._reach("mosaic displayed")


def measure(
    folder: Path,
    recording: Recording,
    exposures: list[tuple[PlannedExposure, float]],
    *,
    ccd_s: float,
    bucket_ms: float | None,
) -> list[Timeline]:
    """Start an installation without workers in a folder, and send the exposures through it."""
    (folder / BUCKET).mkdir(parents=True)
    # No timeout makes a provisional summary, so that a slow machine does the same work.
    timeouts = {"gather_timeout_s": TIMEOUT_S, "regather_timeout_s": TIMEOUT_S, "deadline_s": TIMEOUT_S}
    with ExitStack() as stack:
        source: dict[str, object] = {"raws": str(folder / BUCKET)}
        if bucket_ms is not None:
            with socket.create_server(("127.0.0.1", 0)) as unused:
                source["metrics_port"] = unused.getsockname()[1]
            source["raws"] = stack.enter_context(serve_bucket(folder, bucket_ms / 1000))
            stack.enter_context(mock.patch.dict(os.environ, AWS_ACCESS_KEY_ID="bench", AWS_SECRET_ACCESS_KEY="bench"))  # noqa: S106 - nothing checks it
        settings = make_settings(camera=CAMERA_NAME, data=folder / "data", port=0, **source, **timeouts)
        supervisor = Supervisor(settings, n_workers=0, pool_workers={})
        stack.callback(supervisor.stop)
        with chdir(folder):  # so that the roles find the source through PYTHONPATH
            supervisor.start()
        results = stack.enter_context(closing(open_results(settings.results)))
        return asyncio.run(Summit(supervisor, recording, results, ccd_s).run(exposures))


def print_timelines(title: str, timelines: list[Timeline], ccd_s: float) -> None:
    """Print the median of some timelines, and the delay in units of one CCD's time."""
    print(f"\n{title}\n{'':18}", *(f"{name:>9}" for name in ("time [s]", *ROLES, "stand-ins")), "[CPU s]")
    for stage in STAGES:
        medians = np.median([timeline[stage] for timeline in timelines], axis=0)
        print(f"{stage:18}", *(f"{value:9.2f}" for value in medians))
    gathers = [np.subtract(timeline["verdict published"], timeline["last result"]) for timeline in timelines]
    delay_s, *cpu_s = np.median(gathers, axis=0)
    print(
        f"from the last result to the verdict: {delay_s:.2f} s, {cpu_s[ROLES.index('gather')]:.2f} core-s of the gather"
    )

    ratios = [timeline["verdict displayed"][0] / ccd_s for timeline in timelines]
    print(f"{np.median(ratios):.1f} times one CCD ({min(ratios):.1f} to {max(ratios):.1f})", flush=True)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ccd-s", type=float, default=BUILT_IN_COSTS["quicklook"].core_s, help="time of one CCD")
    parser.add_argument("--ccds", type=int, default=189, help="number of CCDs, and of workers")
    parser.add_argument("--exposures", type=int, default=5, help="number of exposures for each arrival time")
    parser.add_argument("--arrival-s", type=float, nargs="+", default=[2.0, 0.0], help="time from first to last raw")
    parser.add_argument("--stars", type=int, default=2000, help="number of stars on a CCD")
    parser.add_argument("--beside", metavar="COMMIT", help="measure the roles of this commit too")
    parser.add_argument("--bucket-ms", type=float, help="latency of a bucket that replaces the folder of raws")
    arguments = parser.parse_args()
    raise_file_limit()
    arrivals_s = [arguments.arrival_s[0], *arguments.arrival_s * arguments.exposures]
    blocks = [make_science_block(len(arrivals_s))]
    exposures = plan_exposures(blocks, stars_per_detector=arguments.stars, n_detectors=arguments.ccds)
    schedule = list(zip(exposures, arrivals_s, strict=True))
    with tempfile.TemporaryDirectory(prefix="rapid-summit-") as name:
        folder = Path(name)
        recording = Recording(exposures, folder)
        for version, environment in list_versions(arguments.beside, folder).items():
            with mock.patch.dict(os.environ, environment):
                first, *timelines = measure(
                    folder / f"system-{version}",
                    recording,
                    schedule,
                    ccd_s=arguments.ccd_s,
                    bucket_ms=arguments.bucket_ms,
                )
            print(f"\n{version}: the first verdict was displayed after {first['verdict displayed'][0]:.2f} s")
            for index, arrival_s in enumerate(arguments.arrival_s):
                title = f"{version}: raws arrive within {arrival_s:g} s"
                print_timelines(title, timelines[index :: len(arguments.arrival_s)], arguments.ccd_s)


if __name__ == "__main__":
    main()
