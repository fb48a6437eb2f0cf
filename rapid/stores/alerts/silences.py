"""Silences: periods in which some alerts notify nobody."""

from collections.abc import Iterable
from datetime import datetime, timedelta

import sqlalchemy as sa

from rapid.errors import BadRequestError
from rapid.stores.alerts.models import Alert, Silence
from rapid.stores.results.alert_schema import alert_silence as silences
from rapid.stores.results.sql import SqlStore, record_to_row, row_to_record, to_naive_utc

MAX_DURATION = timedelta(days=31)
"""Maximum duration of a silence. A rule that is unwanted for longer should be disabled in the alerts file."""

MAX_REASON_LENGTH = 500


class SilenceStore(SqlStore):
    """The silences of all cameras."""

    def add(self, camera: str, matches: str, *, duration: timedelta, by: str, reason: str, now: datetime) -> Silence:
        """Silence the alerts whose problem key or rule name is ``matches``, or all alerts for ``*``.

        Raises `BadRequestError` without a name or a reason, or for an impossible duration.
        """
        for field, text in (("by", by), ("reason", reason)):
            if not 0 < len(text.strip()) <= MAX_REASON_LENGTH:
                raise BadRequestError(field, f"must have 1 to {MAX_REASON_LENGTH} characters")
        if not timedelta(0) < duration <= MAX_DURATION:
            raise BadRequestError("duration", f"must be above 0 and at most {MAX_DURATION.days} days")
        silence = Silence(
            id=0, matches=matches, by=by[:200], reason=reason.strip(), starts_at=now, ends_at=now + duration
        )
        row = record_to_row(silences, silence, camera=camera)
        del row["id"]
        return silence.model_copy(update={"id": self._insert(silences, **row)})

    def expire(self, camera: str, silence_id: int, *, now: datetime) -> Silence:
        """End a silence early; raises `NotFoundError` if the camera has no silence with that id."""
        silence = row_to_record(Silence, self._find(silences, camera, silence_id, what="silence"))
        ends_at = min(silence.ends_at, now)
        self._change(silences.update().where(silences.c.id == silence_id).values(ends_at=to_naive_utc(ends_at)))
        return silence.model_copy(update={"ends_at": ends_at})

    def list_since(self, camera: str, moment: datetime) -> list[Silence]:
        """Return the silences that end after a moment, the last to end first."""
        statement = sa.select(silences).where(silences.c.camera == camera, silences.c.ends_at > to_naive_utc(moment))
        return self._fetch_records(Silence, statement.order_by(silences.c.ends_at.desc()))


def with_silence(alert: Alert, candidates: Iterable[Silence], *, now: datetime) -> Alert:
    """Return an alert with the silence that covers it now, or that covered it when it was resolved."""
    moment = alert.resolved_at or now
    silence = next((silence for silence in candidates if silence.covers(alert.problem, moment)), None)
    return alert.model_copy(update={"silence": silence})
