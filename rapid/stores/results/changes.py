"""The delivery ledger, which records the results that each destination has, lacks, or has rejected.

A destination is an external system, such as ConsDB or a Butler repository. The parameter and the column ``place``
are its name. A result is *due* if it has changed since the destination last received it. Nothing else is stored
about pending results, so an outage of any length needs no extra space.
"""

from collections.abc import Iterable
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from typing import Any

import sqlalchemy as sa

from rapid.base.runtime.clock import utc_now
from rapid.stores.results import schema
from rapid.stores.results.changes_schema import (
    NIGHT_KEY_COLUMNS,
    SUMMARY_KEY_COLUMNS,
    calib_put,
    night_change,
    night_put,
    summary_change,
    summary_put,
)
from rapid.stores.results.sql import SqlStore, to_naive_utc

UNNAMED_RUN_PREFIX = "request-"
"""Prefix of the run of a request without a name. Such results are not delivered to any destination."""

NO_NIGHT = 0
"""The ``day_obs`` in the rows of calibs, which belong to no night."""

UNIX_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True)
class DueNight:
    """A night of a run with results that the destination does not have yet.

    Attributes
    ----------
    n
        The night's change counter. Pass the night to `record_night` once all its results have been delivered.
    """

    day_obs: int
    run: str
    n: int


@dataclass(frozen=True)
class DueSummary:
    """A summary that the destination does not have yet, or only in an older state.

    ``n`` is the summary's change counter. For a calib, the fields ``exposure``, ``run`` and ``pipeline`` hold its
    detector, filter and kind, and ``n`` is the id of the newest change of state.
    """

    exposure: int
    day_obs: int
    run: str
    pipeline: str
    n: int

    @property
    def name(self) -> str:
        """Name for users."""
        if self.day_obs == NO_NIGHT:
            return f"calib {self.pipeline} {self.exposure} {self.run}".rstrip()
        return f"{self.exposure} {self.pipeline} {self.run}"


@dataclass(frozen=True)
class CalibSeries:
    """The series of calibs of one detector and kind (for flats also one filter), of which one is in use at a time.

    Attributes
    ----------
    event
        Number of the newest change of state among them.
    """

    kind: str
    detector: int
    physical_filter: str
    event: int

    @property
    def ledger_row(self) -> DueSummary:
        """The series in the form of a ledger row, which reuses the fields of a summary."""
        return DueSummary(self.detector, NO_NIGHT, self.physical_filter, self.kind, self.event)


@dataclass(frozen=True)
class RejectedResult:
    """A result that a destination has rejected, with the error."""

    due: DueSummary
    error: str
    at: datetime


