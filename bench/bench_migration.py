"""Time the upgrade of a season's results store from 0.10.0, and the way back, in SQLite and PostgreSQL.

    python bench/bench_migration.py [--exposures 438000] [--written 120] [--ccds 189]

The season consists of copies of one summary and one result that 0.10.0 has stored. The way back is timed at once, as after
a failed upgrade, and again after this version has written some exposures. The CPU times include the server's.
"""

import argparse
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path

import psutil
import sqlalchemy as sa

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from role_costs import measure_cpu_ms

from rapid.stores.results.engine import migrate_store, take_store_back
from rapid.stores.results.store import open_results
from rapid.stores.results.written_exposures import mark_written
from rapid.stores.retention.stored_sizes import DatabaseSize
from tests.support.installation import CAMERA
from tests.support.older_results import VERSION_0_10, connect_directly, load_archived_store
from tests.support.postgres import serve_postgres, server_process

FIRST_OLD_ID, FIRST_NEW_ID = 10**14, 2 * 10**14
"""The first exposure ids of the copies, which no stored exposure has."""

TABLES = ("exposure_summary", "detector_result")


def repeat_row(
    connection: sa.Connection, name: str, row_id: int, *, first_id: int, n_exposures: int, n_ccds: int
) -> None:
    """Copy a row for each of some exposures, and a result for each CCD as well."""
    table = sa.Table(name, sa.MetaData(), autoload_with=connection)
    n_each = n_ccds if "detector" in table.c else 1
    numbers = sa.select(sa.literal_column("0").label("n")).cte(recursive=True)
    numbers = numbers.union_all(sa.select(numbers.c.n + 1).where(numbers.c.n < n_exposures * n_each - 1))
    number = sa.cast(numbers.c.n, sa.BigInteger)
    changed = {"exposure": number // n_each + first_id, "detector": number % n_each}
    names = [column.name for column in table.columns if column.name != "id"]
    copies = sa.select(*(changed.get(name, table.c[name]) for name in names)).join_from(table, numbers, sa.true())
    connection.execute(table.insert().from_select(names, copies.where(table.c.id == row_id)))


def add_exposures(url: str, *, first_id: int, n_exposures: int, n_ccds: int) -> None:
    """Add copies of the newest sky exposure's summary and of one of its results."""
    with connect_directly(url).begin() as connection:
        for name in TABLES:
            table = sa.table(name, *map(sa.column, ("id", "exposure", "image_type")))
            query = sa.select(table.c.id).where(table.c.image_type == "science", table.c.exposure < FIRST_OLD_ID)
            row_id = connection.scalar(query.order_by(table.c.exposure.desc()).limit(1))
            repeat_row(connection, name, row_id, first_id=first_id, n_exposures=n_exposures, n_ccds=n_ccds)


def write_exposures(url: str, *, n_exposures: int, n_ccds: int) -> None:
    """Add exposures whose results have a field that 0.10.0 refuses."""
    with closing(open_results(url)) as results:
        (summary, *_) = results.summaries(CAMERA, before=FIRST_OLD_ID, image_type="science", limit=1)
        for result in results.results(summary.exposure):
            result.provenance.settings = {"isr": "new"}
            results.put_result(result)
        with results.engine.begin() as connection:
            mark_written(connection, CAMERA, range(FIRST_NEW_ID, FIRST_NEW_ID + n_exposures))
    add_exposures(url, first_id=FIRST_NEW_ID, n_exposures=n_exposures, n_ccds=n_ccds)


def count_new_results(url: str) -> int:
    """Return the number of the added results that still have that field."""
    table = sa.table("detector_result", sa.column("camera"), sa.column("exposure"), sa.column("document"))
    conditions = table.c.camera == CAMERA, table.c.exposure >= FIRST_NEW_ID
    has_field = sa.cast(table.c.document, sa.Text).contains('"settings"')
    with connect_directly(url).connect() as connection:
        return connection.scalar(sa.select(sa.func.count()).where(*conditions, has_field))


def measure(name: str, url: str, servers: list[psutil.Process], options: argparse.Namespace) -> None:
    """Print the times of one kind of database."""

    def show(step: str, action: Callable[[], None]) -> None:
        start_s = time.monotonic()
        cpu_s = measure_cpu_ms(action, servers) / 1000
        print(f"  {step:36} {cpu_s:7.1f} core-s {time.monotonic() - start_s:7.1f} s", flush=True)

    load_archived_store(url, VERSION_0_10)
    add_exposures(url, first_id=FIRST_OLD_ID, n_exposures=options.exposures, n_ccds=1)
    size_gb = DatabaseSize(connect_directly(url)).measure_bytes() / 1e9
    print(f"{name}, {options.exposures} exposures, {size_gb:.1f} GB", flush=True)

    lines: list[str] = []
    go_back = partial(take_store_back, url, "0.10.0", report=lines.append)
    show("upgrade", partial(migrate_store, url))
    show("back at once", go_back)
    migrate_store(url)
    write_exposures(url, n_exposures=options.written, n_ccds=options.ccds)
    if count_new_results(url) != options.written * options.ccds:
        sys.exit("the added results lack the new field")
    show(f"back after {options.written} exposures", go_back)
    print(f"  Its last line was: {lines[-1]}")
    if count_new_results(url):
        sys.exit("some results were not converted")


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--exposures", type=int, default=365 * 1200, help="number of exposures that 0.10.0 has stored")
    parser.add_argument("--written", type=int, default=120, help="number of exposures that this version adds")
    parser.add_argument("--ccds", type=int, default=189, help="number of results of each added exposure")
    options = parser.parse_args()

    with tempfile.TemporaryDirectory(prefix="rapid-migration-") as folder:
        measure("SQLite", f"{folder}/results.sqlite", [], options)
    with serve_postgres() as url:
        measure("PostgreSQL", url, [server_process(url)], options)


if __name__ == "__main__":
    main()
