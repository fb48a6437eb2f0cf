"""The kinds of pipeline and of job. They decide what a worker does, and how the results are judged."""

from enum import StrEnum


class JobKind(StrEnum):
    """What the jobs of a pipeline do."""

    RAW = "raw"
    """Measure one raw."""

    AFTERBURNER = "afterburner"
    """Add to the stored result of a raw."""

    BUILD = "build"
    """Combine several exposures into a calib. The result has the id of the last one."""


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

    SUPPLEMENT = "supplement"
    """Further measurements of exposures that get their verdict from another pipeline."""


KIND_BY_PAYLOAD = {
    "quality": PipelineKind.STARS,
    "spectrum": PipelineKind.SPECTRUM,
    "guider_trend": PipelineKind.GUIDER,
}
"""The payloads that show the kind of a pipeline which declares none. The first of them decides."""
