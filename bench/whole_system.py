"""Run all roles as `rapid up` does, send exposures through them, and measure their CPU time."""

import math
import os
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import chdir, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from threading import Event as ThreadEvent

import psutil
from sky_raws import CAMERA_NAME, SharedPixelRaws

from rapid.coordination.control.store import ControlStore
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.naming import raw_key
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.stores.results.models import CalibRecord, DetectorResult
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.simulated.all_kernels import compile_all_kernels
from replay.simulated.night import expected_sensors
from replay.simulated.plan import PlannedExposure

MAX_IDLE_CORES = 0.05
"""Maximum use of the CPU by all roles at which they count as idle."""

MAX_IDLE_CORES_PER_WORKER = 0.0003
"""What each stand-in worker may add to that. It renews its claim, and the head and the display read its state."""

IDLE_TIMEOUT_S = 1800.0

EVENT_TIMEOUT_S = 300.0
"""The benchmark fails if the job queue has no event for this time [s]."""


@dataclass
class StagedExposure:
    """An exposure whose raws are written, but are not in the watched folder yet."""

    planned: PlannedExposure
    paths: list[Path]


@dataclass
class Timing:
    """The costs of one exposure from the arrival of its raws.

    Attributes
    ----------
    detectors_s, summary_s
        Time until the last job and until the complete summary.
    cpu_s
        CPU time until the summary, by role.
    disk_bytes
        Bytes that the roles read from the disk and not from the page cache.
    """

    detectors_s: float
    summary_s: float
    cpu_s: Counter[str]
    disk_bytes: int


def stage_exposure(folder: Path, raws: SharedPixelRaws, planned: PlannedExposure) -> StagedExposure:
    """Write the raws of an exposure into a folder, unless it has them."""
    paths = []
    for number in planned.detectors:
        paths.append(folder / Path(raw_key(CAMERA_NAME, planned.obs_id, raws.camera.by_id[number].name)).name)
        if not paths[-1].exists():
            paths[-1].write_bytes(raws.make_raw(planned, number))
    return StagedExposure(planned, paths)


def list_processes(supervisor: Supervisor) -> Iterator[tuple[str, psutil.Process]]:
    """Yield the processes of all roles with a label, such as ``gather`` or ``gather plot_process``."""
    for name, pid in supervisor.processes().items():
        root = psutil.Process(pid)
        role = name.rstrip("0123456789-.")
        yield role, root
        for process in root.children(recursive=True):
            try:
                command, program = process.cmdline(), process.name()
            except psutil.NoSuchProcess:  # It has ended meanwhile.
                continue
            module = command[command.index("-m") + 1].rsplit(".", 1)[-1] if "-m" in command[:-1] else program
            yield f"{role} {module}", process


def measure_cpu_s(supervisor: Supervisor) -> Counter[str]:
    """Return the CPU time of the roles so far, by the labels of `list_processes`."""
    cpu_s: Counter[str] = Counter()
    for label, process in list_processes(supervisor):
        with suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            cpu_s[label] += times.user + times.system
    return cpu_s


def measure_private_memory(processes: list[psutil.Process]) -> int:
    """Return the resident memory of some processes without mapped files [byte]."""
    return sum(memory.rss - memory.shared for memory in (process.memory_info() for process in processes))


def follow_events(job_queue: JobQueue) -> Iterator[Event]:
    """Yield the events of the job queue, and exit if they stop."""
    last_id = "0"
    while events := job_queue.events(last_id, timeout_s=EVENT_TIMEOUT_S):
        yield from events
        last_id = events[-1].event_id
    sys.exit(f"There was no event for {EVENT_TIMEOUT_S:.0f} s.")


def wait_until_idle(supervisor: Supervisor, *, interval_s: float = 2.0, n_stand_ins: int = 0) -> float:
    """Wait until the roles are idle, as between two exposures; return their CPU time so far [s]."""

    def add_up() -> float:
        return sum(measure_cpu_s(supervisor).values())

    previous_s, cpu_s = -math.inf, add_up()
    max_cores, end_s = MAX_IDLE_CORES + n_stand_ins * MAX_IDLE_CORES_PER_WORKER, time.monotonic() + IDLE_TIMEOUT_S
    while cpu_s - previous_s > max_cores * interval_s:
        if time.monotonic() > end_s:
            sys.exit(f"The roles do not become idle: they still use {(cpu_s - previous_s) / interval_s:.2f} cores.")
        ThreadEvent().wait(interval_s)
        previous_s, cpu_s = cpu_s, add_up()
    return cpu_s


def evict_from_page_cache(folder: Path) -> None:
    """Remove the files below a folder from the page cache. Pages that a process has mapped stay."""
    os.sync()
    for path in folder.rglob("*"):
        if path.is_file():
            with path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@dataclass
