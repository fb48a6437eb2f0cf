"""Measure the time from the last raw to the final verdict on nine CCDs, in the whole system as `rapid up` runs it.

    python bench/bench_last_word.py [--n 6] [--spread-s 0] [--workers 2]

Each exposure of LSSTComCam has nine raws of 4k x 4k pixels with 2000 stars; its CCDs share their pixels. The first exposure
also fills the caches that are filled once per night, and is left out of the median. The goal is 2 s on two idle cores.
"""

import argparse
import math
import statistics
import tempfile
from pathlib import Path
from threading import Event as ThreadEvent

from whole_system import follow_events, measure_cpu_s, require_judged_exposures, wait_until_idle

from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan
from replay.simulated.render import Renderer

CAMERA = "LSSTComCam"


def write_exposures(folder: Path, n: int) -> dict[int, list[Path]]:
    """Write the raws outside the watched folder; return their paths by exposure."""
    camera = load_camera(CAMERA)
    block = {"kind": "science", "n": n, "physical_filter": "r_03", "seeing_arcsec": 0.8}
    plan = {"camera": CAMERA, "day_obs": 20261120, "seed": 1, "stars_per_detector": 2000, "blocks": [block]}
    renderer, raws = Renderer(camera, 1), {}
    for exposure in NightPlan.model_validate(plan).exposures():
        stack, _ = renderer.render(exposure, camera.detectors[0])
        raws[exposure.exposure_id] = [folder / f"{exposure.obs_id}_{ccd.name}.fits" for ccd in camera.detectors]
        for path, detector in zip(raws[exposure.exposure_id], camera.detectors, strict=True):
            path.write_bytes(raw_bytes(primary_header(exposure, camera, detector), stack, detector))
    return raws


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--n", type=int, default=6, help="number of exposures")
    parser.add_argument("--spread-s", type=float, default=0.0, help="time from the first raw to the last")
    parser.add_argument("--workers", type=int, default=2)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rapid-last-word-") as name:
        folder, final_verdict_delays_s = Path(name), []
        (folder / "raws").mkdir()
        exposures = write_exposures(folder, options.n)
        settings = make_settings(camera=CAMERA, raws=str(folder / "raws"), data=folder / "data", port=0)
        supervisor = Supervisor(settings, n_workers=options.workers)
        supervisor.start()
        try:
            with JobQueue(supervisor.redis_url, CAMERA) as job_queue:
                events = follow_events(job_queue)
                next(event for event in events if event.kind is EventKind.WORKER_JOINED)
                for exposure_id, paths in exposures.items():
                    cpu_before_s = wait_until_idle(supervisor)
                    for path in paths:
                        ThreadEvent().wait(options.spread_s / (len(paths) - 1))
                        path.rename(folder / "raws" / path.name)
                    begin_ms = job_queue.now_ms()
                    for event in events:
                        if event.exposure_id == exposure_id and event.kind is EventKind.SUMMARY_READY:
                            verdict = Verdict.model_validate(event.data["verdict"])
                            delay_s = (event.at_ms - begin_ms) / 1000
                            print(f"{exposure_id}: {delay_s:+.2f} s from the last raw: {verdict.text}", flush=True)
                            if not verdict.is_provisional:
                                break
                    final_verdict_delays_s.append(delay_s)
                    print(f"  {measure_cpu_s(supervisor).total() - cpu_before_s:.1f} core-s", flush=True)
        finally:
            supervisor.stop()
        require_judged_exposures(settings.results, CAMERA, options.n)
    first_s, *later_s = final_verdict_delays_s
    print(f"last raw to final verdict: median {statistics.median(later_s or [math.nan]):.2f} s, first {first_s:.2f} s")


if __name__ == "__main__":
    main()
