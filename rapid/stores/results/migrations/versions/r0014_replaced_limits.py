"""Record from which night on a later limit has replaced an observer's limit, and the exclusions that are undone."""

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import add_columns, make_camera_column, make_id_column

revision = "0014"
down_revision = "0013"


def upgrade() -> None:
    """Apply the revision."""
    op.create_table(
        "undone_exclusion",
        make_id_column(),
        make_camera_column(),
        sa.Column("detector", sa.Integer, nullable=False),
        sa.Column("valid_from", sa.DateTime, nullable=False),
        if_not_exists=True,
    )
    add_columns("observer_limit", [sa.Column("replaced_from", sa.Integer)])

    names = ("id", "camera", "requirement", "day_obs", "ended_at", "replaced_from")
    limit = sa.table("observer_limit", *map(sa.column, names))
    later = limit.alias("later")
    first_night = sa.select(sa.func.min(later.c.day_obs)).where(
        later.c.camera == limit.c.camera,
        later.c.requirement == limit.c.requirement,
        later.c.ended_at.is_(None),
        sa.tuple_(later.c.day_obs, later.c.id) > sa.tuple_(limit.c.day_obs, limit.c.id),
    )
    op.execute(limit.update().values(replaced_from=first_night.scalar_subquery()))
