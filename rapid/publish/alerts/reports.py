"""Send the report of each night to a receiver, once, when the night has ended.

As for alerts, the alert store records what a receiver has, and an `Outbox` sends the rest. A restart or a change of the
leader therefore repeats nothing, and an outage delays the report without losing it.
"""

import contextlib
from collections.abc import Callable, Iterable
from datetime import datetime
from functools import partial
from pathlib import Path

from rapid.alerts.messages import ReportMessage
from rapid.alerts.receivers import Receiver
from rapid.base.runtime.threads import in_thread
from rapid.base.text.name_lists import join_reasons
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import as_utc
from rapid.errors import StoreError
from rapid.publish.alerts.attempt import call_channel
from rapid.publish.alerts.night_end import SEND_WINDOW, has_ended_naturally, was_ended_by_observers
from rapid.publish.alerts.stored_messages import (
    MAX_FAILURES,
    SHUTDOWN_WAIT_S,
    StoredMessageSender,
    make_unique_content,
    short_digest,
)
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.publish.metrics import PublishMetrics
from rapid.publish.outbox import Outbox
from rapid.stores.alerts.night_state import NightStateStore
from rapid.stores.alerts.store import AlertStore
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

N_RECENT_NIGHTS = 4
"""Number of nights that are checked. Calibrations by day, and raws with a wrong date, can be newer than the last night."""


class EndedNights:
    """Finds the nights of a camera that have ended, and writes their reports. Its methods block.

    Parameters
    ----------
    requirements
        The site's file of limits.
    display_url
        The URL to which reports link; empty for no links.
    """

    def __init__(
        self,
        camera: Camera,
        results: ResultsStore,
        open_products: Callable[[], ProductsStore],
        *,
        requirements: Path | None,
        display_url: str,
    ) -> None:
        self.camera, self._results, self._open_products = camera, results, open_products
        self._requirements, self._display_url = requirements, display_url.rstrip("/")
        self._sky_since: dict[int, tuple[int, datetime | None]] = {}
        """For each night, its number of exposures, and the time of its first result of the sky if it had one then."""

    def list_ended(self, now: datetime) -> list[int]:
        """Return the nights with exposures of the sky that have ended lately."""
        camera = self.camera
        recent = self._results.nights(camera.name)[:N_RECENT_NIGHTS]
        ended = [day for day, n in recent if has_ended_naturally(camera, day, now=now) and self._find_start(day, n)]
        state = NightStateStore(self._results.engine).current(camera.name)
        last = next(iter(self._results.last_gathered(camera.name, limit=1)), None)
        if state.at and last and was_ended_by_observers(state, last_result_at=as_utc(last.gathered_at or now), now=now):
            starts = [(start, day) for day, n in recent if (start := self._find_start(day, n)) and start <= state.at]
            # After a night without exposures, the night before it is no news.
            ended += [max(starts)[1]] if starts and state.at - max(starts)[0] < SEND_WINDOW else []
        return sorted(set(ended))

    def _find_start(self, day_obs: int, n_exposures: int) -> datetime | None:
        n_known, start = self._sky_since.get(day_obs, (0, None))
        if start is None and n_known != n_exposures:
            summaries = iter_summaries(self._results, self.camera.name, day_obs=day_obs)
            start = min((as_utc(one.gathered_at) for one in summaries if one.is_sky and one.gathered_at), default=None)
            self._sky_since[day_obs] = n_exposures, start
        return start

    def compose(self, day_obs: int, receiver: Receiver) -> ReportMessage:
        """Return the message with a night's report."""
        # These load the science code, which the publish role does not otherwise need.
        from rapid.reports.keepers import SettledNights
        from rapid.reports.page import render_report
        from rapid.reports.report import night_report
        from rapid.reports.text import describe_report
        from rapid.reports.thumbnails import make_thumbnails

        name = self.camera.name
        # The night is judged here, because the report must go out even if no gather is running.
        nights = SettledNights(self._results, self.camera, requirements=self._requirements, unsettled=[day_obs])
        hindsight = nights.read_hindsight(day_obs)
        report = night_report(self.camera, self._results, day_obs, hindsight=hindsight, requirements=self._requirements)
        return ReportMessage(
            id=short_digest(f"report {name} {day_obs} {receiver.key}"),
            camera=name,
            day_obs=day_obs,
            subject=f"{report.title}: {report.sentences[0].partition(':')[0].lower()}",
            summary=" ".join([*report.sentences, *report.list_warnings()]),
            text=describe_report(report),
            html=render_report(
                report, link_to=self._display_url, pictures=make_thumbnails(report, self._open_products())
            ),
            url=self._display_url and f"{self._display_url}/night/{day_obs}/report",
        )


