"""Alerts in the results store. A problem has only one firing alert, whichever head detects it.

Some stored names are older than the terms used here: ``trouble`` is an alert's problem, ``over_at`` the time of its
resolution, and ``seen_by`` and ``seen_at`` record its acknowledgement. An *open* alert is one that is firing.
"""

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

import sqlalchemy as sa

from rapid.base.runtime.clock import utc_now
from rapid.base.text.json_text import replace_non_finite
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import day_obs_to_datetime, exposure_id_to_day_obs
from rapid.errors import BadRequestError, NotFoundError
from rapid.stores.alerts.models import Alert, AlertCondition, Order, Resolution, Severity, join_actions
from rapid.stores.alerts.silences import SilenceStore, with_silence
from rapid.stores.results.alert_schema import alert as alerts
from rapid.stores.results.alert_schema import alert_delivery, alert_silence
from rapid.stores.results.sql import SqlStore, add_row, cast_to_text, serialise_json, to_naive_utc

ALERT_LOCK = 0x616C657274
"""PostgreSQL advisory lock ("alert" in ASCII), so that only one process changes alerts at a time."""

RESEND_WINDOW = timedelta(days=1)
"""Time after its resolution during which an alert is still sent to receivers that have missed it."""

MAX_LISTED_ALERTS = 2000

ACKNOWLEDGEMENT_DURATION = timedelta(hours=12)
"""Time after the end of its alert for which an acknowledgement is read."""

MOVE_KEY = "acknowledged_move"
"""The key of the alerts that only record the acknowledgement of a move."""

FIRST_USE_ALERT_ID = 0
"""A placeholder alert id in the table of deliveries. Its row has the time at which a destination was first used."""

_ALERT, _DELIVERY = alerts.c, alert_delivery.c
_IS_OPEN = _ALERT.over_at.is_(None)
_IS_ACKNOWLEDGED = _ALERT.document["seen_at"].as_string().is_not(None)


def start_of_observing_day(camera: Camera, day_obs: int) -> datetime:
    """Return the start of a camera's observing day, UTC."""
    return day_obs_to_datetime(day_obs) + camera.night_turn


