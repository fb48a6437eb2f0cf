"""Upgrade the tables of an older database, and fill new tables from the stored results.

The modules in `SCHEMAS` define the tables; an older database gets the missing ones. So a new table or column needs only
its definition and an entry in `ADDITIONS`.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping

import sqlalchemy as sa
from sqlalchemy.schema import CreateColumn

from rapid.definitions.pipeline.store import name_built_calib
from rapid.stores.results import (
    alert_schema,
    changes_schema,
    due_batches,
    due_schema,
    feature_schema,
    file_schema,
    log_schema,
    schema,
    trend_schema,
)
from rapid.stores.results.calib_uses import record_calib_origin, record_result_uses
from rapid.stores.results.changes_schema import NIGHT_KEY_COLUMNS, SUMMARY_KEY_COLUMNS, night_change, summary_change
from rapid.stores.results.damaged_rows import read_results
from rapid.stores.results.models import CalibRecord, CalibState, Provenance
from rapid.stores.results.raw_contents import index_pixels
from rapid.stores.results.sql import cast_to_text
from rapid.stores.results.trend_schema import TRENDED_IMAGE_TYPES, trend_pending

NEWEST_REVISION = "0011"
"""The schema revision. Earlier releases refuse a higher one than theirs. Additions do not change it, so that old and new
roles can share a store during an upgrade, and an upgrade can be rolled back."""

KNOWN_REVISIONS = frozenset(f"{number:04}" for number in range(1, int(NEWEST_REVISION) + 1))

SCHEMAS = (
    schema,
    file_schema,
    alert_schema,
    changes_schema,
    due_batches,
    due_schema,
    feature_schema,
    log_schema,
    trend_schema,
)
"""The modules that define tables. Only those that are imported here are sure to be created."""

METADATA = schema.metadata

CHUNK_SIZE = 2000
"""Results read at a time."""

ADDITIONS: Mapping[str, Callable[[sa.Connection], None] | None] = {
    "alerts": None,
    "readings of alerts": None,
    "areas of detectors": None,
    "verdicts of observers": None,
    "index of the trends' days": None,
    "episodes, silences and states of nights": None,
    "features and baselines": None,
    "forgotten fields and nights": None,
    "written files": None,
    "limits of observers": None,
    "versions of features": None,
    "marks and hindsight of nights": due_schema.mark_all_nights,
    "repair of lost results": due_schema.mark_regathered_nights,
    "trials of calibs": None,
    "expired details": None,
    "revisions of raws, and due batches": None,
    "pixels of raws": index_pixels,
}
"""Tables and columns that were added after revision `NEWEST_REVISION`, by a name for each change, oldest first.

