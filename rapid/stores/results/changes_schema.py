"""Tables that count the changes of results, so that destinations such as a Butler repository can get what they lack.

The transaction of a change also increments the counters of its summary and of its night and run, so that no change is
missed. The tables of deliveries, whose stored names end in ``_put``, have the counter values that each destination (the
column ``place``) has received. If both values agree for a night, its summaries need no check.
"""

from collections.abc import Iterable
from functools import cache
from typing import Any

import sqlalchemy as sa
from sqlalchemy import BigInteger, Column, DateTime, Index, Integer, String, Table

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.schema import metadata
from rapid.stores.results.sql import insert_for

NIGHT_KEY_COLUMNS = ("camera", "day_obs", "run")
SUMMARY_KEY_COLUMNS = (*NIGHT_KEY_COLUMNS, "exposure", "pipeline")

_KEY_COLUMN_TYPES: dict[str, Any] = {"place": String(200), "day_obs": Integer(), "exposure": BigInteger()}
"""Types of key columns; the others are names of at most 64 characters."""


def _make_counter_table(name: str, keys: Iterable[str], *extra_columns: Column[Any], counter: str = "n") -> Table:
    """Return a table with one counter column for each combination of keys."""
    columns = (
        Column(key, _KEY_COLUMN_TYPES.get(key, String(64)), primary_key=True, autoincrement=False) for key in keys
    )
    return Table(
        name, metadata, *columns, Column(counter, BigInteger, nullable=False), *extra_columns, sqlite_with_rowid=False
    )


night_change = _make_counter_table("night_change", NIGHT_KEY_COLUMNS)
summary_change = _make_counter_table("summary_change", SUMMARY_KEY_COLUMNS)
"""Separate from the summaries, which are large documents, so that a night's rows are read quickly."""

night_put = _make_counter_table("night_put", ("place", *NIGHT_KEY_COLUMNS))
summary_put = _make_counter_table(
    "summary_put", ("place", *SUMMARY_KEY_COLUMNS), Column("error", String(1000)), Column("at", DateTime)
)
"""A row with an error means that the destination rejected this state. The rows of calibs have detector, filter and kind in
place of exposure, run and pipeline, and no night."""

_IS_REJECTED = summary_put.c.error.is_not(None)
_rejected_index = Index("ix_summary_put_error", summary_put.c.place, sqlite_where=_IS_REJECTED)


@sa.event.listens_for(_rejected_index, "before_create")
def _add_condition(index: Index, connection: sa.Connection, **_others: Any) -> None:
    """Add the index's condition for PostgreSQL just before the index is created.

    In the definition of the index, the condition would make every process import SQLAlchemy's PostgreSQL dialect.
    """
    if connection.dialect.name == "postgresql":
        index.dialect_options["postgresql"]["where"] = _IS_REJECTED


calib_put = _make_counter_table("calib_put", ("place", "camera"), counter="event")
"""All destinations, each with the last calib event up to which it is complete."""


def count_change(connection: sa.Connection, summary: ExposureSummary) -> None:
    """Count a change of a summary or its results."""
    # Always lock the summary's row before the night's, so that two writers cannot deadlock.
    for table, names in ((summary_change, SUMMARY_KEY_COLUMNS), (night_change, NIGHT_KEY_COLUMNS)):
        increment_counter(connection, table, {name: getattr(summary, name) for name in names})


def increment_counter(connection: sa.Connection, table: Table, keys: dict[str, Any]) -> None:
    """Add one to a counter of changes."""
    connection.execute(_increment_statement(insert_for(connection.dialect), table), {**keys, "n": 1})


@cache
def _increment_statement(insert: Any, table: Table) -> Any:
    """Return the statement of `increment_counter`; building it takes longer than executing it."""
    return insert(table).on_conflict_do_update(index_elements=table.primary_key, set_={"n": table.c.n + 1})
