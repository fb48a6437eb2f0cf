"""Measure the stores of the season's benchmark, and fill its database with copies of a played night."""

import os
from collections import Counter
from datetime import UTC, date, datetime, timedelta
from itertools import product
from pathlib import Path

import sqlalchemy as sa
from sky_raws import DAY_OBS

from rapid.rubin.rubintv.keys import image_key
from rapid.stores.results.migrations import METADATA
from rapid.stores.retention.products import classify_product
from rapid.stores.retention.stored_sizes import DatabaseSize
from rapid.stores.trends.feed import TrendUpdater

EXPOSURES_PER_NIGHT = 1200
CADENCE_S = 34.0
REPEATED_TABLES = ("exposure_summary", "exposure_features", "raw_contents", "detector_result")
"""The tables in which the played exposures are repeated until each night is as long as a real one."""
COPIED_TABLES = ("night_baselines", "trend_values")


def measure_bytes(engine: sa.Engine, products: Path) -> Counter[str]:
    """Return the sizes of the database and of the products, the latter also by category, and the number of files."""
    # The gather adds calibrations to the trends up to 30 s later, which would count for whichever exposure comes then.
    TrendUpdater(engine).update()
    if engine.dialect.name == "postgresql":
        # At the real cadence, autovacuum frees the replaced rows about this often. A fast machine would outrun it.
        with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("VACUUM")
    sizes = Counter(database=DatabaseSize(engine).measure_bytes())
    for folder, _, names in os.walk(products):
        for name in (name for name in names if not name.startswith(".")):
            size = Path(folder, name).stat().st_size
            sizes.update({"products": size, classify_product(name) or "other products": size, "files": 1})
    return sizes


def list_largest_tables(engine: sa.Engine) -> list[tuple[str, int]]:
    """Return the names and sizes of the five largest tables."""
    query = "SELECT relname, pg_total_relation_size(relid) FROM pg_stat_user_tables ORDER BY 2 DESC LIMIT 5"
    with engine.connect() as connection:
        return list(map(tuple, connection.exec_driver_sql(query)))


def vacuum(engine: sa.Engine, *, is_full: bool = False) -> None:
    """Do what PostgreSQL does by itself after a while. A full vacuum also gives the room of deleted rows back."""
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql("VACUUM FULL" if is_full else "VACUUM ANALYZE")


def fill_two_nights(engine: sa.Engine, *, n_played: int, detector: int) -> None:
    """Make the played night a whole one, and add one before it. Only the results of one ``detector`` are copied."""
    for name in (*REPEATED_TABLES, *COPIED_TABLES):
        last_shift = EXPOSURES_PER_NIGHT - n_played if name in REPEATED_TABLES else 0
        first_shifts = {_count_back(1): 0, DAY_OBS: n_played}
        statements = [
            _write_copy(METADATA.tables[name], day_obs, f"generate_series({first}, {last_shift}, {n_played})")
            for day_obs, first in first_shifts.items()
        ]
        _copy_rows(engine, name, f"detector = {detector}" if name == "detector_result" else "true", statements)
    vacuum(engine)


def fill_year(engine: sa.Engine, *, n_nights: int, detector: int) -> None:
    """Add earlier nights with the rows of the played one.

    The documents of exposures are copied as they are, because compressing them again would take half an hour.
    """
    for name in (*REPEATED_TABLES, *COPIED_TABLES):
        table, is_repeated = METADATA.tables[name], name in REPEATED_TABLES
        condition = f"exposure > {DAY_OBS * 100_000}" if is_repeated else f"day_obs = {DAY_OBS}"
        condition += f" AND detector = {detector}" if name == "detector_result" else ""
        statements = [
            _write_copy(table, _count_back(days), "generate_series(0, 0)", keeps_documents=is_repeated)
            for days in range(n_nights, 1, -1)
        ]
        _copy_rows(engine, name, condition, statements)
    vacuum(engine)


def fill_bucket(bucket: Path) -> None:
    """Give RubinTV's bucket an empty picture for each copy, as if they had been published one after the other."""
    start_s = datetime.now(UTC).timestamp()
    channels = {(path.parts[-5], path.parts[-3], path.suffix[1:]) for path in bucket.glob("*/*/*/[0-9]*/*")}
    for day_obs, (camera, channel, extension) in product((_count_back(1), DAY_OBS), channels):
        for seq_num in range(1, EXPOSURES_PER_NIGHT + 1):
            path = bucket / image_key(camera, day_obs, channel, seq_num, extension)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
            os.utime(path, (start_s + seq_num * CADENCE_S,) * 2)


def _count_back(n_days: int) -> int:
    return int(f"{date.fromisoformat(str(DAY_OBS)) - timedelta(n_days):%Y%m%d}")


def _copy_rows(engine: sa.Engine, name: str, condition: str, statements: list[str]) -> None:
    """Run statements that read some rows of a table under the name ``played``."""
    with engine.connect() as connection:
        create = f"CREATE TEMPORARY TABLE played AS SELECT * FROM {name} WHERE {condition}"  # noqa: S608 - ours
        for statement in (create, *statements, "DROP TABLE played"):
            connection.exec_driver_sql(statement)
            connection.commit()


def _write_copy(table: sa.Table, day_obs: int, shifts: str, *, keeps_documents: bool = False) -> str:
    """Return the statement that copies the played rows into a night, once for each shift of their sequence numbers."""
    document = "document::text"
    if "exposure" in table.c:
        document = f"replace({document}, exposure::text, (exposure + shift)::text)"
    if "seq_num" in table.c:
        document = f"""replace({document}, '"seq_num":' || seq_num, '"seq_num":' || seq_num + shift)"""
    changed = {
        "day_obs": str(day_obs),
        "seq_num": "seq_num + shift",
        "exposure": f"exposure + shift - {(DAY_OBS - day_obs) * 100_000}",
        "document": "document" if keeps_documents else f"replace({document}, '{DAY_OBS}', '{day_obs}')::json",
    }
    names = [column.name for column in table.columns if column.name != "id"]
    values = ", ".join(changed.get(name, name) for name in names)
    return f"INSERT INTO {table.name} ({', '.join(names)}) SELECT {values} FROM {shifts} AS shift, played"  # noqa: S608 - ours
