"""Repair a summary that lacks results because they were to be processed again.

The detectors' results and the earlier versions are still stored, so no raw is needed. The summary keeps its version,
because the job queue may still be counting them.
"""

from pathlib import Path

from rapid.job_queue.models import BatchKey, GatherJob
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore


def repair_summary(
    summary: ExposureSummary, results: ResultsStore, products: ProductsStore, *, requirements: Path | None
) -> ExposureSummary | None:
    """Store a summary again with the results that it has lost, and return it; None if it has lost none."""
    if summary.n_finished == len(summary.detectors):
        return None
    earlier = results.earlier_versions(summary)
    lost = {detector for other in earlier for detector in other.finished} - summary.finished
    if not lost:
        return None

    stored_results = results.results_of(summary)
    is_retaken = any(other.metadata.begin != summary.metadata.begin for other in earlier)
    if is_retaken or lost.isdisjoint(result.detector for result in stored_results):
        return None

    from rapid.gather.summary_maker import SummaryMaker  # Commands settle nights too, and rarely need its kernels.

    def keep_additions(repaired: ExposureSummary, _results: ResultsStore, _products: ProductsStore) -> None:
        repaired.metrics = summary.metrics | repaired.metrics
        repaired.products = summary.products | repaired.products

    maker = SummaryMaker(results, products, steps=(keep_additions,), requirements=requirements)
    repaired = maker.make_summary(_reconstruct_job(summary, stored_results))
    if repaired.is_mosaic_pending:
        repaired.products |= maker.draw_pending_mosaics(repaired)
    return repaired


def _reconstruct_job(summary: ExposureSummary, stored_results: list[DetectorResult]) -> GatherJob:
    """Return the job that has made a summary, without its lease and its times."""
    return GatherJob(
        batch=BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline),
        camera=summary.camera,
        image_type=summary.image_type,
        reason=summary.reason,
        version=summary.version,
        token=summary.token,
        expected=frozenset(summary.detectors),
        finished=summary.finished,
        detectors=summary.detectors,
        results={result.detector: result.metrics for result in stored_results},
        info=summary.info,
        control=summary.control,
        lease_ms=0,
        posted_ms=0,
        due_ms=0,
    )
