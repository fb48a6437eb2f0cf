"""The state of the night: observing, paused or ended. Every change is a row in the results store."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any

import sqlalchemy as sa
from pydantic import Field

from rapid.definitions.exposure.simulated_clock import ClockReading, to_night_time
from rapid.documents import FrozenModel
from rapid.stores.results.alert_schema import night_state as state_changes
from rapid.stores.results.sql import SqlStore, record_to_row, row_to_record, to_naive_utc

MAX_REASON_LENGTH = 500

NIGHT_STATE = "night_state"
"""The value of the key ``what`` (the topic) in the Redis events that announce a change of the night's state."""


class NightState(StrEnum):
    """Whether exposures are expected."""

    OBSERVING = "observing"
    PAUSED = "paused"
    """Observing is interrupted, for example by the weather."""

    ENDED = "ended"


class NightStateChange(FrozenModel):
    """The state of the night, and who set it."""

    state: NightState = NightState.OBSERVING
    reason: str = Field(default="", max_length=MAX_REASON_LENGTH, description="For example: high humidity.")
    by: str = Field(default="", description="Who set it; empty if an exposure resumed the night.")
    at: datetime | None = Field(default=None, description="UTC; null if the state was never set.")

    def to_event(self) -> dict[str, Any]:
        """Return the data of its event."""
        return {"what": NIGHT_STATE, "status": NIGHT_STATE, "state": self.state.value}


class NightStateStore(SqlStore):
    """The changes of the night's state of all cameras."""

    def current(self, camera: str) -> NightStateChange:
        """Return the present state."""
        rows = self._fetch(
            sa.select(state_changes).filter_by(camera=camera).order_by(state_changes.c.id.desc()).limit(1)
        )
        return row_to_record(NightStateChange, rows[0]) if rows else NightStateChange()

    def put(self, camera: str, change: NightStateChange) -> NightStateChange:
        """Record a change, and return it."""
        self._insert(state_changes, **record_to_row(state_changes, change, camera=camera, by=change.by[:200]))
        return change

    def of_night(self, camera: str, start: datetime, readings: Sequence[ClockReading]) -> list[NightStateChange]:
        """Return the changes in the observing day that begins at ``start``, oldest first.

        They have the computer's time. ``readings`` relate that to the clock of a simulated night.
        """
        end = start + timedelta(days=1)
        conditions = [state_changes.c.at >= to_naive_utc(readings[0].computer if readings else start)]
        conditions += [] if readings else [state_changes.c.at < to_naive_utc(end)]
        statement = sa.select(state_changes).filter_by(camera=camera).where(*conditions).order_by(state_changes.c.id)
        changes = self._fetch_records(NightStateChange, statement)
        return [change for change in changes if change.at and start <= to_night_time(change.at, readings) < end]
