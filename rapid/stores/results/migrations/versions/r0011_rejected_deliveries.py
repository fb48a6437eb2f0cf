"""Add the errors with which destinations have rejected a summary."""

import sqlalchemy as sa

from rapid.stores.results.migrations.additions import add_columns, add_index

revision = "0011"
down_revision = "0010"


def upgrade() -> None:
    """Apply the revision."""
    add_columns("summary_put", [sa.Column("error", sa.String(1000)), sa.Column("at", sa.DateTime)])
    add_index("summary_put", "ix_summary_put_error")
