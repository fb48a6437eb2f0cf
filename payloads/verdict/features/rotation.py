"""Recognise a field that has turned during the exposure: stars are arcs about the axis, and longer far from it."""

import math
from collections.abc import Sequence

import numpy as np

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quantiles import median
from payloads.verdict.features.groups.stars import Arcs
from payloads.verdict.features.inputs import DetectorLike, read_column
from rapid.definitions.camera.models import Camera

MIN_DETECTORS = 6
MIN_ARC_FRACTION = 0.17
"""Minimum fraction of the typical star's area that the arcs add. The telescope's own aberrations give up to half of it."""
MAX_MISFIT = 0.4
"""Maximum median difference between the measured elongations and those of a rotation, relative to the latter."""
MAX_WIDTH_GROWTH = 0.25
"""Maximum growth of the squared width across the arcs, relative to that along them. Aberrations widen stars both ways."""


def measure_arcs(rows: Sequence[DetectorLike], camera: Camera) -> Arcs | None:
    """Return the arcs of a mosaic whose stars are elongated as a rotation predicts; None for any other pattern."""
    detectors = [camera.by_id[row.detector] for row in rows]
    position = np.array([complex(detector.x_mm, detector.y_mm) for detector in detectors])
    position *= camera.plate_scale_arcsec_per_mm
    # `elongation` is the difference of the second moments along and across a star, with twice its angle as the phase.
    ellipticity = read_column(rows, "psf_e1") + 1j * read_column(rows, "psf_e2")
    size = np.minimum(np.abs(ellipticity), 0.99)
    mean_moment = (read_column(rows, "psf_fwhm_arcsec") / SIGMA_TO_FWHM) ** 2 / np.sqrt(1.0 - size**2)
    width = mean_moment * (1.0 - size)
    trail = read_column(rows, "trail_length_arcsec") * np.exp(1j * np.radians(read_column(rows, "trail_angle_deg")))
    elongation = np.where(np.isfinite(trail), trail**2 / 12.0, 2.0 * mean_moment * ellipticity)
    elongation *= np.array([(-1) ** detector.n_quarter for detector in detectors])
    is_used = np.isfinite(elongation) & (np.abs(position) > 0.2 * np.abs(position).max())
    if np.count_nonzero(is_used) < MIN_DETECTORS or not np.isfinite(width).any():
        return None
    # An arc of the angle a at the position p is a trail along i p a, so this is a² / 12 on every CCD.
    rate = -elongation[is_used] / position[is_used] ** 2
    typical_rate, radius2 = median(rate.real), np.abs(position) ** 2
    along, across = typical_rate * median(radius2), float(np.nanmedian(width))
    fraction = 1.0 - 1.0 / math.sqrt(1.0 + max(along, 0.0) / across)
    if fraction < MIN_ARC_FRACTION or median(np.abs(rate - typical_rate)) > MAX_MISFIT * typical_rate:
        return None
    has_width = np.isfinite(width)
    if (
        np.ptp(radius2[has_width])
        and np.polyfit(radius2[has_width], width[has_width], 1)[0] > MAX_WIDTH_GROWTH * typical_rate
    ):
        return None
    angle_rad = math.sqrt(12.0 * typical_rate)
    return Arcs(
        angle_deg=round(math.degrees(angle_rad), 4),
        length_arcsec=round(angle_rad * math.sqrt(radius2.max()), 2),
        loss=round(fraction, 3),
    )
