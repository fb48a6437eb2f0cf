"""The queue for work that follows a published summary: its plots, and the night's statistics and movie.

The gather role adds every summary to this queue and continues; a child process does the work. The newest summary is drawn
first, unless its detectors are still being processed. If a store is unavailable, the plots are retried with backoff. If
the queue is full, the oldest summaries are dropped and counted. Plots are added to the stored summary without changing
its version, and announced with a ``products_added`` event. At startup, recent summaries without plots are enqueued.
"""

import asyncio
import contextlib
import time
from collections import Counter as Counts
from collections import OrderedDict
from collections.abc import Mapping, Sequence

import structlog
from prometheus_client import CollectorRegistry, Counter
from pydantic import ValidationError

from rapid.base.runtime.backoff import backoff_delay, wait_for_event
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.served_metrics import get_served_metrics
from rapid.base.runtime.store_probe import StoreProbe, find_unavailable
from rapid.base.runtime.tasks import run_unless_set
from rapid.definitions.exposure.ids import chronological_key
from rapid.documents import from_attributes
from rapid.errors import Retry, StoreError
from rapid.gather.plot_messages import (
    PLOT_MODULE,
    NightTask,
    PlotProcessResponse,
    PlotProcessTask,
    PlotTask,
)
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.stores.nightlog.night import compact_summary
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.sql import DamagedPageError
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MAX_QUEUE_LENGTH = 2000
"""Maximum length of the queue. It holds a whole night, in case a store is unavailable for that long."""
MAX_PLOT_DELAY_S = 120.0
"""Maximum time to wait for the remaining detectors of an exposure before its plots are drawn without them."""
INITIAL_BACKOFF_S, MAX_BACKOFF_S = 2.0, 60.0
"""Initial and maximum backoff before failed plots are retried. The backoff doubles with each failure."""
CRASH_CODE = "plot_process_died"
MAX_CRASHES = 3
"""Maximum number of attempts for plots that crash the child process."""


