"""Bring the tables of an older database to the present ones, and fill the new ones from the stored results.

`rapid.stores.results.schema` and its neighbours define the tables; an older database gets the missing ones. So a
new table or column needs no more than its definition and an entry in `ADDITIONS`.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping

import sqlalchemy as sa
from sqlalchemy.schema import CreateColumn

from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.stores.results import alert_schema, changes_schema, features, log_schema, schema, sky_exposures, trend_schema
from rapid.stores.results.calib_uses import record_calib_origin, record_result_uses
from rapid.stores.results.changes_schema import NIGHT, SUMMARY, night_change, summary_change
from rapid.stores.results.damaged_rows import read_results
from rapid.stores.results.models import CalibRecord, CalibState, Provenance
from rapid.stores.results.sql import cast_to_text
from rapid.stores.results.trend_schema import TRENDED, trend_pending

NEWEST = "0011"
"""The schema revision. Earlier releases refuse a higher one than theirs. Additions do not change it, so that old and new
roles can share a store during an upgrade, and an upgrade can be rolled back."""

KNOWN = frozenset(f"{number:04}" for number in range(1, int(NEWEST) + 1))

SCHEMAS = (schema, alert_schema, changes_schema, features, log_schema, sky_exposures, trend_schema)
"""The modules that define tables. Only those that are imported here are sure to be created."""

METADATA = schema.metadata

CHUNK_SIZE = 2000
"""Results read at a time."""

ADDITIONS: Mapping[str, Callable[[sa.Connection], None] | None] = {
    "alerts": None,
    "readings of alerts": None,
    "areas of detectors": None,
    "exposures of the sky": None,
    "verdicts of observers": None,
    "index of the trends' days": None,
    "episodes, silences and states of nights": None,
    "features and baselines": None,
}
"""Tables and columns that were added after revision `NEWEST`, by a name for each change, oldest first.

The value is a function that fills them from the stored results, or None if they start empty. Earlier releases continue
to write rows without them, so a new column must be nullable or have a server default, and readers must accept such rows.
"""

version = sa.Table("alembic_version", sa.MetaData(), sa.Column("version_num", sa.String(32), primary_key=True))
"""The table with the revision of a database. It keeps the name by which earlier releases detect a newer database."""

addition = sa.Table("schema_addition", METADATA, sa.Column("name", sa.String(64), primary_key=True))
"""The additions that a database has."""


def find_missing(connection: sa.Connection) -> list[str]:
    """Return the additions that a database does not have."""
    if not sa.inspect(connection).has_table(addition.name):
        return list(ADDITIONS)
    applied = frozenset(connection.execute(sa.select(addition.c.name)).scalars())
    return [name for name in ADDITIONS if name not in applied]


def migrate(connection: sa.Connection, before: str | None, missing: Iterable[str]) -> None:
    """Bring a database to the newest migration, with all additions.

    Parameters
    ----------
    before
        Its present migration; None if it has no tables.
    missing
        From `find_missing`.
    """
    METADATA.create_all(connection)
    version.create(connection, checkfirst=True)
    if before is not None:
        _add_columns(connection)
        for since, fill in _FILLS.items():
            if before < since:
                fill(connection)
    for name in missing:
        fill_addition = ADDITIONS[name]
        if before is not None and fill_addition is not None:
            fill_addition(connection)
        connection.execute(addition.insert().values(name=name))
    connection.execute(version.delete())
    connection.execute(version.insert().values(version_num=NEWEST))


def _add_columns(connection: sa.Connection) -> None:
    """Add missing columns and indexes to tables that were there."""
    inspector = sa.inspect(connection)
    for table in METADATA.sorted_tables:
        existing = {column["name"] for column in inspector.get_columns(table.name)}
        for column in table.columns:
            if column.name not in existing:
                definition = CreateColumn(column).compile(dialect=connection.dialect)
                connection.execute(sa.text(f"ALTER TABLE {table.name} ADD COLUMN {definition}"))
        for index in table.indexes:
            index.create(connection, checkfirst=True)


def _fill_uses(connection: sa.Connection) -> None:
    """Record which calibs and exposures every stored result and calib was made from."""
    r, c = schema.detector_result.c, schema.calib.c
    built: dict[tuple[int, str, tuple[int, ...]], list[Provenance]] = defaultdict(list)
    statement = sa.select(r.id, r.exposure, r.detector, cast_to_text(r.document))
    last = 0
    while rows := connection.execute(statement.where(r.id > last).order_by(r.id).limit(CHUNK_SIZE)).fetchall():
        for row in rows:
            for result in read_results([row]):
                record_result_uses(connection, row.id, result)
                if is_calib_build_pipeline(result.pipeline):
                    combined = tuple(sorted(result.provenance.inputs))
                    built[result.detector, result.pipeline.removeprefix("build_"), combined].append(result.provenance)
        last = rows[-1].id
    for text in connection.execute(sa.select(cast_to_text(c.document))).scalars().all():
        record = CalibRecord.model_validate_json(text)
        # Calib records from before revision 0005 lack their provenance, so it is taken from the results of their builds.
        for origin in built.get((record.detector, record.kind, tuple(sorted(record.inputs))), [record.provenance]):
            record_calib_origin(connection, record.model_copy(update={"provenance": origin}))


def _fill_events(connection: sa.Connection) -> None:
    """Start the history of every calib: all were certified when they were made."""
    c = schema.calib.c
    values = {"camera": c.camera, "calib_id": c.calib_id, "at": c.created_at, "is_override": sa.false()}
    values |= {"state": sa.literal(CalibState.CERTIFIED.value), "author": sa.literal("policy")}
    chosen = sa.select(*values.values()).order_by(c.id)
    connection.execute(schema.calib_event.insert().from_select(list(values), chosen))


def _fill_trends(connection: sa.Connection) -> None:
    """Queue all results of calibration exposures for the trends."""
    r = schema.detector_result.c
    names = ("camera", "exposure", "run", "pipeline", "detector")
    chosen = sa.select(*(r[name] for name in names)).where(r.image_type.in_(sorted(TRENDED)))
    connection.execute(trend_pending.insert().from_select(names, chosen.order_by(r.exposure, r.detector)))


def _fill_changes(connection: sa.Connection) -> None:
    """Count one change of every summary, and of every night."""
    s, c = schema.exposure_summary.c, summary_change.c
    changed = sa.select(*(s[name] for name in SUMMARY), sa.literal(1)).where(s.newest).distinct()
    connection.execute(summary_change.insert().from_select([*SUMMARY, "n"], changed))
    nights = sa.select(*(c[name] for name in NIGHT), sa.literal(1)).distinct()
    connection.execute(night_change.insert().from_select([*NIGHT, "n"], nights))


_FILLS = {"0005": _fill_uses, "0006": _fill_events, "0008": _fill_trends, "0009": _fill_changes}
"""The functions that fill new tables, by the revision that introduced the tables."""
