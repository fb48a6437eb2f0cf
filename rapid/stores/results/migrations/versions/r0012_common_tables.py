"""Give the stores of versions 0.1.0 to 0.9.0 the same tables. All of them are at revision 0011, but each has added some."""

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import add_columns, add_tables
from rapid.stores.results.migrations.common_tables import COMMON_TABLES

revision = "0012"
down_revision = "0011"

LAST_REPAIR = "repair of lost results"
"""The row of ``schema_addition`` that shows that version 0.7.0 or later has marked the unfinished nights."""


def upgrade() -> None:
    """Apply the revision."""
    add_tables(COMMON_TABLES)
    add_columns(
        "detector_result",
        [
            sa.Column("areas", sa.JSON),
            sa.Column("calib_trials", sa.JSON),
            sa.Column("has_expired_details", sa.Boolean),
            sa.Column("raw_revision", sa.Integer),
        ],
    )
    add_columns("raw_contents", [sa.Column("changes", sa.JSON), sa.Column("pixel_digest", sa.String(32))])
    add_columns("night_log", [sa.Column("verdict", sa.String(16)), sa.Column("judged", sa.String(16))])
    add_columns("exposure_features", [sa.Column("target", sa.String(160)), sa.Column("summary_version", sa.Integer)])
    op.create_index("ix_raw_contents_pixels", "raw_contents", ["pixel_digest"], if_not_exists=True)
    by_target = ["camera", "run", "pipeline", "configuration", "target", "n_stars", "exposure"]
    op.create_index("ix_exposure_features_target", "exposure_features", by_target, if_not_exists=True)
    op.create_index("ix_trend_values_day", "trend_values", ["series", "day_obs"], if_not_exists=True)

    # The gather repairs what older versions have left unfinished: lost results, unfitted sweeps and missing features.
    _mark_all_nights("hindsight" if _is_repaired() else "features")
    op.drop_table("schema_addition", if_exists=True)
    op.drop_table("sky_exposure", if_exists=True)


def _mark_all_nights(work: str) -> None:
    night = ("camera", "run", "day_obs")
    nights = sa.table("night_change", *map(sa.column, night))
    due = sa.table("night_due", *map(sa.column, (*night, "work", "exposure")))
    op.execute(due.insert().from_select(list(due.c), sa.select(nights, sa.literal(work), sa.literal(0))))


def _is_repaired() -> bool:
    connection, additions = op.get_bind(), sa.table("schema_addition", sa.column("name"))
    if not sa.inspect(connection).has_table(additions.name):
        return False
    return connection.execute(additions.select().filter_by(name=LAST_REPAIR)).first() is not None
