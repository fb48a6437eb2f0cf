"""Fit the surface of best focus to the stored results of a sweep's CCDs."""

import math
from collections.abc import Iterable, Sequence

from payloads.focus.recognition import Sweep
from payloads.focus.surface_models import FocusSurface
from payloads.focus.tilt import measure_focus_surface
from payloads.measured import Metric
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

MAX_WINDOW_FRACTION = 0.9
"""Fraction of the sensor's area below which a readout is a window. Binning drops a few rows and columns."""

WINDOW_NOTE = "This holds only within the window that the sweep has read out, and not for the whole sensor."


def read_focus_surface(
    results: ResultsStore, camera: Camera, summaries: Sequence[ExposureSummary]
) -> FocusSurface | None:
    """Return the surface of best focus from the exposures of one sweep; None if they do not determine it."""
    exposures = [
        (summary.exposure, position_mm, results.results_of(summary))
        for summary in summaries
        if (position_mm := summary.metadata.focus_z_mm) is not None
    ]
    if not exposures:
        return None
    surface = measure_focus_surface(exposures, camera_in_mode(camera, summaries[0].metadata.readout_mode))
    if surface is None or not is_in_window(camera, summaries[0]):
        return surface
    return surface.model_copy(update={"note": f"{surface.note} {WINDOW_NOTE}"})


def is_in_window(camera: Camera, summary: ExposureSummary) -> bool:
    """Return whether an exposure has read out only a part of the sensor."""
    whole_mm2, read_mm2 = (
        math.prod(definition.by_id[camera.witness_detector].focal_plane_size_mm)
        for definition in (camera, camera_in_mode(camera, summary.metadata.readout_mode))
    )
    return read_mm2 < MAX_WINDOW_FRACTION * whole_mm2


def read_surface_metrics(
    results: ResultsStore, camera: Camera, summaries: Sequence[ExposureSummary]
) -> dict[str, Metric]:
    """Return the metrics of `read_focus_surface`, if any."""
    surface = read_focus_surface(results, camera, summaries)
    return dict(surface.metrics()) if surface else {}


def list_sweep_summaries(
    results: ResultsStore, camera: Camera, sweep: Sweep, *, run: str, known: Iterable[ExposureSummary] = ()
) -> list[ExposureSummary]:
    """Return the summaries of the points of a sweep's curve. Those that are ``known`` need not be stored yet."""
    by_exposure = {summary.exposure: summary for summary in known}
    summaries = (
        by_exposure.get(point.exposure_id) or results.latest_summary(camera.name, point.exposure_id, run=run)
        for point in sweep.fitted_points
    )
    return [summary for summary in summaries if summary is not None]
