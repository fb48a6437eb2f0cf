"""The order, delays and retries of the plot queue."""

import asyncio

from prometheus_client import CollectorRegistry

from rapid.base.runtime.line_process import ChildProcessFailedError
from rapid.base.runtime.store_probe import StoreProbe
from rapid.errors import PayloadError, StoreError
from rapid.gather import plot_queue
from rapid.gather.plot_messages import PLOTS_DURATION_KEY, PlotProcessResponse, PlotProcessTask
from rapid.gather.plot_queue import PlotQueue, PlotQueueMetrics
from rapid.stores.results.models import DetectorState, DetectorStatus, ExposureSummary, GatherReason
from rapid.stores.results.store import open_results
from tests.support.waiting import TIMEOUT_S


def make_summary(seq_num: int, version: int, *states: DetectorState) -> ExposureSummary:
    return ExposureSummary(
        run="prompt", camera="LSSTCam", exposure=2026112000000 + seq_num, day_obs=20261120, seq_num=seq_num,
        pipeline="quicklook", image_type="science", version=version, reason=next(iter(GatherReason)), token=version,
        n_finished=1, n_expected=len(states), is_complete=DetectorState.RUNNING not in states, metrics={}, info={},
        detectors={number: DetectorStatus(state=state) for number, state in enumerate(states)},
    )  # fmt: skip


class RecordingPlotQueue:
    """A plot queue without a child process, which records its tasks as (sequence number, version)."""

    def __init__(self) -> None:
        self.drawn_tasks: list[tuple[int, int]] = []
        self.errors: list[dict[str, object]] = []
        self._task_drawn = asyncio.Event()
        self.plot_queue = PlotQueue(
            None, results_url="sqlite://", products_url="file:///nowhere", metrics=PlotQueueMetrics(CollectorRegistry())
        )
        self.plot_queue._process.request = self._handle_request

    async def _handle_request(self, line: str) -> str:
        task = PlotProcessTask.model_validate_json(line).task
        self.drawn_tasks.append((task.exposure % 100_000, task.version))
        self._task_drawn.set()
        return PlotProcessResponse(error=self.errors.pop(0) if self.errors else None).model_dump_json()

    async def enqueue(self, *summaries: ExposureSummary, n: int) -> None:
        """Enqueue summaries, and wait until a total of n have been drawn."""
        for summary in summaries:
            self.plot_queue.enqueue(summary)
        stop = asyncio.Event()
        running = asyncio.create_task(self.plot_queue.run(stop))
        async with asyncio.timeout(TIMEOUT_S):
            while len(self.drawn_tasks) < n:
                self._task_drawn.clear()
                await self._task_drawn.wait()
        stop.set()
        await running


def test_an_exposure_in_progress_waits_for_its_next_version():
    finished, running = DetectorState.FINISHED, DetectorState.RUNNING

    async def scenario() -> RecordingPlotQueue:
        drawn = RecordingPlotQueue()
        await drawn.enqueue(make_summary(1, 1, finished, running), make_summary(2, 1, finished), n=1)
        assert drawn.drawn_tasks == [(2, 1)]
        await drawn.enqueue(make_summary(1, 2, finished, finished), n=2)
        return drawn

    assert asyncio.run(scenario()).drawn_tasks == [(2, 1), (1, 2)]


def test_an_exposure_that_never_completes_is_drawn_after_the_maximum_delay(monkeypatch):
    monkeypatch.setattr(plot_queue, "MAX_PLOT_DELAY_S", 0.2)
    unfinished = make_summary(1, 1, DetectorState.FINISHED, DetectorState.QUEUED)

    async def scenario() -> list[tuple[int, int]]:
        drawn = RecordingPlotQueue()
        await drawn.enqueue(unfinished, n=1)
        return drawn.drawn_tasks

    assert asyncio.run(scenario()) == [(1, 1)]


def test_the_newest_is_drawn_first():
    summaries = [make_summary(number, 1, DetectorState.FINISHED, DetectorState.FAILED) for number in (1, 2, 3)]

    async def scenario() -> list[tuple[int, int]]:
        drawn = RecordingPlotQueue()
        await drawn.enqueue(*summaries, n=3)
        return drawn.drawn_tasks

    assert asyncio.run(scenario()) == [(3, 1), (2, 1), (1, 1)]


def test_a_plot_is_retried_after_a_transient_error_but_not_after_a_permanent_one(monkeypatch):
    monkeypatch.setattr(plot_queue, "INITIAL_BACKOFF_S", 0.01)
    summary = make_summary(1, 1, DetectorState.FINISHED)

    async def scenario() -> list[tuple[int, int]]:
        drawn = RecordingPlotQueue()
        drawn.errors = [StoreError("away").to_dict(), StoreError("away").to_dict(), PayloadError("no stars").to_dict()]
        await drawn.enqueue(summary, n=3)
        await drawn.enqueue(make_summary(2, 1, DetectorState.FINISHED), n=4)
        return drawn.drawn_tasks

    assert asyncio.run(scenario()) == [(1, 1), (1, 1), (1, 1), (2, 1)]


def test_at_startup_the_newest_summaries_without_plots_are_enqueued(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    for number in (1, 2, 3):
        summary = make_summary(number, 1, DetectorState.FINISHED)
        results.put_summary(summary.model_copy(update={"timings": {PLOTS_DURATION_KEY: 1.0} if number == 2 else {}}))

    async def scenario() -> list[tuple[int, int]]:
        drawn = RecordingPlotQueue()
        await drawn.plot_queue.enqueue_missing(results, "LSSTCam")
        await drawn.enqueue(n=2)
        return drawn.drawn_tasks

    assert asyncio.run(scenario()) == [(3, 1), (1, 1)]
    results.close()


def test_a_plot_that_times_out_during_a_store_outage_is_retried(monkeypatch):
    monkeypatch.setattr(plot_queue, "INITIAL_BACKOFF_S", 0.001)
    n_attempts = plot_queue.MAX_CRASHES + 2

    def refuse() -> None:
        raise StoreError("away")

    async def scenario() -> list[tuple[int, int]]:
        drawn = RecordingPlotQueue()

        async def too_slow(line: str) -> str:
            response = await drawn._handle_request(line)
            if len(drawn.drawn_tasks) < n_attempts:
                raise ChildProcessFailedError("it took longer than 300 s")
            return response

        drawn.plot_queue._process.request = too_slow
        drawn.plot_queue._probes = [StoreProbe("products store", refuse)]
        await drawn.enqueue(make_summary(1, 1, DetectorState.FINISHED), n=n_attempts)
        return drawn.drawn_tasks

    assert asyncio.run(scenario()) == [(1, 1)] * n_attempts
