"""Read and clear the marks of nights, and store their hindsight."""

import uuid
import zlib
from collections.abc import Collection, Iterable, Sequence
from typing import Literal, NamedTuple

import sqlalchemy as sa
import structlog

from rapid.stores.results.changes_schema import night_change, summary_change
from rapid.stores.results.due_schema import DueWork, night_due, night_hindsight
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.sql import SqlStore, upsert

log = structlog.get_logger()

_DUE = night_due.c
_STORED = night_hindsight.c
_IS_HINDSIGHT = _DUE.work == DueWork.HINDSIGHT.value
_IS_MARK = _DUE.id == sa.bindparam("mark")
_MARKED = (
    sa.select(_DUE.run, _DUE.day_obs, _DUE.work)
    .add_columns(sa.func.min(_DUE.id), sa.func.max(_DUE.id), sa.func.count(_DUE.is_awaited), sa.func.max(_DUE.error))
    .where(_DUE.camera == sa.bindparam("camera"))
    .group_by(_DUE.run, _DUE.day_obs, _DUE.work)
    .order_by(_DUE.day_obs)
)


class NightKey(NamedTuple):
    """A night of one camera in one run."""

    camera: str
    run: str
    day_obs: int


class SettlingStage(NamedTuple):
    """One half of the pass over a night: its hindsight, or all that precedes it and that other nights depend on."""

    night: NightKey
    is_hindsight: bool


class DueStage(NamedTuple):
    """The marks of a stage that have one kind of work. ``error`` says why the last attempt has failed."""

    stage: SettlingStage
    first_id: int
    last_id: int
    is_awaited: bool
    error: str | None


class Mark(NamedTuple):
    """A row of ``night_due``."""

    id: int
    work: DueWork
    exposure: int
    resume_at: int


class HindsightStamp(NamedTuple):
    """The id of a stored hindsight, and the checksum of the settings that it was made from."""

    revision: str
    settings: str


# The totals of a season run these for every night, and building a statement takes longer than executing it.
_IS_NIGHT = sa.and_(*(_STORED[name] == sa.bindparam(name) for name in NightKey._fields))
_STAMP = sa.select(*(_STORED[name] for name in HindsightStamp._fields)).where(_IS_NIGHT)
_DOCUMENTS = {name: sa.select(_STORED[name]).where(_IS_NIGHT) for name in ("grades", "verdicts", "comparisons")}


def _match_stage(stage: SettlingStage) -> sa.ColumnElement[bool]:
    of_night = (_DUE[name] == value for name, value in stage.night._asdict().items())
    return sa.and_(*of_night, _IS_HINDSIGHT if stage.is_hindsight else ~_IS_HINDSIGHT)


def _make_mark_row(night: NightKey, work: DueWork) -> dict[str, object]:
    return night._asdict() | {"work": work.value, "exposure": 0}


def _clear(connection: sa.Connection, marks: Iterable[Mark]) -> None:
    if rows := [{"mark": mark.id} for mark in marks]:
        connection.execute(night_due.delete().where(_IS_MARK), rows)


