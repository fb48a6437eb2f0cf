"""Find the poor exposures that are no news: those of an alignment that converges, and those of a reported amplifier."""

import math
from collections.abc import Iterable, Iterator
from datetime import timedelta

from payloads.measured import get_number
from rapid.alerts.exposures import AlertExposure
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.ids import exposure_id_to_day_obs

EXPOSURES_PER_ITERATION = 2
"""Rubin's closed loop takes a second image while it computes the correction from the first."""
MAX_CONVERGING_RATIO = 0.95
"""Size of the stars, relative to the best of the earlier iterations, below which an alignment still converges."""
MAX_ALIGNMENT_PAUSE = timedelta(minutes=10)
"""After a longer pause, a new alignment begins."""


def drop_converging_alignments(exposures: Iterable[AlertExposure], *, pixel_arcsec: float) -> Iterator[AlertExposure]:
    """Leave out the first iteration of each alignment, and any later exposure that improves on the earlier iterations."""
    alignment: list[AlertExposure] = []
    for exposure in exposures:
        if exposure.purpose.is_routine or (
            alignment and exposure.taken_at - alignment[-1].taken_at > MAX_ALIGNMENT_PAUSE
        ):
            alignment = []
        if exposure.purpose is not Purpose.ALIGNMENT:
            yield exposure
            continue

        alignment.append(exposure)
        earlier_sizes = [_get_star_size(other, pixel_arcsec) for other in alignment[:-EXPOSURES_PER_ITERATION]]
        if earlier_sizes and _get_star_size(exposure, pixel_arcsec) >= MAX_CONVERGING_RATIO * min(earlier_sizes):
            yield exposure


def _get_star_size(exposure: AlertExposure, pixel_arcsec: float) -> float:
    """Return the FWHM, or else the diameter of the donuts or rings [arcsec]; infinite if there are no stars."""
    scale_by_metric = {
        "donut_diameter_px_median": pixel_arcsec,
        "psf_fwhm_arcsec_median": 1.0,
        "ring_diameter_px_median": pixel_arcsec,
    }
    for name, scale in scale_by_metric.items():
        if size := get_number(exposure.values, name):
            return size * scale
    return math.inf


class ReportedAmplifiers:
    """The faulty amplifiers of one observing day. Each is reported for the image type that showed it first."""

    def __init__(self) -> None:
        self._day_obs = 0
        self._image_type_by_amp: dict[str, str] = {}

    def drop_repeats(self, exposures: Iterable[AlertExposure]) -> Iterator[AlertExposure]:
        """Leave out the calibrations that fail only in amplifiers which another image type has shown to be faulty."""
        for exposure in exposures:
            if (day_obs := exposure_id_to_day_obs(exposure.exposure_id)) != self._day_obs:
                self._day_obs = day_obs
                self._image_type_by_amp.clear()
            if exposure.is_current and not exposure.purpose.is_experiment:
                for name in exposure.dead_amps | exposure.failed_amps:
                    self._image_type_by_amp.setdefault(name, exposure.image_type)

            first_types = {self._image_type_by_amp.get(name, exposure.image_type) for name in exposure.failed_amps}
            if not first_types or exposure.image_type in first_types:
                yield exposure
