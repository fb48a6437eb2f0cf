"""Measure what a season of LSSTCam stores, and whether anything else grows with time.

    python bench/bench_season.py [STAGE ...] [--minutes 30] [--year-nights 365] [--recording FOLDER]
    python bench/bench_season.py queue [--nights 9] [--fault no-workers] [--faulty-nights 1]

roles
    The real head, gather, publisher and display run on Valkey and PostgreSQL, with the limits of the chart. The workers
    of `stand_ins.py` return the complete results that `season_recording.py` records, for 189 CCDs. They play calibrations
    and visits for some minutes without idle time. The night is then filled with copies, and they play its end; once more
    after a year of copies has been added. That year has every summary, but the results of only one CCD, because all would
    take most of a terabyte.
worker
    A real worker measures one CCD again and again.
queue
    Each day has calibrations and a night of LSSTCam with its corner sensors, guiders and the single-frame pipeline, and of
    LATISS. The active optics asks for every visit's wavefronts. Valkey and the job queue are real. The roles are stand-ins,
    which send the recorded messages of real ones (`tests/season`).

The exit status is 1 if a store exceeds `rapid cluster plan` by a quarter, if a role would exceed its limit within a night, or
if the worker grows.
"""

import argparse
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import closing
from datetime import UTC, datetime, timedelta
from itertools import islice
from pathlib import Path
from statistics import median

import psutil
import redis

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from role_costs import measure_cpu_ms
from season_recording import read_jobs
from season_roles import PlayedNight, measure_starts_and_pages, play_night, read_memory_limits_mb, settle_night
from season_stores import EXPOSURES_PER_NIGHT, fill_bucket, fill_two_nights, fill_year, list_largest_tables, vacuum
from sky_raws import CAMERA_NAME, DAY_OBS, SharedPixelRaws, make_calibration_blocks, make_science_block, plan_exposures
from stand_ins import RecordedJob, Recording
from whole_system import measure_private_memory, stage_exposure, start_system

from rapid.base.runtime.open_files import raise_file_limit
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.models import FileCategory, RetentionPolicy
from rapid.stores.retention.stored_sizes import DatabaseSize
from replay.simulated.plan import PlannedExposure
from replay.simulated.storage_plan import SMALL_SENSORS, plan_calibration, plan_calibs, plan_redis, plan_visit
from tests.season.nights import USES, VISITS_PER_NIGHT, Fault, Summit, read_summit_limit
from tests.support.postgres import serve_postgres

MIB = 2**20
MAX_EXCESS = 1.25
"""Factor by which a store may exceed the plan."""
MIN_VISITS = 5
MIN_EXPOSURES_FOR_GROWTH = 90
"""Number of exposures whose last two fifths come after the display has filled its cache of 48."""
MAX_GROWTH, MAX_GROWTH_MB = 1.1, 15.0
"""Tolerated growth of memory. Allocators and caches change it by a few per cent."""


def compare_with_plan(name: str, measured_bytes: float, planned_bytes: float) -> Iterator[str]:
    """Print a size beside the plan, and yield a message if it exceeds it."""
    print(f"{name:44} {measured_bytes / 1e6:9.2f} {planned_bytes / 1e6:9.2f}", flush=True)
    if measured_bytes > MAX_EXCESS * planned_bytes:
        yield f"{name} exceeds the plan by {measured_bytes / planned_bytes - 1:.0%}"


def find_growth(name: str, memory_mb: list[float]) -> Iterator[str]:
    """Yield a message if the last fifth of a series is above the second. In the first, caches fill."""
    fifth = len(memory_mb) // 5
    if len(memory_mb) >= MIN_EXPOSURES_FOR_GROWTH:
        early, late = median(memory_mb[fifth : 2 * fifth]), median(memory_mb[-fifth:])
        if late > max(MAX_GROWTH * early, early + MAX_GROWTH_MB):
            yield f"{name} has grown from {early:.0f} to {late:.0f} MB"


def limit_time(exposures: Iterable[PlannedExposure], *, n_min: int, minutes: float) -> Iterator[PlannedExposure]:
    """Yield some exposures, and then more until the time is over."""
    end_s = time.monotonic() + 60 * minutes
    for number, exposure in enumerate(exposures, 1):
        yield exposure
        if number >= n_min and time.monotonic() > end_s:
            return


