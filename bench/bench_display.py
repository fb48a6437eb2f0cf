"""Measure how soon a new result reaches many viewers, and how soon pages are painted meanwhile.

Run: ``python bench/bench_display.py [--viewers 50] [--exposures 20] [--camera LSSTCam]``

It starts a display, an embedded Valkey, one event stream for each viewer, and a Chromium that shows the Now page. A thread
completes jobs at a fast cadence, with simulated metrics. It prints the time from the completion of a job until the event
reaches a viewer and until the number is on the screen, and the time to the first paint of each page.
"""

import argparse
import asyncio
import functools
import json
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Collection
from pathlib import Path
from urllib.parse import urlsplit

from playwright.sync_api import Page

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import open_results
from tests.support.browser import open_browser

DAY_OBS = 20261120
PAGES = ("/", f"/night/{DAY_OBS}", "/focus", "/calibrations", "/cluster", f"/log/{DAY_OBS}", "/requests", "/control")
DELIVERY_TIMEOUT_S = 60.0
"""Time after the night within which all results must have reached the viewers and the screen."""

RECORD_PAINTS_SCRIPT = """
() => {
  window.seen = [];
  const note = () => requestAnimationFrame(() => {
    const text = document.querySelector('#pipeline .value span')?.textContent ?? '';
    const seq = document.querySelector('#seq')?.textContent ?? '';
    window.seen.push([Date.now(), seq, text]);
  });
  new MutationObserver(note).observe(document.body, {subtree: true, childList: true, characterData: true});
}
"""
"""A script that records the time, the exposure and the number of finished detectors after each paint."""


def percentile(values: list[float], percent: float) -> float:
    ordered = sorted(values)
    return ordered[min(round(percent / 100 * (len(ordered) - 1)), len(ordered) - 1)]


def print_percentiles(name: str, values_s: list[float], limit_ms: float) -> None:
    if not values_s:
        print(f"{name:44} nothing measured")
        return
    p50, p99, maximum = (1000 * percentile(values_s, p) for p in (50, 99, 100))
    print(
        f"{name:44} n {len(values_s):6}  p50 {p50:7.1f} ms  p99 {p99:7.1f} ms  max {maximum:7.1f} ms  (limit {limit_ms:.0f} ms)"
    )


@functools.lru_cache(maxsize=256)
def parse_finished(line: bytes) -> tuple[tuple[int, int], ...]:
    """Return the exposure and detector of each finished job in an event.

    The event is parsed once for all viewers, because they share this process's one core.
    """
    updates = json.loads(line[6:])["exposures"]
    return tuple(
        (update["row"]["exposure_id"], cell["detector"])
        for update in updates
        for cell in update["cells"]
        if cell["state"] == "finished"
    )


class Viewer:
    """An open event stream, which records when each detector's result arrived."""

    def __init__(self, address: str) -> None:
        parts = urlsplit(address)
        self._host, self._port = parts.hostname, parts.port
        self.arrivals: dict[tuple[int, int], float] = {}

    async def run(self, ready: asyncio.Semaphore) -> None:
        reader, writer = await asyncio.open_connection(self._host, self._port, limit=2**24)
        writer.write(b"GET /api/events HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
        ready.release()
        try:
            while line := await reader.readline():
                if line.startswith(b"data: ") and b'"exposures"' in line[:40]:
                    now = time.time()  # noqa: TID251 - the same clock as the simulator's
                    for key in parse_finished(line):
                        self.arrivals.setdefault(key, now)
        finally:
            writer.close()


class ExposureSimulator:
    """Enqueues exposures and completes their jobs, and records the times."""

    def __init__(self, camera, redis_url: str, results, *, pace_s: float) -> None:
        self._camera = camera
        self._job_queue = JobQueue(redis_url, camera.name)
        self._results = results
        self._pace_s = pace_s
        self.job_completion_times: dict[tuple[int, int], float] = {}
        self.exposure_completion_times: dict[int, float] = {}

    def play_night(self, n_exposures: int) -> None:
        detectors = sorted(self._camera.science_ids)
        pause = threading.Event()
        for seq_num in range(1, n_exposures + 1):
            key = BatchKey(exposure_id=DAY_OBS * 100_000 + seq_num, pipeline="quicklook")
            info = {"begin": "2026-11-21T03:00:00", "exposure_time_s": 30.0, "physical_filter": "r_57"}
            raws = {number: f"/raws/{seq_num}/{number}.fits" for number in detectors}
            self._job_queue.post(
                BatchSpec(
                    key=key,
                    camera=self._camera.name,
                    image_type="science",
                    expected=frozenset(detectors),
                    raws=raws,
                    info=info,
                )
            )
            while jobs := self._job_queue.claim_many(WorkerSpec(worker_id="poster"), 32, timeout_s=0.01):
                metrics = {"psf_fwhm_arcsec": 0.8, "psf_e1": 0.01, "psf_e2": 0.02, "n_stars": 200, "sky_level_e": 400.0}
                self._job_queue.complete_many([(job, metrics | {"n_stars": job.detector}) for job in jobs])
                now = time.time()  # noqa: TID251 - compared with a browser's clock on the same machine
                for job in jobs:
                    self.job_completion_times[key.exposure_id, job.detector] = now
                self.exposure_completion_times[seq_num] = now
                pause.wait(self._pace_s)


def start_display(camera: str, redis_url: str, folder: Path) -> tuple[subprocess.Popen, str]:
    """Start a display in a process of its own; return it and its address."""
    command = [
        sys.executable,
        "-m",
        "rapid",
        "display",
        "--camera",
        camera,
        "--redis",
        redis_url,
        "--data",
        str(folder),
        "--port",
        "0",
    ]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=(folder / "display.log").open("w"), text=True)
    return process, process.stdout.readline().strip().rstrip("/")


