"""What observers have said about exposures, as far as it changes what the verdict learns from them.

An exposure teaches the baselines nothing if it is excluded, flagged, overridden or *forgotten*. Forgetting deletes
nothing: it lists exposures, with an author and a time, and can be undone.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from itertools import groupby
from typing import Any
from weakref import WeakKeyDictionary

import sqlalchemy as sa
from pydantic import Field

from payloads.verdict.verdict import Judgement
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, make_exposure_id
from rapid.documents import FrozenModel
from rapid.stores.changes.soft_delete import SoftDeleteStore
from rapid.stores.exclusions.bad_exposures import ALL_DETECTORS
from rapid.stores.exclusions.decide import check_reason
from rapid.stores.exclusions.models import MAX_NAME_LENGTH, EndedAlreadyError
from rapid.stores.nightlog.models import collect_flags, collect_grades
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.due_schema import mark_exposures
from rapid.stores.results.journal_schema import user_change
from rapid.stores.results.log_schema import night_log
from rapid.stores.results.schema import exposure_exclusion, forgetting
from rapid.stores.results.sql import row_to_fields

_COLUMNS = forgetting.c


@dataclass(frozen=True)
class ObserverInput:
    """The exposures on which observers have given their opinion, by exposure id."""

    ignored: frozenset[int] = frozenset()
    """Exposures that must teach the baselines nothing: wholly excluded, flagged, overridden or forgotten."""
    accepted: frozenset[int] = frozenset()
    """Exposures that an observer has overridden to Good. Like all overridden ones, they are also in `ignored`."""
    unfit: frozenset[int] = frozenset()
    """The `ignored` exposures to whose stars no others are tied. A grade alone changes no measurement."""

    @cached_property
    def ignored_by_night(self) -> dict[int, tuple[int, ...]]:
        """The sorted `ignored` exposures of each night that has some."""
        by_night = groupby(sorted(self.ignored, key=exposure_id_to_day_obs), exposure_id_to_day_obs)
        return {night: tuple(sorted(ids)) for night, ids in by_night}


class Forgetting(FrozenModel):
    """The exposures of a field or a night, from which the verdict no longer learns."""

    id: int
    subject: str = Field(description="What was forgotten, such as `night 20261120` or `field M13`.")
    n_exposures: int
    reason: str = ""
    author: str
    created_at: datetime = Field(description="UTC.")
    ended_by: str | None = None
    ended_at: datetime | None = Field(default=None, description="When it was undone, UTC.")


_KNOWN_INPUT: WeakKeyDictionary[sa.Engine, dict[str, tuple[object, ObserverInput]]] = WeakKeyDictionary()
"""The input that was last read for each camera, with the counts of `ForgettingStore.count_input` at that time."""

_INPUT_COUNTS = sa.union_all(
    *(
        sa.select(sa.func.count(), sa.func.count(ended_at)).where(ended_at.table.c.camera == sa.bindparam("camera"))
        for ended_at in (
            night_log.c.retracted_at,
            forgetting.c.ended_at,
            exposure_exclusion.c.ended_at,
            user_change.c.undone_at,
        )
    )
)


def read_observer_input(engine: sa.Engine, camera: str) -> ObserverInput:
    """Return the observers' input on a camera's exposures."""
    counts, cache = ForgettingStore(engine).count_input(camera), _KNOWN_INPUT.setdefault(engine, {})
    if (known := cache.get(camera)) is None or known[0] != counts:
        known = cache[camera] = counts, _collect_observer_input(engine, camera)
    return known[1]


def _collect_observer_input(engine: sa.Engine, camera: str) -> ObserverInput:
    entries = NightLog(engine).grading_entries(camera)
    grades = collect_grades(entries)
    overridden = {
        entry.exposure_id
        for entry in entries
        if entry.exposure_id is not None and entry.is_override and entry.verdict is grades.get(entry.exposure_id)
    }
    left_out, flags = ForgettingStore(engine).excluded_or_forgotten(camera), collect_flags(entries)
    return ObserverInput(
        ignored=left_out.union(overridden, flags),
        unfit=left_out.union(flags),
        accepted=frozenset(exposure for exposure in overridden - flags.keys() if grades[exposure] is Judgement.GOOD),
    )


class ForgettingStore(SoftDeleteStore):
    """The forgotten fields and nights, in the results store."""

    table = forgetting

    def _mark_nights(self, connection: sa.Connection, row: Mapping[str, Any]) -> None:
        mark_exposures(connection, row["camera"], row["exposures"])

    def forget(
        self, camera: str, exposures: Iterable[int], *, subject: str, author: str, now: datetime, reason: str = ""
    ) -> Forgetting:
        """Forget at least one exposure. Later exposures of the same field or night are learned from as usual.

        Raises
        ------
        ExclusionError
            Raised if the reason is too long.
        """
        exposure_ids = sorted(exposures)
        values = {
            "subject": subject[:MAX_NAME_LENGTH],
            "exposures": exposure_ids,
            "last_exposure": exposure_ids[-1],
            "reason": check_reason(reason) if reason.strip() else "",
        }
        with self._record(camera, author, now) as change:
            forgetting_id = self._add_entry(change, camera, author, now, **values)
            change.description = f"Forgot the {subject}, with {pluralize(exposure_ids, 'exposure')}."
        return self.get(camera, forgetting_id)

    def undo(self, camera: str, forgetting_id: int, *, by: str, now: datetime) -> Forgetting:
        """Learn from forgotten exposures again.

        Raises
        ------
        NotFoundError, EndedAlreadyError
            Raised if the camera has no such entry, or if it was undone before.
        """
        conditions = (_COLUMNS.camera == camera, _COLUMNS.id == forgetting_id)
        with self._record(camera, by, now) as change:
            if ended := self.end_rows(change, *conditions, by=by, now=now, reason=""):
                change.description = f"Restored the {ended[0].subject}."
        entry = self.get(camera, forgetting_id)
        if not ended:
            raise EndedAlreadyError(f"{entry.ended_by} has already restored the {entry.subject}", forgetting=entry.id)
        return entry

    def get(self, camera: str, forgetting_id: int) -> Forgetting:
        """Return one entry; raises `NotFoundError`."""
        return _row_to_forgetting(self._find(forgetting, camera, forgetting_id, what="forgotten field or night"))

    def history(self, camera: str) -> list[Forgetting]:
        """Return everything that was forgotten, also if it was undone, newest first."""
        rows = self._fetch(sa.select(forgetting).where(_COLUMNS.camera == camera).order_by(_COLUMNS.id.desc()))
        return [_row_to_forgetting(row) for row in rows]

    def count_input(self, camera: str) -> list[tuple[int, ...]]:
        """Return numbers that change with any input by observers: rows are added or ended, or a change is made or undone."""
        return [tuple(row) for row in self._fetch(_INPUT_COUNTS, {"camera": camera})]

    def list_forgotten(self, camera: str, *, first_day_obs: int = 0) -> frozenset[int]:
        """Return the exposures that are forgotten. Those before ``first_day_obs`` may be left out."""
        forgotten = sa.select(_COLUMNS.exposures).where(
            _COLUMNS.camera == camera,
            _COLUMNS.last_exposure >= make_exposure_id(first_day_obs, 0),
            _COLUMNS.ended_at.is_(None),
        )
        return frozenset(exposure for row in self._fetch(forgotten) for exposure in row.exposures)

    def excluded_or_forgotten(self, camera: str) -> frozenset[int]:
        """Return the exposures that are forgotten, or excluded for all detectors."""
        columns = exposure_exclusion.c
        excluded = sa.select(columns.exposure).filter_by(camera=camera, detector=ALL_DETECTORS, ended_at=None)
        return self.list_forgotten(camera).union(row.exposure for row in self._fetch(excluded))


def _row_to_forgetting(row: sa.Row[Any]) -> Forgetting:
    fields = row_to_fields(row) | {"n_exposures": len(row.exposures)}
    return Forgetting.model_validate({name: fields[name] for name in Forgetting.model_fields})
