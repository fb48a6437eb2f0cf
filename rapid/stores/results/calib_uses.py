"""Record the calibs used by each result and calib: the index for "which results used flat X?".

The transaction that stores the result or registers the calib also writes the index, so that both always agree. If a
result is stored again, its entries replace the earlier ones.
"""

from collections.abc import Iterable, Sequence
from functools import cache
from typing import Any

import sqlalchemy as sa

from rapid.stores.results import schema
from rapid.stores.results.models import CalibRecord, DetectorResult
from rapid.stores.results.sql import insert_for

_RECORDED_USES_QUERIES = {
    column: sa.select(table.c[column]).where(table.c.result == sa.bindparam("result"))
    for table, column in ((schema.result_calib, "calib"), (schema.result_input, "exposure"))
}
_CALIB_NUMBERS_QUERY = sa.select(schema.calib_name.c.calib_id, schema.calib_name.c.id).where(
    schema.calib_name.c.calib_id.in_(sa.bindparam("calib_ids", expanding=True))
)


@cache
def _insert_statement(insert: Any, table: sa.Table) -> Any:
    """Return the statement of `_insert_new`; building it takes longer than executing it."""
    return insert(table).on_conflict_do_nothing()


def _insert_new(connection: sa.Connection, table: sa.Table, rows: Sequence[dict[str, Any]]) -> None:
    if rows:
        connection.execute(_insert_statement(insert_for(connection.dialect), table), rows)


def ensure_calib_numbers(connection: sa.Connection, calib_ids: Iterable[str]) -> dict[str, int]:
    """Return the short integer key of each calib id in the table ``calib_name``; unknown ids are added to the table."""
    sorted_ids = sorted(set(calib_ids))  # rows are always locked in the same order, so that two writers cannot deadlock
    table = schema.calib_name

    def read_numbers() -> dict[str, int]:
        rows = connection.execute(_CALIB_NUMBERS_QUERY, {"calib_ids": sorted_ids})
        return {row.calib_id: row.id for row in rows}

    if not sorted_ids:
        return {}
    numbers = read_numbers()
    missing = [calib_id for calib_id in sorted_ids if calib_id not in numbers]
    if missing:
        _insert_new(connection, table, [{"calib_id": calib_id} for calib_id in missing])
        numbers = read_numbers()
    return numbers


def record_result_uses(connection: sa.Connection, result_key: int, result: DetectorResult) -> None:
    """Record which calibs a result used and, for a calib build, which exposures it combined.

    Parameters
    ----------
    result_key
        The id of the result's row.
    """
    provenance = result.provenance
    calibs = ensure_calib_numbers(connection, provenance.calibs.values())
    for table, column, values in (
        (schema.result_calib, "calib", set(calibs.values())),
        (schema.result_input, "exposure", set(provenance.inputs)),
    ):
        stored_values = set(connection.execute(_RECORDED_USES_QUERIES[column], {"result": result_key}).scalars())
        if removed := stored_values - values:
            connection.execute(table.delete().where(table.c.result == result_key, table.c[column].in_(removed)))
        rows = [{column: value, "result": result_key} for value in sorted(values - stored_values)]
        _insert_new(connection, table, rows)


def record_calib_origin(connection: sa.Connection, record: CalibRecord) -> None:
    """Record the calibs and exposures from which a calib was built."""
    parents = sorted(set(record.provenance.calibs.values())) if record.provenance else []
    numbers = ensure_calib_numbers(connection, [record.calib_id, *parents])
    calib_number = numbers[record.calib_id]
    _insert_new(
        connection, schema.calib_parent, [{"parent": numbers[parent], "child": calib_number} for parent in parents]
    )
    _insert_new(
        connection,
        schema.calib_input,
        [{"exposure": exposure_id, "calib": calib_number} for exposure_id in sorted(set(record.inputs))],
    )