class PlotQueueMetrics:
    """Counters of the plot queue."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self.drawn = Counter("rapid_plots_drawn", "Summaries whose plots were drawn", registry=registry)
        self.failed = Counter("rapid_plots_failed", "Plots and movies that failed", registry=registry)
        self.dropped = Counter(
            "rapid_plots_let_go", "Summaries whose plots were skipped because the queue was full", registry=registry
        )


class PlotQueue:
    """Draws plots and makes movies, after summaries are published.

    Parameters
    ----------
    job_queue
        The job queue, on which new products are announced.
    results_url, products_url
        URLs of the stores that the child process uses.
    movie_period_s
        Interval at which the night's movie is updated while new exposures arrive.
    has_readers
        Whether a destination reads the movie and all plots. Otherwise the display has them made when somebody asks.
    task_s
        Timeout of a task, after which the child process is killed.
    probes
        Health checks of the stores. A task that times out while a store is unavailable is retried until the store is back.
    """

    def __init__(
        self,
        job_queue: AsyncJobQueue,
        *,
        results_url: str,
        products_url: str,
        movie_period_s: float = 600.0,
        has_readers: bool = True,
        task_s: float = 300.0,
        probes: Sequence[StoreProbe] = (),
        metrics: PlotQueueMetrics | None = None,
    ) -> None:
        self._job_queue = job_queue
        self._probes = probes
        self._store_urls = {"results_url": results_url, "products_url": products_url}
        self._movie_period_s, self._has_readers = movie_period_s, has_readers
        self._metrics = metrics or get_served_metrics(PlotQueueMetrics)
        self._waiting_tasks: OrderedDict[str, PlotTask] = OrderedDict()
        self._not_before_s: dict[str, float] = {}
        self._n_failures_by_batch: Counts[str] = Counts()
        self._movie_period_start_s: dict[tuple[str, int, str], float] = {}
        self._has_new_work = asyncio.Event()
        self._process = LineProcess(PLOT_MODULE, timeout_s=task_s, has_low_priority=True)

    def enqueue(self, summary: ExposureSummary) -> None:
        """Add a summary to the queue, in place of an older version of it. Call this from the event loop's thread."""
        if summary.is_build:
            return
        batch = _make_batch_key(summary)
        self._waiting_tasks.pop(batch.id, None)
        self._waiting_tasks[batch.id] = from_attributes(
            PlotTask, summary, plots="all" if self._has_readers else "shown"
        )
        self._not_before_s[batch.id] = time.monotonic() + (MAX_PLOT_DELAY_S if summary.is_in_progress else 0.0)
        while len(self._waiting_tasks) > MAX_QUEUE_LENGTH:
            oldest, _ = self._waiting_tasks.popitem(last=False)
            del self._not_before_s[oldest]
            self._metrics.dropped.inc()
        # The first movie comes one period after a night's first exposure.
        self._movie_period_start_s.setdefault((summary.camera, summary.day_obs, summary.run), time.monotonic())
        self._has_new_work.set()

    async def enqueue_missing(self, results: ResultsStore, camera: str) -> None:
        """Enqueue recent summaries that have no plots, because a previous gather stopped before drawing them."""
        outage = Outage("cannot search for summaries without plots")
        while True:
            async with outage:
                missing = await asyncio.to_thread(_find_summaries_without_plots, results, camera)
                break
        already_queued = list(self._waiting_tasks)
        for summary in reversed(missing):
            if _make_batch_key(summary).id not in already_queued:
                self.enqueue(summary)
        for batch_id in already_queued:
            if batch_id in self._waiting_tasks:
                self._waiting_tasks.move_to_end(batch_id)

    async def run(self, stop: asyncio.Event) -> None:
        """Draw until ``stop`` is set, then abandon the current plot."""
        try:
            await run_unless_set(stop, work=self._draw_all())
        finally:
            await self._process.end()

    async def _draw_all(self) -> None:
        while True:
            try:
                if (batch_id := self._find_newest_due_batch()) is not None:
                    del self._not_before_s[batch_id]
                    await self._draw(BatchKey.parse(batch_id), self._waiting_tasks.pop(batch_id))
                elif (night_key := self._find_due_night()) is not None:
                    await self._summarize_night(night_key)
                else:
                    await self._wait()
            except Exception as error:
                # Plots are optional: after any error, continue with the next summary.
                self._metrics.failed.inc()
                log.exception("plots or movie failed", error=str(error))

    def _find_newest_due_batch(self) -> str | None:
        now = time.monotonic()
        return next(
            (batch_id for batch_id in reversed(self._waiting_tasks) if self._not_before_s[batch_id] <= now), None
        )

    async def _wait(self) -> None:
        movie_due_s = [period_start_s + self._movie_period_s for period_start_s in self._movie_period_start_s.values()]
        remaining_s = [time_s - time.monotonic() for time_s in (*movie_due_s, *self._not_before_s.values())]
        await wait_for_event(self._has_new_work, max(min(remaining_s), 0.0) if remaining_s else None)
        self._has_new_work.clear()

    def _find_due_night(self) -> tuple[str, int, str] | None:
        due_start_s = time.monotonic() - self._movie_period_s
        return next((night for night, start_s in self._movie_period_start_s.items() if start_s <= due_start_s), None)

    async def _draw(self, batch: BatchKey, task: PlotTask) -> None:
        response = await self._run_task(task)
        if response.error is not None:
            self._metrics.failed.inc()
            log.error("plots failed", batch=batch.id, error=response.error)
            self._schedule_retry(batch.id, task, response.error)
            return
        del self._n_failures_by_batch[batch.id]
        if response.products:
            self._metrics.drawn.inc()
            data = {"version": task.version, "products": response.products}
            with contextlib.suppress(StoreError):
                await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=batch, data=data)

    def _schedule_retry(self, batch_id: str, task: PlotTask, error: Mapping[str, object]) -> None:
        self._n_failures_by_batch[batch_id] += 1
        n_failed = self._n_failures_by_batch[batch_id]
        is_transient = _is_transient(error) or (error.get("code") == CRASH_CODE and n_failed < MAX_CRASHES)
        if batch_id in self._waiting_tasks or not is_transient:  # A newer version is queued, or a retry cannot help.
            del self._n_failures_by_batch[batch_id]
            return
        self._waiting_tasks[batch_id] = task
        self._waiting_tasks.move_to_end(batch_id, last=False)
        self._not_before_s[batch_id] = time.monotonic() + backoff_delay(n_failed, INITIAL_BACKOFF_S, MAX_BACKOFF_S)

    async def _summarize_night(self, night_key: tuple[str, int, str]) -> None:
        # Remove the night before the work starts, so that an exposure that arrives meanwhile schedules the next movie.
        del self._movie_period_start_s[night_key]
        camera, day_obs, run = night_key
        response = await self._run_task(
            NightTask(camera=camera, day_obs=day_obs, run=run, with_movie=self._has_readers)
        )
        if response.error is not None:
            self._metrics.failed.inc()
            log.error("night products failed", day_obs=day_obs, error=response.error)
            if _is_transient(response.error):
                self._movie_period_start_s.setdefault(night_key, time.monotonic())
            return
        with contextlib.suppress(StoreError):
            data = {"day_obs": day_obs, "products": response.products}
            await self._job_queue.publish(EventKind.PRODUCTS_ADDED, data=data)

    async def _run_task(self, task: PlotTask | NightTask) -> PlotProcessResponse:
        try:
            line = await self._process.request(PlotProcessTask(**self._store_urls, task=task).model_dump_json())
            return PlotProcessResponse.model_validate_json(line)
        except (ChildProcessFailedError, ValidationError) as error:
            await self._process.end()
            if (outage := await find_unavailable(self._probes)) is not None:
                return PlotProcessResponse(error=outage.to_dict())
            return PlotProcessResponse(error={"code": CRASH_CODE, "message": f"{type(error).__name__}: {error}"[:2000]})


def _make_batch_key(summary: ExposureSummary) -> BatchKey:
    return BatchKey(exposure_id=summary.exposure, pipeline=summary.pipeline, run=summary.run)


def _find_summaries_without_plots(results: ResultsStore, camera: str) -> list[ExposureSummary]:
    """Return the summaries without plots of the two newest nights, newest first."""
    missing = []
    for day_obs in results.list_days(camera)[:2]:
        try:
            summaries = iter_summaries(results, camera, day_obs=day_obs)
            missing += [compact_summary(summary) for summary in summaries if summary.durations.plots_s is None]
        except DamagedPageError as error:
            log.error("cannot search a night for summaries without plots", day_obs=day_obs, error=error.message)
    return sorted(missing, key=lambda summary: chronological_key(summary.exposure), reverse=True)


def _is_transient(error: Mapping[str, object]) -> bool:
    """Return whether an error is transient, so that a retry may succeed."""
    return error.get("retry") in {Retry.LATER.value, Retry.WAIT.value}
