"""Record the edited copies of raws."""

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import make_camera_column, make_id_column

revision = "0015"
down_revision = "0014"


def upgrade() -> None:
    """Apply the revision."""
    op.create_table(
        "raw_copy",
        make_id_column(),
        make_camera_column(),
        sa.Column("uri", sa.String(2000), nullable=False),
        sa.Column("document", sa.JSON, nullable=False),
        sa.Column("seen_at", sa.DateTime, nullable=False),
        sa.UniqueConstraint("camera", "uri", name="uq_raw_copy"),
        if_not_exists=True,
    )