def run_viewers(address: str, n: int) -> tuple[list[Viewer], threading.Thread, "asyncio.AbstractEventLoop"]:
    loop, viewers = asyncio.new_event_loop(), [Viewer(address) for _ in range(n)]
    connected = threading.Event()

    async def main() -> None:
        ready = asyncio.Semaphore(0)
        tasks = [asyncio.create_task(viewer.run(ready)) for viewer in viewers]
        for _ in viewers:
            await ready.acquire()
        connected.set()
        await asyncio.gather(*tasks, return_exceptions=True)

    def run() -> None:
        asyncio.set_event_loop(loop)
        main_task = loop.create_task(main())
        loop.run_until_complete(main_task)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    assert connected.wait(30.0), "the viewers did not connect"
    return viewers, thread, loop


def require_delivery(viewers: list[Viewer], page: Page, *, n_exposures: int, detectors: Collection[int]) -> None:
    """Exit unless all viewers get every result after the first exposure, and the page shows the last one as complete."""
    jobs = {(DAY_OBS * 100_000 + seq_num, number) for seq_num in range(2, n_exposures + 1) for number in detectors}
    last_paint = [f"{n_exposures:06d}", f"{len(detectors)}/{len(detectors)}"]
    end_s = time.monotonic() + DELIVERY_TIMEOUT_S
    while True:
        n_lost = sum(job not in viewer.arrivals for viewer in viewers for job in jobs)
        shown = page.evaluate("() => window.seen.at(-1)?.slice(1)")
        if not n_lost and shown == last_paint:
            return
        if time.monotonic() > end_s:
            sys.exit(
                f"The times mean little: {n_lost} results did not reach a viewer, "
                f"and the page shows {shown} where {last_paint} is expected."
            )
        page.wait_for_timeout(100)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--viewers", type=int, default=50)
    parser.add_argument("--exposures", type=int, default=20)
    parser.add_argument("--camera", default="LSSTCam")
    parser.add_argument("--pace", type=float, default=0.25, help="seconds between groups of 32 results")
    arguments = parser.parse_args()
    camera = load_camera(arguments.camera)
    n_exposures = 1 + arguments.exposures  # The first one is not measured.
    with tempfile.TemporaryDirectory() as name, EmbeddedValkey(Path(name) / "valkey") as valkey:
        folder = Path(name)
        results = open_results(str(folder / "results.sqlite"))
        simulator = ExposureSimulator(camera, valkey.url, results, pace_s=arguments.pace)
        simulator.play_night(1)  # so that the pages have something to paint
        process, address = start_display(camera.name, valkey.url, folder)
        try:
            viewers, _, _ = run_viewers(address, arguments.viewers)
            with open_browser() as browser:
                page = browser.new_page(viewport={"width": 1600, "height": 900})
                page.goto(address)
                page.locator("#live[data-link=live]").wait_for()
                page.evaluate(RECORD_PAINTS_SCRIPT)
                night_thread = threading.Thread(target=simulator.play_night, args=(n_exposures,), daemon=True)
                night_thread.start()
                other = browser.new_page(viewport={"width": 1600, "height": 900})
                paints: dict[str, list[float]] = {path: [] for path in PAGES}
                while night_thread.is_alive() or not paints[PAGES[0]]:
                    for path in PAGES:
                        other.goto(address + path, wait_until="load")
                        paint_ms = other.evaluate(
                            "() => new Promise(done => { const look = () => { const e = performance.getEntriesByName('first-contentful-paint')[0];"
                            " e ? done(e.startTime) : requestAnimationFrame(look); }; look(); })"
                        )
                        paints[path].append(paint_ms / 1000)
                require_delivery(viewers, page, n_exposures=n_exposures, detectors=camera.science_ids)
                seen = page.evaluate("() => window.seen")
        finally:
            process.terminate()
            process.wait(20)
            results.close()
        report(viewers, simulator, seen, paints, n_detectors=len(camera.science_ids))


def report(viewers, simulator, paint_records, paints, *, n_detectors: int) -> None:
    warm_up_jobs = {key for key in simulator.job_completion_times if key[0] == DAY_OBS * 100_000 + 1}
    stream_delays_s = [
        viewer.arrivals[key] - completed_at
        for viewer in viewers
        for key, completed_at in simulator.job_completion_times.items()
        if key not in warm_up_jobs
    ]
    screen_delays_s = []
    for seq_num, completed_at in simulator.exposure_completion_times.items():
        shown = f"{n_detectors}/{n_detectors}"
        painted_at = next(
            (
                ms / 1000
                for ms, seq, text in paint_records
                if seq == f"{seq_num:06d}" and text == shown and ms / 1000 > completed_at - 5
            ),
            None,
        )
        if painted_at is not None and seq_num > 1:
            screen_delays_s.append(max(painted_at - completed_at, 0.0))
    print(
        f"{len(viewers)} viewers, {len(simulator.exposure_completion_times) - 1} exposures of {n_detectors} detectors"
    )
    print_percentiles("completed job to a viewer's stream", stream_delays_s, 200)
    print_percentiles("last result of an exposure to the screen", screen_delays_s, 200)
    for path, values in paints.items():
        print_percentiles(f"first paint of {path}", values, 1000)
    all_paints = [value for values in paints.values() for value in values]
    print(f"median first paint of all pages {1000 * statistics.median(all_paints):.0f} ms")


if __name__ == "__main__":
    main()
