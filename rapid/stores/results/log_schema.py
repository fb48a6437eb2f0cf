"""Tables of the night log, of operators' commands to the cluster, and of the supervisors that start workers."""

from sqlalchemy import BigInteger, Column, DateTime, Index, Integer, String, Text, UniqueConstraint

from rapid.stores.results.schema import camera_table

SYSTEM_AUTHOR = "Rapid Analysis"
"""The author of the entries in the night log that no person has written."""

night_log = camera_table(
    "night_log",
    Column("day_obs", Integer, nullable=False),
    Column("exposure", BigInteger, nullable=True),
    Column("author", String(200), nullable=False),
    Column("created_at", DateTime, nullable=False),
    Column("text", Text, nullable=False),
    Column("flag", String(16), nullable=True),
    Column("replaces", BigInteger, nullable=True),
    Column("retracted_by", String(200), nullable=True),
    Column("retracted_at", DateTime, nullable=True),
    Column("verdict", String(16), nullable=True),  # the observer's grade
    Column("judged", String(16), nullable=True),  # the computed grade
    Column("note", BigInteger, nullable=True),  # the id of the first entry of a note on several exposures
    Column("edited_by", String(200), nullable=True),
    Column("edited_at", DateTime, nullable=True),
    Index("ix_night_log_night", "camera", "day_obs", "id"),
    Index("ix_night_log_exposure", "camera", "exposure"),
)
"""An entry that was retracted stays, with the name of the person who did it."""

cluster_order = camera_table(
    "cluster_order",
    Column("kind", String(32), nullable=False),
    Column("target", String(200), nullable=False),
    Column("value", Integer, nullable=True),
    Column("reason", String(500), nullable=False),
    Column("author", String(200), nullable=False),
    Column("created_at", DateTime, nullable=False),
    Column("state", String(16), nullable=False),
    Column("outcome", String(1000), nullable=False),
    Column("ended_at", DateTime, nullable=True),
    Index("ix_cluster_order_state", "camera", "state"),
)

supervisor = camera_table(
    "supervisor",
    Column("name", String(200), nullable=False),
    Column("host", String(200), nullable=False),
    Column("n_workers", Integer, nullable=False),
    Column("max_workers", Integer, nullable=False),
    Column("seen_at", DateTime, nullable=False),  # the last heartbeat
    UniqueConstraint("camera", "name", name="uq_supervisor"),
)
