"""All science CCDs of LSSTCam through the whole system, as `rapid up` runs it; the peers on a sample beside it.

    python bench/bench_focal_plane.py [--ccds N] [--workers N] [--distinct N] [--stars N] [--folder DIR] [--rows F ...]

Head, workers, gather and display run as processes of their own on an embedded Valkey. The raws, of 4k x 4k pixels and
16 Rice-compressed amps with 2000 stars, are prepared first; then they are linked into the raw store all at once, and
the clock runs from the last one to the verdict on all CCDs: once for all rows, once for a quarter. Each installation
gets two exposures: a night's first also pays for the memory of every role. The pixels are rendered for nine CCDs and
shared by the others, whose headers are their own. The folder (7 GB) is removed at the end.
"""

import argparse
import os
import shutil
import sys
import tempfile
import time
import warnings
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from threading import Event as Flag

import psutil
import yaml
from bench_isr import DETECTOR, Calibs
from bench_quicklook import by_peers, core_ms
from sky_raws import CAMERA_NAME, SkyRaws, make_sky_raw

from rapid.board.dispatch.board import Board
from rapid.board.dispatch.models import Event, EventKind
from rapid.definitions.exposure.naming import raw_key
from rapid.definitions.pipeline.store import load_pipeline
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.simulated.night import expected_sensors

QUIET_CPU_S = 0.1
"""CPU time of all roles in two seconds, up to which they are idle."""

STALL_S = 300.0
"""With nothing finished for this long the run has failed."""


@dataclass
class Exposure:
    """The raws of one exposure, and the files in which they wait."""

    source: SkyRaws
    paths: list[Path]


@dataclass
class Run:
    """What one exposure took, from the last raw that appeared."""

    detectors_s: float
    summary_s: float
    cpu_s: dict[str, float]


def prepare(folder: Path, source: SkyRaws) -> Exposure:
    """Write the raws of an exposure aside."""
    keys = {
        number: raw_key(CAMERA_NAME, source.exposure.obs_id, source.camera.by_id[number].name)
        for number in source.exposure.detectors
    }
    paths = [folder / Path(key).name for key in keys.values()]
    for number, path in zip(keys, paths, strict=True):
        path.write_bytes(source.raw(number))
    return Exposure(source, paths)


def tree_cpu_s(pids: dict[str, int]) -> dict[str, float]:
    """Return CPU time by role, that of the programs a role has started beside it: ``gather plot_process``."""
    found: dict[str, float] = {}
    for name, pid in pids.items():
        root = psutil.Process(pid)
        role = name.rstrip("0123456789-.")
        for process in (root, *root.children(recursive=True)):
            words = process.cmdline()
            module = words[words.index("-m") + 1].rsplit(".", 1)[-1] if "-m" in words[:-1] else ""
            label = role if process.pid == pid else f"{role} {module or process.name()}"
            times = process.cpu_times()
            found[label] = found.get(label, 0.0) + times.user + times.system
    return found


def follow(board: Board) -> Iterator[Event]:
    """Yield the events of the board; end the program if they stop."""
    last = "0"
    while events := board.events(last, timeout_s=STALL_S):
        yield from events
        last = events[-1].event_id
    sys.exit(f"nothing for {STALL_S:.0f} s")


def wait_until_quiet(supervisor: Supervisor) -> float:
    """Wait until the roles are idle, as between two exposures; return their CPU time so far [s]."""
    before, spent_s = -STALL_S, 0.0
    while spent_s - before > QUIET_CPU_S:
        Flag().wait(2.0)
        before, spent_s = spent_s, sum(tree_cpu_s(supervisor.processes()).values())
    return spent_s


def play(supervisor: Supervisor, events: Iterator[Event], exposure: Exposure, store: Path) -> Run:
    """Lay the raws down when the roles are idle, and follow them to the complete summary."""
    planned = exposure.source.exposure
    folder = store / str(planned.day_obs) / planned.obs_id
    folder.mkdir(parents=True)
    (folder / f"{planned.obs_id}_expectedSensors.json").write_bytes(expected_sensors(planned, exposure.source.camera))
    wait_until_quiet(supervisor)
    for path in exposure.paths:
        path.read_bytes()  # a raw that has just been written is in the system's cache
    before = tree_cpu_s(supervisor.processes())
    for path in exposure.paths:
        (folder / path.name).hardlink_to(path)
    begin_s = finished_s = time.monotonic()
    for event in (one for one in events if one.exposure_id == planned.exposure_id):
        if event.kind is EventKind.JOB_FINISHED:
            finished_s = time.monotonic()
        elif event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete"):
            break
    summary_s = time.monotonic() - begin_s
    cpu_s = {role: spent - before.get(role, 0.0) for role, spent in tree_cpu_s(supervisor.processes()).items()}
    return Run(finished_s - begin_s, summary_s, cpu_s)