def check_stores(night: PlayedNight, jobs: list[RecordedJob], options: argparse.Namespace) -> Iterator[str]:
    """Print what the exposures have stored. The first of each kind is left out, because it creates files and pages."""
    camera, first_visit = load_camera(CAMERA_NAME), 3 * options.calibrations
    planned = plan_exposures([make_science_block(1)], n_detectors=options.ccds)[0]
    detectors = [camera.by_id[number] for number in planned.detectors]
    visit, calibration = (
        night.measure_growth(first_visit, len(night.sizes) - 1),
        night.measure_growth(0, first_visit - 1),
    )

    print(f"\n{len(night.sizes) - first_visit} visits of {len(detectors)} CCDs\n{'[MB]':44}  measured   planned")
    for name, growth, plan in (
        ("a visit", visit, plan_visit(detectors)),
        ("a calibration exposure", calibration, plan_calibration(detectors)),
    ):
        yield from compare_with_plan(f"database: {name}", growth["database"], plan.results_bytes)
        yield from compare_with_plan(f"products: {name}", growth["products"], plan.products_bytes)

    recorded = [camera.by_id[number] for number in {job.result.detector for job in jobs if job.result.is_build}]
    calib_bytes = sum(path.stat().st_size for path in (options.recording / "data/calibs").rglob("*.fits"))
    yield from compare_with_plan(f"calibs: a set of {len(recorded)} CCDs", calib_bytes, plan_calibs(recorded))

    for purpose, size in SMALL_SENSORS.items():
        own_jobs = [
            job
            for job in jobs
            if camera.by_id[job.result.detector].purpose is purpose and job.result.image_type == "science"
        ]
        if folders := {path.parent for job in own_jobs for path in job.files.values()}:
            n_bytes = sum(path.stat().st_size for folder in folders for path in folder.iterdir())
            sensors = [camera.by_id[number] for number in {job.result.detector for job in own_jobs}]
            name = f"products: {len(sensors)} of purpose {purpose.value}"
            yield from compare_with_plan(name, n_bytes, size.add_up(sensors).products_bytes)

    parts = (FileCategory.PICTURES, FileCategory.STAR_LISTS, FileCategory.PROVENANCE, "other products")
    print(f"A visit has {visit['files']:.0f} files:", ", ".join(f"{part} {visit[part] / 1e6:.2f} MB" for part in parts))


def check_memory(night: PlayedNight, first_visit: int) -> Iterator[str]:
    """Extrapolate each role's memory to the end of the night, and yield a message if that exceeds its limit.

    The display and the publisher hold the night, and the head its last 400 exposures, so a short play never sees them level.
    """
    fifth = (len(night.memory_mb) - first_visit) // 5
    yield from check_limits(night)
    if 5 * fifth < MIN_EXPOSURES_FOR_GROWTH:
        print(f"The growth of memory is not checked, because that needs {MIN_EXPOSURES_FOR_GROWTH} visits.")
        return

    for role, limit_mb in read_memory_limits_mb().items():
        memory_mb = [sample[role] for sample in night.memory_mb]
        earlier, late = median(memory_mb[-2 * fifth : -fifth]), median(memory_mb[-fifth:])
        at_dawn = late + max(late - earlier, 0.0) / fifth * (EXPOSURES_PER_NIGHT - len(memory_mb))
        print(f"{role}: {earlier:.0f} and then {late:.0f} MB, extrapolated {at_dawn:.0f} of {limit_mb:.0f} MB at dawn")
        if at_dawn > limit_mb:
            yield f"{role} would exceed its limit before the end of the night"


def check_limits(night: PlayedNight) -> Iterator[str]:
    """Yield a message for each role that has exceeded its memory limit at the summit."""
    for role, limit_mb in read_memory_limits_mb().items():
        if (peak_mb := max(sample[role] for sample in night.memory_mb)) > limit_mb:
            yield f"{role} has used {peak_mb:.0f} MB, but its limit is {limit_mb:.0f} MB"


