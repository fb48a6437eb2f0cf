"""Measure how fast `rapid calib affected` finds the results of a calib in a year of LSSTCam.

    .venv/bin/python bench/bench_affected.py                    # 365 days, of which one with 600 exposures
    .venv/bin/python bench/bench_affected.py --postgres         # on a temporary PostgreSQL server
    .venv/bin/python bench/bench_affected.py --per-day 60       # a fuller year, ten minutes to write

Only the index (`rapid.stores.results.calib_uses`) is written, because the search does not read the documents. The other
days have only a few exposures, because the cost of a search depends on the size of its result. The disk is local.
"""

import argparse
import os
import sqlite3
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent.parent))

from rapid.stores.calibs.affected.store import ProvenanceStore
from rapid.stores.results.store import open_results
from tests.support.postgres import serve_postgres

RowWriter = Callable[[str, str, Iterable[tuple[Any, ...]]], None]
"""A function that inserts rows, given the table's name and its comma-separated columns."""

CAMERA, N_DETECTORS = "LSSTCam", 189
KINDS = ("bias", "dark", "flat-r_57")
FIRST_DAY = date(2025, 11, 21)


def make_day_obs(day_index: int) -> int:
    return int(f"{FIRST_DAY + timedelta(days=day_index):%Y%m%d}")


def make_calib_id(kind: str, detector: int, day: int) -> str:
    return f"{CAMERA}-{detector:03d}-{kind}-{day}T200000-v1"


def make_sqlite_writer(connection: sqlite3.Connection) -> RowWriter:
    def write(table: str, columns: str, rows: Iterable[tuple[Any, ...]]) -> None:
        placeholders = ", ".join("?" * len(columns.split(",")))
        connection.executemany(f"INSERT INTO {table} ({columns}) VALUES ({placeholders})", rows)  # noqa: S608 - our own names
        connection.commit()

    return write


def make_postgres_writer(url: str) -> RowWriter:
    import psycopg

    def write(table: str, columns: str, rows: Iterable[tuple[Any, ...]]) -> None:
        with psycopg.connect(url) as connection, connection.cursor() as cursor:
            with cursor.copy(f"COPY {table} ({columns}) FROM STDIN") as copy:
                for row in rows:
                    copy.write_row(row)
            cursor.execute(f"ANALYZE {table}")

    return write


def write_results_and_calib_uses(
    write: RowWriter, n_days: int, n_exposures_per_day: int, busy_day_index: int, n_busy_day_exposures: int
) -> tuple[int, int]:
    """Write detector results and the record of which calibs each one used; return the numbers of results and of uses."""
    row_id_by_calib = {}
    for day_index in range(n_days):
        for kind in KINDS:
            for detector in range(N_DETECTORS):
                row_id_by_calib[make_calib_id(kind, detector, make_day_obs(day_index))] = len(row_id_by_calib) + 1
    write("calib_name", "id, calib_id", ((n, name) for name, n in row_id_by_calib.items()))
    # A flat is built with bias and dark, a dark with the bias.
    parents = (
        (
            row_id_by_calib[make_calib_id(parent, detector, make_day_obs(day_index))],
            row_id_by_calib[make_calib_id(kind, detector, make_day_obs(day_index))],
        )
        for day_index in range(n_days)
        for detector in range(N_DETECTORS)
        for kind, parent in (("dark", "bias"), ("flat-r_57", "bias"), ("flat-r_57", "dark"))
    )
    write("calib_parent", "parent, child", sorted(parents))
    results, uses = [], []
    for day_index in range(n_days):
        day = make_day_obs(day_index)
        for seq_num in range(1, (n_busy_day_exposures if day_index == busy_day_index else n_exposures_per_day) + 1):
            for detector in range(N_DETECTORS):
                results.append((len(results) + 1, day, seq_num, day * 100_000 + seq_num, detector))
                uses += [(row_id_by_calib[make_calib_id(kind, detector, day)], len(results)) for kind in KINDS]
    rows = ((n, "prompt", CAMERA, d, s, e, "quicklook", ccd, "science", "{}") for n, d, s, e, ccd in results)
    columns = "id, run, camera, day_obs, seq_num, exposure, pipeline, detector, image_type, document"
    write("detector_result", columns, rows)
    uses.sort()
    write("result_calib", "calib, result", uses)
    return len(results), len(uses)


def time_search(store: ProvenanceStore, label: str, pattern: str, *, n_exposures: int, n_detectors: int) -> None:
    """Print the times of a search, and exit unless it finds this number of exposures with as many detectors each."""
    times_s = []
    for _ in range(6):
        begin = time.perf_counter()
        affected = store.affected(CAMERA, calib=pattern)
        times_s.append(time.perf_counter() - begin)
    if (affected.n_exposures, affected.n_results) != (n_exposures, n_exposures * n_detectors):
        sys.exit(
            f"The time means little, because the search for {label} finds {affected.n_results} results of "
            f"{affected.n_exposures} exposures, instead of {n_exposures * n_detectors} of {n_exposures}."
        )
    print(
        f"  {label:46} {affected.n_results:7} results of {affected.n_exposures:4} exposures   "
        f"first {times_s[0]:6.3f} s   median {statistics.median(times_s[1:]):6.3f} s",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--days", type=int, default=365)
    parser.add_argument("--per-day", type=int, default=6, help="number of exposures on each other day")
    parser.add_argument("--busy", type=int, default=600, help="number of exposures on the day that is searched")
    parser.add_argument("--postgres", action="store_true", help="use a temporary PostgreSQL server")
    arguments = parser.parse_args()
    if arguments.postgres:
        with serve_postgres() as url:
            measure(arguments, url, make_postgres_writer(url))
        return
    with tempfile.TemporaryDirectory(prefix="rapid-affected-") as folder:
        path = Path(folder) / "results.sqlite"
        open_results(str(path)).close()
        with sqlite3.connect(path) as connection:
            measure(arguments, str(path), make_sqlite_writer(connection))


def measure(arguments: argparse.Namespace, url: str, write: RowWriter) -> None:
    results = open_results(url)
    begin = time.perf_counter()
    n_results, n_uses = write_results_and_calib_uses(
        write, arguments.days, arguments.per_day, arguments.days // 2, arguments.busy
    )
    n_calibs = len(KINDS) * arguments.days * N_DETECTORS
    print(
        f"{results.engine.dialect.name}: {n_results} results, {n_uses} uses, {n_calibs} calibs, "
        f"written in {time.perf_counter() - begin:.0f} s; load {os.getloadavg()[0]:.0f}"
    )
    store = ProvenanceStore(results.engine)
    day = make_day_obs(arguments.days // 2)
    search_one = partial(time_search, store, n_exposures=arguments.busy, n_detectors=1)
    search_all = partial(time_search, store, n_exposures=arguments.busy, n_detectors=N_DETECTORS)
    search_one("a flat of one detector", make_calib_id("flat-r_57", 94, day))
    search_one("a bias of one detector, and the calibs built with it", make_calib_id("bias", 94, day))
    search_all("a flat of every detector", f"{CAMERA}-*-flat-r_57-{day}T200000-v1")
    search_all("a bias of every detector, and the calibs built with it", f"{CAMERA}-*-bias-{day}T200000-v1")
    results.close()


if __name__ == "__main__":
    main()
