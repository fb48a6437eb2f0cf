"""Record how far a database has been migrated, and convert large tables in batches from there."""

import contextlib
import json
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

import sqlalchemy as sa
import structlog

log = structlog.get_logger()

Document = dict[str, Any]
Converter = Callable[[Document, sa.Row[Any]], Document]

BATCH_ROWS = 500
"""Number of rows that are read at a time."""

TRANSACTION_S = 2.0
"""Time after which a conversion commits its work. A kill loses no more than that."""

version_table = sa.Table("alembic_version", sa.MetaData(), sa.Column("version_num", sa.String(32), primary_key=True))

progress_table = sa.Table(
    "migration_progress",
    sa.MetaData(),
    sa.Column("table_name", sa.String(64), primary_key=True),
    sa.Column("last_key", sa.Text, nullable=False),  # the primary key of the last row that was read, as a JSON list
)
"""It exists only while a revision is unfinished."""


class UnfinishedError(Exception):
    """A revision has used up its transaction. Its work so far is to be committed, and it is to be run again."""


class MigrationProgress(NamedTuple):
    """The state of a database.

    Attributes
    ----------
    revision
        The last revision that is finished; None if the database has no tables.
    positions
        The rows of `progress_table`, if a revision is unfinished.
    """

    revision: str | None
    positions: tuple[tuple[str, ...], ...] = ()


def read_revision(connection: sa.Connection) -> str | None:
    """Return the database's revision; None if it has no tables yet."""
    # Check for the table first: once it exists, no other role removes it.
    if not sa.inspect(connection).has_table(version_table.name):
        return None
    return connection.execute(sa.select(version_table.c.version_num)).scalar()


def read_progress(connection: sa.Connection) -> MigrationProgress:
    """Return how far a database has been migrated."""
    revision = read_revision(connection)
    if not sa.inspect(connection).has_table(progress_table.name):
        return MigrationProgress(revision)
    return MigrationProgress(revision, tuple(sorted(map(tuple, connection.execute(progress_table.select())))))


def describe_positions(connection: sa.Connection, progress: MigrationProgress) -> Iterator[str]:
    """Yield how many rows are done of each table that a revision has begun and not finished."""
    for table_name, last_key in progress.positions:
        names = sa.inspect(connection).get_pk_constraint(table_name)["constrained_columns"]
        count = sa.select(sa.func.count()).select_from(sa.table(table_name))
        n_done = connection.scalar(count.where(sa.tuple_(*map(sa.column, names)) <= sa.tuple_(*json.loads(last_key))))
        if n_done != (n_rows := connection.scalar(count)):
            yield f"{n_done} of {n_rows} rows of {table_name} are done"


class Conversion:
    """One transaction of a revision that converts rows.

    Run again, the revision continues where the last transaction has stopped. It must call `finish` after its last table.
    """

    def __init__(self, connection: sa.Connection) -> None:
        self.connection = connection
        self._end_s = time.monotonic() + TRANSACTION_S
        progress_table.create(connection, checkfirst=True)

    def scan(
        self,
        table: sa.TableClause,
        keys: Sequence[str],
        columns: Sequence[sa.ColumnElement[Any]],
        condition: sa.ColumnElement[bool],
        *,
        n_rows: int | None = None,
    ) -> Iterator[sa.Row[Any]]:
        """Yield the keys and some columns of those rows that meet a condition, and that no transaction has dealt with.

        Raises
        ------
        UnfinishedError
            Raised between two batches if the transaction has lasted long enough.
        """
        key_columns = [table.c[name] for name in keys]
        of_table = progress_table.c.table_name == table.name
        stored = self.connection.scalar(sa.select(progress_table.c.last_key).where(of_table))
        last_key = json.loads(stored or "null")
        while True:
            # A batch is a range of keys, so that its cost is bounded however few rows meet the condition.
            is_later = sa.tuple_(*key_columns) > sa.tuple_(*last_key) if last_key else sa.true()
            next_keys = sa.select(*key_columns).where(is_later).order_by(*key_columns).limit(n_rows or BATCH_ROWS)
            if not (batch := self.connection.execute(next_keys).all()):
                return
            last_key = list(batch[-1])
            in_batch = is_later & (sa.tuple_(*key_columns) <= sa.tuple_(*last_key))
            yield from self.connection.execute(sa.select(*key_columns, *columns).where(in_batch, condition)).all()

            self.connection.execute(progress_table.delete().where(of_table))
            self.connection.execute(
                progress_table.insert().values(table_name=table.name, last_key=json.dumps(last_key))
            )
            if time.monotonic() > self._end_s:
                raise UnfinishedError

    def rewrite_documents(
        self,
        table_name: str,
        convert: Converter,
        *,
        keys: Sequence[str] = ("id",),
        select: Callable[[sa.ColumnElement[str]], sa.ColumnElement[bool]] = lambda _text: sa.true(),
        columns: Sequence[str] = (),
    ) -> None:
        """Convert the column ``document`` of a table.

        Parameters
        ----------
        convert
            Returns the new document for the old one, which it must not modify, and for its row.
        select
            Returns the condition on a document's text under which it may need the conversion.
        columns
            Further columns that the row has, as text.
        """
        table = sa.table(table_name, *map(sa.column, (*keys, *columns)), sa.column("document", sa.JSON))
        text = sa.cast(table.c.document, sa.Text)
        texts = [sa.cast(table.c[name], sa.Text).label(name) for name in ("document", *columns)]
        for row in self.scan(table, keys, texts, select(text)):
            key = dict(zip(keys, row, strict=False))
            if (converted := _convert_row(table_name, key, row, convert)) is not None:
                self.connection.execute(table.update().filter_by(**key).values(document=converted))

    def rewrite_matching(self, table_name: str, convert: Converter, **values: object) -> None:
        """Convert the column ``document`` of the few rows that have some values in indexed columns."""
        table = sa.table(table_name, *map(sa.column, ("id", *values)), sa.column("document", sa.JSON))
        query = sa.select(table.c.id, sa.cast(table.c.document, sa.Text).label("document")).filter_by(**values)
        changes = [
            {"row_id": row.id, "document": converted}
            for row in self.connection.execute(query).all()
            if (converted := _convert_row(table_name, {"id": row.id}, row, convert)) is not None
        ]
        if changes:
            self.connection.execute(table.update().where(table.c.id == sa.bindparam("row_id")), changes)

    def finish(self) -> None:
        """Forget the positions in the tables."""
        progress_table.drop(self.connection)


def _convert_row(table_name: str, key: object, row: sa.Row[Any], convert: Converter) -> Document | None:
    """Return the new document of a row; None if it is unchanged or damaged."""
    with leaving_damaged_row(table_name, key):
        document = json.loads(row.document)
        if (converted := convert(document, row)) != document:
            return converted
    return None


@contextlib.contextmanager
def leaving_damaged_row(table_name: str, key: object) -> Iterator[None]:
    """Leave a row as it is if it has the form of no release. Its readers will report it."""
    try:
        yield
    except (ValueError, TypeError, LookupError, AttributeError, ArithmeticError) as error:
        log.warning("A damaged row was not migrated", table=table_name, key=key, error=repr(error))
