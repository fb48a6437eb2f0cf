"""The tables of people's changes, from which each can be undone."""

from sqlalchemy import JSON, BigInteger, Column, DateTime, Index, String, Table, Text

from rapid.stores.results.schema import camera_table, metadata

user_change = camera_table(
    "user_change",
    Column("author", String(200), nullable=False),
    Column("created_at", DateTime, nullable=False),
    Column("description", Text, nullable=False),
    Column("undone_by", String(200), nullable=True),
    Column("undone_at", DateTime, nullable=True),
    Index("ix_user_change", "camera", "undone_at"),
)

changed_row = Table(
    "changed_row",
    metadata,
    Column("change", BigInteger, primary_key=True, autoincrement=False),
    Column("table_name", String(64), primary_key=True),
    Column("row_id", BigInteger, primary_key=True, autoincrement=False),
    Column("former_values", JSON, nullable=False),  # by column; empty if the change has added the row
    Index("ix_changed_row", "table_name", "row_id"),
)
