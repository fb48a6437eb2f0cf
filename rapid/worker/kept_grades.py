"""Keep a result from being replaced by one that cannot be graded, because its pipeline has changed meanwhile."""

from collections.abc import Callable

from rapid.errors import RapidError, Retry
from rapid.stores.results.models import DetectorResult

FWHM_METRICS = ("psf_fwhm_arcsec", "spectrum_fwhm_px")
GRADED_METRICS = ("quality_mode", *FWHM_METRICS)
"""The metrics on which the grade of an image of the sky rests."""


class PipelineChangedError(RapidError):
    """Today's pipeline does not measure what the grade needs. The stored result stays."""

    code = "pipeline_changed"
    retry = Retry.IGNORE


def check_grade_is_kept(result: DetectorResult, find_stored: Callable[[], list[DetectorResult]]) -> None:
    """Raise `PipelineChangedError` if a new result lacks a graded metric that another configuration has measured."""
    if any(result.metrics.get(name) is not None for name in FWHM_METRICS):
        return
    for stored in find_stored():
        is_lost = any(stored.metrics.get(name) and not result.metrics.get(name) for name in GRADED_METRICS)
        if is_lost and stored.provenance.config_hash != result.provenance.config_hash:
            raise PipelineChangedError(f"the pipeline {result.pipeline} has changed, and no longer measures its FWHM")
