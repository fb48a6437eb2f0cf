"""Send the report of each night to a receiver when the night has ended, and a corrected one if the night then changes.

As for alerts, the results store records what a receiver has, and an `Outbox` sends the rest. A restart or a change of the
leader therefore repeats nothing, and an outage delays the report without losing it.
"""

import asyncio
import contextlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from rapid.alerts.messages import ReportMessage
from rapid.alerts.night_end import (
    QUIET_TIME,
    SEND_WINDOW,
    find_natural_end,
    has_come_to_rest,
    has_ended_naturally,
    needs_correction,
    was_ended_by_observers,
)
from rapid.alerts.receivers import Receiver
from rapid.base.runtime.threads import in_thread
from rapid.base.text.name_lists import join_reasons
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import StoreError
from rapid.publish.alerts.attempt import call_channel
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
from rapid.stores.alerts.sent_reports import NightTotals, SentReport, SentReportStore
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.due_jobs import DueJobStore, DueReason
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.scheduled_analyses import ScheduledAnalysisStore
from rapid.stores.results.store import ResultsStore

if TYPE_CHECKING:
    from rapid.reports.report_models import NightReport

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
        self._totals: dict[int, tuple[object, NightTotals]] = {}
        """For each night, the state of the store in which its totals were last read, and these."""

    def list_ended(self, now: datetime) -> dict[int, datetime]:
        """Return the nights with exposures of the sky that have ended lately and are processed, with the time of their end."""
        camera = self.camera
        recent = self._results.nights(camera.name)[:N_RECENT_NIGHTS]
        days = [day for day, n in recent if has_ended_naturally(camera, day, now=now) and self._find_start(day, n)]
        ended = {day: find_natural_end(camera, day) for day in days}
        state = NightStateStore(self._results.engine).current(camera.name)
        if state.at and was_ended_by_observers(state, now=now):
            starts = [(start, day) for day, n in recent if (start := self._find_start(day, n)) and start <= state.at]
            # After a night without exposures, the night before it is no news.
            if starts and state.at - max(starts)[0] < SEND_WINDOW:
                ended.setdefault(max(starts)[1], state.at)
        return dict(sorted(ended.items()))

    def is_at_rest(self, day_obs: int, *, ended_at: datetime, now: datetime) -> bool:
        """Return whether the report of a night need not wait for further results."""
        last = next(iter(self._results.last_gathered(self.camera.name, limit=1)), None)
        last_result_at = as_utc(last.gathered_at) if last and last.gathered_at else now
        return has_come_to_rest(
            ended_at=ended_at, last_result_at=last_result_at, has_backlog=self._has_backlog(day_obs), now=now
        )

    def _has_backlog(self, day_obs: int) -> bool:
        """Return whether an exposure of a night has no summary yet or may be processed again, or an analysis is to come."""
        camera, engine = self.camera.name, self._results.engine
        enqueued = {
            exposure for exposure, raws in EnqueuedRawStore(engine).of_night(camera, day_obs).items() if raws.pipelines
        }
        if not enqueued <= self._results.exposures_of_night(camera, day_obs):
            return True
        runs = ScheduledAnalysisStore(engine).list_runs(camera, day_obs)
        finished = {run.name for run in runs if run.is_final} - {run.name for run in runs if run.is_open}
        if any(one.report and one.name not in finished for one in default_pipeline_registry().analyses):
            return True
        # The mark of a new summary stays until its afterburner has run, which changes no grade.
        marks = (mark for mark in DueJobStore(engine).list_due(camera) if mark.reason is not DueReason.SUMMARY)
        return any(mark.run == "prompt" and (mark.day_obs == day_obs or not mark.exposure) for mark in marks)

    def read_totals(self, day_obs: int) -> NightTotals:
        """Return what a report of a night would say now. It is written only if the night has changed."""
        if self._totals.get(day_obs, (None,))[0] != self._read_state(day_obs):
            totals = _extract_totals(self._make_report(day_obs))
            self._totals[day_obs] = self._read_state(day_obs), totals
        return self._totals[day_obs][1]

    def _read_state(self, day_obs: int) -> object:
        night, hindsight = NightKey(self.camera.name, "prompt", day_obs), DueStore(self._results.engine)
        summaries = self._results.night_stamp(night.camera, day_obs=day_obs)
        return summaries, hindsight.read_stamp(night), hindsight.is_due(night)

    def _find_start(self, day_obs: int, n_exposures: int) -> datetime | None:
        n_known, start = self._sky_since.get(day_obs, (0, None))
        if start is None and n_known != n_exposures:
            summaries = iter_summaries(self._results, self.camera.name, day_obs=day_obs)
            start = min((as_utc(one.gathered_at) for one in summaries if one.is_sky and one.gathered_at), default=None)
            self._sky_since[day_obs] = n_exposures, start
        return start

    def _make_report(self, day_obs: int) -> "NightReport":
        # These load the science code, which the publish role does not otherwise need.
        from rapid.reports.keepers import SettledNights
        from rapid.reports.report import night_report

        # The night is judged here, because the report must go out even if no gather is running.
        nights = SettledNights(self._results, self.camera, requirements=self._requirements, unsettled=[day_obs])
        hindsight = nights.read_hindsight(day_obs)
        return night_report(self.camera, self._results, day_obs, hindsight=hindsight, requirements=self._requirements)

    def compose(
        self, day_obs: int, receiver: Receiver, replaced: SentReport | None
    ) -> tuple[ReportMessage, NightTotals]:
        """Return the message with a night's report, which may replace an earlier one, and its totals."""
        from rapid.reports.page import IllustratedReport, render_reports  # as above
        from rapid.reports.text import describe_report

        name, report = self.camera.name, self._make_report(day_obs)
        totals, identity = _extract_totals(report), f"report {name} {day_obs} {receiver.key}"
        subject = f"{report.title}: {totals.judgement.lower()}"
        if replaced is not None:
            identity, subject = f"{identity} correction {replaced.n_corrections + 1}", f"{subject} (corrected)"
            sent_at = f"{replaced.sent_at:%Y-%m-%d %H:%M} UTC"
            report.sentences.append(
                f"This corrected report replaces that of {sent_at}, because the night has changed since."
            )

        message = ReportMessage(
            id=short_digest(identity),
            camera=name,
            day_obs=day_obs,
            subject=subject,
            summary=" ".join([*report.sentences, *report.list_warnings()]),
            text=describe_report(report),
            html=render_reports([IllustratedReport.read(report, self._open_products())], link_to=self._display_url),
            url=self._display_url and f"{self._display_url}/night/{day_obs}/report",
        )
        return message, totals


