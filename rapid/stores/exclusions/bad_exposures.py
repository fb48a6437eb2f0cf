"""Exposures that must not be combined into master calibs, because a user or a rule on their metrics has excluded them.

An exclusion of a detector or amp (`rapid.stores.exclusions.models`) covers a period, and its images are not processed. An
excluded exposure is still processed and shown, but no bias, dark, flat or gain is built from it. Nothing is deleted:
the history keeps undone exclusions and the user who undid them.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from pydantic import Field

from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.plurals import pluralize
from rapid.documents import FrozenModel
from rapid.errors import NotFoundError
from rapid.stores.changes.journal import ChangeRecorder
from rapid.stores.changes.soft_delete import SoftDeleteStore
from rapid.stores.exclusions.decide import check_reason
from rapid.stores.exclusions.models import (
    MAX_NAME_LENGTH,
    MAX_REASON_LENGTH,
    EndedAlreadyError,
    ExcludedAlreadyError,
    ExclusionError,
    ExclusionTarget,
)
from rapid.stores.results import schema
from rapid.stores.results.due_schema import mark_exposures
from rapid.stores.results.sql import (
    match_night,
    match_values,
    row_to_fields,
    to_naive_utc,
)

ALL_DETECTORS = -1
"""The detector number that stands for all detectors."""

MAX_EXPOSURES = 1000
"""Maximum number of exposures in one request. That many fill a long night, so a longer list is a mistake."""

_COLUMNS = schema.exposure_exclusion.c


class ExcludedExposure(FrozenModel):
    """An exposure, or one detector of it, that is excluded from builds."""

    id: int
    camera: str
    exposure: int
    detector: int | None = Field(default=None, description="None for every detector.")
    detector_name: str | None = None
    rule: int | None = Field(default=None, description="Number of the rule that found it; None if a user excluded it.")
    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH)
    author: str = Field(description="User who excluded it or made the rule.")
    created_at: datetime = Field(description="UTC.")
    ended_by: str | None = None
    ended_at: datetime | None = Field(default=None, description="When it was undone, UTC.")
    end_reason: str | None = None

    @property
    def name(self) -> str:
        """``2026112000012``, or ``2026112000012/R22_S11`` for one detector."""
        return f"{self.exposure}/{self.detector_name}" if self.detector is not None else str(self.exposure)

    @property
    def description(self) -> str:
        """The reason with the author and, if a rule found it, the rule's number."""
        return f"{self.reason} ({self.author}{f', rule {self.rule}' if self.rule is not None else ''})"

    @property
    def is_active(self) -> bool:
        """Whether the exclusion is in force."""
        return self.ended_at is None


