"""Find best focus in the sweeps that no header announces, and that only the verdicts recognise."""

from collections.abc import Iterable
from itertools import groupby

from payloads.focus.exposures import convert_to_focuser_unit
from payloads.measured import Metric
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.focus import FocusStore
from rapid.stores.results.focus_surface import list_sweep_summaries, read_surface_metrics
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def is_in_recognised_sweep(summary: ExposureSummary, verdict: Verdict | None) -> bool:
    """Return whether a verdict takes an exposure for a part of a sweep, although its header does not say so."""
    return verdict is not None and verdict.is_in_sweep and summary.image_type != ImageType.FOCUS.value


def fit_recognised_sweep(summary: ExposureSummary, results: ResultsStore, camera: Camera) -> dict[str, Metric]:
    """Return the metrics of best focus from a sweep up to one of its exposures; none if it has no minimum yet."""
    night = FocusStore(results, camera, summary.run).read_night(summary.day_obs, last_exposure=summary.exposure)
    sweep = night.sweep_by_exposure.get(summary.exposure)
    if sweep is None or (best := sweep.best) is None:
        return {}

    focuser = camera.headers.focus
    unit_mm = focuser.unit_mm if focuser else 1.0
    metrics: dict[str, Metric] = {
        "n_sweep_points": len(sweep.points),
        "best_focus_mm": best.best_focus_mm * unit_mm,
        "best_focus_error_mm": best.total_error_mm * unit_mm,
        "best_fwhm_arcsec": sweep.best_size,
        "best_focus_outside_sweep": False,
    }
    members = list_sweep_summaries(results, camera, sweep, run=summary.run, known=[summary])
    return convert_to_focuser_unit(metrics, focuser) | read_surface_metrics(results, camera, members)


def fit_unfinished_sweeps(
    revised: Iterable[tuple[ExposureSummary, Verdict]], results: ResultsStore, camera: Camera
) -> dict[int, dict[str, Metric]]:
    """Return the metrics of best focus, by exposure id, for the sweeps of a night that have ended without them.

    A stored sweep may be so if it was processed in a backlog. Its summaries stay as the observers saw them.
    """
    fits: dict[int, dict[str, Metric]] = {}
    for is_sweep, members in groupby(revised, lambda member: is_in_recognised_sweep(*member)):
        summaries = [summary for summary, _ in members]
        if is_sweep and "best_focus_mm" not in summaries[-1].metrics:
            fits |= {summary.exposure: fit_recognised_sweep(summary, results, camera) for summary in summaries}
    return {exposure_id: metrics for exposure_id, metrics in fits.items() if metrics}
