"""Tables of the results store, the same in SQLite and PostgreSQL.

`rapid.stores.results.migrations` brings older databases to these tables. Each row has the whole document as JSON, and the
columns that queries need.
"""

from typing import Any

from sqlalchemy import (
    JSON,
    BigInteger,
    Boolean,
    Column,
    DateTime,
    Float,
    Index,
    Integer,
    MetaData,
    String,
    Table,
    UniqueConstraint,
)
from sqlalchemy.schema import SchemaItem

metadata = MetaData()

BATCH_COLUMNS = ("camera", "exposure", "run", "pipeline")
"""The columns that identify a batch: all jobs of one pipeline on one exposure."""

BigKey = BigInteger().with_variant(Integer, "sqlite")
"""SQLite numbers rows automatically only with an INTEGER key."""


def camera_table(name: str, *schema_items: SchemaItem, **options: Any) -> Table:
    """Return a table with the columns ``id`` and ``camera``, followed by the given columns, constraints and indexes."""
    key = Column("id", BigKey, primary_key=True, autoincrement=True)
    return Table(name, metadata, key, Column("camera", String(64), nullable=False), *schema_items, **options)


def _history_columns() -> tuple[Column[Any], ...]:
    """Return the columns for who made an entry and why, and who ended it and why."""
    return (
        Column("reason", String(500), nullable=False),
        Column("author", String(200), nullable=False),
        Column("created_at", DateTime, nullable=False),
        Column("ended_by", String(200), nullable=True),
        Column("ended_at", DateTime, nullable=True),
        Column("end_reason", String(500), nullable=True),
    )


def _make_pair_table(name: str, first: str, second: str, *indexes: Index) -> Table:
    """Return a many-to-many link table, which has only two integer columns."""
    columns = (
        Column(column_name, BigInteger, primary_key=True, autoincrement=False) for column_name in (first, second)
    )
    return Table(name, metadata, *columns, *indexes, sqlite_with_rowid=False)


detector_result = camera_table(
    "detector_result",
    Column("run", String(64), nullable=False),
    Column("day_obs", Integer, nullable=False),
    Column("seq_num", Integer, nullable=False),
    Column("exposure", BigInteger, nullable=False),
    Column("pipeline", String(64), nullable=False),
    Column("detector", Integer, nullable=False),
    Column("image_type", String(32), nullable=False),
    Column("finished_at", DateTime, nullable=True),
    Column("document", JSON, nullable=False),
    Column("areas", JSON, nullable=True),  # `DetectorResult.areas`: metrics on a grid over the detector
    Column("calib_trials", JSON, nullable=True),
    Column("has_expired_details", Boolean, nullable=True),
    Column("raw_revision", Integer, nullable=True),
    UniqueConstraint("camera", "exposure", "run", "pipeline", "detector", name="uq_detector_result"),
    Index("ix_detector_result_day", "camera", "day_obs"),
)

exposure_summary = camera_table(
    "exposure_summary",
    Column("run", String(64), nullable=False),
    Column("day_obs", Integer, nullable=False),
    Column("seq_num", Integer, nullable=False),
    Column("exposure", BigInteger, nullable=False),
    Column("pipeline", String(64), nullable=False),
    Column("image_type", String(32), nullable=False),
    Column("version", Integer, nullable=False),
    Column("newest", Boolean, nullable=False),  # whether this is the summary's newest version
    Column("is_complete", Boolean, nullable=False),
    Column("gathered_at", DateTime, nullable=True),
    Column("document", JSON, nullable=False),
    UniqueConstraint("camera", "exposure", "run", "pipeline", "version", name="uq_exposure_summary"),
    Index("ix_exposure_summary_night", "camera", "day_obs", "newest", "seq_num"),
)

quarantine = camera_table(
    "quarantine",
    Column("uri", String(2000), nullable=False),
    Column("code", String(64), nullable=False),
    Column("reason", String(2000), nullable=False),
    Column("size_bytes", BigInteger, nullable=True),
    Column("exposure", BigInteger, nullable=True),
    Column("detector", Integer, nullable=True),
    Column("quarantined_at", DateTime, nullable=False),
    UniqueConstraint("camera", "uri", name="uq_quarantine"),
    Index("ix_quarantine_when", "camera", "quarantined_at"),
)

failure = camera_table(
    "failure",
    Column("job_id", String(200), nullable=False, unique=True),
    Column("exposure", BigInteger, nullable=False),
    Column("detector", Integer, nullable=False),
    Column("pipeline", String(64), nullable=False),
    Column("code", String(64), nullable=False),
    Column("message", String(4000), nullable=False),
    Column("attempts", Integer, nullable=False),
    Column("failed_at", DateTime, nullable=False),
    Column("document", JSON, nullable=False),
    Index("ix_failure_exposure", "camera", "exposure"),
)

calib = camera_table(
    "calib",
    Column("calib_id", String(200), nullable=False, unique=True),
    Column("detector", Integer, nullable=False),
    Column("kind", String(32), nullable=False),
    Column("physical_filter", String(64), nullable=False, server_default=""),
    Column("valid_from", DateTime, nullable=False),
    Column("valid_to", DateTime, nullable=True),
    Column("version", Integer, nullable=False),
    Column("created_at", DateTime, nullable=False),
    Column("state", String(16), nullable=False, server_default="certified"),
    Column("document", JSON, nullable=False),
    UniqueConstraint("camera", "detector", "kind", "physical_filter", "valid_from", "version", name="uq_calib"),
    Index("ix_calib_choice", "camera", "kind", "detector", "physical_filter", "valid_from"),
)