class DueStore(SqlStore):
    """The marks and the stored hindsight. A method with a ``lease`` raises `LeaseLostError` unless that is held."""

    def list_due(self, camera: str) -> list[DueStage]:
        """Return what is due, oldest night first."""
        return [
            DueStage(
                SettlingStage(NightKey(camera, run, day), work == DueWork.HINDSIGHT), first, last, n_awaited > 0, error
            )
            for run, day, work, first, last, n_awaited, error in self._fetch(_MARKED, {"camera": camera})
        ]

    def is_due(self, night: NightKey) -> bool:
        """Return whether a night has a mark."""
        return bool(self._fetch(sa.select(_DUE.id).filter_by(**night._asdict()).limit(1)))

    def list_errors(self, camera: str, run: str) -> dict[int, str]:
        """Return why the last pass has failed, for each night in which it has."""
        failed = (marks for marks in self.list_due(camera) if marks.stage.night.run == run)
        return {marks.stage.night.day_obs: marks.error for marks in failed if marks.error}

    def list_nights(self, camera: str) -> list[NightKey]:
        """Return the nights of all runs, oldest first."""
        query = sa.select(*(night_change.c[name] for name in NightKey._fields)).filter_by(camera=camera)
        return [NightKey(*row) for row in self._fetch(query.order_by(night_change.c.day_obs))]

    def find_newest_night(self, camera: str, run: str) -> NightKey | None:
        """Return the newest night of a run; None if it has none."""
        ((day_obs,),) = self._fetch(sa.select(sa.func.max(night_change.c.day_obs)).filter_by(camera=camera, run=run))
        return None if day_obs is None else NightKey(camera, run, day_obs)

    def list_days_with_new_inputs(self, camera: str, run: str) -> set[int]:
        """Return the nights that are due for new measurements or an observer's input, and not only for a repair."""
        is_repair = sa.and_(_DUE.work == DueWork.FEATURES.value, _DUE.exposure == 0)
        days = sa.select(_DUE.day_obs).filter_by(camera=camera, run=run).where(~_IS_HINDSIGHT, ~is_repair)
        return {row.day_obs for row in self._fetch(days.distinct())}

    def mark(self, nights: Iterable[NightKey], work: DueWork) -> None:
        """Mark whole nights, except those that have this mark and have not been begun."""
        if not (rows := [_make_mark_row(night, work) for night in nights]):
            return
        with self._begin("cannot write night_due") as connection:
            for row in rows:
                if not connection.execute(sa.select(_DUE.id).filter_by(**row, resume_at=None)).first():
                    connection.execute(night_due.insert(), row)

    def set_awaited(self, stage: SettlingStage) -> None:
        """Tell the holder of the lease that somebody is waiting for a stage."""
        # One mark is enough, and an update of several could deadlock with the pass.
        newest = sa.select(sa.func.max(_DUE.id)).where(_match_stage(stage)).scalar_subquery()
        self._change(night_due.update().where(_DUE.id == newest).values(is_awaited=True))

    def set_error(self, stage: SettlingStage, error: str) -> None:
        """Record why a stage has failed. It stays due."""
        self._change(night_due.update().where(_match_stage(stage)).values(error=error[:500], is_awaited=None))

    def begin(self, stage: SettlingStage, lease: SettlingLease) -> list[Mark]:
        """Return the marks that a pass will clear. Those that are added from now on need another pass."""
        is_begun = _DUE.resume_at.is_not(None)
        with lease.fenced() as connection:
            connection.execute(night_due.update().where(_match_stage(stage), ~is_begun).values(resume_at=_DUE.exposure))
            rows = connection.execute(sa.select(night_due).where(_match_stage(stage), is_begun))
            return [Mark(row.id, DueWork(row.work), row.exposure, row.resume_at) for row in rows]

    def save_position(self, stage: SettlingStage, exposure: int, lease: SettlingLease) -> None:
        """Record that the marks which were begun are dealt with up to, but not including, an exposure."""
        passed = night_due.update().where(_match_stage(stage), _DUE.resume_at < exposure)
        with lease.fenced() as connection:
            connection.execute(passed.values(resume_at=exposure))

    def finish_features(self, night: NightKey, marks: Sequence[Mark], lease: SettlingLease) -> None:
        """Replace some marks of a night by one for its hindsight."""
        with lease.fenced() as connection:
            _clear(connection, marks)
            connection.execute(night_due.insert(), _make_mark_row(night, DueWork.HINDSIGHT))

    def finish_hindsight(
        self,
        night: NightKey,
        marks: Collection[Mark],
        lease: SettlingLease,
        *,
        settings: str,
        comparisons: dict[str, str],
        grades: bytes,
        verdicts: bytes,
    ) -> None:
        """Store the hindsight of a night, and clear some marks."""
        row = night._asdict() | HindsightStamp(uuid.uuid4().hex, settings)._asdict()
        row |= {"comparisons": comparisons, "grades": zlib.compress(grades, 1), "verdicts": zlib.compress(verdicts, 1)}
        with lease.fenced() as connection:
            upsert(connection, night_hindsight, [row], NightKey._fields)
            _clear(connection, marks)

    def count_changes(self, night: NightKey) -> dict[tuple[int, str], int]:
        """Return how often each summary of a night has changed, by exposure and pipeline."""
        rows = self._fetch(sa.select(summary_change).filter_by(**night._asdict()))
        return {(row.exposure, row.pipeline): row.n for row in rows}

    def read_stamp(self, night: NightKey) -> HindsightStamp | None:
        """Return the stamp of a night's hindsight; None if none is stored."""
        return next((HindsightStamp(*row) for row in self._fetch(_STAMP, night._asdict())), None)

    def read_revisions(self, camera: str, run: str) -> dict[int, str]:
        """Return the id of each night's hindsight."""
        return dict(self._fetch(sa.select(_STORED.day_obs, _STORED.revision).filter_by(camera=camera, run=run)))

    def read_comparisons(self, night: NightKey) -> dict[str, str] | None:
        """Return the checksums of what a night's hindsight has taken from other nights; None if none is stored."""
        return next((row.comparisons for row in self._fetch(_DOCUMENTS["comparisons"], night._asdict())), None)

    def read_document(self, night: NightKey, name: Literal["grades", "verdicts"]) -> bytes | None:
        """Return a part of a night's hindsight; None if it is missing or damaged."""
        rows = self._fetch(_DOCUMENTS[name], night._asdict())
        try:
            return zlib.decompress(rows[0][0]) if rows else None
        except zlib.error:
            log.warning("The stored hindsight of a night is damaged and is ignored", day_obs=night.day_obs)
            return None
