"""Add the metrics of an afterburner, a slow follow-up pipeline, to the summary of its exposure.

An afterburner has no summary of its own. Its metrics go into the newest version of the quick look's summary. The quick
look may get a new version while the afterburner's metrics are being added to the old one. So that no metrics are lost,
both summary jobs, the afterburner's and the quick look's, check for the other's data after they have written.
"""

from collections.abc import Iterable

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.measured import FAILURE_PREFIX
from rapid.gather.additions import add_to_published
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import AfterburnerProvenance, DetectorResult, ExposureSummary, Provenance, Scalar
from rapid.stores.results.provenance import collect_afterburners, collect_code
from rapid.stores.results.store import ResultsStore


def compute_afterburner_metrics(results: Iterable[DetectorResult]) -> tuple[int, dict[str, Scalar]]:
    """Return how many results have afterburner metrics, and the statistics of those metrics over the focal plane."""
    metrics_by_detector = {
        result.detector: {name: result.metrics[name] for name in afterburner.metrics if name in result.metrics}
        for result in results
        if (afterburner := result.provenance.afterburner) is not None
    }
    return len(metrics_by_detector), focal_plane_metrics(metrics_by_detector)


def note_failed_steps(provenances: Iterable[Provenance | AfterburnerProvenance]) -> dict[str, Scalar]:
    """Return a note for each optional step that has failed, even if only on one detector."""
    failures = [failure for provenance in provenances for failure in provenance.failed_steps.items()]
    return {f"{name}_note": f"{FAILURE_PREFIX}{message}" for name, message in reversed(failures)}


def _list_possible_metrics(afterburners: Iterable[AfterburnerProvenance]) -> set[str]:
    """Return the names that a summary may have from an earlier run of some afterburners."""
    names: set[str] = set()
    for afterburner in afterburners:
        names.update(f"{payload}_note" for payload in afterburner.payloads if f"{payload}_s" in afterburner.timings)
        for metric in afterburner.metrics:
            names.update((f"{metric}_median", f"{metric}_scatter", f"n_detectors_{metric}"))
    return names


def add_afterburner(summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> ExposureSummary | None:
    """Add the afterburner metrics to a stored summary, and return it. Return None if there was nothing to add."""
    detector_results = results.results_of(summary)
    summarised_results = [result for result in detector_results if result.detector in summary.detectors]
    n_afterburned, metrics = compute_afterburner_metrics(summarised_results)
    if not n_afterburned:
        return None

    afterburners = [one for result in summarised_results if (one := result.provenance.afterburner)]
    metrics = note_failed_steps(afterburners) | metrics
    return add_to_published(
        summary,
        results,
        products,
        metrics=metrics,
        removed=_list_possible_metrics(afterburners) - metrics.keys(),
        n_afterburned=n_afterburned,
        afterburners=collect_afterburners(summarised_results),
        code=collect_code(summarised_results),
    )