class BadExposureStore(SoftDeleteStore):
    """Exposures excluded from builds, in the results store."""

    table = schema.exposure_exclusion

    def _check_revival(self, connection: sa.Connection, row: sa.Row[Any]) -> None:
        in_force = sa.select(self.table).filter_by(camera=row.camera, exposure=row.exposure, ended_at=None)
        if other := connection.execute(in_force.filter_by(detector=row.detector)).first():
            raise _make_duplicate_error(_row_to_exclusion(other))

    def _mark_nights(self, connection: sa.Connection, row: Mapping[str, Any]) -> None:
        if row["detector"] == ALL_DETECTORS:
            mark_exposures(connection, row["camera"], [row["exposure"]])

    def exclude(
        self,
        camera: str,
        exposures: Sequence[int],
        *,
        targets: Sequence[ExclusionTarget] = (),
        reason: str,
        author: str,
        now: datetime,
    ) -> list[ExcludedExposure]:
        """Exclude exposures from builds. If some of several are excluded already, these stay as they are.

        Parameters
        ----------
        targets
            The detectors to exclude; all detectors if empty.
        now
            The time that is recorded in the history.

        Raises
        ------
        ExclusionError
            Raised, naming the field, for an empty reason, no exposure, too many, or an amp.
        ExcludedAlreadyError
            Raised if all of them are excluded already.
        """
        reason = check_reason(reason)
        exposure_ids = drop_repeats(exposures)
        if not exposure_ids:
            raise ExclusionError("exposures", "names no exposure")
        if len(exposure_ids) > MAX_EXPOSURES:
            raise ExclusionError("exposures", f"names {len(exposure_ids)} exposures; {MAX_EXPOSURES} at most")
        for target in targets:
            if target.amp is not None:
                raise ExclusionError(
                    "detectors", f"{target.name} is an amp; an exposure can only be excluded for whole detectors"
                )
        detectors = [(target.detector, target.detector_name) for target in targets] or [(ALL_DETECTORS, "")]
        rows = [
            _make_row(camera, exposure, detector, reason, author, now)
            for exposure in exposure_ids
            for detector in detectors
        ]
        with self._record(camera, author, now) as change:
            new_ids = self._add(change, camera, rows, refuse_duplicates=True)
            scope = f", for {pluralize(targets, 'CCD')}" if targets else ""
            change.description = (
                f"Excluded {pluralize(len(new_ids) if not targets else exposure_ids, 'exposure')}{scope}."
            )
        return self.list_by_id(camera, new_ids)

    def add_matches(
        self,
        change: ChangeRecorder,
        camera: str,
        rule: int,
        matches: Iterable[tuple[int, int, str, str]],
        *,
        author: str,
        now: datetime,
    ) -> list[int]:
        """Exclude what a rule has found, and return the ids of the new exclusions; existing ones stay as they are.

        If a user has undone a detector's exclusion by the same rule, it is not excluded again.

        Parameters
        ----------
        matches
            For each match: the exposure id, the detector's number and name, and the reason with the measured value.
        """
        rows = [
            _make_row(camera, exposure, (detector, name), reason, author, now) | {"rule": rule}
            for exposure, detector, name, reason in matches
        ]
        return self._add(change, camera, rows, refuse_duplicates=False)

    def _add(
        self, change: ChangeRecorder, camera: str, rows: list[dict[str, Any]], *, refuse_duplicates: bool
    ) -> list[int]:
        of_exposures = _COLUMNS.exposure.in_({row["exposure"] for row in rows})
        query = sa.select(self.table).where(_COLUMNS.camera == camera, of_exposures).order_by(_COLUMNS.id)
        existing = [_row_to_exclusion(row) for row in change.connection.execute(query)]
        new_ids, first_duplicate = [], None
        for row in rows:
            duplicate = next((other for other in existing if _is_duplicate(other, row)), None)
            if duplicate is None:
                new_ids.append(change.add(self.table, row))
                self._mark_nights(change.connection, row)
            first_duplicate = first_duplicate or duplicate
        if refuse_duplicates and not new_ids and first_duplicate is not None:
            raise _make_duplicate_error(first_duplicate)
        return new_ids

    def undo(self, camera: str, exclusion_id: int, *, by: str, now: datetime, reason: str = "") -> ExcludedExposure:
        """Include an exposure in builds again; see `include`."""
        return self.include(camera, [exclusion_id], by=by, now=now, reason=reason)[0]

    def include(
        self, camera: str, exclusion_ids: Sequence[int], *, by: str, now: datetime, reason: str = ""
    ) -> list[ExcludedExposure]:
        """Include exposures in builds again, all or none.

        Raises
        ------
        NotFoundError
            Raised if the camera has no exclusion with one of the ids.
        EndedAlreadyError
            Raised if one of the exclusions was undone already.
        """
        exclusion_ids = drop_repeats(exclusion_ids)
        with self._record(camera, by, now) as change:
            conditions = _COLUMNS.camera == camera, _COLUMNS.id.in_(exclusion_ids)
            ended = {row.id: row for row in self.end_rows(change, *conditions, by=by, now=now, reason=reason)}
            if missing := [one for one in exclusion_ids if one not in ended]:
                row = change.connection.execute(sa.select(self.table).filter_by(camera=camera, id=missing[0])).first()
                if row is None:
                    raise NotFoundError("exposure exclusion", missing[0], owner=camera)
                name = _row_to_exclusion(row).name
                raise EndedAlreadyError(f"{name} was included again by {row.ended_by}", exclusion=row.id)
            change.description = f"Included {pluralize({row.exposure for row in ended.values()}, 'exposure')} again."
        return [self.get(camera, exclusion_id) for exclusion_id in exclusion_ids]

    def list_by_id(self, camera: str, exclusion_ids: Sequence[int]) -> list[ExcludedExposure]:
        """Return some exclusions, newest first."""
        return self._list_matching(_COLUMNS.camera == camera, _COLUMNS.id.in_(exclusion_ids))

    def get(self, camera: str, exclusion_id: int) -> ExcludedExposure:
        """Return an exclusion; raises `NotFoundError` if the camera has none with that id."""
        return _row_to_exclusion(self._find(schema.exposure_exclusion, camera, exclusion_id, what="exposure exclusion"))

    def excluded_inputs(self, camera: str, exposures: Iterable[int], detector: int) -> dict[int, str]:
        """Return the exposures that must not go into a detector's master calib, each with the reason."""
        exposure_ids = list(exposures)
        rows = self._list_matching(
            _COLUMNS.camera == camera,
            _COLUMNS.exposure.in_(exposure_ids),
            _COLUMNS.detector.in_([ALL_DETECTORS, detector]),
            _COLUMNS.ended_at.is_(None),
        )
        return {row.exposure: row.description for row in reversed(rows)}

    def list_exclusions(
        self,
        camera: str,
        *,
        exposure: int | None = None,
        day_obs: int | None = None,
        rule: int | None = None,
        with_history: bool = False,
        limit: int = 500,
    ) -> list[ExcludedExposure]:
        """Return the excluded exposures, newest first.

        Parameters
        ----------
        with_history
            Also return undone exclusions.
        """
        conditions = match_values((_COLUMNS.camera, camera), (_COLUMNS.exposure, exposure), (_COLUMNS.rule, rule))
        if day_obs is not None:
            conditions.append(match_night(_COLUMNS.exposure, day_obs))
        if not with_history:
            conditions.append(_COLUMNS.ended_at.is_(None))
        return self._list_matching(*conditions, limit=limit)

    def _list_matching(self, *conditions: Any, limit: int | None = None) -> list[ExcludedExposure]:
        statement = sa.select(schema.exposure_exclusion).where(*conditions).order_by(_COLUMNS.id.desc()).limit(limit)
        return [_row_to_exclusion(row) for row in self._fetch(statement)]