class AlertStore(SqlStore):
    """The alerts of all cameras. Methods that list alerts return the newest first, and leave out their readings."""

    def reconcile(
        self,
        camera: str,
        problems: Iterable[AlertCondition],
        *,
        now: datetime,
        day_obs: int | None = None,
        resolutions: Mapping[str, Resolution] | None = None,
        is_revision: bool = False,
    ) -> list[Alert]:
        """Start, change and resolve alerts so that those of the present problems fire; return the changed ones.

        ``is_revision`` says that an observer or a limit has changed verdicts, so that a new text is a correction.
        """
        problems_by_key = {problem.key: problem for problem in problems}
        changed = []
        with self._begin("cannot write alerts") as connection:
            self._lock(connection, ALERT_LOCK)
            firing = [_row_to_alert(row) for row in connection.execute(_select(camera, _IS_OPEN, with_readings=True))]
            has_moves = any(order.value is not None for problem in problems_by_key.values() for order in problem.orders)
            recent = _select(camera, _open_since(now - ACKNOWLEDGEMENT_DURATION), _IS_ACKNOWLEDGED)
            acknowledged = [_row_to_alert(row) for row in connection.execute(recent)] if has_moves else []
            problem_by_alert_id = {alert.id: problems_by_key.pop(alert.problem.key, None) for alert in firing}
            for stored in firing:
                if problem := problem_by_alert_id[stored.id] or pop_final_problem(stored.problem, problems_by_key):
                    alert = stored.continued(problem, now=now).with_moves_of(acknowledged)
                    if is_revision and problem.exposure_id and problem.text != stored.problem.text:
                        alert = alert.model_copy(update={"n_revisions": stored.n_revisions + 1})
                else:
                    resolution = (resolutions or {}).get(stored.problem.key)
                    alert = stored.model_copy(update={"resolved_at": now, "resolution": resolution}).as_history()
                if alert != stored:
                    changed.append(_replace(connection, alert))
            for problem in problems_by_key.values():
                same_key = _select(camera, _ALERT.trouble == problem.key).limit(1)
                if problem.is_relapse and (last := connection.execute(same_key).first()):
                    changed.append(
                        _replace(connection, _row_to_alert(last).reopened(problem, now=now).with_moves_of(acknowledged))
                    )
                    continue
                alert = Alert(id=0, camera=camera, problem=problem, begun_at=now, day_obs=day_obs)
                alert = alert.with_moves_of(acknowledged)
                changed.append(alert.model_copy(update={"id": add_row(connection, alerts, _alert_to_row(alert))}))
        return changed

    def get(self, camera: str, alert_id: int) -> Alert:
        """Return one alert with its readings; raises `NotFoundError` if the camera has none with that id."""
        with self._begin() as connection:
            alert = _get(connection, camera, alert_id)
        return self._add_silences(camera, [alert], utc_now())[0]

    def latest(self, camera: str, *, since: datetime) -> list[Alert]:
        """Return the last alert of each problem that was firing since a time, with its readings."""
        last = (
            sa.select(sa.func.max(_ALERT.id))
            .where(_ALERT.camera == camera, _open_since(since))
            .group_by(_ALERT.trouble)
        )
        return self._list(_select(camera, _ALERT.id.in_(last), with_readings=True))

    def of_night(self, camera: Camera, day_obs: int, *, before: int | None = None) -> list[Alert]:
        """Return the alerts that were open during an observing day, or during its replay; ``before`` is for paging."""
        try:
            start = start_of_observing_day(camera, day_obs)
            was_open = sa.and_(_open_since(start), _ALERT.begun_at < to_naive_utc(start + timedelta(days=1)))
        except (ValueError, OverflowError):
            return []  # not a date
        older = [] if before is None else [_ALERT.id < before]
        alert_list = self._list(_select(camera.name, sa.or_(_ALERT.day_obs == day_obs, was_open), *older))
        return self._add_silences(camera.name, alert_list, utc_now())

    def list_firing(self, camera: str, *, now: datetime) -> list[Alert]:
        """Return the firing alerts for the alert bar of every page, except those with the severity ``none``."""
        firing = [
            alert for alert in self._list(_select(camera, _IS_OPEN)) if alert.problem.severity is not Severity.NONE
        ]
        return self._add_silences(camera, firing, now)

    def list_with_orders(self, camera: str, *, now: datetime) -> list[Alert]:
        """Return the alerts that decide the state of an action: the firing ones, and those acknowledged tonight."""
        recent = self._list(_select(camera, _open_since(now - ACKNOWLEDGEMENT_DURATION), _IS_OPEN | _IS_ACKNOWLEDGED))
        return [
            alert
            for alert in recent
            if alert.acknowledged_orders or (alert.problem.orders and alert.problem.severity is not Severity.NONE)
        ]

    def add_acknowledged_orders(
        self, camera: str, exposure_id: int, orders: Sequence[Order], *, by: str, now: datetime
    ) -> Alert:
        """Record that somebody has acknowledged some orders of an exposure which no alert has given."""
        action = join_actions(orders)
        problem = AlertCondition(
            key=MOVE_KEY,
            severity=Severity.NONE,
            text=f"A move was acknowledged. {action}",
            action=action,
            orders=tuple(orders),
            exposure_id=exposure_id,
            exposures=(exposure_id,),
        )
        day_obs = exposure_id_to_day_obs(exposure_id)
        alert = Alert(id=0, camera=camera, problem=problem, begun_at=now, resolved_at=now, day_obs=day_obs)
        alert = alert.acknowledged(by=by[:200], now=now).as_history()
        with self._begin("cannot write alerts") as connection:
            return alert.model_copy(update={"id": add_row(connection, alerts, _alert_to_row(alert))})

    def _add_silences(self, camera: str, alert_list: list[Alert], now: datetime) -> list[Alert]:
        if not alert_list:
            return []
        silences = SilenceStore(self.engine).list_since(camera, min(alert.resolved_at or now for alert in alert_list))
        return [with_silence(alert, silences, now=now) for alert in alert_list]

    def acknowledge(self, camera: str, alert_id: int, *, by: str, now: datetime) -> Alert:
        """Record who has acknowledged an alert."""
        if not by.strip():
            raise BadRequestError("by", "must give the name of the person who acknowledges the alert")
        return self._update_alert(camera, alert_id, lambda alert: alert.acknowledged(by=by[:200], now=now))

    def link_analysis(self, camera: str, alert_id: int, request_id: str) -> Alert:
        """Record the id of the request for the analysis that an alert has started."""
        return self._update_alert(camera, alert_id, lambda alert: alert.with_analysis(request_id))

    def _update_alert(self, camera: str, alert_id: int, change: Callable[[Alert], Alert]) -> Alert:
        with self._begin("cannot write alerts") as connection:
            self._lock(connection, ALERT_LOCK)
            stored = _get(connection, camera, alert_id)
            alert = change(stored)
            return stored if alert == stored else _replace(connection, alert)

    def deliveries(self, camera: str, destination: str, *, now: datetime) -> list[tuple[Alert, str | None]]:
        """Return recent alerts, oldest first, each with the last state that a destination has received.

        A destination that was just added does not receive the alerts that were resolved before.
        """
        first_use = self._fetch(
            sa.select(_DELIVERY.sent_at).where(
                _DELIVERY.alert == FIRST_USE_ALERT_ID, _DELIVERY.destination == destination
            )
        )
        if not first_use:
            self.record_delivery(FIRST_USE_ALERT_ID, destination, "added", now=now)
        since = max(first_use[0].sent_at.replace(tzinfo=UTC), now - RESEND_WINDOW) if first_use else now
        sent_state = (
            sa.select(_DELIVERY.state)
            .where(_DELIVERY.alert == _ALERT.id, _DELIVERY.destination == destination)
            .scalar_subquery()
        )
        rows = self._fetch(_select(camera, _open_since(since)).add_columns(sent_state.label("sent")))
        alert_list = self._add_silences(camera, [_row_to_alert(row) for row in rows], now)
        return sorted(zip(alert_list, (row.sent for row in rows), strict=True), key=lambda pair: pair[0].id)

    def recipient_states(self, destination: str, alert_ids: Sequence[int]) -> dict[int, dict[str, str]]:
        """Return the last state that each recipient of a destination has received, by alert id.

        The rows of single recipients have the destination, a space and the recipient in the column ``destination``.
        """
        states: dict[int, dict[str, str]] = {}
        if alert_ids:
            is_recipient_row = _DELIVERY.destination.startswith(f"{destination} ", autoescape=True)
            for row in self._fetch(
                sa.select(alert_delivery).where(_DELIVERY.alert >= min(alert_ids), is_recipient_row)
            ):
                states.setdefault(row.alert, {})[row.destination.rpartition(" ")[2]] = row.state
        return states

    def record_delivery(self, alert_id: int, destination: str, state: str, *, now: datetime) -> None:
        """Record that a destination has received a state of an alert."""
        row = {"alert": alert_id, "destination": destination, "state": state, "sent_at": to_naive_utc(now)}
        self._upsert(alert_delivery, [row], ("alert", "destination"))

    def _list(self, statement: sa.Select[Any]) -> list[Alert]:
        return [_row_to_alert(row) for row in self._fetch(statement)]


