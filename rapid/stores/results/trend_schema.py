"""Tables of the trends, and the queue of calibration results that the trends do not have yet.

The results store keeps all metrics of one exposure together; the trends keep one metric together over months. The
transaction that stores a result also adds it to the queue, so that the trends miss no value; `rapid.stores.trends.feed`
processes the queue. Arrays are little-endian float32, with one value per channel. A channel is one amplifier, or a whole
detector if the name of the amplifier is empty.
"""

import sqlalchemy as sa
from sqlalchemy import JSON, BigInteger, Column, DateTime, Index, Integer, LargeBinary, String, Table, UniqueConstraint

from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.schema import camera_table, metadata

TRENDED_IMAGE_TYPES = frozenset(image_type.value for image_type in ImageType if image_type.is_calibration)
"""Image types in the trends. Sky images are left out, because they depend more on the sky than on the camera."""

trend_pending = camera_table(
    "trend_pending",
    Column("exposure", BigInteger, nullable=False),
    Column("run", String(64), nullable=False),
    Column("pipeline", String(64), nullable=False),
    Column("detector", Integer, nullable=False),
)
"""The queue: results whose numbers are not in the trends yet."""

trend_channel = camera_table(
    "trend_channel",
    Column("position", Integer, nullable=False),
    Column("detector", Integer, nullable=False),
    Column("detector_name", String(32), nullable=False),
    Column("amp", String(32), nullable=False),
    UniqueConstraint("camera", "position", name="uq_trend_channel_position"),
    UniqueConstraint("camera", "detector", "amp", name="uq_trend_channel"),
)
"""The position of each channel in the arrays. Positions never change; new amps are added at the end."""

trend_series = camera_table(
    "trend_series",
    Column("run", String(64), nullable=False),
    Column("pipeline", String(64), nullable=False),
    Column("image_type", String(32), nullable=False),
    Column("condition", String(128), nullable=False),  # what makes exposures comparable, such as a flat's filter
    Column("metric", String(128), nullable=False),
    Column("unwatched_day", Integer, nullable=True),
    UniqueConstraint("camera", "metric", "image_type", "condition", "pipeline", "run", name="uq_trend_series"),
    Index("ix_trend_series_unwatched", "camera", "unwatched_day"),
)
"""Series of comparable values. ``unwatched_day`` is the first day that has not been searched for changes yet."""

trend_values = Table(
    "trend_values",
    metadata,
    Column("series", BigInteger, primary_key=True, autoincrement=False),
    Column("exposure", BigInteger, primary_key=True, autoincrement=False),
    Column("day_obs", Integer, nullable=False),
    Column("taken_at", DateTime, nullable=True),
    Column("packed", LargeBinary, nullable=False),
    Index("ix_trend_values_exposure", "exposure"),
    Index("ix_trend_values_day", "series", "day_obs"),
)
"""The values of all channels for one series and exposure. Not compressed, so that a slice can be read on its own."""

_UNCOMPRESSED = sa.DDL("ALTER TABLE trend_values ALTER COLUMN packed SET STORAGE EXTERNAL")  # type: ignore[no-untyped-call]  # SQLAlchemy's own
sa.event.listen(trend_values, "after_create", _UNCOMPRESSED.execute_if(dialect="postgresql"))

trend_alarm = camera_table(
    "trend_alarm",
    Column("series", BigInteger, nullable=False),
    Column("metric", String(128), nullable=False),
    Column("scope", String(16), nullable=False),
    Column("target", String(64), nullable=False),
    Column("detector", Integer, nullable=True),
    Column("kind", String(16), nullable=False),
    Column("state", String(16), nullable=False),
    Column("onset_day", Integer, nullable=False),
    Column("raised_at", DateTime, nullable=False),
    Column("document", JSON, nullable=False),
    Index("ix_trend_alarm_state", "camera", "state", "onset_day"),
    Index("ix_trend_alarm_series", "series", "onset_day"),
)


def queue_for_trends(connection: sa.Connection, result: DetectorResult) -> None:
    """Add the result of a calibration exposure to the queue of the trends; ignore other results."""
    if result.image_type in TRENDED_IMAGE_TYPES and (result.amps or result.metrics):
        row = {name: getattr(result, name) for name in ("camera", "exposure", "run", "pipeline", "detector")}
        connection.execute(trend_pending.insert(), [row])
