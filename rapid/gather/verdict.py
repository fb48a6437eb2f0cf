"""Add the verdict on an exposure (its grade, with causes and advice) to its summary."""

import time
from collections.abc import Iterable
from pathlib import Path

import structlog

from payloads.verdict.verdict import Judgement, NotMeasured, Verdict
from rapid.errors import RapidError, Retry
from rapid.gather.sweep import add_recognised_sweep
from rapid.judging.verdicts import judge_summary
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
        not_measured = NotMeasured(what="verdict", why=f"judging failed: {error}")
        summary.verdict = Verdict(
            judgement=Judgement.CANNOT_TELL, reason="judging failed.", not_measured=(not_measured,)
        )
    summary.timings["verdict_s"] = time.perf_counter() - start
