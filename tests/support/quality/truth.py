"""Measure a simulated image, and compute the true values to compare with."""

from payloads.quality.payload import ImageQuality, QualityConfig
from tests.support.quality.quality_images import make_frame


def run_quality(image, **info_fields):
    config = info_fields.pop("config", QualityConfig())
    frame = make_frame(image, **info_fields)
    ImageQuality(config).run(frame)
    return frame


def compute_effective_area(profile) -> float:
    """Return the PSF's area as ``ComputeExposureSummaryStatsTask`` of lsst/pipe_tasks defines it."""
    kernel = profile.drawImage(nx=121, ny=121, scale=1.0, method="no_pixel").array
    return float(kernel.sum() ** 2 / (kernel**2).sum())
