"""The limits that observers accept on the display. They add to the site's requirements, from one night on."""

import math
from collections.abc import Iterable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

import sqlalchemy as sa
from pydantic import Field

from payloads.verdict.requirements import LimitedQuantity, Requirement, Requirements, load_requirements
from rapid.base.text.people import name_person
from rapid.documents import FrozenModel
from rapid.stores.exclusions.bad_exposures import SoftDeleteStore
from rapid.stores.exclusions.models import EndedAlreadyError
from rapid.stores.results.due_schema import mark_nights_from
from rapid.stores.results.schema import observer_limit
from rapid.stores.results.sql import add_row, row_to_fields, with_naive_times

OBSERVERS_REASON = "An observer has set this limit on the Night page."
OBSERVERS_QUANTITIES = (
    LimitedQuantity.IMAGE_QUALITY,
    LimitedQuantity.ELLIPTICITY,
    LimitedQuantity.TRANSPARENCY,
    LimitedQuantity.SKY,
)
"""The quantities that an observer can limit."""
TRIAL_SOURCE = "a trial"
"""The source of a limit that is only tried."""

_COLUMNS = observer_limit.c


class ObserverLimit(FrozenModel):
    """A limit that an observer has accepted."""

    id: int
    requirement: LimitedQuantity
    value: float
    day_obs: int = Field(description="The first night to which it applies.")
    author: str
    created_at: datetime = Field(description="UTC.")


_IN_FORCE = (
    sa.select(*(_COLUMNS[name] for name in ObserverLimit.model_fields))
    .where(_COLUMNS.camera == sa.bindparam("camera"), _COLUMNS.day_obs <= sa.bindparam("day_obs"))
    .where(_COLUMNS.ended_at.is_(None))
    .where(_COLUMNS.replaced_from.is_(None) | (_COLUMNS.replaced_from > sa.bindparam("day_obs")))
    .order_by(_COLUMNS.day_obs, _COLUMNS.id)
)


def make_requirement(camera: str, quantity: LimitedQuantity, limit: float, *, source: str) -> Requirement:
    """Return the requirement for an observer's limit. It has no Usable margin: what lies beyond the line is Bad."""
    return Requirement(
        require=quantity,
        limit=limit,
        bad_limit=math.nextafter(limit, math.inf if quantity.is_upper else 0.0),
        reason=OBSERVERS_REASON,
        source=source,
        cameras=(camera,),
    )


class ObserverLimitStore(SoftDeleteStore):
    """The observers' limits, in the results store."""

    def _mark_nights(self, connection: sa.Connection, row: Mapping[str, Any]) -> None:
        mark_nights_from(connection, row["camera"], row["day_obs"])

    def accept(
        self, camera: str, day_obs: int, quantity: LimitedQuantity, limit: float, *, author: str, now: datetime
    ) -> None:
        """Store a limit. From its night on, it replaces all earlier ones on the same quantity, also if it is removed."""
        same = {"camera": camera, "requirement": quantity.value}
        row = same | {"value": limit, "day_obs": day_obs, "reason": "", "author": author[:200], "created_at": now}
        still_applies = _COLUMNS.replaced_from.is_(None) | (_COLUMNS.replaced_from > day_obs)
        with self._begin("cannot write observer_limit") as connection:
            self._mark_nights(connection, row)
            connection.execute(
                observer_limit.update().filter_by(**same).where(still_applies).values(replaced_from=day_obs)
            )
            add_row(connection, observer_limit, with_naive_times(row))

    def copy_limits(self, camera: str, limits: Mapping[int, Iterable[ObserverLimit]]) -> None:
        """Give some nights the limits that another store has for them."""
        with self._begin("cannot write observer_limit") as connection:
            for limit, day_obs in {limit: day for day in sorted(limits) for limit in limits[day]}.items():
                row = dict(limit) | {"camera": camera, "requirement": limit.requirement.value, "reason": ""}
                add_row(connection, observer_limit, with_naive_times(row | {"replaced_from": day_obs + 1}))

    def remove(self, camera: str, limit_id: int, *, by: str, now: datetime) -> None:
        """End a limit for all nights; it stays in the table. Raises `NotFoundError` or `EndedAlreadyError`."""
        if not self._end(observer_limit, _COLUMNS.camera == camera, _COLUMNS.id == limit_id, by=by, now=now, reason=""):
            row = self._find(observer_limit, camera, limit_id, what="limit")
            raise EndedAlreadyError(f"{row.ended_by} has already removed this limit")

    def list_in_force(self, camera: str, day_obs: int) -> list[ObserverLimit]:
        """Return the limits for a night: at most one for each quantity."""
        rows = self._fetch(_IN_FORCE, {"camera": camera, "day_obs": day_obs})
        return [ObserverLimit(**row_to_fields(row)) for row in rows]

    def read_requirements(
        self, camera: str, day_obs: int, site_file: Path | None, *, trial: Iterable[Requirement] = ()
    ) -> Requirements:
        """Return all requirements for a night: the packaged ones, the site's, the observers', and ``trial``."""
        accepted = [
            make_requirement(
                camera, limit.requirement, limit.value, source=f"{name_person(limit.author)}, since {limit.day_obs}"
            )
            for limit in self.list_in_force(camera, day_obs)
        ]
        loaded, added = load_requirements(site_file), (*accepted, *trial)
        return loaded.model_copy(update={"requirements": loaded.requirements + added}) if added else loaded