class DeliveryLedger(SqlStore):
    """Finds the results that a destination lacks, and records what it has received.

    In every method, ``place`` is the name of the destination. Methods block.
    Each raises `StoreError` if the database is unavailable.
    """

    # Destinations

    def begin(self, place: str, camera: str, *, first_night: int = 0) -> bool:
        """Add a destination to the ledger; return False if it is there already.

        Parameters
        ----------
        first_night
            The summaries of earlier nights count as delivered.
        """
        summary_columns = schema.exposure_summary.c
        delivered = sa.select(sa.literal(place), *(summary_change.c[name] for name in (*SUMMARY_KEY_COLUMNS, "n")))
        delivered = delivered.where(
            *(summary_change.c[name] == summary_columns[name] for name in SUMMARY_KEY_COLUMNS),
            summary_columns.newest,
            summary_columns.camera == camera,
            summary_columns.day_obs < first_night,
        )
        with self._begin(f"cannot write {calib_put.name}") as connection:
            if connection.execute(sa.select(calib_put).where(*_match_destination(calib_put, place, camera))).first():
                return False
            connection.execute(calib_put.insert().values(place=place, camera=camera, event=0))
            connection.execute(summary_put.insert().from_select(["place", *SUMMARY_KEY_COLUMNS, "n"], delivered))
        return True

    def list_destinations(self) -> list[tuple[str, str]]:
        """Return all destinations with their cameras."""
        return [(row.place, row.camera) for row in self._fetch(sa.select(calib_put).order_by(calib_put.c.place))]

    def forget(self, place: str, camera: str) -> None:
        """Clear the record of what a destination has received, because it was created again and is empty."""
        with self._begin() as connection:
            for table in (night_put, summary_put):
                connection.execute(table.delete().where(*_match_destination(table, place, camera)))
        self.record_calibs(place, camera, 0)

    # Missing results

    def due(self, place: str, camera: str, *, limit: int, calibs: bool = False) -> list[DueSummary]:
        """Return what a destination lacks, the most urgent first: the newest night, then calibs, then other nights."""
        collected: list[DueSummary] = []
        due_calibs = [series.ledger_row for series in self.due_calibs(place, camera)] if calibs else []
        for night in self.due_nights(place, camera):
            due = self.due_summaries(place, camera, night)
            if not due:
                self.record_night(place, camera, night)
            collected += due + due_calibs
            due_calibs = []
            if len(collected) >= limit:
                break
        return (collected + due_calibs)[:limit]

    def due_nights(self, place: str, camera: str) -> list[DueNight]:
        """Return the nights with due summaries, newest first; the run ``prompt`` comes before reprocessing runs."""
        change_columns, delivery_columns = night_change.c, night_put.c
        key_matches = (delivery_columns[name] == change_columns[name] for name in NIGHT_KEY_COLUMNS)
        joined = night_change.outerjoin(night_put, sa.and_(delivery_columns.place == place, *key_matches))
        statement = (
            sa.select(change_columns.day_obs, change_columns.run, change_columns.n)
            .select_from(joined)
            .where(
                change_columns.camera == camera,
                ~change_columns.run.startswith(UNNAMED_RUN_PREFIX, autoescape=True),
                sa.or_(delivery_columns.n.is_(None), delivery_columns.n != change_columns.n),
            )
        )
        nights = [DueNight(row.day_obs, row.run, row.n) for row in self._fetch(statement)]
        return sorted(nights, key=lambda night: (-night.day_obs, night.run != "prompt", night.run))

    def due_summaries(self, place: str, camera: str, night: DueNight) -> list[DueSummary]:
        """Return the due summaries of a night, newest exposure first."""
        columns = summary_change.c
        statement = sa.select(summary_change).select_from(self._join_changes_to_deliveries(place))
        statement = statement.where(*_match_due(camera, night)).order_by(columns.exposure.desc(), columns.pipeline)
        return list(map(_row_to_due, self._fetch(statement)))

    def n_due(self, place: str, camera: str) -> int:
        """Return the number of due summaries, of all nights and runs."""
        return self.waiting(place, camera)[0]

    def waiting(self, place: str, camera: str) -> tuple[int, datetime | None]:
        """Return the number of due summaries, and when the oldest was gathered."""
        summary_columns = schema.exposure_summary.c
        key_matches = (summary_columns[name] == summary_change.c[name] for name in SUMMARY_KEY_COLUMNS)
        joined = self._join_changes_to_deliveries(place).outerjoin(
            schema.exposure_summary, sa.and_(summary_columns.newest, *key_matches)
        )
        columns: list[Any] = [sa.func.count().label("n"), sa.func.min(summary_columns.gathered_at).label("oldest")]
        statement = sa.select(*columns).select_from(joined)
        nights = [
            self._fetch(statement.where(*_match_due(camera, night)))[0] for night in self.due_nights(place, camera)
        ]
        oldest = min((night.oldest for night in nights if night.oldest), default=None)
        return sum(night.n for night in nights), oldest and oldest.replace(tzinfo=UTC)

    @staticmethod
    def _join_changes_to_deliveries(place: str) -> sa.Join:
        key_matches = (summary_put.c[name] == summary_change.c[name] for name in SUMMARY_KEY_COLUMNS)
        return summary_change.outerjoin(summary_put, sa.and_(summary_put.c.place == place, *key_matches))

    def due_calibs(self, place: str, camera: str) -> list[CalibSeries]:
        """Return the calib series whose state has changed since the last delivery, the most recently changed first."""
        event_columns, calib_columns, delivery_columns = schema.calib_event.c, schema.calib.c, summary_put.c
        newest = sa.func.max(event_columns.id)
        last_delivered_event = (
            sa.select(calib_put.c.event).where(*_match_destination(calib_put, place, camera)).scalar_subquery()
        )
        progress_query = sa.select(newest.label("last"), sa.func.coalesce(last_delivered_event, 0).label("done")).where(
            event_columns.camera == camera
        )
        progress = self._fetch(progress_query)[0]
        newest_event, delivered_event = progress.last, progress.done
        if newest_event is None or newest_event <= delivered_event:
            return []
        is_delivery_row = (
            (delivery_columns.place == place)
            & (delivery_columns.camera == calib_columns.camera)
            & (delivery_columns.day_obs == NO_NIGHT)
            & (delivery_columns.exposure == calib_columns.detector)
        )
        events_with_calibs = schema.calib_event.join(schema.calib, calib_columns.calib_id == event_columns.calib_id)
        statement = (
            sa.select(calib_columns.kind, calib_columns.detector, calib_columns.physical_filter, newest.label("event"))
            .select_from(
                events_with_calibs.outerjoin(
                    summary_put,
                    is_delivery_row
                    & (delivery_columns.run == calib_columns.physical_filter)
                    & (delivery_columns.pipeline == calib_columns.kind),
                )
            )
            .where(event_columns.camera == camera, event_columns.id > delivered_event)
            .group_by(calib_columns.kind, calib_columns.detector, calib_columns.physical_filter)
            .having(newest > sa.func.coalesce(sa.func.max(delivery_columns.n), 0))
            .order_by(newest.desc())
        )
        changed = [CalibSeries(**row._mapping) for row in self._fetch(statement)]
        if not changed:
            self.record_calibs(place, camera, newest_event)
        return changed

    # Delivered and failed results

    def record_outcomes(self, place: str, camera: str, ended: Iterable[tuple[DueSummary, str | None]]) -> None:
        """Record delivery outcomes: each is a summary with None if it was delivered, or with the error if it was rejected.

        In both cases the result is due again after its next change.
        """
        now = to_naive_utc(utc_now())
        rows = [
            {"place": place, "camera": camera, **asdict(due), "error": error and _to_printable(error), "at": now}
            for due, error in ended
        ]
        self._upsert(summary_put, rows, ("place", *SUMMARY_KEY_COLUMNS))

    def record_night(self, place: str, camera: str, night: DueNight) -> None:
        """Record that the destination has all results of a night, up to the change counter ``night.n``."""
        row = {"place": place, "camera": camera, "day_obs": night.day_obs, "run": night.run, "n": night.n}
        self._upsert(night_put, [row], ("place", "camera", "day_obs", "run"))

    def record_calibs(self, place: str, camera: str, event: int) -> None:
        """Record that the destination has all changes of calibs up to and including the one with the id ``event``."""
        self._upsert(calib_put, [{"place": place, "camera": camera, "event": event}], ("place", "camera"))

    def list_rejected(self, place: str, camera: str, *, limit: int | None = None) -> list[RejectedResult]:
        """Return the results that a destination has rejected, newest first."""
        delivery_columns = summary_put.c
        statement = sa.select(summary_put).where(
            *_match_destination(summary_put, place, camera), delivery_columns.error.is_not(None)
        )
        return [
            RejectedResult(_row_to_due(row), row.error, row.at.replace(tzinfo=UTC))
            for row in self._fetch(statement.order_by(delivery_columns.at.desc()).limit(limit))
        ]

    def retry_rejected(self, place: str, camera: str, *, limit: int | None = None) -> int:
        """Make the newest rejected results due again, by default all of them; return their number."""
        failed = [rejected.due for rejected in self.list_rejected(place, camera, limit=limit)]
        self._mark_due_again(place, camera, failed)
        return len(failed)

    def _mark_due_again(self, place: str, camera: str, due_summaries: list[DueSummary]) -> None:
        increment_counter: Any = (
            night_change.update().values(n=night_change.c.n + 1).where(night_change.c.camera == camera)
        )
        with self._begin(f"cannot write {summary_put.name}") as connection:
            for due in due_summaries:
                key_matches = (summary_put.c[name] == getattr(due, name) for name in (*SUMMARY_KEY_COLUMNS[1:], "n"))
                connection.execute(
                    summary_put.delete().where(*_match_destination(summary_put, place, camera), *key_matches)
                )
            for day_obs, run in {(due.day_obs, due.run) for due in due_summaries}:
                # Increment the night's counter, so that the night is searched again even if another process is recording
                # it as fully delivered at this moment.
                connection.execute(
                    increment_counter.where(night_change.c.day_obs == day_obs, night_change.c.run == run)
                )
            if events := [due.n for due in due_summaries if due.day_obs == NO_NIGHT]:
                conditions = (*_match_destination(calib_put, place, camera), calib_put.c.event >= min(events))
                connection.execute(calib_put.update().where(*conditions).values(event=min(events) - 1))


def _row_to_due(row: sa.Row[Any]) -> DueSummary:
    return DueSummary(row.exposure, row.day_obs, row.run, row.pipeline, row.n)


def _match_destination(table: sa.Table, place: str, camera: str) -> tuple[sa.ColumnElement[bool], ...]:
    return table.c.place == place, table.c.camera == camera


def _match_due(camera: str, night: DueNight) -> tuple[sa.ColumnElement[bool], ...]:
    change_columns, delivery_columns = summary_change.c, summary_put.c
    return (
        change_columns.camera == camera,
        change_columns.day_obs == night.day_obs,
        change_columns.run == night.run,
        sa.or_(delivery_columns.n.is_(None), delivery_columns.n != change_columns.n),
    )


def _to_printable(text: str) -> str:
    """Return an external system's error message without the control characters that some databases refuse."""
    return "".join(character if character.isprintable() else " " for character in text[:1000])