class ReportSender(StoredMessageSender):
    """Sends night reports to one receiver."""

    outage_message = "the night reports that are due cannot be read"

    def __init__(
        self,
        name: str,
        receiver: Receiver,
        store: AlertStore,
        nights: EndedNights,
        *,
        may_send: Callable[[], bool],
        metrics: PublishMetrics | None = None,
    ) -> None:
        super().__init__(name)
        self.outbox = Outbox(
            self, n_parallel=1, max_failures=MAX_FAILURES, stop_s=SHUTDOWN_WAIT_S, may_send=may_send, metrics=metrics
        )
        self._receiver, self._store, self._nights = receiver, store, nights
        self._messages: dict[str, ReportMessage] = {}
        """The reports that are being sent, by the key of their outbox message. A retry does not write them again."""

    async def offer_due(self) -> int:
        """Queue the reports that are due; return their number. Raises `StoreError` in an outage of the store."""
        due = await in_thread(lambda: [day for day in self._nights.list_ended(self.clock()) if self._list_waiting(day)])
        for day_obs in due:
            if not self.outbox.holds(key := f"report of {day_obs}"):
                prepare, give_up = partial(self._prepare, key, day_obs), partial(self._give_up, key, day_obs)
                self.outbox.enqueue(OutboxMessage(key, prepare, on_sent=self._wakeup.set, on_given_up=give_up))
        return len(due)

    def send(self, parcel: OutboxMessage, _data: bytes, /) -> None:
        """Send a report to the recipients that lack it."""
        message = self._messages[parcel.key]
        if waiting := self._list_waiting(message.day_obs):
            refused = call_channel(self._receiver, partial(self._receiver.send_report, message, waiting))
            self._mark_delivered(message.day_obs, [recipient for recipient in waiting if recipient not in refused])
            with contextlib.suppress(StoreError):  # `catch_up` tries again
                self._record_deliveries()
            if refused:
                raise DeferredError(join_reasons(refused))
        del self._messages[parcel.key]

    def _prepare(self, key: str, day_obs: int) -> bytes:
        if key not in self._messages:
            self._messages[key] = self._nights.compose(day_obs, self._receiver)
        return make_unique_content()

    def _give_up(self, key: str, day_obs: int) -> None:
        """Record a report that cannot be written or is refused, so that it is not tried again. The status lists it."""
        self._messages.pop(key, None)
        self._mark_delivered(day_obs, self._receiver.recipients)

    def _name_destination(self, recipient: str) -> str:
        return f"{self._nights.camera.name} {self._receiver.key} {short_digest(recipient)}"

    def _mark_delivered(self, day_obs: int, recipients: Iterable[str]) -> None:
        self._unrecorded_deliveries += [
            partial(self._store.record_report, day_obs, self._name_destination(recipient), now=self.clock())
            for recipient in recipients
        ]

    def _list_waiting(self, day_obs: int) -> list[str]:
        self._record_deliveries()
        served = self._store.list_report_destinations(day_obs)
        return [recipient for recipient in self._receiver.recipients if self._name_destination(recipient) not in served]
