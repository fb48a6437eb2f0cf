"""Add the table of the raws' fingerprints."""

import sqlalchemy as sa
from alembic import op

revision = "0010"
down_revision = "0009"


def upgrade() -> None:
    """Apply the revision."""
    op.create_table(
        "raw_contents",
        sa.Column("camera", sa.String(64), primary_key=True),
        sa.Column("exposure", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("document", sa.JSON, nullable=False),
        if_not_exists=True,
    )