class System:
    """A running installation that watches the folder ``raws``."""

    supervisor: Supervisor
    events: Iterator[Event]
    results: ResultsStore
    raws: Path

    def deliver(self, exposure: StagedExposure) -> Timing:
        """Link all raws of an exposure into the watched folder at once, and wait for its complete summary."""
        planned = exposure.planned
        folder = self.raws / str(planned.day_obs) / planned.obs_id
        folder.mkdir(parents=True)
        sensors = expected_sensors(planned, load_camera(CAMERA_NAME))
        (folder / f"{planned.obs_id}_expectedSensors.json").write_bytes(sensors)
        for path in exposure.paths:
            path.read_bytes()  # a raw that has just been written is in the page cache
        cpu_before_s, bytes_before = measure_cpu_s(self.supervisor), self._count_disk_bytes()
        for path in exposure.paths:
            (folder / path.name).hardlink_to(path)
        begin_s = time.monotonic()
        last_job_s = self.wait_for_summary(lambda batch: batch.exposure_id == planned.exposure_id)
        return Timing(
            detectors_s=last_job_s - begin_s,
            summary_s=time.monotonic() - begin_s,
            cpu_s=measure_cpu_s(self.supervisor) - cpu_before_s,
            disk_bytes=self._count_disk_bytes() - bytes_before,
        )

    def wait_for_summary(self, is_awaited: Callable[[BatchKey], bool]) -> float:
        """Wait for the complete summary of a batch; return the monotonic time at which its last job finished."""
        last_job_s = time.monotonic()
        for event in self.events:
            if event.batch_id is None or not is_awaited(BatchKey.parse(event.batch_id)):
                continue
            if event.kind is EventKind.JOB_FINISHED:
                last_job_s = time.monotonic()
            elif event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete"):
                break
        return last_job_s

    def _count_disk_bytes(self) -> int:
        return sum(process.io_counters().read_bytes for _, process in list_processes(self.supervisor))


def require_psfs(results: Iterable[DetectorResult], n_jobs: int) -> None:
    """Exit unless this number of jobs have measured a PSF, because any other job does less work."""
    if (n_measured := sum(bool(result.metrics.get("n_psf_stars")) for result in results)) < n_jobs:
        sys.exit(f"Only {n_measured} of {n_jobs} jobs have measured a PSF. The times are not valid.")


def require_full_work(system: System, exposure: StagedExposure, records: Iterable[CalibRecord]) -> None:
    """Exit unless every CCD has a PSF and all these calibs were applied, because any other job does less work."""
    results = system.results.results(exposure.planned.exposure_id)
    require_psfs(results, len(exposure.paths))
    applied = {calib_id for result in results for calib_id in result.provenance.calibs.values()}
    if unused := sorted({record.calib_id for record in records} - applied):
        sys.exit(f"{len(unused)} calibs were not applied, such as {unused[0]}. The times are not valid.")


def require_judged_exposures(url: str, camera: str, n_exposures: int) -> None:
    """Exit unless a results store has this number of complete exposures, each with a verdict on its stars."""
    with closing(open_results(url)) as results:
        judged = {
            summary.exposure
            for summary in results.summaries(camera, limit=None)
            if summary.is_complete and summary.verdict and summary.metrics.get("psf_fwhm_arcsec_median")
        }
    if len(judged) != n_exposures:
        sys.exit(
            f"{len(judged)} of {n_exposures} exposures are complete, with a FWHM and a verdict. The times are not valid."
        )


@contextmanager
def start_system(folder: Path, *, n_workers: int, calibs: Path | None = None) -> Iterator[System]:
    """Start a new installation in a folder, and wait for its workers. No kernel is left to compile."""
    compile_all_kernels(report=lambda _text: None)
    folder = folder.resolve()
    raws = folder / "raws"
    raws.mkdir(parents=True)
    settings = make_settings(camera=CAMERA_NAME, raws=str(raws), data=folder / "data", calibs_path=calibs, port=0)
    supervisor = Supervisor(settings, n_workers=n_workers)
    with chdir(folder):  # so that the roles find the source through PYTHONPATH
        supervisor.start()
    try:
        with (
            JobQueue(supervisor.redis_url, CAMERA_NAME) as job_queue,
            closing(open_results(settings.results)) as results,
        ):
            # Exposures follow each other quickly here, and load shedding would measure only some of their rows.
            control = ControlStore(job_queue.connection, load_camera(CAMERA_NAME), default_pipeline_registry())
            control.change({"shedding": {"enabled": False}}, by="bench", door="cli", reason="benchmark")
            events = follow_events(job_queue)
            for _ in range(n_workers):
                next(event for event in events if event.kind is EventKind.WORKER_JOINED)
            yield System(supervisor, events, results, raws)
    finally:
        supervisor.stop()
