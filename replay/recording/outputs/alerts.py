"""Record each alert that the head raises, and each message that a receiver gets about it.

The alerts of a running head depend on the order in which exposures are finished, and so on the machine. Here the head's
own service gets the settled summaries one by one, and the publisher's own sender runs after each of them.
"""

import asyncio
import contextlib
import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, cast

from pydantic import Field

from rapid.alerts.messages import Message
from rapid.alerts.rules import AlertRule, SystemValue
from rapid.base.runtime.threads import start_in_thread
from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.event_feed import EventSubscription
from rapid.board.dispatch.models import BatchKey, Event, EventKind
from rapid.definitions.camera.models import Camera
from rapid.head.alerts.settings import AlertSettings
from rapid.head.alerts.watch import AlertService
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.publish.alerts.channels.webhook import Webhook
from rapid.publish.alerts.compose import AlertMessageComposer
from rapid.publish.alerts.sender import AlertSender
from rapid.stores.alerts.models import ALERT_EVENT_KEY
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from replay.recording.models import ALERTS, OutputTable
from replay.recording.outputs.stand_ins import STAND_IN_URL, HeldOutbox
from replay.recording.outputs.tables import make_table

VALUES_OF_EXPOSURES = frozenset(
    {SystemValue.N_NEW_DEAD_AMPS, SystemValue.N_UNGRADED_EXPOSURES, SystemValue.N_EXPOSURES_WITHOUT_STEP}
)
"""The values of the system that follow from the summaries alone."""

TIME_OF_DAY = re.compile(r"\b\d\d:\d\d\b")
"""In a message, this is the time of the replay, and not that of the night."""


def record_alerts(
    summaries: Sequence[ExposureSummary], camera: Camera, rules: Sequence[AlertRule], scratch: Path
) -> list[OutputTable]:
    """Return the alerts and the messages that each summary causes. The summaries must be in the order of the night."""
    repeatable_rules = [
        rule.model_copy(update={"analysis": None, "cooldown_s": 0.0})  # A cooldown is measured in real time.
        for rule in rules
        if rule.formula is not None or rule.system in VALUES_OF_EXPOSURES
    ]
    settings = ServiceSettings(alerts=AlertSettings(rules=repeatable_rules))

    with contextlib.closing(open_results(str(scratch / "alerts.sqlite"))) as results:
        night = _OrderedNight(summaries, camera.name, results)
        service = _SummaryAlerts(LeaderContext(camera, cast("AsyncJobQueue", night), results, settings=settings))
        # The caller's thread may have an event loop already.
        start_in_thread(asyncio.run, service.follow(cast("EventSubscription", night))).result()
    return night.tables


class _SummaryAlerts(AlertService):
    """The head's service, without its tasks that watch machines and telemetry."""

    async def follow(self, events: EventSubscription) -> None:
        await self._restore()
        with contextlib.suppress(EOFError):
            await self._follow_events(events)


class _StandInReceiver(Webhook):
    """A webhook that keeps its messages."""

    messages: list[Message] = Field(default_factory=list)

    @property
    def address(self) -> str:
        return self.webhook

    def send(self, message: Message) -> None:
        self.messages.append(message)


class _OrderedNight:
    """Stands in for the job queue. The service reads the next event only when it has dealt with the last one."""

    def __init__(self, summaries: Sequence[ExposureSummary], camera: str, results: ResultsStore) -> None:
        self.tables: list[OutputTable] = []
        self._summaries = iter(summaries)
        self._current: ExposureSummary | None = None
        self._camera = camera
        self._results = results
        self._store = AlertStore(results.engine)
        self._changed_ids: set[int] = set()

        self._receiver = _StandInReceiver(webhook=STAND_IN_URL)
        composer = AlertMessageComposer("", results)
        self._sender = AlertSender(
            ALERTS, self._receiver, self._store, composer, title=ALERTS, camera=camera, may_send=lambda: True
        )
        self._sender.outbox = self._outbox = HeldOutbox(self._sender)

    async def publish(self, _kind: EventKind, *, data: Mapping[str, Any]) -> None:
        """Note the alert that an event announces."""
        if data.get(ALERT_EVENT_KEY):
            self._changed_ids.add(data[ALERT_EVENT_KEY])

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
        await self._sender.offer_due()
        for parcel in self._outbox.messages.values():
            if body := parcel.make():
                self._sender.send(parcel, body)
        self._outbox.messages.clear()

        rows = {}
        for message in self._receiver.messages:
            # The ids differ in each run. The body repeats the others, which rewording would cut off or rename.
            row = self._receiver.make_document(message) | dict.fromkeys(
                ("alert_id", "incident_id", "subject", "numbers")
            )
            for name, text in row.items():
                if isinstance(text, str):
                    row[name] = TIME_OF_DAY.sub("hh:mm", text)
            rows[f"{message.alert.problem.key} ({message.status.value})"] = row
        self._receiver.messages.clear()
        return rows
