"""Describe a camera to the pages: its layout, its metrics and its goals."""

from payloads.verdict.models import CauseKind
from payloads.verdict.requirements import load_requirements
from rapid.definitions.camera.models import Camera
from rapid.display.live.metric_catalogue import get_default_columns, get_unit_suffixes, make_dashboard_tiles, quantities
from rapid.display.models import (
    CameraView,
    DashboardTileView,
    DetectorPosition,
    GoalView,
    MetricView,
)
from rapid.display.settings import DisplaySettings, Tolerance
from rapid.documents import from_attributes
from rapid.errors import ConfigurationError
from rapid.outside.telemetry.models import find_bad_motion_arcsec
from rapid.stores.results.columns import COLUMNS


def camera_view(camera: Camera, settings: DisplaySettings) -> CameraView:
    """Return a camera in the form that pages need."""
    positions = []
    for detector in camera.detectors:
        width_mm, height_mm = detector.focal_plane_size_mm
        positions.append(from_attributes(DetectorPosition, detector, width_mm=width_mm, height_mm=height_mm))
    focuser = camera.headers.focus
    view = CameraView(
        name=camera.name,
        parity=camera.parity,
        witness_detector=camera.witness_detector,
        filters=list(camera.filters),
        detectors=positions,
        quantities=quantities(),
        units=get_unit_suffixes(),
        columns=get_default_columns(),
        exposure_columns=COLUMNS,
        tiles=make_dashboard_tiles(_list_default_tolerances(camera) | dict(settings.tolerances)),
        goals=_read_goals(camera, settings),
        cause_titles={kind.value: kind.spec.title for kind in CauseKind},
        has_hexapod=camera.has_hexapod,
        focuser_step_mm=focuser.unit_mm if focuser and focuser.unit == "step" else None,
        image_viewer=settings.image_viewer,
    )
    return view if camera.has_pixel_scale else _relabel_in_pixels(view)


def _list_default_tolerances(camera: Camera) -> dict[str, Tolerance]:
    limit = find_bad_motion_arcsec(camera.name)
    if limit is None:
        return {}
    return {"mount": Tolerance(high=limit, reason="The summit shows a larger image motion as bad.")}


def _read_goals(camera: Camera, settings: DisplaySettings) -> dict[str, GoalView]:
    try:
        goals = load_requirements(settings.requirements).select_goals(camera.name)
    except ConfigurationError:  # The roles that judge report an invalid file, and the pages must still open.
        return {}
    return {entry.require.value: GoalView(value=entry.goal, source=entry.source) for entry in goals if entry.goal}


def _relabel_in_pixels(view: CameraView) -> CameraView:
    """Replace arcseconds by pixels in all units. Without a pixel scale, sizes are computed at a nominal 1″ per pixel."""
    tiles = [tile for page_tiles in view.tiles.values() for tile in page_tiles]
    labelled: list[MetricView | DashboardTileView] = [
        *view.quantities,
        *tiles,
        *(note for tile in tiles for note in tile.notes),
    ]
    for item in labelled:
        item.unit = item.unit.replace("″", "px")
    view.units = {suffix: unit.replace("″", "px") for suffix, unit in view.units.items()}
    return view
