"""List the exposures that are written from now on, so that the way back need not read the others."""

import sqlalchemy as sa
from alembic import op

revision = "0019"
down_revision = "0018"


def upgrade() -> None:
    """Apply the revision."""
    op.create_table(
        "written_exposure",
        sa.Column("camera", sa.String(64), primary_key=True),
        sa.Column("exposure", sa.BigInteger, primary_key=True, autoincrement=False),
        sqlite_with_rowid=False,
        if_not_exists=True,  # An interrupted way back has left it.
    )


def downgrade() -> None:
    """Nothing is lost."""
    # The table stays until revision 0017 has been undone, which reads it.