calib_event = camera_table(
    "calib_event",
    Column("calib_id", String(200), nullable=False),
    Column("state", String(16), nullable=False),
    Column("at", DateTime, nullable=False),
    Column("author", String(200), nullable=False),
    Column("reason", String(1000), nullable=False, server_default=""),
    Column("is_override", Boolean, nullable=False),
    Index("ix_calib_event_calib", "calib_id", "at"),
)

control_change = camera_table(
    "control_change",
    Column("version", Integer, nullable=False),
    Column("changed_ms", BigInteger, nullable=False),
    Column("changed_by", String(200), nullable=False),
    Column("door", String(32), nullable=False),  # the interface through which the change was made, such as http
    Column("reason", String(1000), nullable=False),
    Column("change", JSON, nullable=False),
    Column("state", JSON, nullable=False),
    UniqueConstraint("camera", "version", name="uq_control_change"),
)

exclusion = camera_table(
    "exclusion",
    Column("detector", Integer, nullable=False),
    Column("detector_name", String(32), nullable=False),
    Column("amp", String(32), nullable=False, server_default=""),
    *_history_columns(),
    Column("valid_from", DateTime, nullable=False),
    Column("valid_to", DateTime, nullable=True),
    Index("ix_exclusion_when", "camera", "valid_from"),
)

request = camera_table(
    "request",
    Column("request_id", String(64), nullable=False),
    Column("client_key", String(128), nullable=True),
    Column("run", String(64), nullable=False),
    Column("state", String(16), nullable=False),
    Column("is_open", Boolean, nullable=False),
    Column("created_ms", BigInteger, nullable=False),
    Column("document", JSON, nullable=False),
    UniqueConstraint("camera", "request_id", name="uq_request"),
    Index("ix_request_open", "camera", "is_open", "created_ms"),
    Index("ix_request_key", "camera", "client_key"),
    Index("ix_request_run", "camera", "run"),
)

exposure_exclusion = camera_table(
    "exposure_exclusion",
    Column("exposure", BigInteger, nullable=False),
    Column("detector", Integer, nullable=False),
    Column("detector_name", String(32), nullable=False),
    Column("rule", BigInteger, nullable=True),
    *_history_columns(),
    Index("ix_exposure_exclusion", "camera", "exposure", "detector"),
    Index("ix_exposure_exclusion_rule", "rule"),
)

forgetting = camera_table(
    "forgetting",
    Column("subject", String(200), nullable=False),
    Column("exposures", JSON, nullable=False),
    Column("last_exposure", BigInteger, nullable=False),
    *_history_columns(),
    Index("ix_forgetting", "camera", "last_exposure"),
)
"""Fields and nights from which the verdict no longer learns. A row lists their exposures' ids, because reprocessing can
change the field to which an exposure belongs."""

observer_limit = camera_table(
    "observer_limit",
    Column("requirement", String(32), nullable=False),
    Column("value", Float, nullable=False),
    Column("day_obs", Integer, nullable=False),
    Column("replaced_from", Integer, nullable=True),  # the first night without it, if that is not the next limit's
    *_history_columns(),
)
"""Limits that observers have accepted on the display. Each applies from its night on, until another replaces it."""

exclusion_rule = camera_table(
    "exclusion_rule",
    Column("expression", String(1000), nullable=False),
    *_history_columns(),
    Column("first_day", Integer, nullable=False),
    Column("last_day", Integer, nullable=True),
    Index("ix_exclusion_rule", "camera", "ended_at"),
)

calib_name = Table(
    "calib_name",
    metadata,
    Column("id", BigKey, primary_key=True, autoincrement=True),
    Column("calib_id", String(200), nullable=False, unique=True),
)
"""Integer keys for calib ids. They keep ``result_calib`` small, which gets hundreds of millions of rows in a year."""

result_calib = _make_pair_table("result_calib", "calib", "result", Index("ix_result_calib_result", "result"))

result_input = _make_pair_table("result_input", "exposure", "result", Index("ix_result_input_result", "result"))
calib_parent = _make_pair_table("calib_parent", "parent", "child")
calib_input = _make_pair_table("calib_input", "exposure", "calib")

raw_contents = Table(
    "raw_contents",
    metadata,
    Column("camera", String(64), primary_key=True),
    Column("exposure", BigInteger, primary_key=True, autoincrement=False),
    Column("document", JSON, nullable=False),
    Column("changes", JSON, nullable=True),  # `RawChanges`
    Column("pixel_digest", String(32), nullable=True),  # `EnqueuedRaws.pixel_digest`
    Index("ix_raw_contents_pixels", "pixel_digest"),
)
"""Fingerprints of the raws whose jobs were enqueued: one row per exposure, 10 kB for LSSTCam."""

raw_copy = camera_table(
    "raw_copy",
    Column("uri", String(2000), nullable=False),
    Column("document", JSON, nullable=False),
    Column("seen_at", DateTime, nullable=False),
    UniqueConstraint("camera", "uri", name="uq_raw_copy"),
)
"""Edited copies of raws, each of which takes the place of its original once that is gone."""
