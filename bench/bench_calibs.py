"""Measure the costs of an afternoon's calibration in the whole system: disk, CPU, the next exposure and memory.

    python bench/bench_calibs.py [--ccds N] [--frames BIASES DARKS FLATS] [--workers N] [--folder DIR]

The roles run as under `rapid up`, on full-size CCDs of LSSTCam. They get science exposures without calibs, then biases,
darks and flats, from which they build masters and defects, and then science exposures again. CPU times are those of all
roles. Every CCD has its own pixels, because the verification rejects calibs with the read noise of another CCD.
"""

import argparse
import os
import statistics
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
from sky_raws import CAMERA_NAME, SharedPixelRaws, make_calibration_blocks, make_science_block, plan_exposures
from whole_system import (
    StagedExposure,
    System,
    Timing,
    measure_cpu_s,
    measure_private_memory,
    require_full_work,
    stage_exposure,
    start_system,
    wait_until_idle,
)

from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import CalibState

N_SCIENCE = 4
"""Number of science exposures before and after the calibration. The first of each is left out of the medians."""

MEMORY_INTERVAL_S = 0.02


@contextmanager
def sample_worker_memory(workers: list[list[psutil.Process]]) -> Iterator[list[int]]:
    """Yield a list that receives the memory of the largest worker at short intervals."""
    samples: list[int] = []
    stop = threading.Event()

    def sample() -> None:
        while not stop.wait(MEMORY_INTERVAL_S):
            samples.append(max(map(measure_private_memory, workers)))

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        stop.set()
        thread.join()


def deliver_science(system: System, exposures: list[StagedExposure]) -> list[Timing]:
    """Deliver exposures one at a time, each after the roles have become idle; return their timings.

    Exit unless they are measured with all certified calibs.
    """
    certified = system.results.calibs(CAMERA_NAME, state=CalibState.CERTIFIED)
    timings = []
    for exposure in exposures:
        wait_until_idle(system.supervisor)
        timings.append(system.deliver(exposure))
        require_full_work(system, exposure, certified)
    return timings


def report_disk(system: System, folder: Path, detector_ids: tuple[int, ...]) -> None:
    """Print the size of the calibs' folder; exit unless every CCD has four certified calibs."""
    records = system.results.calibs(CAMERA_NAME, state=None)
    if sum(record.state is CalibState.CERTIFIED for record in records) != 4 * len(detector_ids):
        rejected = [f"{record.calib_id}: {record.state_reason}" for record in records if record.state_reason]
        sys.exit(f"Not all calibs were certified. {len(records)} were built; rejected: {rejected}")
    camera = load_camera(CAMERA_NAME)
    n_pixels = sum(camera.by_id[number].height * camera.by_id[number].width for number in detector_ids)
    n_bytes = sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())
    print(f"disk: {n_bytes / n_pixels:.1f} bytes per pixel, {n_bytes / len(detector_ids) / 1e6:.0f} MB per CCD")


def run_afternoon(system: System, exposures: list[StagedExposure], calibs: Path) -> None:
    """Deliver the exposures, and print the measurements."""
    supervisor = system.supervisor
    detector_ids = exposures[0].planned.detectors
    n_ccds = len(detector_ids)
    parents = [psutil.Process(pid) for name, pid in supervisor.processes().items() if name.startswith("worker")]
    workers = [[parent, *parent.children(recursive=True)] for parent in parents]
    without_calibs = deliver_science(system, exposures[:N_SCIENCE])
    quick_look_s = statistics.median(timing.cpu_s.total() for timing in without_calibs[1:]) / n_ccds
    print(f"quick look without calibs: {quick_look_s:.3f} core-s per CCD", flush=True)
    wait_until_idle(supervisor)
    before_s = measure_cpu_s(supervisor)
    with sample_worker_memory(workers) as calibration_memory:
        for exposure in exposures[N_SCIENCE:-N_SCIENCE]:
            system.deliver(exposure)
        system.wait_for_summary(lambda batch: batch.pipeline == "build_defects")
        wait_until_idle(supervisor)
    cpu_s = measure_cpu_s(supervisor) - before_s
    report_disk(system, calibs, detector_ids)
    print(
        f"calibration: {cpu_s.total() / n_ccds:.2f} core-s per CCD, {cpu_s.total() / n_ccds / quick_look_s:.1f} quick looks\n"
        f"  by role: {', '.join(f'{role} {value / n_ccds:.2f}' for role, value in cpu_s.most_common(6))}",
        flush=True,
    )
    with sample_worker_memory(workers) as science_memory:
        first, *later = deliver_science(system, exposures[-N_SCIENCE:])
    later_cpu_s = statistics.median(timing.cpu_s.total() for timing in later)
    later_s = statistics.median(timing.summary_s for timing in later)
    worker_s = statistics.median(timing.cpu_s["worker"] + timing.cpu_s["worker child"] for timing in later)
    last_results = system.results.results(exposures[-1].planned.exposure_id)
    print(
        f"later exposures, with {', '.join(sorted(last_results[0].provenance.calibs))}: "
        f"{later_cpu_s / n_ccds:.3f} core-s per CCD, {later_s:.2f} s to the summary\n"
        f"  payloads {statistics.median(result.timings['cpu_s'] for result in last_results):.3f} core-s per CCD, "
        f"the whole worker {worker_s / n_ccds:.3f}\n"
        f"first exposure with new calibs: {first.cpu_s.total() / later_cpu_s:.2f} times their CPU time, "
        f"{first.summary_s / later_s:.2f} times their time to the summary\n"
        f"peak memory of a worker with its payload process, without mapped files: "
        f"{max(calibration_memory) / 1e6:.0f} MB while calibrating, {max(science_memory) / 1e6:.0f} MB afterwards; "
        f"of that the parent process {max(measure_private_memory([parent]) for parent in parents) / 1e6:.0f} MB"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ccds", type=int, default=9, help="number of CCDs that are read out")
    parser.add_argument("--frames", type=int, nargs=3, default=[5, 5, 5], help="numbers of biases, darks and flats")
    parser.add_argument("--workers", type=int, default=2, help="number of workers")
    parser.add_argument("--folder", type=Path, help="parent of the temporary folder")
    arguments = parser.parse_args()
    science = make_science_block(N_SCIENCE)
    planned = plan_exposures(
        [science, *make_calibration_blocks(*arguments.frames), science], n_detectors=arguments.ccds
    )
    raws = SharedPixelRaws(planned[0].detectors, n_distinct=len(planned[0].detectors))
    with tempfile.TemporaryDirectory(prefix="rapid-calibs-", dir=arguments.folder) as name:
        folder = Path(name)
        exposures = [stage_exposure(folder, raws, exposure) for exposure in planned]
        os.sync()  # otherwise writing the raws would compete with the measurement
        with start_system(folder / "system", n_workers=arguments.workers, calibs=folder / "calibs") as system:
            run_afternoon(system, exposures, folder / "calibs")


if __name__ == "__main__":
    main()