def expire_details(results: ResultsStore, folder: Path, camera: Camera, *, n_visits: int) -> None:
    """Let the details of the played night expire, and print what that frees."""
    policy, now = RetentionPolicy({FileCategory.DETAILS: 0}), datetime.now(UTC) + timedelta(days=2)
    cleanup = Cleanup(camera, results, open_products(str(folder / "data/products")), folder / "calibs", policy)
    listing_ms = measure_cpu_ms(lambda: cleanup.survey_night(DAY_OBS, now), [])
    print(f"The cleanup lists the files of a visit in {listing_ms / 1000 / n_visits:.2f} core-s.")
    vacuum(results.engine, is_full=True)
    print(
        "Largest tables:",
        ", ".join(f"{name} {size / 1e6:.1f} MB" for name, size in list_largest_tables(results.engine)),
    )
    before, start_s = DatabaseSize(results.engine).measure_bytes(), time.monotonic()

    for batch in cleanup.survey_details(DAY_OBS, now).batches:
        cleanup.delete(batch, now)
    elapsed_s = time.monotonic() - start_s
    vacuum(results.engine, is_full=True)
    freed_mb = (before - DatabaseSize(results.engine).measure_bytes()) / 1e6
    print(
        f"The details of a visit take {freed_mb / n_visits:.2f} MB, and expire in {elapsed_s / n_visits:.2f} s.",
        flush=True,
    )


