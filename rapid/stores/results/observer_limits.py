"""The limits that observers accept on the display. They add to the site's requirements, from one night until the next limit."""

import math
from collections.abc import Iterable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

import sqlalchemy as sa
from pydantic import Field

from payloads.verdict.requirements import LimitedQuantity, Requirement, Requirements, load_requirements
from rapid.base.text.people import name_person
from rapid.definitions.exposure.times import as_utc
from rapid.documents import FrozenModel, from_attributes
from rapid.stores.changes.soft_delete import SoftDeleteStore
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


class StoredLimit(ObserverLimit):
    """A limit with its end."""

    replaced_from: int | None = Field(default=None, description="The first night without it, whatever follows it.")
    ended_at: datetime | None = Field(default=None, description="When it was removed, UTC.")


_OF_CAMERA = sa.select(*(_COLUMNS[name] for name in StoredLimit.model_fields)).where(
    _COLUMNS.camera == sa.bindparam("camera")
)


def select_existing(limits: Iterable[StoredLimit], as_of: datetime | None = None) -> list[StoredLimit]:
    """Return the limits that exist now, or that existed at some time."""
    if as_of is None:
        return [limit for limit in limits if limit.ended_at is None]
    moment = as_utc(as_of)
    return [one for one in limits if one.created_at <= moment and (one.ended_at is None or one.ended_at > moment)]


def select_in_force(limits: Iterable[StoredLimit], day_obs: int) -> dict[LimitedQuantity, StoredLimit]:
    """Return the limit of a night on each quantity: that of the latest night up to this one."""
    ordered = sorted(limits, key=lambda limit: (limit.day_obs, limit.id))
    latest = {limit.requirement: limit for limit in ordered if limit.day_obs <= day_obs}
    return {quantity: limit for quantity, limit in latest.items() if (limit.replaced_from or math.inf) > day_obs}


def describe_limit(quantity: LimitedQuantity, value: float, day_obs: int) -> str:
    """Return a limit and its first night in words."""
    return f"the limit of {value:g} on the {quantity.value.replace('_', ' ')} from the night of {day_obs} on"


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

    table = observer_limit

    def _mark_nights(self, connection: sa.Connection, row: Mapping[str, Any]) -> None:
        mark_nights_from(connection, row["camera"], row["day_obs"])

    def accept(
        self, camera: str, day_obs: int, quantity: LimitedQuantity, limit: float, *, author: str, now: datetime
    ) -> None:
        """Store a limit, which holds until the night of the next one. It takes the place of its own night's limit."""
        values = {"requirement": quantity.value, "day_obs": day_obs}
        of_night = (_COLUMNS[name] == value for name, value in (values | {"camera": camera}).items())
        with self._record(camera, author, now) as change:
            self.end_rows(change, *of_night, by=author, now=now, reason="replaced")
            self._add_entry(change, camera, author, now, value=limit, reason="", **values)
            change.description = f"Set {describe_limit(quantity, limit, day_obs)}."

    def copy_limits(self, camera: str, limits: Mapping[int, Iterable[ObserverLimit]]) -> None:
        """Give some nights the limits that another store has for them."""
        with self._begin("cannot write observer_limit") as connection:
            for limit, day_obs in {limit: day for day in sorted(limits) for limit in limits[day]}.items():
                row = dict(limit) | {"camera": camera, "requirement": limit.requirement.value, "reason": ""}
                add_row(connection, observer_limit, with_naive_times(row | {"replaced_from": day_obs + 1}))

    def remove(self, camera: str, limit_id: int, *, by: str, now: datetime) -> None:
        """End a limit, so that the one before it holds on. Raises `NotFoundError` or `EndedAlreadyError`."""
        conditions = _COLUMNS.camera == camera, _COLUMNS.id == limit_id
        with self._record(camera, by, now) as change:
            for row in self.end_rows(change, *conditions, by=by, now=now, reason=""):
                limit = describe_limit(LimitedQuantity(row.requirement), row.value, row.day_obs)
                change.description = f"Removed {limit}."
        if change.is_empty:
            row = self._find(observer_limit, camera, limit_id, what="limit")
            raise EndedAlreadyError(f"{row.ended_by} has already removed this limit")

    def list_history(self, camera: str) -> list[StoredLimit]:
        """Return the limits of all nights, also those that were removed."""
        return [StoredLimit(**row_to_fields(row)) for row in self._fetch(_OF_CAMERA, {"camera": camera})]

    def list_limits(self, camera: str, *, as_of: datetime | None = None) -> list[StoredLimit]:
        """Return the limits of all nights that exist now, or that existed at some time."""
        return select_existing(self.list_history(camera), as_of)

    def list_in_force(self, camera: str, day_obs: int, *, as_of: datetime | None = None) -> list[ObserverLimit]:
        """Return the limits for a night: at most one for each quantity."""
        in_force = select_in_force(self.list_limits(camera, as_of=as_of), day_obs).values()
        return [from_attributes(ObserverLimit, limit) for limit in sorted(in_force, key=lambda limit: limit.id)]

    def read_requirements(
        self,
        camera: str,
        day_obs: int,
        site_file: Path | None,
        *,
        trial: Iterable[Requirement] = (),
        without: LimitedQuantity | None = None,
        as_of: datetime | None = None,
    ) -> Requirements:
        """Return all requirements for a night: the packaged ones, the site's, the observers', and ``trial``.

        Parameters
        ----------
        without
            A quantity whose limit by an observer is left out.
        as_of
            The time at which the observers' limits are taken; by default the present.
        """
        accepted = [
            make_requirement(
                camera, limit.requirement, limit.value, source=f"{name_person(limit.author)}, since {limit.day_obs}"
            )
            for limit in self.list_in_force(camera, day_obs, as_of=as_of)
            if limit.requirement is not without
        ]
        loaded, added = load_requirements(site_file), (*accepted, *trial)
        return loaded.model_copy(update={"requirements": loaded.requirements + added}) if added else loaded
