"""Differences between SQLite and PostgreSQL, errors of databases, and the conversion of documents for storage."""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from enum import Enum
from functools import lru_cache
from typing import Any, Self, TypeVar

import pydantic_core
import sqlalchemy as sa
from pydantic import BaseModel
from sqlalchemy.exc import DataError, DBAPIError, IntegrityError, SQLAlchemyError, StatementError

from rapid.base.runtime.mappings import select_keys
from rapid.base.text.json_text import replace_non_finite
from rapid.definitions.exposure.ids import list_id_ranges
from rapid.definitions.exposure.times import as_utc
from rapid.errors import BadRecordError, NotFoundError, Store, StoreError
from rapid.stores.results.connection_timeouts import SERVER_KEEPALIVES

Record = TypeVar("Record", bound=BaseModel)

RECORD_ERROR_CLASSES = ("22", "23", "54")
"""Classes of SQLSTATE for a bad record: data exception, integrity constraint, program limit (long index entry)."""

DAMAGE_STATES = ("XX001", "XX002")
"""The SQLSTATEs of a damaged table and of a damaged index."""

IDLE_TRANSACTION_TIMEOUT_S = 30
"""Time after which PostgreSQL ends an idle transaction, so that a frozen role cannot hold its locks for hours."""

LOCK_TIMEOUT_S = IDLE_TRANSACTION_TIMEOUT_S + 10
"""Time after which a wait for a lock is an error of the database. That of a frozen role is released sooner."""


def to_naive_utc(moment: datetime | None) -> datetime | None:
    """Return a moment as UTC without time zone, as in the tables."""
    if moment is not None and moment.tzinfo is not None:
        return moment.astimezone(UTC).replace(tzinfo=None)
    return moment


def row_to_fields(row: sa.Row[Any]) -> dict[str, Any]:
    """Return a row's values by column, with UTC as the time zone of its timestamps."""
    return {name: as_utc(value) if isinstance(value, datetime) else value for name, value in row._mapping.items()}


def row_to_record(model: type[Record], row: sa.Row[Any]) -> Record:
    """Return a row as a record, from the columns with the names of its fields."""
    return model.model_validate(select_keys(row_to_fields(row), model.model_fields))


def record_to_row(table: sa.Table, record: BaseModel, **column_values: Any) -> dict[str, Any]:
    """Convert a model to a row. Fields go to the columns of the same name, and the whole model to the column ``document``.

    Parameters
    ----------
    **others
        Values for further columns, or in place of the record's own.
    """
    row = {name: getattr(record, name) for name in type(record).model_fields if name in table.c} | column_values
    row = with_naive_times(row)
    # PostgreSQL's driver would store the name of an enumeration's member instead of its value.
    row = {name: value.value if isinstance(value, Enum) else value for name, value in row.items()}
    return row | ({"document": record_to_document(record)} if "document" in table.c and "document" not in row else {})


class JsonText(str):
    """A value for a JSON column that is already serialised, which pydantic does faster than Python's own encoder."""

    __slots__ = ()

    @classmethod
    def of(cls, value: Any, *, without: set[str] | None = None) -> "JsonText":
        """Serialise a model or plain values, except for the fields in ``without``. NaN and infinities become null."""
        return cls(pydantic_core.to_json(value, exclude=without, inf_nan_mode="null", ensure_ascii=True).decode())


def serialise_json(value: Any) -> str:
    """Return the text for a column of JSON."""
    return str(value) if isinstance(value, JsonText) else json.dumps(value)


def record_to_document(record: BaseModel) -> Any:
    """Return a record as the JSON document that is stored."""
    return replace_non_finite(record.model_dump(mode="json"))


def match_record(table: sa.Table, record: object, names: Iterable[str]) -> sa.ColumnElement[bool]:
    """Return the condition that some columns have the values of a record."""
    return sa.and_(*(table.c[name] == getattr(record, name) for name in names))


def cast_to_text(document: sa.ColumnElement[Any], name: str = "document") -> sa.Label[str]:
    """Return a JSON column as text. Pydantic parses text three times as fast as it validates a decoded dictionary."""
    return sa.cast(document, sa.Text).label(name)


def match_values(*pairs: tuple[Any, Any]) -> list[Any]:
    """Return an equality condition for each pair of column and value; pairs whose value is None are skipped."""
    return [column == value for column, value in pairs if value is not None]


def match_night(exposure_column: sa.ColumnElement[int], day_obs: int) -> sa.ColumnElement[bool]:
    """Return the condition that a column of exposure ids belongs to a night, whichever controller took the exposures."""
    return sa.or_(*(exposure_column.between(first, last) for first, last in list_id_ranges(day_obs)))


def _is_record_error(error: Exception) -> bool:
    """Whether an error concerns only this record, not the database."""
    if isinstance(error, DBAPIError):
        state = getattr(error.orig, "sqlstate", None) or ""
        return isinstance(error, DataError | IntegrityError) or state[:2] in RECORD_ERROR_CLASSES
    # Values that a driver cannot send: invalid Unicode, integers beyond 64 bits, objects that JSON cannot express.
    return isinstance(error, StatementError | UnicodeError | OverflowError | pydantic_core.PydanticSerializationError)


class DamagedPageError(StoreError):
    """A query has met a damaged page of the database. Queries for other rows may well succeed."""


def _choose_error_class(error: Exception) -> type[StoreError]:
    cause = getattr(error, "orig", None)
    sqlite_code = getattr(cause, "sqlite_errorcode", 0) & 0xFF  # the higher bits give details
    if sqlite_code == sqlite3.SQLITE_CORRUPT or getattr(cause, "sqlstate", None) in DAMAGE_STATES:
        return DamagedPageError
    return BadRecordError if _is_record_error(error) else StoreError


