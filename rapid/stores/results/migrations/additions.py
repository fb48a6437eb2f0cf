"""Add the tables, columns and indexes that a database lacks, as today's modules define them."""

from collections.abc import Iterable

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations import METADATA


def list_columns(table_name: str) -> set[str]:
    """Return the names of the columns that a table has in the database."""
    return {column["name"] for column in sa.inspect(op.get_bind()).get_columns(table_name)}


def add_tables(names: Iterable[str]) -> None:
    """Create those of some tables that do not exist."""
    METADATA.create_all(op.get_bind(), tables=[METADATA.tables[name] for name in names])


def add_columns(table_name: str, columns: Iterable[sa.Column[object]]) -> None:
    """Add those of some columns that a table lacks. It may have got them when an earlier revision has created it."""
    existing = list_columns(table_name)
    for column in columns:
        if column.name not in existing:
            op.add_column(table_name, column)


def add_index(table_name: str, index_name: str) -> None:
    """Create an index unless it exists."""
    (index,) = (index for index in METADATA.tables[table_name].indexes if index.name == index_name)
    index.create(op.get_bind(), checkfirst=True)


def rename_column(table_name: str, name: str, new_name: str) -> None:
    """Rename a column unless it has its new name. Its indices follow."""
    if name in list_columns(table_name):
        op.alter_column(table_name, name, new_column_name=new_name)


def drop_column(table_name: str, name: str) -> None:
    """Drop a column if it exists. SQLite copies the table for that."""
    if name in list_columns(table_name):
        with op.batch_alter_table(table_name) as table:
            table.drop_column(name)
