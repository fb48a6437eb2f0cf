"""Record each alert that the head raises, and each message that a receiver gets about it.

The alerts of a running head depend on the order in which exposures are finished, and so on the machine. Here the head's
own service gets the settled summaries one by one, and the publish role sends what is due after each of them.
"""

import contextlib
import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, cast

from rapid.alerts.rules import AlertRule, SystemValue
from rapid.definitions.camera.models import Camera
from rapid.head.alerts.settings import AlertSettings
from rapid.head.alerts.watch import AlertService
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.event_feed import EventSubscription
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.recording.models import ALERTS, OutputTable
from replay.recording.outputs.role import RecordedRole
from replay.recording.outputs.tables import make_table

VALUES_OF_EXPOSURES = frozenset(
    {SystemValue.N_NEW_DEAD_AMPS, SystemValue.N_UNGRADED_EXPOSURES, SystemValue.N_EXPOSURES_WITHOUT_STEP}
)
"""The values of the system that follow from the summaries alone."""

TIME_OF_DAY = re.compile(r"\b\d\d:\d\d\b")
"""In a message, this is the time of the replay, and not that of the night."""


async def record_alerts(
    summaries: Iterable[ExposureSummary],
    camera: Camera,
    rules: Sequence[AlertRule],
    results: ResultsStore,
    role: RecordedRole,
) -> list[OutputTable]:
    """Return the alerts and the messages that each summary causes. ``role`` runs on ``results``, which is empty."""
    repeatable_rules = [
        rule.model_copy(update={"analysis": None, "cooldown_s": 0.0})  # A cooldown is measured in real time.
        for rule in rules
        if rule.formula is not None or rule.system in VALUES_OF_EXPOSURES
    ]
    settings = ServiceSettings(alerts=AlertSettings(rules=repeatable_rules))

    night = _OrderedNight(summaries, camera.name, results, role)
    service = _SummaryAlerts(LeaderContext(camera, cast("AsyncJobQueue", night), results, settings=settings))
    await service.follow(cast("EventSubscription", night))
    return night.tables


class _SummaryAlerts(AlertService):
    """The head's service, without its tasks that watch machines and telemetry."""

    async def follow(self, events: EventSubscription) -> None:
        await self._restore()
        with contextlib.suppress(EOFError):
            await self._follow_events(events)


class _OrderedNight:
    """Stands in for the job queue. The service reads the next event only when it has dealt with the last one."""

    def __init__(
        self, summaries: Iterable[ExposureSummary], camera: str, results: ResultsStore, role: RecordedRole
    ) -> None:
        self.tables: list[OutputTable] = []
        self._summaries = iter(summaries)
        self._current: ExposureSummary | None = None
        self._camera = camera
        self._results = results
        self._store = AlertStore(results.engine)
        self._changed_ids: set[int] = set()
        self._role = role

    async def publish(self, _kind: EventKind, *, data: Mapping[str, Any]) -> None:
        """Note the alert that an event announces."""
        if data.get("alert"):
            self._changed_ids.add(data["alert"])

    async def read(self) -> list[Event]:
        """Record what the last summary has caused, and announce the next one. Raise `EOFError` after the last."""
        if self._current is not None and self._changed_ids:
            for name, rows in (("alerts", self._take_alerts()), ("messages", await self._take_messages())):
                if rows:
                    table_name = f"{name} of {self._current.pipeline}"
                    self.tables.append(make_table(ALERTS, table_name, self._current.exposure, rows))

        summary = self._current = next(self._summaries, None)
        if summary is None:
            raise EOFError
        self._results.put_summary(summary.model_copy(update={"gathered_at": datetime.now(UTC)}))
        batch = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
        return [Event(kind=EventKind.SUMMARY_READY, at_ms=0, batch_id=batch.id)]

    def _take_alerts(self) -> dict[str, Any]:
        rows = {}
        for alert_id in sorted(self._changed_ids):
            alert = self._store.get(self._camera, alert_id)
            row = alert.problem.model_dump(mode="json", exclude={"key", "readings", "last_met_at"})
            row["exposures"] = ",".join(map(str, alert.problem.exposures))
            row["components"] = ",".join(alert.problem.components)
            state = "firing" if alert.is_open else alert.resolution
            rows[f"{alert.problem.key} ({state})"] = row
        self._changed_ids.clear()
        return rows

    async def _take_messages(self) -> dict[str, Any]:
        await self._role.wait_until_sent()

        rows: dict[str, Any] = {}
        for _, _, message in self._role.inbox.take(ALERTS):
            # The ids differ in each run. The body repeats the others, which rewording would cut off or rename.
            row = message | dict.fromkeys(("alert_id", "incident_id", "subject", "numbers"))
            for name, text in row.items():
                if isinstance(text, str):
                    row[name] = TIME_OF_DAY.sub("hh:mm", text)

            alert = self._store.get(self._camera, message["alert_id"])
            row_name = f"{alert.problem.key} ({message['status']})"
            rows[f"{row_name} again" if rows.get(row_name) == row else row_name] = row
        return rows
