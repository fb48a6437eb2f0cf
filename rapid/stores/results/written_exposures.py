"""The exposures whose results or summaries this version has written.

Going back to an earlier release converts only these, which takes seconds after an upgrade, instead of reading a season.
"""

from collections.abc import Iterable
from functools import cache
from typing import Any

import sqlalchemy as sa

from rapid.stores.results.schema import metadata
from rapid.stores.results.sql import insert_for

written_exposure = sa.Table(
    "written_exposure",
    metadata,
    sa.Column("camera", sa.String(64), primary_key=True),
    sa.Column("exposure", sa.BigInteger, primary_key=True, autoincrement=False),
    sqlite_with_rowid=False,
)


def mark_written(connection: sa.Connection, camera: str, exposures: Iterable[int]) -> None:
    """Record that a transaction writes documents of some exposures."""
    rows = [{"camera": camera, "exposure": exposure} for exposure in exposures]
    connection.execute(_make_statement(insert_for(connection.dialect)), rows)


@cache
def _make_statement(insert: Any) -> Any:
    return insert(written_exposure).on_conflict_do_nothing()
