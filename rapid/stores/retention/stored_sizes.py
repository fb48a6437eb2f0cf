"""Measure how much space the results store uses."""

from pathlib import Path
from statistics import fmean
from typing import Any

import sqlalchemy as sa

from rapid.stores.results import schema
from rapid.stores.results.file_schema import written_file
from rapid.stores.results.sql import SqlStore

DETAILS_FRACTION = 0.6
"""Fraction of a sky result's stored bytes that its details take. It is a little less than LSSTCam's in PostgreSQL."""

N_SAMPLED_RESULTS = 100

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
        return self._fetch_count(_SQLITE_SIZE)

    def measure_results(self, camera: str, pipeline: str) -> tuple[float, float]:
        """Return the mean bytes of a pipeline's newest results, and of their files in the ledger. There must be some."""
        result = schema.detector_result.c
        size_bytes = count_stored_bytes(self.engine, result.document, result.areas).label("size_bytes")
        statement = sa.select(result.day_obs, result.document["products"].label("products"), size_bytes)
        statement = statement.filter_by(camera=camera, pipeline=pipeline).order_by(result.id.desc())
        rows = self._fetch(statement.limit(N_SAMPLED_RESULTS))

        paths = {(row.day_obs, key.split("/", 2)[2]) for row in rows for key in row.products.values()}
        is_listed = sa.tuple_(written_file.c.day_obs, written_file.c.path).in_(paths)
        files = self._fetch(sa.select(written_file.c.size_bytes).filter_by(camera=camera).where(is_listed))
        return fmean(row.size_bytes for row in rows), sum(file.size_bytes for file in files) / len(rows)