def _make_row(
    camera: str, exposure: int, detector: tuple[int, str], reason: str, author: str, now: datetime
) -> dict[str, Any]:
    return {
        "camera": camera,
        "exposure": exposure,
        "detector": detector[0],
        "detector_name": detector[1],
        "reason": reason[:MAX_REASON_LENGTH],
        "author": author[:MAX_NAME_LENGTH],
        "created_at": to_naive_utc(now),
    }


def _make_duplicate_error(other: ExcludedExposure) -> ExcludedAlreadyError:
    message = f"{other.name} is excluded already: {other.description}"
    return ExcludedAlreadyError(message, exclusion=other.id, field="exposures")


def _is_duplicate(existing: ExcludedExposure, row: dict[str, Any]) -> bool:
    detector = ALL_DETECTORS if existing.detector is None else existing.detector
    if existing.exposure != row["exposure"] or detector not in {ALL_DETECTORS, row["detector"]}:
        return False
    return existing.is_active or (row.get("rule") is not None and existing.rule == row["rule"])


def _row_to_exclusion(row: sa.Row[Any]) -> ExcludedExposure:
    detector = {"detector": None if row.detector == ALL_DETECTORS else row.detector}
    return ExcludedExposure.model_validate(row_to_fields(row) | detector | {"detector_name": row.detector_name or None})