@contextmanager
def database_errors(message_prefix: str = "") -> Iterator[None]:
    """Convert errors of a database to `StoreError`, or to `BadRecordError` if it refuses only this record.

    Parameters
    ----------
    message_prefix
        Beginning of the message, e.g. "cannot write an order".
    """
    try:
        yield
    except (SQLAlchemyError, UnicodeError, OverflowError, pydantic_core.PydanticSerializationError) as error:
        error_class = _choose_error_class(error)
        message = f"results store: {message_prefix}{': ' if message_prefix else ''}{error}"
        facts = {"store": Store.RESULTS} if error_class is StoreError else {}  # The others concern single rows.
        raise error_class(message, error=type(error).__name__, **facts) from error


def insert_for(dialect: sa.Dialect) -> Any:
    """Return the ``insert`` of the database's dialect, which supports ``ON CONFLICT``.

    Imports only the dialect in use: the other one takes half a second, and a worker must start within one second.
    """
    if dialect.name == "postgresql":
        from sqlalchemy.dialects.postgresql import insert as insert_postgresql

        return insert_postgresql
    from sqlalchemy.dialects.sqlite import insert as insert_sqlite

    return insert_sqlite


def with_naive_times(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of a row with each time in UTC without a zone, as the tables store it."""
    return {name: to_naive_utc(value) if isinstance(value, datetime) else value for name, value in values.items()}


def add_row(connection: sa.Connection, table: sa.Table, row: dict[str, Any]) -> int:
    """Insert a row and return its id.

    Does not use ``RETURNING``, which needs SQLite 3.35; many clusters have 3.34.
    """
    key = connection.execute(table.insert().values(row)).inserted_primary_key
    return int(key[0])  # type: ignore[index]  # an insert of one row has it


def upsert(connection: sa.Connection, table: sa.Table, rows: list[dict[str, Any]], keys: Sequence[str]) -> None:
    """Insert rows; each replaces an older one with the same keys."""
    connection.execute(_upsert_statement(insert_for(connection.dialect), table, tuple(rows[0]), tuple(keys)), rows)


@lru_cache(maxsize=64)
def _upsert_statement(insert: Any, table: sa.Table, columns: tuple[str, ...], keys: tuple[str, ...]) -> Any:
    """Return the statement of `upsert`; building it takes longer than executing it."""
    statement = insert(table)
    updates = {name: statement.excluded[name] for name in columns if name not in keys}
    return statement.on_conflict_do_update(index_elements=list(keys), set_=updates)


class SqlStore:
    """The base class of stores in SQL. Every method raises `StoreError` if the database is unavailable.

    As a context manager, a store closes the connections of its engine at the end.

    Parameters
    ----------
    engine
        The engine of a results store (``results.engine``), whose tables are at the newest migration.
    """

    def __init__(self, engine: sa.Engine) -> None:
        self.engine = engine

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close all connections."""
        self.engine.dispose()

    def ping(self) -> None:
        """Raise `StoreError` if the database is unavailable."""
        self._fetch(sa.select(sa.literal(1)))

    @contextmanager
    def _begin(self, message_prefix: str = "") -> Iterator[sa.Connection]:
        """Open a transaction; errors are converted by `database_errors`."""
        with database_errors(message_prefix), self.engine.begin() as connection:
            if self.engine.dialect.name == "postgresql":
                # Set for this transaction only, because PgBouncer shares the session with other clients afterwards.
                connection.exec_driver_sql(
                    f"SET LOCAL idle_in_transaction_session_timeout = '{IDLE_TRANSACTION_TIMEOUT_S}s'; "
                    f"SET LOCAL lock_timeout = '{LOCK_TIMEOUT_S}s'; {SERVER_KEEPALIVES}"
                )
            yield connection

    def _lock(self, connection: sa.Connection, lock_id: int) -> None:
        """Make other writers with the same lock wait until the transaction ends."""
        if self.engine.dialect.name == "postgresql":
            connection.execute(sa.select(sa.func.pg_advisory_xact_lock(lock_id)))
        else:
            connection.exec_driver_sql("BEGIN IMMEDIATE")

    def _fetch(self, statement: sa.Executable, parameters: dict[str, Any] | None = None) -> Sequence[Any]:
        with database_errors(), self.engine.connect() as connection:
            return connection.execute(statement, parameters).fetchall()

    def _fetch_records(self, model: type[Record], statement: sa.Executable) -> list[Record]:
        return [row_to_record(model, row) for row in self._fetch(statement)]

    def _fetch_count(self, statement: sa.Executable) -> int:
        return int(self._fetch(statement)[0][0])

    def _find(self, table: sa.Table, camera: str, row_id: int, *, what: str) -> sa.Row[Any]:
        """Return a row by its id. If the camera has none, raise `NotFoundError`, whose message calls the row ``what``."""
        rows = self._fetch(sa.select(table).where(table.c.camera == camera, table.c.id == row_id))
        if not rows:
            raise NotFoundError(what, row_id, owner=camera)
        row: sa.Row[Any] = rows[0]
        return row

    def _insert(self, table: sa.Table, **values: Any) -> int:
        """Add one row, with its times in UTC, and return its id."""
        row = with_naive_times(values)
        with self._begin(f"cannot write {table.name}") as connection:
            return add_row(connection, table, row)

    def _change(self, statement: sa.Update | sa.Delete) -> int:
        """Update or delete rows, and return their number."""
        with self._begin(f"cannot write {statement.table.description}") as connection:
            return connection.execute(statement).rowcount

    def _upsert(self, table: sa.Table, rows: list[dict[str, Any]], keys: Sequence[str]) -> None:
        if rows:
            with self._begin(f"cannot write {table.name}") as connection:
                upsert(connection, table, rows, keys)
