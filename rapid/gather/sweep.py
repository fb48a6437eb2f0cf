"""Add results that need several exposures: the best focus of a sweep, and the focus offset of a donut pair.

The plot of a sweep would delay the summary, so only its points are stored here; `rapid.gather.plot_process` draws them
later.
"""

import contextlib
import math

from payloads.focus.exposures import (
    DIAMETER_METRIC,
    SweepPoints,
    compare_pair,
    convert_to_focuser_unit,
    find_focus_side,
    split_into_sweeps,
)
from payloads.focus.recognition import Sweep
from payloads.focus.surface_models import SURFACE_METRICS
from payloads.measured import get_number
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError
from rapid.gather.additions import add_product, add_to_published
from rapid.judging.sweeps import fit_recognised_sweep, is_in_recognised_sweep
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.focus_surface import read_surface_metrics
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

SWEEP_POINTS_PRODUCT = "focus_sweep_points"
"""Name of the product that holds the points of a sweep."""

SERIES_RESULTS = frozenset({
    "n_sweep_points", "focus_note", "best_focus_mm", "best_focus_error_mm", "best_fwhm_arcsec", "best_focus_outside_sweep",
    "best_focus_position", "best_focus_position_error", "focuser_unit", "focus_offset_um", SWEEP_POINTS_PRODUCT, "focus_sweep",
    *SURFACE_METRICS,
})  # fmt: skip
"""The metrics and products that come from the fit of a sweep or a pair, and that a new fit replaces."""


def _find_series(summary: ExposureSummary, results: ResultsStore) -> list[ExposureSummary]:
    """Return the newest summary of each exposure of a summary's image type, including itself, in exposure order.

    Without a GROUPID, only consecutive exposures count. With one, the night's other summaries need not be read.
    """
    group_id = summary.metadata.group_id
    image_type = None if group_id is None else summary.image_type
    night_summaries = results.summaries(
        summary.camera, day_obs=summary.day_obs, run=summary.run, image_type=image_type, limit=None
    )
    if group_id is None:
        boundaries = [other.exposure for other in night_summaries if other.image_type != summary.image_type]
        previous_boundary = max((exposure for exposure in boundaries if exposure < summary.exposure), default=0)
        next_boundary = min((exposure for exposure in boundaries if exposure > summary.exposure), default=math.inf)
        night_summaries = [other for other in night_summaries if previous_boundary < other.exposure < next_boundary]
    summary_by_exposure = {
        other.exposure: other
        for other in night_summaries
        if other.image_type == summary.image_type and other.pipeline == summary.pipeline
    }
    summary_by_exposure[summary.exposure] = summary
    return [summary_by_exposure[exposure] for exposure in sorted(summary_by_exposure)]


def add_focus_sweep(summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
    """Fit best focus if a summary belongs to a focus sweep with enough points, and store the points."""
    if summary.image_type != ImageType.FOCUS.value:
        return

    camera = load_camera(summary.camera)
    series = _find_series(summary, results)
    sweeps = split_into_sweeps(series, camera)
    sweep = next(
        (sweep for sweep in sweeps for point in sweep.points if point.exposure_id == summary.exposure), Sweep(())
    )
    try:
        points = SweepPoints.from_sweep(sweep, camera)
    except PayloadError as error:
        summary.metrics |= {"n_sweep_points": len(sweep.points), "focus_note": error.message}
        return

    metrics = points.metrics()
    is_fitted = "best_focus_mm" in metrics
    if is_fitted:
        focuser = camera.headers.focus
        if focuser is not None and metrics["best_focus_outside_sweep"]:
            # Scripts move a focuser to an absolute position, so an extrapolated one must not be on offer.
            summary.metrics |= {"n_sweep_points": len(points.exposures), "focus_note": "the minimum is not bracketed"}
            return
        metrics = convert_to_focuser_unit(metrics, focuser)
    summary.metrics |= metrics
    if is_fitted:
        summary.metrics |= read_surface_metrics(
            results, camera, [one for one in series if one.exposure in points.exposures]
        )
        add_product(summary, products, SWEEP_POINTS_PRODUCT, "json", points.model_dump_json().encode())


def add_recognised_sweep(summary: ExposureSummary, results: ResultsStore) -> None:
    """Add the metrics of best focus if the verdict has recognised a sweep that no header announces."""
    if is_in_recognised_sweep(summary, summary.verdict):
        summary.metrics |= fit_recognised_sweep(summary, results, load_camera(summary.camera))


def add_donut_pair(summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
    """Add ``focus_offset_um``, computed from the donut sizes in the intra- and extra-focal images of one group."""
    if summary.image_type != ImageType.CWFS.value or summary.metadata.group_id is None:
        return
    pair = [
        member
        for member in _find_series(summary, results)
        if member.metadata.group_id == summary.metadata.group_id
        and find_focus_side(member)
        and get_number(member.metrics, DIAMETER_METRIC)
    ]
    with contextlib.suppress(PayloadError):  # The image on the other side of focus has not arrived yet.
        offset = {"focus_offset_um": compare_pair(pair, load_camera(summary.camera))["focus_offset_um"]}
        summary.metrics |= offset
        if pair[-1] is not summary:
            add_to_published(pair[-1], results, products, metrics=offset)
