"""Describe a focuser's night for the Focus page: its exposures, and what has been learned."""

from collections.abc import Mapping

from rapid.definitions.exposure.names import short_name_exposure
from rapid.display.api.focus.models import FocuserExposure, FocuserView, InFocusPosition
from rapid.stores.results.focus import FocusAdvice, FocusState
from rapid.stores.results.models import ExposureSummary


def make_focuser_view(state: FocusState, advice: FocusAdvice, summaries: Mapping[int, ExposureSummary]) -> FocuserView:
    """Return the view of a night. ``summaries`` has its exposures by id."""
    night = state.night
    exposures = [
        FocuserExposure(
            exposure_id=point.exposure_id,
            short_name=short_name_exposure(point.exposure_id, summary.info),
            position=point.position,
            fwhm_arcsec=point.size,
            temperature_c=point.temperature_c,
            physical_filter=point.physical_filter,
            is_in_sweep=point.exposure_id in night.sweep_by_exposure,
        )
        for point in night.points
        if point.size is not None and (summary := summaries.get(point.exposure_id)) is not None
    ]
    in_focus = [
        InFocusPosition(
            exposure_id=anchor.exposure_id,
            position=anchor.position,
            error=anchor.error,
            temperature_c=anchor.temperature_c,
            physical_filter=anchor.physical_filter,
        )
        for anchor in state.model.anchors
        if anchor.exposure_id in summaries
    ]
    return FocuserView(advice=advice, exposures=exposures, in_focus=in_focus)
