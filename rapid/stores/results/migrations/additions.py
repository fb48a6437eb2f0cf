"""Add the tables, columns and indexes that a database lacks. Versions up to 0.9.0 added some without a revision."""

from collections.abc import Iterable

import sqlalchemy as sa
from alembic import op


def make_id_column() -> sa.Column[int]:
    """Return the column ``id``, whose values the database chooses."""
    return sa.Column("id", sa.BigInteger().with_variant(sa.Integer, "sqlite"), primary_key=True, autoincrement=True)


def make_camera_column() -> sa.Column[str]:
    """Return the column ``camera``."""
    return sa.Column("camera", sa.String(64), nullable=False)


def list_columns(table_name: str) -> set[str]:
    """Return the names of the columns that a table has in the database."""
    return {column["name"] for column in sa.inspect(op.get_bind()).get_columns(table_name)}


def add_tables(tables: sa.MetaData) -> None:
    """Create those of a revision's own tables that do not exist."""
    tables.create_all(op.get_bind())


def add_columns(table_name: str, columns: Iterable[sa.Column[object]]) -> None:
    """Add those of some columns that a table lacks."""
    existing = list_columns(table_name)
    for column in columns:
        if column.name not in existing:
            op.add_column(table_name, column)


def rename_column(table_name: str, name: str, new_name: str) -> None:
    """Rename a column unless it has its new name. Its indices follow."""
    if name in list_columns(table_name):
        op.alter_column(table_name, name, new_column_name=new_name)


def drop_column(table_name: str, name: str) -> None:
    """Drop a column if it exists. SQLite copies the table for that."""
    if name in list_columns(table_name):
        with op.batch_alter_table(table_name) as table:
            table.drop_column(name)
