"""The child process that runs a site's focal-plane step for `rapid.gather.isolated_step`."""

import traceback
from functools import cache
from inspect import isclass
from typing import Any

from pydantic import ValidationError
from pydantic_core import PydanticSerializationError

from payloads.kernel import watch_compilations
from rapid.base.runtime.descendants import end_new_descendants
from rapid.base.runtime.line_process import serve_lines
from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.metric_values import convert_metrics
from rapid.definitions.pipeline.declarations import GatherStep
from rapid.definitions.pipeline.step_registry import load_step, resolve_step_config
from rapid.errors import PayloadError, RapidError
from rapid.gather.focal_plane import FocalPlane, StepSite
from rapid.gather.step_messages import StepReply, StepTask
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.ledger import RecordingStore


@cache
def _open_stores(results_url: str, products_url: str) -> tuple[ResultsStore, ProductsStore]:
    results = open_results(results_url)
    return results, RecordingStore(open_products(products_url), results.engine)


@cache
def _make_step(entry_json: str, site_json: str) -> Any:
    entry = GatherStep.model_validate_json(entry_json)
    step = load_step(entry.step)(resolve_step_config(entry))
    if hasattr(step, "start"):
        step.start(StepSite.model_validate_json(site_json))
    return step


def run_step(task: StepTask) -> ExposureSummary | None:
    """Run a step, and return the summary that it has changed. Without a summary, the step is only loaded."""
    step, stores = load_step(task.entry.step), _open_stores(task.site.results, task.site.products)
    if task.summary is None:
        return None

    plane = FocalPlane(task.summary, *stores, task.site)
    if isclass(step):
        returned = _make_step(task.entry.model_dump_json(), task.site.model_dump_json()).run(plane)
    else:
        returned = step(task.summary, *stores)
    check_summary(task.summary)
    plane.store_additions(task.entry.step, returned)
    return task.summary


def check_summary(summary: ExposureSummary) -> None:
    """Convert a summary's metrics. Raise `PayloadError` unless it can then be stored and read again."""
    try:
        summary.metrics = convert_metrics(summary.metrics)
        ExposureSummary.model_validate_json(summary.model_dump_json(warnings="error"))
    except (ValidationError, PydanticSerializationError, AttributeError) as error:
        raise PayloadError(f"its summary cannot be stored: {collapse_whitespace(str(error))}") from error


def _handle_line(line: str) -> str:
    try:
        with end_new_descendants():
            reply = StepReply(summary=run_step(StepTask.model_validate_json(line)))
    except (Exception, SystemExit) as error:  # noqa: BLE001 - a site's code may raise anything
        reason = error.message if isinstance(error, RapidError) else f"{type(error).__name__}: {error}"
        reply = StepReply(error=collapse_whitespace(reason), traceback=traceback.format_exc())
    return reply.model_dump_json()


if __name__ == "__main__":
    serve_lines(_handle_line, niceness=0, delays=watch_compilations)
