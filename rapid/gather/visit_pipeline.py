"""Add the results of a visit-level pipeline of the LSST Science Pipelines to a summary.

A visit-level pipeline works on all detectors of an exposure together. Its tasks run in the child process
`rapid.gather.visit_process`, so that a crash or a hang loses only their own results.
"""

import asyncio
import json
from typing import Any

from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import FileLedger

NOTE_METRIC = "visit_pipeline_note"
"""Name of the metric that reports a failed task and its error."""

MAX_PENDING_EXPOSURES = 3
"""Maximum number of running or waiting exposures. This leaves one summary thread free for other pipelines."""

PROCESS_TIMEOUT_S = 3600.0
"""Timeout of the child process.

The pipeline's ``time_limit_s``, which includes the time in the queue, is usually shorter.
"""


class VisitPipelineStep:
    """The summary step for pipelines whose ``butler_pipeline`` payload has a ``visit_pipeline`` setting.

    Create it in the role's event loop, and call it from other threads.

    Parameters
    ----------
    memory_mb
        Memory that the child process may allocate; None for no limit.
    """

    def __init__(self, products_url: str, *, memory_mb: int | None = None) -> None:
        self._common_fields = {"products": products_url, "memory_mb": memory_mb}
        self._loop = asyncio.get_running_loop()
        self._process = LineProcess("rapid.gather.visit_process", timeout_s=PROCESS_TIMEOUT_S)
        self._slots = asyncio.Semaphore(MAX_PENDING_EXPOSURES)
        self._process_lock = asyncio.Lock()

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
        """Add the pipeline's metrics, tables and plots to a summary, or a note with the reason for a failure."""
        pipeline = default_pipeline_registry().get(summary.pipeline)
        if pipeline is None or not summary.n_finished:
            return
        for step in pipeline.steps:
            if step.payload == "butler_pipeline" and step.config.get("visit_pipeline"):
                request = {"config": step.config, "summary": summary.model_dump_json(), **self._common_fields}
                call = self._run_task(json.dumps(request), pipeline.time_limit_s)
                response = asyncio.run_coroutine_threadsafe(call, self._loop).result()
                summary.metrics |= response["metrics"]
                summary.products |= response.get("products", {})
                if keys := response.get("products"):
                    FileLedger(results.engine, products).record_stored(keys.values())

    async def _run_task(self, request: str, timeout_s: float) -> Any:
        if self._slots.locked():
            note = f"skipped, because {MAX_PENDING_EXPOSURES} exposures were waiting: start more gathers"
            return {"metrics": {NOTE_METRIC: note}}
        try:
            async with asyncio.timeout(timeout_s), self._slots, self._process_lock:
                return json.loads(await self._process.request(request))
        except ChildProcessFailedError as error:
            return {"metrics": {NOTE_METRIC: error.message}}
        except TimeoutError:
            return {"metrics": {NOTE_METRIC: f"it took longer than the pipeline's time_limit_s, {timeout_s:g} s"}}

    async def close(self) -> None:
        """Stop the child process."""
        await self._process.end()
