"""Give a published summary the fits and the verdict that it would have if all exposures had arrived in order."""

from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path
from typing import Any

from payloads.verdict.features.models import Features
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.camera.models import Camera
from rapid.gather.additions import add_to_published
from rapid.gather.sweep import SERIES_RESULTS, add_donut_pair, add_focus_sweep, add_recognised_sweep
from rapid.judging.sweeps import is_in_recognised_sweep
from rapid.judging.verdicts import judge_summary, judge_with_hindsight
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.due import NightKey
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

MAX_SWEEP_LENGTH = 20
"""Maximum number of earlier exposures that are searched for the start of a focus sweep."""


class _NightSoFar(ResultsStore):
    """The results store as the steps of a summary would see it before the night's later exposures have arrived."""

    def __init__(self, results: ResultsStore, night: NightKey) -> None:
        super().__init__(results.engine)
        self._results, self._night = results, night
        self._summaries: list[ExposureSummary] = []
        self.last_exposure = 0

    def summaries(self, camera: str, **_selection: Any) -> list[ExposureSummary]:
        if not self._summaries:
            _, run, day_obs = self._night
            self._summaries = load_compact_exposure_summaries(self._results, camera, day_obs, run=run)
        return [summary for summary in self._summaries if summary.exposure <= self.last_exposure]


class SummaryReviser:
    """Revises the summaries of a night during one pass."""

    def __init__(
        self,
        results: ResultsStore,
        products: ProductsStore,
        night: NightKey,
        *,
        camera: Camera,
        requirements: Path | None,
    ) -> None:
        self._results, self._products = results, products
        self._camera, self._requirements = camera, requirements
        self._so_far = _NightSoFar(results, night)

    def revise(self, summary: ExposureSummary, features: Features, *, is_remeasured: bool) -> Iterator[ExposureSummary]:
        """Store the new fits and verdict of a summary, and yield the summaries that change.

        Unless the exposure itself ``is_remeasured``, its verdict is replaced only if it reads differently, because every
        change is sent to all destinations again.
        """
        draft = self._refit(summary)
        star_focus: dict[str, float] = {}
        draft.verdict = judge_summary(
            draft,
            self._results,
            requirements=self._requirements,
            measured=star_focus,
            features=features,
            camera=self._camera,
            stores_features=False,
            limits_as_of=summary.gathered_at,
        )
        draft.metrics |= star_focus
        add_recognised_sweep(draft, self._results)

        reads_the_same = draft.verdict and summary.verdict and draft.verdict.text == summary.verdict.text
        if reads_the_same and not is_remeasured:
            draft.verdict = summary.verdict
        yield from self._store(summary, draft)
        yield from self._add_start_to_sweep(draft)

    def _refit(self, summary: ExposureSummary) -> ExposureSummary:
        """Return a copy of a summary with the fit of its sweep or pair up to this exposure."""
        metrics = drop_keys(summary.metrics, SERIES_RESULTS)
        products = drop_keys(summary.products, SERIES_RESULTS)
        draft = summary.model_copy(update={"metrics": metrics, "products": products})
        self._so_far.last_exposure = summary.exposure
        for step in (add_focus_sweep, add_donut_pair):
            step(draft, self._so_far, self._products)
        return draft

    def _store(self, summary: ExposureSummary, draft: ExposureSummary) -> Iterator[ExposureSummary]:
        has_new_fit = any(draft.metrics.get(name) != summary.metrics.get(name) for name in SERIES_RESULTS)
        metrics = {name: value for name, value in draft.metrics.items() if value != summary.metrics.get(name)}
        if not (has_new_fit or metrics or draft.verdict != summary.verdict):
            return
        stored = add_to_published(
            summary,
            self._results,
            self._products,
            verdict=draft.verdict,
            metrics=metrics,
            products=draft.products,
            removed=SERIES_RESULTS.difference(draft.metrics, draft.products) if has_new_fit else (),
            due=DueWork.HINDSIGHT,
        )
        if stored is not None:
            yield stored

    def _add_start_to_sweep(self, summary: ExposureSummary) -> Iterator[ExposureSummary]:
        """Correct the verdicts on the first exposures of a sweep, which were judged before it could be recognised."""
        if not is_in_recognised_sweep(summary, summary.verdict):
            return
        nearby = self._results.summaries(
            summary.camera, day_obs=summary.day_obs, run=summary.run, before=summary.exposure, limit=MAX_SWEEP_LENGTH
        )
        earlier = (other for other in nearby if other.pipeline == summary.pipeline)
        for other in takewhile(lambda other: other.verdict is not None and not other.verdict.is_in_sweep, earlier):
            ((_, verdict),) = judge_with_hindsight([other], self._results, requirements=self._requirements)
            if verdict is None or not verdict.is_in_sweep:
                return
            yield from self._store(other, other.model_copy(update={"verdict": verdict}))
