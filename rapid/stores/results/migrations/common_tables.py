"""The tables that versions up to 0.9.0 created without a revision, as revision 0012 defines them."""

from typing import Any

import sqlalchemy as sa

from rapid.stores.results.migrations.additions import make_camera_column, make_id_column

COMMON_TABLES = sa.MetaData()


def _add_camera_table(name: str, *items: sa.schema.SchemaItem, **options: Any) -> None:
    sa.Table(name, COMMON_TABLES, make_id_column(), make_camera_column(), *items, **options)


def _make_name_keys(*names: str) -> list[sa.Column[str]]:
    return [sa.Column(name, sa.String(64), primary_key=True) for name in names]


def _make_history_columns() -> list[sa.Column[Any]]:
    return [
        sa.Column("reason", sa.String(500), nullable=False),
        sa.Column("author", sa.String(200), nullable=False),
        sa.Column("created_at", sa.DateTime, nullable=False),
        sa.Column("ended_by", sa.String(200)),
        sa.Column("ended_at", sa.DateTime),
        sa.Column("end_reason", sa.String(500)),
    ]


_add_camera_table(
    "alert",
    sa.Column("trouble", sa.String(200), nullable=False),
    sa.Column("begun_at", sa.DateTime, nullable=False),
    sa.Column("over_at", sa.DateTime),
    sa.Column("document", sa.JSON, nullable=False),
    sa.Column("day_obs", sa.Integer),
    sa.Column("readings", sa.JSON),
    sa.Index("ix_alert_over", "camera", "over_at"),
)
sa.Table(
    "alert_delivery",
    COMMON_TABLES,
    sa.Column("alert", sa.BigInteger, primary_key=True, autoincrement=False),
    sa.Column("destination", sa.String(200), primary_key=True),
    sa.Column("state", sa.String(16), nullable=False),
    sa.Column("sent_at", sa.DateTime, nullable=False),
)
_add_camera_table(
    "alert_silence",
    sa.Column("matches", sa.String(200), nullable=False),
    sa.Column("reason", sa.Text, nullable=False),
    sa.Column("by", sa.String(200), nullable=False),
    sa.Column("starts_at", sa.DateTime, nullable=False),
    sa.Column("ends_at", sa.DateTime, nullable=False),
    sa.Index("ix_alert_silence_end", "camera", "ends_at"),
)
_add_camera_table(
    "due_summary",
    sa.Column("exposure", sa.BigInteger, nullable=False),
    sa.Column("run", sa.String(64), nullable=False),
    sa.Column("pipeline", sa.String(64), nullable=False),
    sqlite_autoincrement=True,
)
sa.Table(
    "exposure_features",
    COMMON_TABLES,
    *_make_name_keys("camera", "run", "pipeline"),
    sa.Column("exposure", sa.BigInteger, primary_key=True, autoincrement=False),
    sa.Column("day_obs", sa.Integer, nullable=False),
    sa.Column("configuration", sa.String(160), nullable=False),
    sa.Column("ra_deg", sa.Float),
    sa.Column("dec_deg", sa.Float),
    sa.Column("n_stars", sa.Integer, nullable=False),
    sa.Column("system", sa.BigInteger),
    sa.Column("dimming_mag", sa.Float),
    sa.Column("document", sa.JSON, nullable=False),
    sa.Index("ix_exposure_features_night", "camera", "run", "pipeline", "day_obs", "exposure"),
    sa.Index("ix_exposure_features_pointing", "camera", "configuration", "dec_deg"),
    sa.Index("ix_exposure_features_system", "camera", "system", "dimming_mag"),
)
_add_camera_table(
    "forgetting",
    sa.Column("subject", sa.String(200), nullable=False),
    sa.Column("exposures", sa.JSON, nullable=False),
    sa.Column("last_exposure", sa.BigInteger, nullable=False),
    *_make_history_columns(),
    sa.Index("ix_forgetting", "camera", "last_exposure"),
)
_add_camera_table(
    "missed_job",
    sa.Column("exposure", sa.BigInteger, nullable=False),
    sa.Column("run", sa.String(64), nullable=False),
    sa.Column("pipeline", sa.String(64), nullable=False),
    sa.Column("detector", sa.Integer, nullable=False),
    sa.Column("raw_uri", sa.String(4200), nullable=False),
    sa.UniqueConstraint("camera", "exposure", "run", "pipeline", "detector", name="uq_missed_job"),
)
sa.Table(
    "night_baselines",
    COMMON_TABLES,
    *_make_name_keys("camera", "run", "pipeline"),
    sa.Column("configuration", sa.String(160), primary_key=True),
    sa.Column("day_obs", sa.Integer, primary_key=True, autoincrement=False),
    sa.Column("document", sa.JSON, nullable=False),
    sa.Index("ix_night_baselines_night", "camera", "run", "pipeline", "day_obs"),
)
_add_camera_table(
    "night_due",
    sa.Column("run", sa.String(64), nullable=False),
    sa.Column("day_obs", sa.Integer, nullable=False),
    sa.Column("work", sa.String(32), nullable=False),
    sa.Column("exposure", sa.BigInteger, nullable=False),
    sa.Column("resume_at", sa.BigInteger),
    sa.Column("is_awaited", sa.Boolean),
    sa.Column("error", sa.String(500)),
    sa.Index("ix_night_due_night", "camera", "run", "day_obs"),
    sqlite_autoincrement=True,
)
sa.Table(
    "night_hindsight",
    COMMON_TABLES,
    *_make_name_keys("camera", "run"),
    sa.Column("day_obs", sa.Integer, primary_key=True, autoincrement=False),
    sa.Column("revision", sa.String(32), nullable=False),
    sa.Column("settings", sa.String(32), nullable=False),
    sa.Column("comparisons", sa.JSON, nullable=False),
    sa.Column("grades", sa.LargeBinary, nullable=False),
    sa.Column("verdicts", sa.LargeBinary, nullable=False),
)
_add_camera_table(
    "night_state",
    sa.Column("state", sa.String(16), nullable=False),
    sa.Column("reason", sa.Text, nullable=False),
    sa.Column("by", sa.String(200), nullable=False),
    sa.Column("at", sa.DateTime, nullable=False),
    sa.Index("ix_night_state_camera", "camera", "at"),
)
_add_camera_table(
    "observer_limit",
    sa.Column("requirement", sa.String(32), nullable=False),
    sa.Column("value", sa.Float, nullable=False),
    sa.Column("day_obs", sa.Integer, nullable=False),
    *_make_history_columns(),
)
sa.Table(
    "settling_lease",
    COMMON_TABLES,
    *_make_name_keys("camera"),
    sa.Column("owner", sa.String(400), nullable=False),
    sa.Column("renewed_s", sa.Double, nullable=False),
)
sa.Table(
    "written_file",
    COMMON_TABLES,
    *_make_name_keys("camera"),
    sa.Column("day_obs", sa.Integer, primary_key=True, autoincrement=False),
    sa.Column("path", sa.String(1000), primary_key=True),
    sa.Column("size_bytes", sa.BigInteger, nullable=False),
    sa.Column("md5", sa.String(32), nullable=False),
    sa.Column("database_tag", sa.BigInteger, nullable=False),
    sa.Column("store_tag", sa.BigInteger, nullable=False),
    sqlite_with_rowid=False,
)
