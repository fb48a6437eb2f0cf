"""The tables of the work that is due on nights, of the lease on that work, and of its result.

Whatever changes an input of a night's verdicts adds a *mark* in the same transaction, so that no crash can lose the work.
"""

from collections.abc import Iterable
from enum import StrEnum

import sqlalchemy as sa
from sqlalchemy import JSON, BigInteger, Boolean, Column, Double, Index, Integer, LargeBinary, String, Table

from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.models import may_be_on_sky
from rapid.stores.results.changes_schema import night_change
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.schema import metadata

WHOLE_NIGHT = 0
"""The exposure of a mark that concerns all exposures of its night."""


class DueWork(StrEnum):
    """What has to be renewed in a night. Each kind includes those below it."""

    VERDICTS = "verdicts"
    """The fits and the summaries' verdicts from one exposure on, which has new measurements."""
    UNSEEN_VERDICTS = "unseen_verdicts"
    """The verdicts on exposures from an archive, which no observer has acted on. An earlier night has arrived."""
    FEATURES = "features"
    """The features from one exposure on. The summaries stay as they are."""
    BASELINES = "baselines"
    """What other nights learn from this one."""
    HINDSIGHT = "hindsight"


night_due = Table(
    "night_due",
    metadata,
    Column("id", BigInteger().with_variant(Integer, "sqlite"), primary_key=True),
    Column("camera", String(64), nullable=False),
    Column("run", String(64), nullable=False),
    Column("day_obs", Integer, nullable=False),
    Column("work", String(32), nullable=False),
    Column("exposure", BigInteger, nullable=False),
    Column("resume_at", BigInteger),  # the first exposure that a pass has not finished; null until one has begun
    Column("is_awaited", Boolean),
    Column("error", String(500)),
    Index("ix_night_due_night", "camera", "run", "day_obs"),
    sqlite_autoincrement=True,  # Readers wait for ids, which must not be used again.
)

settling_lease = Table(
    "settling_lease",
    metadata,
    Column("camera", String(64), primary_key=True),
    Column("owner", String(400), nullable=False),
    Column("renewed_s", Double, nullable=False),  # Unix time
)

night_hindsight = Table(
    "night_hindsight",
    metadata,
    Column("camera", String(64), primary_key=True),
    Column("run", String(64), primary_key=True),
    Column("day_obs", Integer, primary_key=True, autoincrement=False),
    Column("revision", String(32), nullable=False),
    Column("settings", String(32), nullable=False),
    Column("comparisons", JSON, nullable=False),
    Column("grades", LargeBinary, nullable=False),
    Column("verdicts", LargeBinary, nullable=False),
)

_ADD_MARK = night_due.insert()
_NIGHTS = night_change.c


def mark_summary(connection: sa.Connection, summary: ExposureSummary, work: DueWork) -> None:
    """Mark the night of a new or changed summary. No other verdict depends on a calibration exposure."""
    night = {"camera": summary.camera, "run": summary.run, "day_obs": summary.day_obs}
    work = work if may_be_on_sky(summary.image_type, summary.info) else DueWork.HINDSIGHT
    connection.execute(_ADD_MARK, night | {"work": work.value, "exposure": summary.exposure})


def mark_night(
    connection: sa.Connection, camera: str, day_obs: int, work: DueWork, *, exposure: int = WHOLE_NIGHT
) -> None:
    """Mark a night in every run that has it."""
    _mark_where(connection, work, exposure, _NIGHTS.camera == camera, _NIGHTS.day_obs == day_obs)


def mark_exposures(connection: sa.Connection, camera: str, exposures: Iterable[int]) -> None:
    """Mark the nights of exposures that have stopped or begun to serve as photometric references."""
    for exposure in exposures:
        mark_night(connection, camera, exposure_id_to_day_obs(exposure), DueWork.FEATURES, exposure=exposure)


def mark_nights_from(connection: sa.Connection, camera: str, first_day_obs: int) -> None:
    """Mark the hindsight of a night and of all later ones."""
    _mark_where(connection, DueWork.HINDSIGHT, WHOLE_NIGHT, _NIGHTS.camera == camera, _NIGHTS.day_obs >= first_day_obs)


def mark_all_nights(connection: sa.Connection, work: DueWork = DueWork.FEATURES) -> None:
    """Mark every night of every camera."""
    _mark_where(connection, work, WHOLE_NIGHT)


def _mark_where(connection: sa.Connection, work: DueWork, exposure: int, *conditions: sa.ColumnElement[bool]) -> None:
    values = sa.literal(work.value), sa.literal(exposure, BigInteger)
    nights = sa.select(_NIGHTS.camera, _NIGHTS.run, _NIGHTS.day_obs, *values).where(*conditions)
    connection.execute(_ADD_MARK.from_select(["camera", "run", "day_obs", "work", "exposure"], nights))
