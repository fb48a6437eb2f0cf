"""Give the stores of versions 0.1.0 to 0.9.0 the same tables. All of them are at revision 0011, but each has added some."""

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.due_schema import DueWork, mark_all_nights
from rapid.stores.results.migrations.additions import add_columns, add_index, add_tables, rename_column

revision = "0012"
down_revision = "0011"

TABLES = (
    "alert",
    "alert_delivery",
    "alert_silence",
    "due_summary",
    "exposure_features",
    "forgetting",
    "missed_job",
    "night_baselines",
    "night_due",
    "night_hindsight",
    "night_state",
    "observer_limit",
    "settling_lease",
    "written_file",
)

LAST_REPAIR = "repair of lost results"
"""The row of ``schema_addition`` that shows that version 0.7.0 or later has marked the unfinished nights."""


def upgrade() -> None:
    """Apply the revision."""
    add_tables(TABLES)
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
    add_index("raw_contents", "ix_raw_contents_pixels")
    rename_column("exposure_features", "n_stars", "depth_mmag")  # The index is created as it is today.
    add_index("exposure_features", "ix_exposure_features_target")
    add_index("trend_values", "ix_trend_values_day")

    # The gather repairs what older versions have left unfinished: lost results, unfitted sweeps and missing features.
    mark_all_nights(op.get_bind(), DueWork.HINDSIGHT if _is_repaired() else DueWork.FEATURES)
    op.drop_table("schema_addition", if_exists=True)
    op.drop_table("sky_exposure", if_exists=True)


def _is_repaired() -> bool:
    connection, additions = op.get_bind(), sa.table("schema_addition", sa.column("name"))
    if not sa.inspect(connection).has_table(additions.name):
        return False
    return connection.execute(additions.select().filter_by(name=LAST_REPAIR)).first() is not None
