"""Trend alarms in the results store: raise, update and acknowledge them.

A trend alarm reports a change in a calibration metric, such as the read noise. It is not an alert about the night.
"""

import json
from collections.abc import Sequence
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from payloads.trend.alarms import compare_alarms
from payloads.trend.faults import relate_alarms
from payloads.trend.models import Alarm, AlarmState
from rapid.base.text.json_text import replace_non_finite
from rapid.base.text.plain_text import collapse_whitespace
from rapid.errors import FieldError, NotFoundError, RefusedError
from rapid.stores.results.sql import SqlStore, add_row, cast_to_text, match_values, to_naive_utc
from rapid.stores.results.trend_schema import trend_alarm, trend_series
from rapid.stores.trends.feed import TREND_LOCK

MAX_REASON_LENGTH = 500
_ALARM = trend_alarm.c
_SERIES = trend_series.c
_SELECT_ALARMS = sa.select(_ALARM.id, cast_to_text(_ALARM.document))


class AlarmError(FieldError):
    """An acknowledgement is not valid; ``field`` names the wrong field."""

    code = "bad_alarm"


class AcknowledgedAlreadyError(RefusedError):
    """The alarm was acknowledged before."""

    code = "acknowledged_already"


class AlarmStore(SqlStore):
    """Alarms of all cameras."""

    def alarms(
        self,
        camera: str,
        *,
        state: AlarmState | None = None,
        metric: str | None = None,
        detector: int | None = None,
        first_day: int | None = None,
        last_day: int | None = None,
        before: int | None = None,
        limit: int = 500,
    ) -> list[Alarm]:
        """Return alarms, the newest change first.

        Parameters
        ----------
        detector
            Only the alarms of this detector and its amps, and those that it shares with others.
        before
            Only alarms with a smaller id, for paging.
        """
        conditions = match_values(
            (_ALARM.camera, camera), (_ALARM.state, state and state.value), (_ALARM.metric, metric)
        )
        if detector is not None:
            conditions.append(sa.or_(_ALARM.detector == detector, _ALARM.detector.is_(None)))
        if first_day is not None:
            conditions.append(_ALARM.onset_day >= first_day)
        if last_day is not None:
            conditions.append(_ALARM.onset_day <= last_day)
        if before is not None:
            conditions.append(_ALARM.id < before)
        statement = _SELECT_ALARMS.where(*conditions)
        rows = self._fetch(statement.order_by(_ALARM.onset_day.desc(), _ALARM.id.desc()).limit(limit))
        alarms = [_row_to_alarm(row) for row in rows]
        if detector is None:
            return alarms
        return [
            alarm
            for alarm in alarms
            if alarm.detector == detector or not alarm.detectors or detector in alarm.detectors
        ]

    def n_open(self, camera: str) -> int:
        """Return how many alarms of a camera are open."""
        count = sa.select(sa.func.count()).select_from(trend_alarm)
        return self._fetch_count(count.where(_ALARM.camera == camera, _ALARM.state == AlarmState.OPEN.value))

    def get(self, camera: str, alarm_id: int) -> Alarm:
        """Return one alarm; raises `NotFoundError` if the camera has none with that id."""
        rows = self._fetch(_SELECT_ALARMS.filter_by(camera=camera, id=alarm_id))
        if not rows:
            raise NotFoundError("alarm", alarm_id)
        return _row_to_alarm(rows[0])

    def acknowledge(self, camera: str, alarm_id: int, *, by: str, reason: str, now: datetime) -> Alarm:
        """Acknowledge an alarm: it stays in the list, but is no longer open.

        Raises
        ------
        NotFoundError
            Raised for an alarm that the camera does not have.
        AlarmError
            Raised without a reason or a name.
        AcknowledgedAlreadyError
            Raised if it was acknowledged before.
        """
        reason = collapse_whitespace(reason)
        if not reason:
            raise AlarmError("reason", "must describe the cause, or the action taken")
        if len(reason) > MAX_REASON_LENGTH:
            raise AlarmError("reason", f"is longer than {MAX_REASON_LENGTH} characters")
        if not by.strip():
            raise AlarmError("by", "must say who acknowledges")
        with self._begin("cannot acknowledge") as connection:
            self._lock(connection, TREND_LOCK)
            stored = self._read(connection, sa.and_(_ALARM.camera == camera, _ALARM.id == alarm_id))
            if not stored:
                raise NotFoundError("alarm", alarm_id)
            if stored[0].acknowledged_at is not None:
                raise AcknowledgedAlreadyError(
                    f"alarm {alarm_id} was acknowledged by {stored[0].acknowledged_by} before", alarm=alarm_id
                )
            changes: dict[str, Any] = {
                "acknowledged_by": by[:200],
                "acknowledged_at": now,
                "acknowledge_reason": reason,
            }
            if stored[0].state is not AlarmState.OVER:
                changes["state"] = AlarmState.ACKNOWLEDGED
            changed = stored[0].model_copy(update=changes)
            self._replace(connection, changed)
        return changed

    def reconcile(
        self,
        series: int,
        detected_alarms: Sequence[Alarm],
        *,
        window_first_day: int,
        outliers_from: int,
        first_unsearched_day: int | None,
    ) -> list[Alarm]:
        """Update the alarms of a series with the results of a search for changes.

        Parameters
        ----------
        detected_alarms
            The alarms that the search has found.
        window_first_day
            The first day of the search; alarms about earlier changes are not touched.
        outliers_from
            The first day on which the search looked for single bad exposures.
        first_unsearched_day
            The series' first unsearched day (the column ``unwatched_day``) before the search. The column is cleared
            unless it has changed meanwhile.

        Returns
        -------
        raised
            Alarms that are new.
        """
        raised = []
        with self._begin("cannot write alarms") as connection:
            self._lock(connection, TREND_LOCK)
            stored = self._read(connection, _ALARM.series == series)
            for alarm in compare_alarms(
                stored, detected_alarms, window_first_day=window_first_day, outliers_from=outliers_from
            ):
                if alarm.id:
                    self._replace(connection, alarm)
                else:
                    raised.append(
                        alarm.model_copy(update={"id": add_row(connection, trend_alarm, _alarm_to_row(alarm))})
                    )
            is_unchanged_series = sa.and_(_SERIES.id == series, _SERIES.unwatched_day == first_unsearched_day)
            connection.execute(trend_series.update().where(is_unchanged_series).values(unwatched_day=None))
        return raised

    def relate(self, camera: str) -> set[int]:
        """Leave one alarm open for each fault of a camera. Return the ids of those that have become related to another."""
        with self._begin("cannot write alarms") as connection:
            self._lock(connection, TREND_LOCK)
            current = self._read(connection, sa.and_(_ALARM.camera == camera, _ALARM.state != AlarmState.OVER.value))
            changed = list(relate_alarms(current))
            for alarm in changed:
                self._replace(connection, alarm)
        return {alarm.id for alarm in changed if alarm.state is AlarmState.RELATED}

    def list_unsearched(self, camera: str | None = None) -> dict[int, int]:
        """Return the series with values that have not been searched yet, and the first day of those values."""
        conditions = [_SERIES.unwatched_day.is_not(None), *match_values((_SERIES.camera, camera))]
        rows = self._fetch(sa.select(_SERIES.id, _SERIES.unwatched_day).where(*conditions).order_by(_SERIES.id))
        return {row.id: row.unwatched_day for row in rows}

    @staticmethod
    def _read(connection: sa.Connection, where: sa.ColumnElement[bool]) -> list[Alarm]:
        return [_row_to_alarm(row) for row in connection.execute(_SELECT_ALARMS.where(where).order_by(_ALARM.id))]

    @staticmethod
    def _replace(connection: sa.Connection, alarm: Alarm) -> None:
        connection.execute(trend_alarm.update().where(_ALARM.id == alarm.id).values(**_alarm_to_row(alarm)))


def _alarm_to_row(alarm: Alarm) -> dict[str, Any]:
    return {
        "camera": alarm.camera,
        "series": alarm.series,
        "metric": alarm.metric,
        "scope": alarm.scope.value,
        "target": alarm.target[:64],
        "detector": alarm.detector,
        "kind": alarm.kind.value,
        "state": alarm.state.value,
        "onset_day": alarm.onset_day,
        "raised_at": to_naive_utc(alarm.raised_at),
        "document": replace_non_finite(alarm.model_dump(mode="json", exclude={"id"})),
    }


def _row_to_alarm(row: sa.Row[Any]) -> Alarm:
    return Alarm.model_validate({**json.loads(row.document), "id": row.id})
