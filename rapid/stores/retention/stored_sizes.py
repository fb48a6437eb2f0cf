"""Measure how much space the results store uses."""

from pathlib import Path
from typing import Any

import sqlalchemy as sa

from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore

DETAILS_FRACTION = 0.6
"""Fraction of a sky result's stored bytes that its details take. It is a little less than LSSTCam's in PostgreSQL."""

_POSTGRESQL_SIZE = sa.text(
    "SELECT sum(pg_total_relation_size(to_regclass(name))) FROM unnest(CAST(:tables AS text[])) AS name"
)
_SQLITE_SIZE = sa.text(
    "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
)


def count_stored_bytes(engine: sa.Engine, *columns: sa.ColumnElement[Any]) -> sa.ColumnElement[int]:
    """Return the expression for the bytes of some columns in a row, after any compression."""
    measure = sa.func.pg_column_size if engine.dialect.name == "postgresql" else sa.func.length
    return sum((sa.func.coalesce(measure(column), 0) for column in columns), start=sa.literal(0))


class DatabaseSize(SqlStore):
    """The size of the results of all cameras."""

    @property
    def file(self) -> Path | None:
        """The file of the database; None for a server."""
        url = self.engine.url
        return Path(url.database).absolute() if url.get_backend_name() == "sqlite" and url.database else None

    def measure_bytes(self) -> int:
        """Return the size of our tables with their indexes. In PostgreSQL, it includes the room that deletions have left."""
        if self.engine.dialect.name == "postgresql":
            return int(self._fetch(_POSTGRESQL_SIZE, {"tables": list(schema.metadata.tables)})[0][0])
        return int(self._fetch(_SQLITE_SIZE)[0][0])
