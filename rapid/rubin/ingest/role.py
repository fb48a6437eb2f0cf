"""The ingest role: collect new files, ingest them in batches, and announce them.

A file is reported by a watched directory or bucket, or by a list in Redis. This process may be killed at any moment
without losing a file: a directory or bucket reports all existing files again at each start, and a list keeps an entry
until its file is finished. "Already ingested" counts as success. A file that cannot be ingested is recorded as failed,
with the reason, for a person to check.
"""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.progress import Stage
from rapid.base.runtime.tasks import cancel, wait_for_first
from rapid.definitions.camera.models import Camera
from rapid.errors import StoreError
from rapid.ingest import store
from rapid.ingest.models import FinalState, IngestItem, IngestStatus
from rapid.job_queue.client import AsyncJobQueue
from rapid.redaction import hide_known_secrets
from rapid.rubin.ingest.butler_writer import ButlerWriter, IngestOutcome
from rapid.rubin.ingest.decide import IngestFailureKind, RetryPolicy, RetryStep, compute_backoff, decide_retry
from rapid.rubin.ingest.inbox import IngestQueue
from rapid.rubin.ingest.metrics import IngestMetrics
from rapid.rubin.ingest.other_files import NonRawFileSource
from rapid.rubin.ingest.outcomes import OutcomeRecorder
from rapid.rubin.ingest.sources import IngestSource, follow_source, read_list

log = structlog.get_logger()

STATUS_INTERVAL_S = 5.0
ORPHAN_CHECK_INTERVAL_S = 30.0
RESTART_DELAY_S = 1.0
N_HEADER_THREADS = 8
"""Number of threads that read the headers of files from the lists."""


@dataclass(frozen=True)
class IngestBatchSettings:
    """How files are combined in transactions.

    Attributes
    ----------
    limit
        Maximum number of files in a transaction.
    linger_s
        How long the first file waits for others: a transaction for hundreds of files costs little more than for one.
    """

    limit: int = 250
    linger_s: float = 0.05


