"""Run the focal-plane steps of other packages, so that an exposure gets its verdict whatever they do."""

from collections.abc import Callable, Iterable

import structlog
from pydantic import ValidationError
from pydantic_core import PydanticSerializationError

from rapid.base.runtime.guard import Guard
from rapid.base.runtime.plugins import GATHER_STEPS, describe_package, list_entry_points, load_entry, report_unusable
from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.metric_values import convert_metrics
from rapid.definitions.pipeline.code import Code
from rapid.errors import PayloadError, RapidError
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


class PluginStep:
    """A step that works on a copy of the summary. Its changes are taken over only if it succeeds."""

    def __init__(self, name: str, step: Callable[[ExposureSummary, ResultsStore, ProductsStore], None]) -> None:
        self.name, self.step = name, step
        self.__name__ = getattr(step, "__name__", type(step).__name__)
        self._guard = Guard(f"gather step {name}", step)
        self.time_limit_s = self._guard.time_limit_s

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
        """Run the step. Raise `PayloadError` if it fails, even in a store: an outage also fails the summary's own write."""
        draft = summary.model_copy(deep=True)
        with self._guard.progress.attempt():
            try:
                self._guard.call(self.step, draft, results, products)
                _check(draft)
            except (RapidError, OSError) as error:
                reason = str(error)
                prefix = "" if self._guard.title in reason else f"the {self._guard.title}: "
                raise PayloadError(prefix + reason) from error

        for name in type(summary).model_fields:
            if getattr(draft, name) != getattr(summary, name):
                setattr(summary, name, getattr(draft, name))


def _check(summary: ExposureSummary) -> None:
    """Convert a summary's metrics. Raise `PayloadError` unless it can then be stored and read again."""
    try:
        summary.metrics = convert_metrics(summary.metrics)
        ExposureSummary.model_validate_json(summary.model_dump_json(warnings="error"))
    except (ValidationError, PydanticSerializationError, AttributeError) as error:
        raise PayloadError(f"its summary cannot be stored: {collapse_whitespace(str(error))}") from error


def describe_steps(steps: Iterable[object]) -> Code:
    """Return the code of those of some steps that other packages supply."""
    plugins = [step for step in steps if isinstance(step, PluginStep)]
    return Code(
        steps={step.name: str(getattr(step.step, "version", "")) for step in plugins},
        settings=dict.fromkeys((step.name for step in plugins), ""),
        packages={
            name: version for step in plugins for name, version in describe_package(GATHER_STEPS, step.name).items()
        },
    )


def load_plugin_steps() -> tuple[PluginStep, ...]:
    """Return the steps that installed packages register, in the order of their names, without those that are unusable."""
    steps = []
    for name in list_entry_points(GATHER_STEPS):
        try:
            step = load_entry(GATHER_STEPS, name)
            if not callable(step):
                raise report_unusable(GATHER_STEPS, name, "the entry point is not callable")
        except RapidError as error:
            log.error("gather step skipped", step=name, error=error.message)
        else:
            steps.append(PluginStep(name, step))
    return tuple(steps)
