"""Add the verdict on an exposure (its grade, with causes and advice) to its summary."""

import time
from collections.abc import Iterable
from pathlib import Path

import structlog

from payloads.verdict.verdict import FAILED_VERDICT, Judgement, NotMeasured, Verdict
from rapid.errors import RapidError, Retry
from rapid.gather.additions import add_to_published
from rapid.gather.sweep import add_recognised_sweep
from rapid.judging.verdicts import judge_summary
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


def add_verdict(
    summary: ExposureSummary,
    results: ResultsStore,
    detector_results: Iterable[DetectorResult],
    *,
    requirements: Path | None = None,
    is_deferred: bool = False,
) -> None:
    """Compute the verdict of a summary, after all its metrics have been added.

    If unexpected values make the computation fail, the grade is "Cannot tell" and the verdict gives the reason.
    ``is_deferred`` is as for `judge_summary`.

    Raises
    ------
    RapidError
        Raised if a store is unavailable. The gather is then retried.
    """
    start = time.perf_counter()
    try:
        verdict_metrics: dict[str, float] = {}
        summary.verdict = judge_summary(
            summary,
            results,
            found=detector_results,
            requirements=requirements,
            measured=verdict_metrics,
            is_deferred=is_deferred,
        )
        summary.metrics |= verdict_metrics
        add_recognised_sweep(summary, results)
    except Exception as error:
        if isinstance(error, RapidError) and error.retry is Retry.LATER:
            raise
        log.exception("exposure not judged", exposure_id=summary.exposure)
        not_measured = NotMeasured(what=FAILED_VERDICT, why=f"judging failed: {error}")
        summary.verdict = Verdict(
            judgement=Judgement.CANNOT_TELL, reason="judging failed.", not_measured=(not_measured,)
        )
    summary.timings["verdict_s"] = time.perf_counter() - start


def retry_verdict(
    summary: ExposureSummary, results: ResultsStore, products: ProductsStore, *, requirements: Path | None
) -> ExposureSummary | None:
    """Judge a stored summary again whose verdict has failed, and return it; None if it fails again."""
    draft = summary.model_copy(deep=True)
    add_verdict(draft, results, results.results_of(summary), requirements=requirements)
    if draft.verdict is None or draft.verdict.has_failed:
        return None
    return add_to_published(summary, results, products, verdict=draft.verdict, metrics=draft.metrics)