def report(run: Run, results: ResultsStore, exposure: Exposure) -> None:
    """Print the times and the verdict of an exposure."""
    planned = exposure.source.exposure
    found, summary = results.results(planned.exposure_id), results.latest_summary(CAMERA_NAME, planned.exposure_id)
    payloads_s, total_s = sum(result.timings["cpu_s"] for result in found), sum(run.cpu_s.values())
    metrics = summary.metrics
    print(
        f"{100 * metrics.get('measured_fraction', 1):.0f} % of the rows, exposure {planned.seq_num}: "
        f"verdict {run.summary_s:.1f} s after the last raw, all {len(found)} CCDs after {run.detectors_s:.1f} s\n"
        f"  {total_s:.1f} core-s: payloads {payloads_s:.1f}, all around them {total_s - payloads_s:.1f}\n"
        f"  by role: {', '.join(f'{role} {value:.1f}' for role, value in sorted(run.cpu_s.items()) if value > 0.05)}\n"
        f"  memory of a payload process: peak {max(r.resources['max_rss_mb'] for r in found):.0f} MB\n"
        f"  summary {summary.version}: FWHM {metrics['psf_fwhm_arcsec_median']:.3f} arcsec, "
        f"sky {metrics['sky_level_e_median']:.1f} electron, {metrics['n_stars_total']} stars. {summary.verdict.text}",
        flush=True,
    )


def run_system(folder: Path, exposures: list[Exposure], *, n_workers: int, rows: float) -> float:
    """Send exposures through a new installation and print their times; return the CPU time of the last one [s]."""
    (folder / "raws").mkdir(parents=True)
    quicklook = load_pipeline("quicklook").with_config({"isr": {"row_fraction": rows}})
    (folder / "pipelines.yaml").write_text(yaml.safe_dump({"pipelines": [quicklook.model_dump(mode="json")]}))
    os.environ["RAPID_PIPELINE_PATH"] = str(folder)
    settings = make_settings(camera=CAMERA_NAME, raws=str(folder / "raws"), data=folder / "data", port=0)
    supervisor = Supervisor(settings, n_workers=n_workers)
    supervisor.start()
    try:
        with Board(supervisor.redis_url, CAMERA_NAME) as board, closing(open_results(settings.results)) as results:
            events = follow(board)
            next(event for event in events if event.kind is EventKind.WORKER_JOINED)
            for exposure in exposures:
                run = play(supervisor, events, exposure, folder / "raws")
                report(run, results, exposure)
    finally:
        supervisor.stop()
    return sum(run.cpu_s.values())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ccds", type=int, default=189, help="CCDs that are read out")
    parser.add_argument("--workers", type=int, default=min(2, os.cpu_count() or 2))
    parser.add_argument("--distinct", type=int, default=9, help="CCDs whose pixels are rendered")
    parser.add_argument("--stars", type=int, default=2000, help="stars on a CCD")
    parser.add_argument("--sample", type=int, default=3, help="raws given to the peers")
    parser.add_argument("--folder", type=Path, help="where to work; a temporary folder if left out")
    parser.add_argument("--rows", type=float, nargs="+", default=[1.0, 0.25], help="fractions of the rows")
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    folder = Path(tempfile.mkdtemp(prefix="rapid-focal-plane-", dir=arguments.folder))
    try:
        sources = (
            SkyRaws(arguments.distinct, stars_per_detector=arguments.stars, n_detectors=arguments.ccds, place=place)
            for place in range(2)
        )
        exposures = [prepare(folder, source) for source in sources]
        os.sync()  # or the disk's writing would count as ours
        paths = exposures[0].paths
        print(
            f"{len(paths)} raws of {exposures[0].source.n_distinct} distinct CCDs, "
            f"{sum(path.stat().st_size for path in paths) / 1e9:.2f} GB; {arguments.workers} workers",
            flush=True,
        )
        spent_s = [
            run_system(folder / f"rows-{rows}", exposures, n_workers=arguments.workers, rows=rows)
            for rows in arguments.rows
        ]
        raw = make_sky_raw(DETECTOR.id, stars_per_detector=arguments.stars)
        peers_s = len(paths) * core_ms(lambda: by_peers(raw, Calibs()), arguments.sample)[0] / 1e3
        print(
            f"astropy, ccdproc, sep and galsim without any system, from {arguments.sample} CCDs: {peers_s:.0f} core-s, "
            f"{' and '.join(f'{peers_s / ours:.1f}' for ours in spent_s)} times as much"
        )
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
