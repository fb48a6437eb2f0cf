"""Deliver the results of all exposures to one destination, such as ConsDB.

The delivery ledger is a table in the results store (`rapid.stores.results.changes`) that lists the results which each
destination has not received. The outbox sends these, and the ledger then records each as delivered or failed. No other
state is needed to recover from a restart, a kill or an outage of any length. A destination only builds and sends messages.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.threads import in_thread
from rapid.coordination.publishing.status import DestinationStatus, SentRow
from rapid.errors import StoreError
from rapid.publish.messages import OutboxMessage
from rapid.publish.metrics import PublishMetrics
from rapid.publish.outbox import Outbox
from rapid.stores.results.changes import NO_NIGHT, DeliveryLedger, DueSummary
from rapid.stores.results.models import CalibRecord, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore

__all__ = ["ResultsDestination"]

log = structlog.get_logger()

CHUNK_SIZE = 20
"""Number of results queued in the outbox at a time. It is small, so that little is sent twice if the leader changes."""

MAX_RETRIED = 200
"""Maximum number of failed results that are retried at startup. It is limited because some failures are permanent."""

LAST_DAY_OBS = 99_999_999
"""A ``day_obs`` later than any real one."""

MAX_WAITING = 2000
"""Maximum number of results in the outbox. More may wait in the ledger."""

COUNT_INTERVAL_S = 30.0
"""Minimum time between two counts of all undelivered results [s]."""

CLOSE_TIMEOUT_S = 2.0
"""Time for which a stop waits for a destination to close its connections [s]."""


class ResultsDestination:
    """Base class of destinations, which build the contents for a result and send them. All methods run in threads."""

    name: str
    run = "prompt"
    """The run whose results the destination gets ("prompt": the night's own). If empty, it gets all runs and the calibs."""

    outbox: Mapping[str, Any] = {"n_parallel": 1}
    """Keyword arguments for the destination's `Outbox`."""

    @property
    def place(self) -> str:
        """The name of the destination in the delivery ledger."""
        return self.name

    @property
    def notes(self) -> list[str]:
        """Messages about the destination that the status shows."""
        return []

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        """Return the message body for a summary and its detector results; None if the destination gets nothing."""
        raise NotImplementedError

    def calib_payload(self, records: list[CalibRecord]) -> bytes | None:
        """Return the message body for all calibs of a detector and kind, whether certified or not."""
        raise NotImplementedError

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        """Deliver a message's body ``data``; see `rapid.publish.messages.Destination`."""
        raise NotImplementedError

    def remove(self, key: str) -> None:
        """Do nothing: results are never removed."""

    def prepare(self, camera: str) -> None:
        """Prepare for sending. An error here is only logged, because sending the first message raises it again."""

    def close(self) -> None:
        """Close all connections."""


async def close_destination(destination: ResultsDestination) -> None:
    """Close a destination, or abandon it if it is stuck in a call."""
    try:
        async with asyncio.timeout(CLOSE_TIMEOUT_S):
            await in_thread(destination.close)
    except TimeoutError:
        log.warning("a destination that does not respond is left open", destination=destination.name)


class Delivery:
    """Keeps one destination up to date with the results store.

    Parameters
    ----------
    n_nights
        Number of recent nights that a destination gets when it is first added to the ledger; None for all nights. One
        that receives all runs always gets all nights.
    look_s
        Polling interval of the ledger [s]. A new summary triggers a search at once.
    **outbox
        Settings of the `Outbox`.
    """

    def __init__(
        self,
        destination: ResultsDestination,
        results: ResultsStore,
        *,
        camera: str,
        n_nights: int | None = None,
        look_s: float = 10.0,
        metrics: PublishMetrics | None = None,
        **outbox: Any,
    ) -> None:
        self.name = destination.name
        self.on_row: Callable[[SentRow], None] = lambda _row: None
        """Called when a recent summary was sent."""

        self._destination = destination
        self._results = results
        self._ledger = DeliveryLedger(results.engine)
        self.ledger_key = (destination.place, camera)
        """The key of this delivery in the ledger: the destination's name there, and the camera."""

        self.has_calibs = not destination.run
        self._n_nights = None if self.has_calibs else n_nights
        self._poll_s = look_s
        self._metrics = metrics or PublishMetrics()
        settings = {"max_waiting": MAX_WAITING, "max_age_s": float("inf"), **destination.outbox, **outbox}
        self._outbox = Outbox(destination, metrics=self._metrics, **settings)
        self._wakeup = asyncio.Event()
        self._unrecorded_outcomes: dict[str, tuple[DueSummary, str | None]] = {}
        """Results that were delivered or have failed but are not yet recorded in the ledger, with their errors."""

        self._n_undelivered = 0
        self._counted_at = -COUNT_INTERVAL_S

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""
        try:
            await self._outbox.run(stop)
        finally:
            with contextlib.suppress(StoreError):  # unrecorded results are sent again
                await in_thread(self._record_outcomes)
            await close_destination(self._destination)

    def put(self, summary: ExposureSummary) -> None:  # noqa: ARG002 - the summary is found through the ledger
        """Trigger a search, because there is a new summary."""
        self._wakeup.set()

    def search_now(self) -> None:
        """Search the ledger now."""
        self._wakeup.set()

    async def catch_up(self) -> None:
        """Fill the outbox with undelivered results until cancelled. This runs only while the role is the leader."""
        self._outbox.clear()
        outage = Outage("the delivery ledger is unavailable")
        is_registered = False
        while True:
            self._wakeup.clear()
            try:
                if not is_registered:
                    await self.begin()
                    is_registered = True
                await self.offer_due()
                outage.record_success()
            except StoreError as error:
                await outage.back_off(error)
                continue
            except Exception as error:  # must not end the role
                log.exception("results cannot be queued", destination=self.name, error=repr(error))
            await wait_for_event(self._wakeup, self._poll_s)

    async def begin(self) -> None:
        """Add a new destination to the ledger, and retry its latest failures."""
        ledger_name, camera = self.ledger_key
        try:
            await in_thread(self._destination.prepare, camera)
        except Exception as error:  # noqa: BLE001 - see `ResultsDestination.prepare`
            log.warning("destination cannot be prepared yet", destination=self.name, error=str(error)[:300])
        if (ledger_name, camera) not in await in_thread(self._ledger.list_destinations):
            first_night = await in_thread(self._find_first_night, camera)
            await in_thread(self._ledger.begin, ledger_name, camera, first_night=first_night)
        await in_thread(self._ledger.retry_rejected, ledger_name, camera, limit=MAX_RETRIED)

    def _find_first_night(self, camera: str) -> int:
        """Return the first night whose results a new destination gets."""
        if self._n_nights is None:
            return 0
        recent_nights = self._results.nights(camera)[: self._n_nights]
        return min((day_obs for day_obs, _ in recent_nights), default=LAST_DAY_OBS)

    async def offer_due(self) -> int:
        """Put the most urgent undelivered results into the outbox; return their number.

        Raises
        ------
        StoreError
            Raised if the results store is unavailable.
        """
        limit = CHUNK_SIZE + self._outbox.status.n_waiting
        due = await in_thread(self._find_undelivered, limit)
        newest_night = max((result.day_obs for result in due), default=0)
        unqueued = [
            result
            for result in due
            if not self._outbox.holds(result.name) and result.name not in self._unrecorded_outcomes
        ][:CHUNK_SIZE]
        for result in unqueued:
            # Send the newest night first. Calibs have no night, and rank after the newest night's prompt results.
            rank = (-(result.day_obs or newest_night), int(result.run != "prompt"), -result.exposure)
            self._outbox.enqueue(self._make_message(result, rank))
        self._outbox.is_incomplete = self._outbox.is_incomplete and bool(unqueued)
        return len(unqueued)

    def _find_undelivered(self, limit: int) -> list[DueSummary]:
        self._record_outcomes()
        due = self._ledger.due(*self.ledger_key, limit=limit, calibs=self.has_calibs)
        if len(due) < limit:
            self._n_undelivered = len(due)
        elif time.monotonic() - self._counted_at > COUNT_INTERVAL_S:
            self._n_undelivered = self._ledger.n_due(*self.ledger_key)
            self._counted_at = time.monotonic()
        self._metrics.missing.labels(destination=self.name).set(self._n_undelivered)
        return due

    def _record_outcomes(self) -> None:
        finished = dict(self._unrecorded_outcomes)
        self._ledger.record_outcomes(*self.ledger_key, finished.values())
        for key, outcome in finished.items():
            # Leave an entry that changed meanwhile: the result was sent again, or another thread has already recorded it.
            if self._unrecorded_outcomes.get(key) is outcome:
                self._unrecorded_outcomes.pop(key, None)

    def _make_message(self, due: DueSummary, rank: tuple[int, ...]) -> OutboxMessage:
        sent_rows: list[SentRow | None] = []
        now = utc_now()

        def build_body() -> bytes | None:
            results, camera = self._results, self.ledger_key[1]
            if due.day_obs == NO_NIGHT:
                # For calibs, the ledger reuses its columns: pipeline is the kind, exposure the detector, run the filter.
                selection: dict[str, Any] = {"kind": due.pipeline, "detector": due.exposure, "physical_filter": due.run}
                return self._destination.calib_payload(results.calibs(camera, **selection, state=None))
            if self._destination.run not in {"", due.run}:
                return None
            batch_filter: dict[str, Any] = {"pipeline": due.pipeline, "run": due.run}
            summary = results.latest_summary(camera, due.exposure, **batch_filter)
            if summary is None:
                return None  # it was deleted
            sent_rows[:] = [SentRow.seen(self.name, summary, now)]
            return self._destination.payload(summary, results.results(due.exposure, camera=camera, **batch_filter))

        def record_outcome(get_error: Callable[[], str | None]) -> None:
            self._unrecorded_outcomes[due.name] = (due, get_error())
            self._wakeup.set()

        def mark_sent() -> None:
            record_outcome(lambda: None)
            for row in filter(None, sent_rows):
                self.on_row(row.sent_now())

        give_up = partial(record_outcome, lambda: self._outbox.status.dead[-1].error)
        return OutboxMessage(due.name, build_body, rank=rank, on_sent=mark_sent, on_given_up=give_up)

    @property
    def status(self) -> DestinationStatus:
        """The current state of the destination."""
        additions = {"n_behind": self._n_undelivered, "notes": self._destination.notes}
        return self._outbox.status.model_copy(update=additions)


async def offer_night(
    outbox: Outbox, destination: ResultsDestination, results: ResultsStore, *, camera: str, day_obs: int
) -> list[ExposureSummary]:
    """Queue the newest summaries of a night in the destination's outbox, and return them."""

    def build(summary: ExposureSummary) -> bytes | None:
        return destination.payload(summary, results.results_of(summary))

    summaries = await asyncio.to_thread(results.summaries, camera, day_obs=day_obs, limit=None, run=destination.run)
    for summary in summaries:
        outbox.enqueue(OutboxMessage(f"{summary.exposure} {summary.pipeline} {summary.run}", partial(build, summary)))
    return summaries
