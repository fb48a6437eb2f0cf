"""Add the results of a visit-level pipeline of the LSST Science Pipelines to a summary.

A visit-level pipeline works on all detectors of an exposure together. Its tasks run in the child process
`rapid.rubin.visit_pipeline.process`, so that a crash or a hang loses only their own results.
"""

import asyncio
import json
import os
from typing import Any

from payloads.plugin import PayloadConfig
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.definitions.pipeline.models import is_wavefront_pipeline
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.definitions.pipeline_kinds import PipelineKind
from rapid.gather.focal_plane import FocalPlane, StepSite
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import FileLedger

NOTE_METRIC = "visit_pipeline_note"
"""Name of the metric that reports a failed task and its error."""

MAX_PENDING_EXPOSURES = 3
"""Maximum number of running or waiting exposures. This leaves one summary thread free for other pipelines."""

MAX_PENDING_SUPPLEMENTS = MAX_PENDING_EXPOSURES - 1
"""Maximum number of them that only supplement the quick look, so that there is always room for a wavefront."""

PROCESS_TIMEOUT_S = 3600.0
"""Timeout of the child process.

The pipeline's ``time_limit_s``, which includes the time in the queue, is usually shorter.
"""


class _VisitQueue:
    """A child process, and the exposures that wait for it."""

    def __init__(self, max_pending: int) -> None:
        self.process = LineProcess("rapid.rubin.visit_pipeline.process", timeout_s=PROCESS_TIMEOUT_S)
        self.slots = asyncio.Semaphore(max_pending)
        self.lock = asyncio.Lock()


class VisitPipelineStep:
    """The summary step for pipelines whose ``butler_pipeline`` payload has a ``visit_pipeline`` setting.

    Create it in the role's event loop, and call it from other threads. Supplements, such as the single-frame pipeline,
    have a child process of their own, so that a wavefront never waits for them.

    Parameters
    ----------
    memory_mb
        Memory that the child process may allocate; None for no limit.
    """

    def __init__(self, products_url: str, *, memory_mb: int | None = None) -> None:
        self._common_fields = {"products": products_url, "memory_mb": memory_mb}
        self._loop = asyncio.get_running_loop()
        self._slots = asyncio.Semaphore(MAX_PENDING_EXPOSURES)
        self._main_queue = _VisitQueue(MAX_PENDING_EXPOSURES)
        self._supplement_queue = _VisitQueue(MAX_PENDING_SUPPLEMENTS)

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
        """Add the pipeline's metrics, tables and plots to a summary, or a note with the reason for a failure."""
        pipeline = default_pipeline_registry().get(summary.pipeline)
        if pipeline is None or not summary.n_finished:
            return
        is_supplement = summary.pipeline_kind is PipelineKind.SUPPLEMENT and not is_wavefront_pipeline(pipeline.name)
        if is_supplement and summary.is_in_progress:
            return  # Nobody waits for it, and the next version would read all images again.

        queue = self._supplement_queue if is_supplement else self._main_queue
        for step in pipeline.steps:
            if step.payload == "butler_pipeline" and step.config.get("visit_pipeline"):
                request: dict[str, Any] = {
                    "config": step.config,
                    "summary": summary.model_dump_json(),
                    **self._common_fields,
                }
                if os.environ.get(READ_ONLY_BUTLER_VARIABLE):
                    request["job_keys"] = _list_job_keys(summary, results)
                call = self._run_task(queue, json.dumps(request), pipeline.time_limit_s)
                response = asyncio.run_coroutine_threadsafe(call, self._loop).result()
                summary.metrics |= response["metrics"]
                summary.products |= response.get("products", {})
                if keys := response.get("products"):
                    FileLedger(results.engine, products).record_stored(keys.values())

    async def _run_task(self, queue: _VisitQueue, request: str, timeout_s: float) -> Any:
        if self._slots.locked() or queue.slots.locked():
            note = "skipped, because other exposures were waiting: start more gathers"
            return {"metrics": {NOTE_METRIC: note}}
        try:
            async with asyncio.timeout(timeout_s), self._slots, queue.slots, queue.lock:
                return json.loads(await queue.process.request(request))
        except ChildProcessFailedError as error:
            return {"metrics": {NOTE_METRIC: error.message}}
        except TimeoutError:
            return {"metrics": {NOTE_METRIC: f"it took longer than the pipeline's time_limit_s, {timeout_s:g} s"}}

    async def close(self) -> None:
        """Stop the child processes."""
        await asyncio.gather(self._main_queue.process.end(), self._supplement_queue.process.end())


class VisitPipeline:
    """The focal-plane step that runs the tasks which combine the detectors of a visit."""

    name, version, Config, runs_unlisted = "visit_pipeline", "1", PayloadConfig, True

    def __init__(self, config: PayloadConfig) -> None:
        self.config = config

    def start(self, site: StepSite) -> None:
        """Prepare the queues of the tasks."""
        self._visits = VisitPipelineStep(site.products, memory_mb=site.adapter_settings.get("visit_memory_mb"))

    def run(self, plane: FocalPlane) -> None:
        """Run the tasks, if the pipeline has any."""
        self._visits(plane.summary, plane.results_store, plane.products_store)

    async def close(self) -> None:
        """End the processes of the tasks."""
        await self._visits.close()


def _list_job_keys(summary: ExposureSummary, results: ResultsStore) -> dict[int, list[dict[str, str]]]:
    """Return the products of each job, for the exposure and for the earlier ones that may belong to its group or pair."""
    n_exposures = max(summary.metadata.group_index or 1, 2)
    batch: dict[str, Any] = {"camera": summary.camera, "run": summary.run, "pipeline": summary.pipeline}
    return {
        exposure: [result.products for result in results.results(exposure, **batch)]
        for exposure in range(summary.exposure - n_exposures + 1, summary.exposure + 1)
    }