class Ingester:
    """One ingest process. Several processes share the files.

    Parameters
    ----------
    name
        Name of the process. After a restart with the same name, it continues with the files that it had claimed.
    writer
        Writes to the repository, from a dedicated thread.
    repository
        Name of the repository, for logs and the status.
    sources
        Watched directories or buckets; each yields all existing raws, then new ones.
    non_raw_sources
        Directories or buckets with files other than raws.
    queues
        Further lists in Redis with files to ingest, in addition to our own.
    """

    def __init__(
        self,
        name: str,
        camera: Camera,
        job_queue: AsyncJobQueue,
        writer: ButlerWriter,
        *,
        repository: str,
        sources: Sequence[IngestSource] = (),
        non_raw_sources: Sequence[NonRawFileSource] = (),
        queues: Sequence[store.QueueKeys] = (),
        policy: RetryPolicy | None = None,
        batching: IngestBatchSettings | None = None,
        metrics: IngestMetrics | None = None,
    ) -> None:
        self._name = name
        self._camera = camera
        self._job_queue = job_queue
        self._writer = writer
        self._repository = hide_known_secrets(repository)
        self._sources = sources
        self._non_raw_sources = non_raw_sources
        self._queues = (store.own_queue(job_queue.prefix, name), *queues)
        self._policy = policy or RetryPolicy()
        self._batching = batching or IngestBatchSettings()
        self._metrics = metrics or IngestMetrics()
        self._recorder = OutcomeRecorder(camera, job_queue, run=writer.run, metrics=self._metrics)
        self.counts: Mapping[str, int] = self._recorder.counts
        """Files finished since the start, by outcome."""
        self._inbox = IngestQueue()
        self._current_batch: list[IngestItem] = []
        self._error: str | None = None
        self._n_outages = 0
        self._changed = asyncio.Event()
        self._butler_thread = ThreadPoolExecutor(1, thread_name_prefix="butler")
        self._header_pool = ThreadPoolExecutor(N_HEADER_THREADS, thread_name_prefix="header")
        self.ready = asyncio.Event()
        """Set once the repository is open."""

    async def run(self, stop: asyncio.Event) -> None:
        """Ingest until ``stop`` is set. The current batch is finished first.

        Raises
        ------
        ConfigurationError
            Raised if the repository cannot be used.
        """
        structlog.contextvars.bind_contextvars(role="ingest", name=self._name)
        stopped = asyncio.create_task(stop.wait())
        tasks = [asyncio.create_task(self._run_forever(self._write_status))]
        work: asyncio.Task[None] | None = None
        try:
            if not await self._open(stop):
                return
            await self._recorder.prepare()
            inputs: list[Callable[[], Awaitable[None]]] = [
                partial(follow_source, source, self._inbox, self._recorder.quarantine) for source in self._sources
            ]
            inputs += [
                partial(read_list, self._job_queue, names, self._inbox, self._recorder.record_invalid_entry)
                for names in self._queues
            ]
            inputs += [partial(non_raw_source.follow, self._inbox) for non_raw_source in self._non_raw_sources]
            tasks += [
                asyncio.create_task(self._run_forever(follow)) for follow in (*inputs, self._requeue_orphaned_files)
            ]
            work = asyncio.create_task(self._ingest_batches(stop))
            self.ready.set()
            log.info("ingest started", repository=self._repository, n_sources=len(self._sources))
            await wait_for_first(stopped, work, *tasks)  # the tasks end only with an error
        finally:
            stop.set()
            if work is not None:
                await asyncio.gather(work, return_exceptions=True)
            await cancel(stopped, *tasks)
            await asyncio.get_running_loop().run_in_executor(self._butler_thread, self._writer.close)
            self._butler_thread.shutdown(wait=False)
            self._header_pool.shutdown(wait=False, cancel_futures=True)
            log.info("ingest stopped", **self._recorder.counts)

    async def _open(self, stop: asyncio.Event) -> bool:
        """Open the repository, with unlimited retries. Return False if ``stop`` is set first."""
        while not stop.is_set():
            try:
                await asyncio.get_running_loop().run_in_executor(self._butler_thread, self._writer.open)
            except StoreError as error:
                self._record_outage(error.message)
                await wait_for_event(stop, compute_backoff(self._n_outages, self._policy))
            else:
                self._record_recovery()
                return True
        return False

    async def _run_forever(self, task: Callable[[], Awaitable[None]]) -> None:
        """Run an endless task; restart it after an outage of a store."""
        outage = Outage("ingest paused: a store is unavailable", stage=Stage.LISTING)
        while True:
            async with outage:
                await task()
            await asyncio.sleep(RESTART_DELAY_S)

    async def _requeue_orphaned_files(self) -> None:
        """Regularly requeue the files that were claimed by ingest processes which have died."""
        while True:
            n_requeued = await self._job_queue.execute(store.requeue_orphaned_files)
            if n_requeued:
                log.warning("taking over the files of a dead ingest process", n=n_requeued)
            await asyncio.sleep(ORPHAN_CHECK_INTERVAL_S)

    # Work

    async def _ingest_batches(self, stop: asyncio.Event) -> None:
        while not stop.is_set():
            items = await self._inbox.take(self._batching.limit, linger_s=self._batching.linger_s, timeout_s=0.5)
            if not items:
                continue
            self._current_batch = items
            begin_s = time.monotonic()
            outcomes = await self._ingest(items)
            self._metrics.batch_seconds.observe(time.monotonic() - begin_s)
            is_outage = await self._record_or_retry(outcomes)
            self._current_batch = []
            self._changed.set()
            if is_outage:
                await wait_for_event(stop, compute_backoff(self._n_outages, self._policy))

    async def _ingest(self, items: Sequence[IngestItem]) -> list[IngestOutcome]:
        """Inspect files, ingest them, and return one outcome for each."""
        loop = asyncio.get_running_loop()
        inspections = [loop.run_in_executor(self._header_pool, self._writer.inspect, item) for item in items]
        outcomes = [outcome for outcome in await asyncio.gather(*inspections) if outcome is not None]
        decided_ids = {id(outcome.item) for outcome in outcomes}
        for item in items:
            if id(item) not in decided_ids and self._writer.has_external_handler(item):
                try:
                    if await self._job_queue.execute(store.was_handled, item.uri, _make_fingerprint(item)):
                        outcomes.append(IngestOutcome(item, final_state=FinalState.ALREADY_INGESTED))
                except StoreError as error:
                    outcomes.append(
                        IngestOutcome(item, failure=IngestFailureKind.OUTAGE, code=error.code, reason=error.message)
                    )
        decided_ids = {id(outcome.item) for outcome in outcomes}
        remaining = [item for item in items if id(item) not in decided_ids]
        if remaining:
            outcomes += await loop.run_in_executor(self._butler_thread, self._writer.ingest, remaining)
        return outcomes

    async def _record_or_retry(self, outcomes: Sequence[IngestOutcome]) -> bool:
        """Record finished files and queue the others for a retry. Return whether a store is unavailable."""
        finished: list[IngestOutcome] = []
        outage_reason: str | None = None
        unreachable_reason: str | None = None
        for outcome in outcomes:
            if outcome.failure is None:
                finished.append(outcome)
                continue
            item = outcome.item
            attempts = 0
            if outcome.failure is IngestFailureKind.OUTAGE:
                outage_reason = outcome.reason
            elif outcome.failure is IngestFailureKind.UNREACHABLE:
                unreachable_reason = outcome.reason
                attempts = item.n_unreachable_attempts = item.n_unreachable_attempts + 1
            else:
                attempts = item.attempts = item.attempts + 1
            step, delay_s = decide_retry(
                outcome.failure, attempts=attempts, age_s=time.monotonic() - item.arrived_s, policy=self._policy
            )
            if step is RetryStep.GIVE_UP:
                finished.append(outcome)
                continue
            self._metrics.retries.labels(why=outcome.failure.value).inc()
            if outcome.failure is IngestFailureKind.REFUSED:
                log.warning("file will be tried again", uri=item.uri, attempts=item.attempts, reason=outcome.reason)
            self._inbox.put_back(item, 0.0 if outcome.failure is IngestFailureKind.OUTAGE else delay_s)
        for outcome in finished:
            if outcome.final_state is FinalState.HANDLED and self._writer.has_external_handler(outcome.item):
                with contextlib.suppress(StoreError):  # after a restart the handler gets it once more
                    at_s = await self._job_queue.now_ms() / 1000.0
                    await self._job_queue.execute(
                        store.record_handled, outcome.item.uri, _make_fingerprint(outcome.item), at_s=at_s
                    )
        for item in await self._recorder.record_outcomes(finished):
            outage_reason = outage_reason or "Redis does not respond"
            self._inbox.put_back(item)
        if outage_reason is not None:
            self._record_outage(outage_reason)
        elif any(outcome.final_state is not None for outcome in outcomes):
            self._record_recovery()
        elif unreachable_reason is not None:
            self._record_outage(unreachable_reason)
        return outage_reason is not None

    def _record_outage(self, message: str) -> None:
        self._n_outages += 1
        if self._error is None:
            log.error("ingest paused: a store does not respond", error=message)
        self._error = message
        self._metrics.is_up.set(0)
        self._changed.set()

    def _record_recovery(self) -> None:
        if self._error is not None:
            log.info("the store responds again")
        self._error = None
        self._n_outages = 0
        self._metrics.is_up.set(1)

    # Status

    async def _write_status(self) -> None:
        """Write the status of this process every few seconds, which also shows that it is alive."""
        while True:
            self._changed.clear()
            await self._job_queue.execute(store.put_status, await self._status(), self._queues)
            await wait_for_event(self._changed, STATUS_INTERVAL_S)
            await asyncio.sleep(0.2)  # limits the rate of updates

    async def _status(self) -> IngestStatus:
        n_queued = sum([await self._job_queue.connection.run(store.n_queued(names)) for names in self._queues])
        n_failed = await self._job_queue.execute(store.count_failed_files)
        oldest = min(
            [item.arrived_s for item in self._current_batch] + [self._inbox.oldest_arrival_s or time.monotonic()]
        )
        n_waiting = len(self._inbox) + len(self._current_batch)
        self._metrics.waiting.set(n_waiting)
        self._metrics.queued.set(n_queued)
        self._metrics.failed_files.set(n_failed)
        return IngestStatus(
            name=self._name,
            camera=self._camera.name,
            repository=self._repository,
            at_ms=await self._job_queue.now_ms(),
            is_up=self._error is None,
            error=self._error,
            n_waiting=n_waiting,
            n_queued=n_queued,
            oldest_s=round(time.monotonic() - oldest, 1) if n_waiting else 0.0,
            counts=dict(self._recorder.counts),
            n_set_aside=n_failed,
        )


def _make_fingerprint(item: IngestItem) -> str:
    """Return a fingerprint of a file's content. Only its size is known here."""
    return str(item.size_bytes)