The value is a function that fills them from the stored results, or None if they start empty. Earlier releases continue
to write rows without them, so a new column must be nullable or have a server default, and readers must accept such rows.
"""

version_table = sa.Table("alembic_version", sa.MetaData(), sa.Column("version_num", sa.String(32), primary_key=True))
"""The table with the revision of a database. It keeps the name by which earlier releases detect a newer database."""

addition_table = sa.Table("schema_addition", METADATA, sa.Column("name", sa.String(64), primary_key=True))
"""The names of the `ADDITIONS` that have been applied to a database."""


def find_missing_additions(connection: sa.Connection) -> list[str]:
    """Return the additions that a database does not have."""
    if not sa.inspect(connection).has_table(addition_table.name):
        return list(ADDITIONS)
    applied = frozenset(connection.execute(sa.select(addition_table.c.name)).scalars())
    return [name for name in ADDITIONS if name not in applied]


def migrate(connection: sa.Connection, old_revision: str | None, missing_additions: Iterable[str]) -> None:
    """Bring a database to the newest migration, with all additions.

    Parameters
    ----------
    old_revision
        Its present schema revision; None if it has no tables.
    missing_additions
        The names of the additions that it lacks, from `find_missing_additions`.
    """
    METADATA.create_all(connection)
    version_table.create(connection, checkfirst=True)
    if old_revision is not None:
        _add_columns(connection)
        for introduced_in, fill in _BACKFILLS.items():
            if old_revision < introduced_in:
                fill(connection)
    for name in missing_additions:
        fill_addition = ADDITIONS[name]
        if old_revision is not None and fill_addition is not None:
            fill_addition(connection)
        connection.execute(addition_table.insert().values(name=name))
    connection.execute(version_table.delete())
    connection.execute(version_table.insert().values(version_num=NEWEST_REVISION))


def _add_columns(connection: sa.Connection) -> None:
    """Add missing columns and indexes to the existing tables."""
    inspector = sa.inspect(connection)
    for table in METADATA.sorted_tables:
        existing = {column["name"] for column in inspector.get_columns(table.name)}
        for column in table.columns:
            if column.name not in existing:
                definition = CreateColumn(column).compile(dialect=connection.dialect)
                connection.execute(sa.text(f"ALTER TABLE {table.name} ADD COLUMN {definition}"))
        for index in table.indexes:
            index.create(connection, checkfirst=True)


def _backfill_calib_uses(connection: sa.Connection) -> None:
    """Record which calibs and exposures every stored result and calib was made from."""
    result_columns, calib_columns = schema.detector_result.c, schema.calib.c
    provenance_by_build: dict[tuple[int, str, tuple[int, ...]], list[Provenance]] = defaultdict(list)
    statement = sa.select(
        result_columns.id, result_columns.exposure, result_columns.detector, cast_to_text(result_columns.document)
    )
    last_id = 0
    while rows := connection.execute(
        statement.where(result_columns.id > last_id).order_by(result_columns.id).limit(CHUNK_SIZE)
    ).fetchall():
        for row in rows:
            for result in read_results([row]):
                record_result_uses(connection, row.id, result)
                if result.is_build:
                    input_exposures = tuple(sorted(result.provenance.inputs))
                    provenance_by_build[result.detector, name_built_calib(result.pipeline), input_exposures].append(
                        result.provenance
                    )
        last_id = rows[-1].id
    for text in connection.execute(sa.select(cast_to_text(calib_columns.document))).scalars().all():
        record = CalibRecord.model_validate_json(text)
        # Calib records from before revision 0005 lack their provenance, so it is taken from the results of their builds.
        for provenance in provenance_by_build.get(
            (record.detector, record.kind, tuple(sorted(record.inputs))), [record.provenance]
        ):
            record_calib_origin(connection, record.model_copy(update={"provenance": provenance}))


def _backfill_calib_events(connection: sa.Connection) -> None:
    """Start the history of every calib: all were certified when they were made."""
    calib_columns = schema.calib.c
    values = {
        "camera": calib_columns.camera,
        "calib_id": calib_columns.calib_id,
        "at": calib_columns.created_at,
        "is_override": sa.false(),
    }
    values |= {"state": sa.literal(CalibState.CERTIFIED.value), "author": sa.literal("policy")}
    query = sa.select(*values.values()).order_by(calib_columns.id)
    connection.execute(schema.calib_event.insert().from_select(list(values), query))


def _backfill_trend_queue(connection: sa.Connection) -> None:
    """Queue all results of calibration exposures for the trends."""
    result_columns = schema.detector_result.c
    names = ("camera", "exposure", "run", "pipeline", "detector")
    query = sa.select(*(result_columns[name] for name in names)).where(
        result_columns.image_type.in_(sorted(TRENDED_IMAGE_TYPES))
    )
    connection.execute(
        trend_pending.insert().from_select(names, query.order_by(result_columns.exposure, result_columns.detector))
    )


def _backfill_change_counters(connection: sa.Connection) -> None:
    """Start the change counter of every summary and of every night at 1."""
    summary_columns, change_columns = schema.exposure_summary.c, summary_change.c
    changed = (
        sa.select(*(summary_columns[name] for name in SUMMARY_KEY_COLUMNS), sa.literal(1))
        .where(summary_columns.newest)
        .distinct()
    )
    connection.execute(summary_change.insert().from_select([*SUMMARY_KEY_COLUMNS, "n"], changed))
    nights = sa.select(*(change_columns[name] for name in NIGHT_KEY_COLUMNS), sa.literal(1)).distinct()
    connection.execute(night_change.insert().from_select([*NIGHT_KEY_COLUMNS, "n"], nights))


_BACKFILLS = {
    "0005": _backfill_calib_uses,
    "0006": _backfill_calib_events,
    "0008": _backfill_trend_queue,
    "0009": _backfill_change_counters,
}
"""The functions that fill new tables, by the revision that introduced the tables."""
