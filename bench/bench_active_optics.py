"""Measure the delay from the last corner raw of an exposure to the four ``zernikes`` tables that MTAOS polls for.

Run it from the repository's root: ``python -m bench.bench_active_optics``. It starts ``rapid up`` with two wavefront workers
and a SQLite repository, and hands it the eight full-size corner raws of each exposure at once. The CPU time is that of all
roles, and hardly depends on other work on the machine.
"""

import argparse
import contextlib
import os
import shutil
import statistics
import tempfile
import threading
import time
from pathlib import Path

import numpy as np
import psutil
from astropy.table import QTable
from lsst.daf.butler import Butler, DatasetRef, MissingCollectionError, MissingDatasetTypeError

from bench.earlier_commit import list_versions
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import make_plan
from tests.support.installation import Installation
from tests.support.publish.aos_repository import CHAIN, AosRepository

CORNER_DETECTORS = [191, 192, 195, 196, 199, 200, 203, 204]
COMA_UM, ASTIGMATISM_UM = (0.3, -0.2), 0.4
MAX_ERROR_UM = 0.15
"""Allowed error of the amplitudes of coma and astigmatism, which do not depend on a corner's orientation."""
POLL_S = 0.1
TIMEOUT_S = 1800.0
QUIET_S, MAX_QUIET_CPU_S = 3.0, 0.2
"""An exposure is handed over once the roles have used less than this CPU time in this period, after their start or plots."""


def simulate_raws(folder: Path, n_exposures: int, n_stars: int) -> dict[int, list[Path]]:
    """Write the corner raws of some exposures, and return their paths by exposure id."""
    block = {"kind": "science", "n": n_exposures, "physical_filter": "r_57", "exposure_time_s": 300.0, "sky_e_s": 0.5}
    plan = {"camera": "LSSTCam", "day_obs": 20261120, "seed": 5, "detectors": CORNER_DETECTORS}
    simulator = NightSimulator(
        make_plan(
            plan | {"stars_per_detector": n_stars, "blocks": [block | {"zernikes_um": (*COMA_UM, ASTIGMATISM_UM)}]}
        ),
        directory_sink(folder),
    )
    with contextlib.closing(simulator):
        for exposure in simulator.exposures:
            list(simulator.take(exposure))
    return {exposure.exposure_id: list(folder.rglob(f"{exposure.obs_id}_*.fits")) for exposure in simulator.exposures}


def read_roles_cpu_s() -> float:
    """Return the CPU time of all descendants of this process, including those that have ended."""
    total_s = 0.0
    for process in psutil.Process().children(recursive=True):
        with contextlib.suppress(psutil.NoSuchProcess):
            total_s += sum(process.cpu_times()[:4])
    return total_s


def wait_for_tables(butler: Butler, visit: int) -> list[DatasetRef]:
    """Poll the Butler's chained collection until it has the four tables of a visit."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        with contextlib.suppress(MissingCollectionError, MissingDatasetTypeError):
            refs = butler.query_datasets("zernikes", CHAIN, instrument="LSSTCam", visit=visit, explain=False)
            if len(refs) == 4:
                return refs
        threading.Event().wait(POLL_S)
    raise TimeoutError(f"visit {visit} has no four tables after {TIMEOUT_S:g} s")


def require_true_wavefront(table: QTable, visit: int) -> None:
    """Exit unless a corner's table has the simulated coma and astigmatism."""
    average = table[table["label"] == "average"][0]
    columns = dict(zip(table.meta["noll_indices"], table.meta["deviation_columns"], strict=True))
    for name, terms, true_um in (("coma", (7, 8), np.hypot(*COMA_UM)), ("astigmatism", (5, 6), ASTIGMATISM_UM)):
        measured_um = np.hypot(*(average[columns[term]].to_value("um") for term in terms))
        if not abs(measured_um - true_um) <= MAX_ERROR_UM:
            raise SystemExit(
                f"The delay means little, because a corner of visit {visit} has {measured_um:.2f} um of {name} "
                f"instead of {true_um:.2f}."
            )


def wait_until_quiet() -> None:
    """Wait until the roles have nothing to do."""
    earlier_s = -np.inf
    while (cpu_s := read_roles_cpu_s()) - earlier_s > MAX_QUIET_CPU_S:
        earlier_s = cpu_s
        threading.Event().wait(QUIET_S)


def measure_exposures(folder: Path, raws: dict[int, list[Path]], environment: dict[str, str]) -> None:
    """Start the system in a new folder, and print the delay and the CPU time of each exposure."""
    for child in ("raws", "staged", "cameras", "pipelines"):
        (folder / child).mkdir(parents=True)
    repository, system = AosRepository(folder), Installation(folder)
    system.environment |= {"RAPID_CAMERA": "LSSTCam", "RAPID_PUBLISH_AOS": repository.root}
    system.source = Path(environment["PYTHONPATH"].split(os.pathsep)[0])
    delays_s = []
    with system.running("--wavefront-workers", "2"), Butler.from_config(repository.root) as butler:
        for visit, paths in raws.items():
            repository.define_visit(visit)
            staged = [Path(shutil.copy(path, folder / "staged")) for path in paths]
            wait_until_quiet()
            begin_s, begin_cpu_s = time.monotonic(), read_roles_cpu_s()
            for path in staged:
                path.rename(folder / "raws" / path.name)
            refs = wait_for_tables(butler, visit)
            delays_s.append(time.monotonic() - begin_s)
            cpu_s = read_roles_cpu_s() - begin_cpu_s
            tables = [butler.get(ref) for ref in refs]
            columns = [table[name] for table in tables for name in table.meta["opd_columns"]]
            if not all(len(column) and np.isfinite(column).all() for column in columns):
                raise SystemExit(f"a corner of visit {visit} has no wavefront")
            for table in tables:
                require_true_wavefront(table, visit)
            n_pairs = sum(table.meta["n_pairs"] for table in tables)
            print(f"{visit}: {delays_s[-1]:.1f} s, {cpu_s:.1f} s of CPU, {n_pairs} pairs of donuts", flush=True)
    print(f"median delay after the first exposure: {statistics.median(delays_s[1:]):.1f} s")


def main() -> None:
    """Measure this checkout, and an earlier commit on the same raws."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--exposures", type=int, default=3, help="Number of exposures after the first one.")
    parser.add_argument("--stars", type=int, default=3000, help="Number of stars on each CCD.")
    parser.add_argument("--beside", metavar="COMMIT", help="Also measure this commit.")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        raws = simulate_raws(folder / "simulated", 1 + arguments.exposures, arguments.stars)
        for version, environment in list_versions(arguments.beside, folder / "sources").items():
            print(f"{version}:")
            measure_exposures(folder / version, raws, environment)


if __name__ == "__main__":
    main()
