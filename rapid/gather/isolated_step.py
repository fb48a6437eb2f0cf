"""Run a site's focal-plane step in a child process, so that an exposure gets its verdict whatever the step does."""

import asyncio
import contextlib
import math
import time
from inspect import isclass

import structlog

from rapid.base.runtime.guard import DEFAULT_TIME_LIMIT_S, MAX_FAILURE_GAP_S, MAX_TIMEOUTS, PAUSE_S
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.definitions.pipeline.declarations import GatherStep
from rapid.definitions.pipeline.step_registry import load_step
from rapid.errors import PayloadError, PayloadRetryError
from rapid.gather.additions import TRACEBACK_SUFFIX, add_product
from rapid.gather.focal_plane import StepSite
from rapid.gather.step_messages import STEP_MODULE, StepReply, StepTask
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

START_TIMEOUT_S = 120.0
"""Time for starting a process and importing the step, which does not count towards the step's time limit."""

FIXED_FIELDS = frozenset({"run", "camera", "exposure", "pipeline", "version", "token"})
"""The fields of a summary that say where it is stored."""


class IsolatedStep:
    """A step whose changes are taken over only if it succeeds. Create it in the event loop, and call it from other threads."""

    def __init__(self, entry: GatherStep, site: StepSite) -> None:
        step = load_step(entry.step)
        self.__name__ = entry.step if isclass(step) else getattr(step, "__name__", type(step).__name__)
        self.time_limit_s = float(getattr(step, "time_limit_s", DEFAULT_TIME_LIMIT_S))
        self.combines_pairs = bool(getattr(step, "combines_pairs", False))
        self._task, self._title = StepTask(site=site, entry=entry), f"gather step {entry.step}"
        self._progress = StageProgress(Stage.PLUGINS, self._title, silence_s=MAX_FAILURE_GAP_S)

        self._loop = asyncio.get_running_loop()
        self._idle: list[LineProcess] = []
        self._busy: set[asyncio.Task[object]] = set()
        self._warming: asyncio.Task[None] | None = None
        self._is_closed = False
        self._n_faults, self._paused_until_s, self._last_fault = 0, -math.inf, ""

    def warm_up(self) -> None:
        """Start a process now, so that no verdict waits for that."""
        self._warming = asyncio.create_task(self._try_to_start())

    def __call__(self, summary: ExposureSummary, _results: ResultsStore, products: ProductsStore) -> None:
        """Run the step. Raise `PayloadError` if it fails, even in a store: an outage also fails the summary's own write."""
        line = self._task.model_copy(update={"summary": summary}).model_dump_json()
        with self._progress.attempt():
            reply = asyncio.run_coroutine_threadsafe(self._run(line), self._loop).result()
            if reply.summary is None:
                log.error("gather step failed", step=self._task.entry.step, traceback=reply.traceback)
                if reply.traceback:
                    add_product(summary, products, self.__name__ + TRACEBACK_SUFFIX, "txt", reply.traceback.encode())
                raise PayloadError(f"the {self._title}: {reply.error}")

        for name in type(summary).model_fields.keys() - FIXED_FIELDS:
            if getattr(reply.summary, name) != getattr(summary, name):
                setattr(summary, name, getattr(reply.summary, name))

    async def _run(self, line: str) -> StepReply:
        if self._warming:
            await asyncio.wait([self._warming])
        if time.monotonic() < self._paused_until_s:
            return StepReply(error=f"it is left out for a while after this fault: {self._last_fault}")

        request = asyncio.create_task(self._request(line))
        self._busy.add(request)
        request.add_done_callback(self._busy.discard)
        if self._is_closed:
            request.cancel()
        await asyncio.wait([request])
        if request.cancelled():
            raise PayloadRetryError(f"the gather stopped before the {self._title} had ended")
        return request.result()

    async def _request(self, line: str) -> StepReply:
        try:
            process = self._idle.pop() if self._idle else await self._start()
            reply = StepReply.model_validate_json(await process.request(line))
        except ChildProcessFailedError as error:
            self._n_faults += 1
            self._last_fault = error.message.replace("longer than", "longer than its time limit of")
            if self._n_faults >= MAX_TIMEOUTS:
                self._paused_until_s = time.monotonic() + PAUSE_S
            self.warm_up()
            return StepReply(error=self._last_fault)
        self._n_faults = 0
        self._idle.append(process)
        return reply

    async def _start(self) -> LineProcess:
        process = LineProcess(STEP_MODULE, timeout_s=START_TIMEOUT_S)
        await process.request(self._task.model_dump_json())
        process.timeout_s = self.time_limit_s
        return process

    async def _try_to_start(self) -> None:
        with contextlib.suppress(ChildProcessFailedError):  # The next summary tries again, and gets the error.
            self._idle.append(await self._start())

    async def close(self) -> None:
        """End the processes. The summaries that wait for them are made again by another gather."""
        self._is_closed = True
        tasks = [*self._busy, *filter(None, [self._warming])]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await asyncio.gather(*(process.end() for process in self._idle))
