"""Measure the stores of the season's benchmark, and fill its database with copies of a played night."""

import os
from collections import Counter
from datetime import date, timedelta
from pathlib import Path

import sqlalchemy as sa
from sky_raws import DAY_OBS

from rapid.stores.results.migrations import METADATA
from rapid.stores.retention.products import classify_product
from rapid.stores.retention.stored_sizes import DatabaseSize

EXPOSURES_PER_NIGHT = 1200
REPEATED_TABLES = ("exposure_summary", "exposure_features", "raw_contents", "detector_result")
"""The tables in which the played exposures are repeated until each night is as long as a real one."""
COPIED_TABLES = ("night_baselines", "trend_values")


def measure_bytes(engine: sa.Engine, products: Path) -> Counter[str]:
    """Return the sizes of the database and of the products, the latter also by category, and the number of files."""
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


def fill_season(engine: sa.Engine, *, n_nights: int, n_played: int, detector: int) -> None:
    """Make the played night a whole one, and add others before it. Only the results of one ``detector`` are copied."""
    played_day = date.fromisoformat(str(DAY_OBS))
    days = [int(f"{played_day - timedelta(days):%Y%m%d}") for days in range(n_nights, -1, -1)]
    for name in (*REPEATED_TABLES, *COPIED_TABLES):
        table = METADATA.tables[name]
        last_shift = EXPOSURES_PER_NIGHT - n_played if name in REPEATED_TABLES else 0
        condition = f"WHERE detector = {detector}" if name == "detector_result" else ""
        with engine.connect() as connection:
            connection.exec_driver_sql(f"CREATE TEMPORARY TABLE played AS SELECT * FROM {name} {condition}")  # noqa: S608 - ours
            for day_obs in days:
                shifts = f"generate_series({n_played if day_obs == DAY_OBS else 0}, {last_shift}, {n_played})"
                connection.exec_driver_sql(_write_copy(table, day_obs, shifts))
                connection.commit()
            connection.exec_driver_sql("DROP TABLE played")
            connection.commit()
    vacuum(engine)


def _write_copy(table: sa.Table, day_obs: int, shifts: str) -> str:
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
        "document": f"replace({document}, '{DAY_OBS}', '{day_obs}')::json",
    }
    names = [column.name for column in table.columns if column.name != "id"]
    values = ", ".join(changed.get(name, name) for name in names)
    return f"INSERT INTO {table.name} ({', '.join(names)}) SELECT {values} FROM {shifts} AS shift, played"  # noqa: S608 - ours
