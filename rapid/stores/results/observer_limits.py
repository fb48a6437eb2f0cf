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
from rapid.stores.results.sql import row_to_fields

OBSERVERS_REASON = "An observer has set this limit on the Night page."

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
        """Store a limit. It takes precedence over earlier ones on the same quantity, until it is removed."""
        values = {"requirement": quantity.value, "value": limit, "day_obs": day_obs, "reason": ""}
        self._add_entry(observer_limit, camera, author, now, **values)

    def remove(self, camera: str, limit_id: int, *, by: str, now: datetime) -> None:
        """End a limit for all nights; it stays in the table. Raises `NotFoundError` or `EndedAlreadyError`."""
        if not self._end(observer_limit, _COLUMNS.camera == camera, _COLUMNS.id == limit_id, by=by, now=now, reason=""):
            row = self._find(observer_limit, camera, limit_id, what="limit")
            raise EndedAlreadyError(f"{row.ended_by} has already removed this limit")

    def list_in_force(self, camera: str, day_obs: int) -> list[ObserverLimit]:
        """Return the limits for a night: the last one that was accepted for each quantity."""
        rows = self._fetch(_IN_FORCE, {"camera": camera, "day_obs": day_obs})
        return list({row.requirement: ObserverLimit(**row_to_fields(row)) for row in rows}.values())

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
