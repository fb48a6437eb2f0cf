"""Tables of the alerts, their silences and deliveries, and the state of the night."""

from sqlalchemy import JSON, BigInteger, Column, DateTime, Index, Integer, String, Table, Text

from rapid.stores.results.schema import camera_table, metadata

alert = camera_table(
    "alert",
    Column("trouble", String(200), nullable=False),  # the key of the alert's problem
    Column("begun_at", DateTime, nullable=False),
    Column("over_at", DateTime, nullable=True),  # when it was resolved; null while it is firing
    Column("document", JSON, nullable=False),
    Column("day_obs", Integer, nullable=True),
    Column("readings", JSON, nullable=True),
    Index("ix_alert_over", "camera", "over_at"),
)

night_state = camera_table(
    "night_state",
    Column("state", String(16), nullable=False),
    Column("reason", Text, nullable=False),
    Column("by", String(200), nullable=False),
    Column("at", DateTime, nullable=False),
    Index("ix_night_state_camera", "camera", "at"),
)

alert_silence = camera_table(
    "alert_silence",
    Column("matches", String(200), nullable=False),  # a problem's key, a rule's name, or * for all alerts
    Column("reason", Text, nullable=False),
    Column("by", String(200), nullable=False),
    Column("starts_at", DateTime, nullable=False),
    Column("ends_at", DateTime, nullable=False),
    Index("ix_alert_silence_end", "camera", "ends_at"),
)

alert_delivery = Table(
    "alert_delivery",
    metadata,
    Column("alert", BigInteger, primary_key=True, autoincrement=False),
    Column("destination", String(200), primary_key=True),
    Column("state", String(16), nullable=False),
    Column("sent_at", DateTime, nullable=False),
)

sent_report = Table(
    "sent_report",
    metadata,
    Column("day_obs", Integer, primary_key=True, autoincrement=False),
    Column("destination", String(200), primary_key=True),
    Column("document", JSON, nullable=False),
)
