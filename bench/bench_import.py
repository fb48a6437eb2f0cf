"""Measure `rapid import` on a season of invented survey visits of LSSTCam, in ConsDB's columns.

    python bench/bench_import.py --visits 30000

The time is that of the whole command: reading, judging, storing, and trying the alert rules. ``--ccds`` adds the 189 rows
of each visit's CCDs, to which the optics are fitted. ``--keep DIR`` keeps the tables and the data folder.
"""

import argparse
import csv
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from datetime import date, timedelta
from pathlib import Path

import numpy as np

from rapid.stores.results.store import open_results

VISITS_PER_FILTER, CADENCE_S, N_CCDS = 50, 40.0, 189
FIRST_NIGHT, FIRST_MJD = date(2026, 2, 1), 61073.02
BANDS = {"g": (28.6, 20.0), "r": (28.5, 44.0), "i": (28.3, 70.0), "z": (27.9, 100.0)}
"""The zero point [mag for an electron per second] and the sky [electron/s] of each band."""


def invent_rows(n_visits: int, *, with_ccds: bool, per_night: int = 800) -> Iterator[tuple[str, dict[str, object]]]:
    """Yield the name of a table with each of its rows. The seeing wanders, and one visit in a hundred is out of focus."""
    rng, log_seeing = np.random.default_rng(1), 0.0
    for index in range(n_visits):
        night, step = divmod(index, per_night)
        visit = int(f"{FIRST_NIGHT + timedelta(days=night):%Y%m%d}") * 100_000 + step + 1
        band, airmass = list(BANDS)[index // VISITS_PER_FILTER % len(BANDS)], rng.uniform(1.0, 1.5)
        log_seeing = 0.9 * log_seeing + rng.normal(0.0, 0.09)
        sigma_px = 2.0 * np.exp(log_seeing) * airmass**0.6 * (3.0 if rng.random() < 0.01 else 1.0)
        zero_point_mag, sky_e_s = BANDS[band]
        exposure = {"visit_id": visit, "band": band, "physical_filter": band, "img_type": "science", "exp_time": 30.0}
        exposure |= {"obs_start_mjd": FIRST_MJD + night + step * CADENCE_S / 86_400, "airmass": airmass}
        yield "visit1", exposure | {"s_ra": rng.uniform(0, 360), "s_dec": rng.uniform(-70, 0)}
        for detector in (None, *range(N_CCDS * with_ccds)):
            size_px, (e1, e2) = sigma_px * rng.normal(1.0, 0.03), rng.normal(0.0, 0.05, 2)
            values = {
                "psf_sigma": size_px,
                "psf_ixx": size_px**2 * (1 + e1),
                "psf_iyy": size_px**2 * (1 - e1),
                "psf_ixy": size_px**2 * e2,
                "n_psf_star": 200,
                "sky_bg": 30.0 * sky_e_s * rng.normal(1.0, 0.02),
                "sky_noise": (30.0 * sky_e_s + 50.0) ** 0.5,
                "zero_point": zero_point_mag + 3.693 - 0.1 * (airmass - 1.0) + rng.normal(0.0, 0.01),
            }
            if detector is None:
                yield "visit1_quicklook", {"visit_id": visit} | {f"{name}_median": x for name, x in values.items()}
            else:
                yield "ccdvisit1_quicklook", {"ccdvisit_id": visit * 1000 + detector} | values


def write_tables(folder: Path, n_visits: int, *, with_ccds: bool, per_night: int = 800) -> None:
    """Write one CSV file for each table."""
    folder.mkdir(parents=True)
    writers: dict[str, csv.DictWriter] = {}
    with ExitStack() as stack:
        for table, row in invent_rows(n_visits, with_ccds=with_ccds, per_night=per_night):
            if table not in writers:
                writers[table] = csv.DictWriter(
                    stack.enter_context((folder / f"{table}.csv").open("w", newline="")), row
                )
                writers[table].writeheader()
            writers[table].writerow(row)


def time_command(folder: Path, *arguments: str | Path) -> tuple[float, float]:
    """Run a command on the data folder, and return its wall time and its CPU time [s]."""
    command = [sys.executable, "-m", "rapid", *arguments, "--camera", "LSSTCam", "--data", folder / "data"]
    start_s, cpu_before_s = time.perf_counter(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - start_s, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - cpu_before_s


def require_visits(folder: Path, n_visits: int) -> None:
    """Exit unless the data folder has all visits, and the last of them has a verdict."""
    with closing(open_results(str(folder / "data" / "results.sqlite"), with_imported=True)) as results:
        if (n_stored := sum(n for _, n in results.nights("LSSTCam"))) != n_visits:
            sys.exit(f"The time means little, because {n_stored} of {n_visits} visits were stored.")
        (last,) = results.summaries("LSSTCam", limit=1)
    if last.verdict is None or last.verdict.has_failed or last.verdict.lacks_fwhm:
        sys.exit("The time means little, because the last visit has no verdict on its stars.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--visits", type=int, default=30_000)
    parser.add_argument("--per-night", type=int, default=800)
    parser.add_argument("--ccds", action="store_true")
    parser.add_argument("--keep", type=Path, metavar="DIR")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = arguments.keep or Path(temporary)
        write_tables(folder / "tables", arguments.visits, with_ccds=arguments.ccds, per_night=arguments.per_night)
        wall_s, cpu_s = time_command(folder, "import", folder / "tables")
        print(
            f"{arguments.visits} visits: {wall_s:.0f} s, {cpu_s:.0f} s of CPU ({1000 * cpu_s / arguments.visits:.1f} ms each)"
        )
        stored_mb = sum(path.stat().st_size for path in (folder / "data").iterdir()) / 1e6
        print(
            f"{resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024:.0f} MB of memory, {stored_mb:.0f} MB stored"
        )
        require_visits(folder, arguments.visits)


if __name__ == "__main__":
    main()
