"""Describe a focuser's night for the Focus page: its exposures, and what has been learned."""

from collections.abc import Mapping

from rapid.definitions.exposure.names import short_name_exposure
from rapid.display.api.focus.models import FocuserExposure, FocuserView, InFocusPosition
from rapid.documents import from_attributes
from rapid.stores.results.focus import FocusAdvice, FocusState
from rapid.stores.results.models import ExposureSummary


def make_focuser_view(state: FocusState, advice: FocusAdvice, summaries: Mapping[int, ExposureSummary]) -> FocuserView:
    """Return the view of a night. ``summaries`` has its exposures by id."""
    night = state.night
    exposures = [
        from_attributes(
            FocuserExposure,
            point,
            short_name=short_name_exposure(point.exposure_id, summary.info),
            fwhm_arcsec=point.size,
            is_in_sweep=point.exposure_id in night.sweep_by_exposure,
        )
        for point in night.points
        if point.size is not None and (summary := summaries.get(point.exposure_id)) is not None
    ]
    in_focus = [
        from_attributes(InFocusPosition, anchor) for anchor in state.model.anchors if anchor.exposure_id in summaries
    ]
    return FocuserView(advice=advice, exposures=exposures, in_focus=in_focus)
