"""Collect the results of exposures before and after a software update, to compare the two versions."""

import time
from collections.abc import Callable, Collection, Sequence

from rapid.board.dispatch.board import JobQueue
from rapid.board.dispatch.models import EventKind
from rapid.stores.results.store import ResultsStore
from rapid.system.cluster.canary_comparison import Comparison, DetectorSample, compare_versions

DEFAULT_METRICS = ("psf_fwhm_arcsec", "sky_noise_e", "n_stars", "read_noise_median_electron", "stdev_e")
"""Metrics to compare by default; an update should not change them."""

EVENT_TIMEOUT_S = 10.0


def read_detector_samples(
    results: ResultsStore, camera: str, exposures: Collection[int], *, metrics: Sequence[str] = DEFAULT_METRICS
) -> list[DetectorSample]:
    """Return the run time and metrics of every finished or failed detector of the exposures."""
    rows = []
    for exposure in sorted(exposures):
        for result in results.results(exposure, camera=camera, run="prompt"):
            metric_values = {
                name: float(value)
                for name in metrics
                if isinstance(value := result.metrics.get(name), (int, float)) and not isinstance(value, bool)
            }
            rows.append(DetectorSample(exposure, result.detector, result.timings.get("total_s", 0.0), metric_values))
        rows += [
            DetectorSample(exposure, failure["detector"], None, {})
            for failure in results.failures(camera, exposure=exposure)
            if failure.get("detector") is not None
        ]
    return rows


def recent_exposures(results: ResultsStore, camera: str, n: int) -> list[int]:
    """Return the last exposures that have a summary, oldest first."""
    return sorted({summary.exposure for summary in results.summaries(camera, limit=3 * n)})[-n:]


def observe_exposures(
    job_queue: JobQueue,
    results: ResultsStore,
    camera: str,
    before: Collection[int],
    detectors: frozenset[int],
    *,
    n_exposures: int,
    timeout_s: float,
    metrics: Sequence[str] = DEFAULT_METRICS,
    report: Callable[[str], None],
) -> Comparison:
    """Wait for the summaries of new exposures, then compare them with the exposures in ``before``.

    After the timeout, the exposures that have arrived are compared. The comparison reports if there are too few.
    """
    new_exposures: set[int] = set()
    last_event_id = job_queue.last_event_id()
    deadline = time.monotonic() + timeout_s
    while len(new_exposures) < n_exposures and (remaining := deadline - time.monotonic()) > 0:
        for event in job_queue.events(last_event_id, timeout_s=min(remaining, EVENT_TIMEOUT_S)):
            last_event_id = event.event_id
            is_new = event.exposure_id is not None and event.exposure_id not in before
            if event.kind is EventKind.SUMMARY_READY and is_new and event.exposure_id not in new_exposures:
                new_exposures.add(event.exposure_id)  # type: ignore[arg-type]  # not None, see above
                report(f"exposure {event.exposure_id}: {len(new_exposures)} of {n_exposures}")
    return compare_versions(
        read_detector_samples(results, camera, before, metrics=metrics),
        read_detector_samples(results, camera, new_exposures, metrics=metrics),
        detectors,
        min_exposures=n_exposures,
    )