def measure_roles(folder: Path, options: argparse.Namespace) -> Iterator[str]:
    """Play the start of a first night, and the end of a night after a year."""
    options.recording = (options.recording or folder / "recording").resolve()
    jobs = read_jobs(options.recording, is_science_only=options.science_only)
    science_ids = load_camera(CAMERA_NAME).science_ids
    recording = Recording(job for job in jobs if job.result.detector in science_ids and not job.result.is_build)
    calibrations, first_visit = make_calibration_blocks(*[options.calibrations] * 3), 3 * options.calibrations
    planned = plan_exposures(
        [*calibrations, make_science_block(EXPOSURES_PER_NIGHT + 2 * options.visits)], n_detectors=options.ccds
    )

    with serve_postgres() as url, closing(open_results(url)) as results:
        exposures = limit_time(
            planned[: first_visit + options.visits], n_min=first_visit + MIN_VISITS, minutes=options.minutes
        )
        night = play_night(folder, url, recording, exposures)
        yield from check_stores(night, jobs, options)
        yield from check_memory(night, first_visit)
        if not options.year_nights:
            return

        n_visits, shown_id = len(night.sizes) - first_visit, planned[first_visit].exposure_id
        fifth = max(n_visits // 5, 1)
        costs = {"first visits": night.measure_costs(slice(-fifth, None))}
        costs["first visits"] |= measure_starts_and_pages(folder, url, shown_id)
        print_costs(costs)
        expire_details(results, folder, recording.camera, n_visits=n_visits)

        remaining = iter(planned[EXPOSURES_PER_NIGHT:])

        def play_end_of_night(column: str) -> Iterator[str]:
            size_gb = DatabaseSize(results.engine).measure_bytes() / 1e9
            print(f"For the column '{column}', the database has {size_gb:.1f} GB.", flush=True)
            settle_night(folder, url)
            last = limit_time(islice(remaining, options.visits), n_min=MIN_VISITS, minutes=options.minutes / 4)
            end = play_night(folder, url, recording, last)
            costs[column] = end.measure_costs(slice(None)) | measure_starts_and_pages(folder, url, shown_id)
            print_costs(costs)
            return check_limits(end)

        fill_two_nights(results.engine, n_played=len(night.sizes), detector=0)
        fill_bucket(folder / "rubintv")
        yield from play_end_of_night("a whole night")
        fill_year(results.engine, n_nights=options.year_nights, detector=0)
        yield from play_end_of_night("a year on")


def print_costs(costs: dict[str, dict[str, float]]) -> None:
    """Print the columns that have been measured so far, so that a later failure does not lose them."""
    print(f"\n{'':36}", *(f"{column:>13}" for column in costs))
    for name in costs["first visits"]:
        print(f"{name:36}", *(f"{column[name]:13.2f}" for column in costs.values()), flush=True)


def measure_worker(folder: Path, options: argparse.Namespace) -> Iterator[str]:
    """Print the memory of a real worker after its first and its last jobs."""
    exposures = plan_exposures([make_science_block(options.jobs)], n_detectors=1)
    raws = SharedPixelRaws(exposures[0].detectors, 1, repeats_pixels=True)
    memory_mb = []
    with start_system(folder / "worker", n_workers=1) as system:
        worker = psutil.Process(system.supervisor.processes()["worker-0"])
        for exposure in exposures:
            staged = stage_exposure(folder, raws, exposure)
            system.deliver(staged)
            memory_mb.append(measure_private_memory([worker, *worker.children(recursive=True)]) / 1e6)
            for path in (*staged.paths, *system.raws.rglob(staged.paths[0].name)):
                path.unlink()

    fifth = max(len(memory_mb) // 5, 1)
    early, late = median(memory_mb[fifth : 2 * fifth]), median(memory_mb[-fifth:])
    print(f"\nA worker has {early:.0f} MB after {2 * fifth} jobs, and {late:.0f} MB after {len(memory_mb)}.")
    yield from find_growth("the worker", memory_mb)


def measure_queue(folder: Path, options: argparse.Namespace) -> Iterator[str]:
    """Print the peak of Valkey in each night, and its memory at the end by its use. It fails if Valkey refuses anything."""
    with EmbeddedValkey(folder / "valkey") as server:
        with redis.Redis.from_url(server.url) as client:
            client.config_set("appendonly", "no")  # as at the summit
            client.config_set("maxmemory", read_summit_limit())
        print(f"\nThe limit of Valkey is {read_summit_limit() / MIB:.0f} MiB.")
        print(f"{'night':>5} {'fault':>17}", *(f"{name:>9}" for name in ("peak", *USES)), "[MiB]  time [s]")

        with closing(Summit(server.url, visits_per_night=options.visits)) as summit:
            for night in range(1, options.nights + 1):
                fault = options.fault if night > options.nights - options.faulty_nights else Fault.NONE
                start_s = time.monotonic()
                peak = max(summit.measure_used_bytes() for _ in summit.play_night(fault))
                sizes = summit.measure_bytes_by_use()
                cells = (f"{n_bytes / MIB:9.0f}" for n_bytes in (peak, *(sizes[use] for use in USES)))
                print(f"{night:5} {fault:>17}", *cells, f"{time.monotonic() - start_s:15.0f}", flush=True)

    cameras = (load_camera("LSSTCam"), load_camera("LATISS"))
    plans = [plan_redis(camera, len(camera.science_ids), options.visits, has_single_frame=True) for camera in cameras]
    yield from compare_with_plan(
        "Valkey: the last peak [MB], and the plan", peak, sum(plan.level_bytes for plan in plans)
    )


STAGES = {"roles": measure_roles, "worker": measure_worker, "queue": measure_queue}


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("stages", nargs="*", default=list(STAGES), help="some of roles, worker and queue")
    parser.add_argument("--visits", type=int, default=VISITS_PER_NIGHT, help="number of visits in a whole night")
    parser.add_argument("--minutes", type=float, default=30.0, help="roles: time for the first night")
    parser.add_argument("--ccds", type=int, default=189, help="roles: number of CCDs")
    parser.add_argument("--calibrations", type=int, default=4, help="roles: number of biases, of darks and of flats")
    parser.add_argument("--year-nights", type=int, default=365, help="roles: number of nights that are filled in")
    parser.add_argument("--recording", type=Path, help="roles: a folder in which the recorded results are kept")
    parser.add_argument("--science-only", action="store_true", help="roles: record only one science CCD")
    parser.add_argument("--jobs", type=int, default=500, help="worker: number of jobs")
    parser.add_argument("--nights", type=int, default=9, help="queue: number of nights")
    parser.add_argument("--fault", type=Fault, choices=list(Fault), default=Fault.NONE)
    parser.add_argument("--faulty-nights", type=int, default=1, help="queue: number of last nights that have the fault")
    options = parser.parse_args()
    raise_file_limit()

    with tempfile.TemporaryDirectory(prefix="rapid-season-") as folder:
        problems = [problem for stage in options.stages for problem in STAGES[stage](Path(folder), options)]
    sys.exit("\n".join(problems) or None)


if __name__ == "__main__":
    main()