def _extract_totals(report: "NightReport") -> NightTotals:
    return NightTotals(judgement=report.sentences[0].partition(":")[0], verdicts=report.verdicts)


@dataclass(frozen=True)
class _Delivery:
    """A report that is being sent, what each of its recipients had, and what is recorded for those that receive it."""

    message: ReportMessage
    waiting: Mapping[str, SentReport | None]
    totals: NightTotals
    n_corrections: int


class ReportSender(StoredMessageSender):
    """Sends night reports to one receiver."""

    outage_message = "the night reports that are due cannot be read"

    def __init__(
        self,
        name: str,
        receiver: Receiver,
        store: SentReportStore,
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
        self._deliveries: dict[str, _Delivery] = {}
        """The reports that are being sent, by the key of their outbox message. A retry does not write them again."""

    async def catch_up(self) -> None:
        """Queue the reports that are due until cancelled, once a head that starts with this role has found its raws."""
        await asyncio.sleep(QUIET_TIME.total_seconds())
        await super().catch_up()

    async def offer_due(self) -> int:
        """Queue the reports that are due; return their number. Raises `StoreError` in an outage of the store."""
        due = await in_thread(self._list_due)
        for (day_obs, number), waiting in due.items():
            if not self.outbox.holds(key := f"report of {day_obs}" + (f", correction {number}" if number else "")):
                prepare = partial(self._prepare, key, day_obs, waiting)
                give_up = partial(self._give_up, key, day_obs, waiting)
                self.outbox.enqueue(OutboxMessage(key, prepare, on_sent=self._wakeup.set, on_given_up=give_up))
        return len(due)

    def _list_due(self) -> dict[tuple[int, int], dict[str, SentReport | None]]:
        """Return, by night and number of the correction, the recipients that lack a report, with what they have."""
        self._record_deliveries()
        due: dict[tuple[int, int], dict[str, SentReport | None]] = {}
        now = self.clock()
        for day_obs, ended_at in self._nights.list_ended(now).items():
            served = self._store.of_night(day_obs)
            sent = {recipient: served.get(self._name_destination(recipient)) for recipient in self._receiver.recipients}
            if all(one and one.totals is None for one in sent.values()):
                continue
            if not self._nights.is_at_rest(day_obs, ended_at=ended_at, now=now):
                continue
            for recipient, report in sent.items():
                if report is None:
                    due.setdefault((day_obs, 0), {})[recipient] = None
                elif needs_correction(report, self._nights.read_totals(day_obs), has_resumed=ended_at > report.sent_at):
                    due.setdefault((day_obs, report.n_corrections + 1), {})[recipient] = report
        return due

    def send(self, parcel: OutboxMessage, _data: bytes, /) -> None:
        """Send a report to the recipients that lack it."""
        delivery = self._deliveries[parcel.key]
        self._record_deliveries()
        message, served = delivery.message, self._store.of_night(delivery.message.day_obs)
        # Another publisher may have sent it meanwhile.
        waiting = [one for one, had in delivery.waiting.items() if served.get(self._name_destination(one)) == had]
        refused = call_channel(self._receiver, partial(self._receiver.send_report, message, waiting)) if waiting else {}
        report = SentReport(sent_at=self.clock(), totals=delivery.totals, n_corrections=delivery.n_corrections)
        self._mark_delivered(message.day_obs, [recipient for recipient in waiting if recipient not in refused], report)
        with contextlib.suppress(StoreError):  # `catch_up` tries again
            self._record_deliveries()
        if refused:
            raise DeferredError(join_reasons(refused))
        del self._deliveries[parcel.key]

    def _prepare(self, key: str, day_obs: int, waiting: Mapping[str, SentReport | None]) -> bytes:
        if key not in self._deliveries:
            replaced = next(iter(waiting.values()))
            message, totals = self._nights.compose(day_obs, self._receiver, replaced)
            self._deliveries[key] = _Delivery(message, waiting, totals, replaced.n_corrections + 1 if replaced else 0)
        return make_unique_content()

    def _give_up(self, key: str, day_obs: int, waiting: Mapping[str, SentReport | None]) -> None:
        """Record a report that cannot be written or is refused, so that it is not tried again. The status lists it."""
        self._deliveries.pop(key, None)
        self._mark_delivered(day_obs, waiting, SentReport(sent_at=self.clock()))

    def _name_destination(self, recipient: str) -> str:
        return f"{self._nights.camera.name} {self._receiver.key} {short_digest(recipient)}"

    def _mark_delivered(self, day_obs: int, recipients: Iterable[str], report: SentReport) -> None:
        self._unrecorded_deliveries += [
            partial(self._store.put, day_obs, self._name_destination(recipient), report) for recipient in recipients
        ]
