"""Add the errors with which destinations have rejected a summary."""

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import add_columns

revision = "0011"
down_revision = "0010"


def upgrade() -> None:
    """Apply the revision."""
    add_columns("summary_put", [sa.Column("error", sa.String(1000)), sa.Column("at", sa.DateTime)])
    is_rejected = sa.column("error").is_not(None)
    op.create_index(
        "ix_summary_put_error",
        "summary_put",
        ["place"],
        sqlite_where=is_rejected,
        postgresql_where=is_rejected,
        if_not_exists=True,
    )
