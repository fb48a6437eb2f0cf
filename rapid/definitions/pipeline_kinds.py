"""The kinds of pipeline. A kind decides which files a pipeline reads, and how its results are judged."""

from enum import StrEnum


class PipelineKind(StrEnum):
    """What a pipeline measures."""

    STARS = "stars"
    """Images of stars, whether in focus or not."""

    SPECTRUM = "spectrum"
    """The slitless spectrum of one target."""

    CALIBRATION = "calibration"
    """Calibration exposures, which it verifies or combines."""

    GUIDER = "guider"
    """Guider files, instead of raws."""


KIND_BY_PAYLOAD = {
    "quality": PipelineKind.STARS,
    "spectrum": PipelineKind.SPECTRUM,
    "guider_trend": PipelineKind.GUIDER,
}
"""The payloads that show the kind of a pipeline which declares none. The first of them decides."""
