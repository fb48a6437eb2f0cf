"""Exclusions in the results store, safe with several writers.

Nothing can be excluded twice for the same time or ended twice. If two users click at once, the second gets an error
that names the first. Methods block for a short time; asyncio roles call them through `asyncio.to_thread`.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

import sqlalchemy as sa

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.iterables import drop_repeats
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_values import EARLIEST_DATE
from rapid.definitions.exposure.times import as_utc
from rapid.errors import NotFoundError
from rapid.stores.changes.journal import JournalStore
from rapid.stores.changes.soft_delete import describe_end
from rapid.stores.exclusions.decide import ExcludedComponents, begin_utc, check_reason, choose_excluded
from rapid.stores.exclusions.models import (
    GROUP_FIELDS,
    MAX_NAME_LENGTH,
    EndedAlreadyError,
    ExcludedAlreadyError,
    Exclusion,
    ExclusionError,
    ExclusionTarget,
)
from rapid.stores.exclusions.reach import count_covered, describe_covered, describe_targets
from rapid.stores.results import schema
from rapid.stores.results.due_jobs import DueReason, mark_nights
from rapid.stores.results.sql import match_values, record_to_row, row_to_fields, to_naive_utc

_COLUMNS = schema.exclusion.c


class ExclusionStore(JournalStore):
    """Exclusions of all cameras."""

    table = schema.exclusion

    def exclude(
        self,
        camera: str,
        targets: Sequence[ExclusionTarget],
        *,
        reason: str,
        author: str,
        valid_from: datetime,
        valid_to: datetime | None = None,
        now: datetime,
    ) -> list[Exclusion]:
        """Exclude detectors or amps in one transaction: either all of them or none.

        Parameters
        ----------
        valid_from, valid_to
            Start of the first excluded exposure, and of the first one included again; UTC with zone.
        now
            The time that is recorded in the history.

        Raises
        ------
        ExclusionError
            Raised, naming the field, for an empty reason or a validity that ends before it starts.
        ExcludedAlreadyError
            Raised if one of them is already excluded for some of that time.
        """
        reason = check_reason(reason)
        if valid_to is not None and valid_to <= valid_from:
            raise ExclusionError("valid_to", "must be after valid_from")
        times = {"created_at": now, "valid_from": valid_from, "valid_to": valid_to}
        common = {"camera": camera, "reason": reason, "author": author[:MAX_NAME_LENGTH], **times}
        rows = [record_to_row(schema.exclusion, target, amp=target.amp or "", **common) for target in targets]
        with self._record(camera, author, now) as change:
            self._refuse_overlap(change.connection, camera, targets, valid_from, valid_to)
            exclusion_ids = [change.add(schema.exclusion, row) for row in rows]
            mark_exposures_from(change.connection, camera, valid_from)
            reach = describe_covered(count_covered(change.connection, camera, valid_from, valid_to))
            change.description = f"Excluded {describe_targets(targets)}. {reach}".strip()
        return [self.get(camera, exclusion_id) for exclusion_id in exclusion_ids]

    def describe_reach(self, camera: str, valid_from: datetime, valid_to: datetime | None) -> str:
        """Return a sentence on the processed exposures that an exclusion would cover; empty if there are none."""
        with self._begin() as connection:
            return describe_covered(count_covered(connection, camera, valid_from, valid_to))

    def end(
        self,
        camera: str,
        exclusion_id: int,
        *other_ids: int,
        by: str,
        at: datetime,
        now: datetime,
        reason: str = "",
        undo: bool = False,
        with_group: bool = False,
    ) -> Exclusion:
        """End some exclusions, or undo them for all exposures: either all of them or none. Return the first.

        Parameters
        ----------
        at
            Start of the first exposure included again, UTC with zone. A time before the exclusion's own start undoes
            it.
        now
            The time that is recorded in the history.
        with_group
            Also end the others that were made in the same step.

        Raises
        ------
        NotFoundError
            Raised for an exclusion that the camera does not have.
        EndedAlreadyError
            Raised if it was undone, or was ended already and is not to be undone, or would end before ``at`` anyway.
        """
        ending = describe_end(by=by, now=now, reason=reason)
        with self._record(camera, by, now) as change:
            ended: list[Exclusion] = []
            for one_id in drop_repeats((exclusion_id, *other_ids)):
                stored = change.connection.execute(sa.select(self.table).filter_by(camera=camera, id=one_id)).first()
                if stored is None:
                    raise NotFoundError("exclusion", one_id)
                exclusion = _row_to_exclusion(stored)
                _check_not_ended(exclusion, at, undo=undo)
                end = exclusion.valid_from if undo else max(at, exclusion.valid_from)
                is_ended = [
                    _COLUMNS[name] == getattr(stored, name) for name in (GROUP_FIELDS if with_group else ["id"])
                ]
                ended += map(_row_to_exclusion, change.update(self.table, is_ended, valid_to=end, **ending))
                mark_exposures_from(change.connection, camera, end)
            change.description = f"Included {describe_targets(ended)} again{', for all exposures' if undo else ''}."
        return self.get(camera, exclusion_id)

    def revert(
        self, connection: sa.Connection, former: Mapping[int, dict[str, Any]], *, by: str, now: datetime, reason: str
    ) -> None:
        """Give exclusions their former ends, by id, and undo those that had none. Raises `ExcludedAlreadyError`."""
        for row in connection.execute(sa.select(self.table).where(_COLUMNS.id.in_(former))).all():
            values = former[row.id] or describe_end(by=by, now=now, reason=reason) | {"valid_to": row.valid_from}
            if former[row.id]:
                exclusion, end = _row_to_exclusion(row), values["valid_to"] and as_utc(values["valid_to"])
                self._refuse_overlap(connection, row.camera, [exclusion], as_utc(row.valid_to), end)
            mark_exposures_from(connection, row.camera, as_utc(row.valid_to if former[row.id] else row.valid_from))
            connection.execute(self.table.update().filter_by(id=row.id).values(values))

    def get(self, camera: str, exclusion_id: int) -> Exclusion:
        """Return one exclusion; raises `NotFoundError` if the camera has none with that id."""
        return _row_to_exclusion(self._find(schema.exclusion, camera, exclusion_id, what="exclusion"))

    def active(self, camera: str, at: datetime) -> list[Exclusion]:
        """Return the exclusions for an exposure that starts at a given time [UTC with zone], by detector and amp."""
        return self._list_by_component(camera, _COLUMNS.valid_from <= to_naive_utc(at), _is_unexpired(at))

    def find_excluded(self, camera: Camera, begin_tai: datetime | None) -> ExcludedComponents:
        """Return the detectors and amps that are excluded for an exposure, by its start [TAI, as in its header]."""
        begin = begin_utc(begin_tai, now=utc_now())
        return choose_excluded(self.active(camera.name, begin), camera, begin)

    def list_descriptions(self, camera: str, detector: int) -> set[str]:
        """Return the descriptions of all exclusions that a detector has ever had."""
        return {one.description for one in self._list_by_component(camera, _COLUMNS.detector == detector)}

    def list_unexpired(self, camera: str, at: datetime) -> list[Exclusion]:
        """Return the exclusions in force at a given time or later, by detector and amp."""
        return self._list_by_component(camera, _is_unexpired(at))

    def _list_by_component(self, camera: str, *conditions: sa.ColumnElement[bool]) -> list[Exclusion]:
        statement = sa.select(schema.exclusion).where(_COLUMNS.camera == camera, *conditions)
        rows = self._fetch(statement.order_by(_COLUMNS.detector, _COLUMNS.amp, _COLUMNS.id))
        return list(map(_row_to_exclusion, rows))

    def history(
        self, camera: str, *, detector: int | None = None, limit: int = 500, before: int | None = None
    ) -> list[Exclusion]:
        """Return all exclusions, also ended ones, newest first.

        Parameters
        ----------
        before
            Return only exclusions with a smaller id, for paging.
        """
        conditions = match_values((_COLUMNS.camera, camera), (_COLUMNS.detector, detector))
        if before is not None:
            conditions.append(_COLUMNS.id < before)
        statement = sa.select(schema.exclusion).where(*conditions).order_by(_COLUMNS.id.desc()).limit(limit)
        return [_row_to_exclusion(row) for row in self._fetch(statement)]

    def _refuse_overlap(
        self,
        connection: sa.Connection,
        camera: str,
        targets: Sequence[ExclusionTarget],
        valid_from: datetime,
        valid_to: datetime | None,
    ) -> None:
        conditions: list[Any] = [
            _COLUMNS.camera == camera,
            _COLUMNS.detector.in_({target.detector for target in targets}),
            _is_unexpired(valid_from),
        ]
        if valid_to is not None:
            conditions.append(_COLUMNS.valid_from < to_naive_utc(valid_to))
        requested = {(target.detector, target.amp) for target in targets}
        for row in connection.execute(sa.select(schema.exclusion).where(*conditions).order_by(_COLUMNS.id)):
            other = _row_to_exclusion(row)
            if (other.detector, other.amp) in requested:
                raise ExcludedAlreadyError(
                    f"{other.name} is excluded already: {other.description}", exclusion=other.id, field="targets"
                )


def mark_exposures_from(connection: sa.Connection, camera: str, start: datetime) -> None:
    """Have the exposures from a time on compared with their exclusions again. Every change of an exclusion calls this."""
    # Whatever the camera's time zone is, its observing day is no earlier than this one.
    first_day = max(start, EARLIEST_DATE.replace(tzinfo=UTC)) - timedelta(days=1)
    mark_nights(connection, camera, DueReason.EXCLUSIONS, int(f"{first_day:%Y%m%d}"))


def _is_unexpired(at: datetime) -> sa.ColumnElement[bool]:
    """Match the exclusions that end after a time, unless they were undone."""
    ends_later = sa.and_(_COLUMNS.valid_to > to_naive_utc(at), _COLUMNS.valid_to > _COLUMNS.valid_from)
    return sa.or_(_COLUMNS.valid_to.is_(None), ends_later)


def _check_not_ended(exclusion: Exclusion, at: datetime, *, undo: bool) -> None:
    """Raise `EndedAlreadyError` if ending the exclusion at this time, or undoing it, would change nothing."""
    if exclusion.ended_at is not None and (exclusion.is_undone or not undo):
        raise EndedAlreadyError(
            f"{exclusion.name} was ended by {exclusion.ended_by} at {exclusion.ended_at:%Y-%m-%d %H:%M} UTC",
            exclusion=exclusion.id,
        )
    if not undo and exclusion.valid_to is not None and exclusion.valid_to <= at:
        raise EndedAlreadyError(
            f"{exclusion.name} has been included again since {exclusion.valid_to:%Y-%m-%d %H:%M} UTC",
            exclusion=exclusion.id,
        )


def _row_to_exclusion(row: sa.Row[Any]) -> Exclusion:
    values = row_to_fields(row)
    return Exclusion.model_validate({**values, "amp": values["amp"] or None})