def open_alerts_in_memory(*, first_id: int) -> AlertStore:
    """Return an empty store that needs no server and no disk, and that threads may share."""
    engine = sa.create_engine(
        "sqlite://",
        json_serializer=serialise_json,
        connect_args={"check_same_thread": False},
        poolclass=sa.QueuePool,
        pool_size=1,  # Each connection would have a database of its own.
        max_overflow=0,
    )
    alerts.metadata.create_all(engine, tables=[alerts, alert_delivery, alert_silence])

    condition = AlertCondition(key="", rule="", severity=Severity.NONE, text="")
    placeholder = Alert(id=0, camera="", problem=condition, begun_at=utc_now())
    with engine.begin() as connection:
        add_row(connection, alerts, _alert_to_row(placeholder) | {"id": first_id - 1})
    return AlertStore(engine)


def pop_final_problem(provisional: AlertCondition, new_problems: dict[str, AlertCondition]) -> AlertCondition | None:
    """Remove and return the problem that replaces a provisional one, after the final verdict has named another cause."""
    for problem in new_problems.values() if provisional.is_provisional else ():
        if problem.group == provisional.group and provisional.exposure_id in problem.exposures:
            return new_problems.pop(problem.key)
    return None


def _open_since(moment: datetime) -> sa.ColumnElement[bool]:
    return sa.or_(_IS_OPEN, _ALERT.over_at >= to_naive_utc(moment))


def _select(camera: str, *conditions: sa.ColumnElement[bool], with_readings: bool = False) -> sa.Select[Any]:
    readings = _ALERT.readings if with_readings else sa.null().label("readings")
    statement = sa.select(_ALERT.id, cast_to_text(_ALERT.document), readings)
    return statement.where(_ALERT.camera == camera, *conditions).order_by(_ALERT.id.desc()).limit(MAX_LISTED_ALERTS)


def _get(connection: sa.Connection, camera: str, alert_id: int) -> Alert:
    row = connection.execute(_select(camera, _ALERT.id == alert_id, with_readings=True)).first()
    if row is None:
        raise NotFoundError("alert", alert_id)
    return _row_to_alert(row)


def _replace(connection: sa.Connection, alert: Alert) -> Alert:
    connection.execute(alerts.update().where(_ALERT.id == alert.id).values(**_alert_to_row(alert)))
    return alert


def _alert_to_row(alert: Alert) -> dict[str, Any]:
    document = replace_non_finite(alert.model_dump(mode="json", exclude={"id", "silence"}))
    return {
        "camera": alert.camera,
        "trouble": alert.problem.key,
        "day_obs": alert.day_obs,
        "begun_at": to_naive_utc(alert.begun_at),
        "over_at": to_naive_utc(alert.resolved_at),
        "readings": document["trouble"].pop("readings"),
        "document": document,
    }


def _row_to_alert(row: sa.Row[Any]) -> Alert:
    document = json.loads(row.document)
    document["trouble"]["readings"] = row.readings or ()
    return Alert.model_validate({**document, "id": row.id})
