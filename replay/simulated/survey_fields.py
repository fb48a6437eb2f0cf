"""Choose the pointings of a survey: each is a neighbour of the last one, and none is repeated while new ones are up."""

import math
from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.geometry import corners_mm
from rapid.definitions.camera.models import Camera

MIN_SPACING_DEG = 2.0
SPACING_PER_RADIUS = 2.4
"""Mean distance of the fields in units of their radius. They must not overlap, because each has stars of its own."""
HIGH_FIELD_PREFERENCE = 0.3
"""Degrees of slew that are accepted to gain one degree of altitude."""


class SurveyFields:
    """A Fibonacci lattice of fields over the whole sky, and which of them have been observed."""

    def __init__(self, camera: Camera) -> None:
        radius_mm = max(float(np.hypot(*corners_mm(detector).T).max()) for detector in camera.detectors)
        spacing_deg = max(SPACING_PER_RADIUS * radius_mm * camera.plate_scale_arcsec_per_mm / 3600.0, MIN_SPACING_DEG)
        index = np.arange(n := int(4 * math.pi / math.radians(spacing_deg) ** 2))
        self._ra, self._dec = index * math.pi * (3 - math.sqrt(5)) % (2 * math.pi), np.arcsin((2 * index + 1) / n - 1)
        self._is_observed = np.zeros(n, dtype=bool)
        self._last: tuple[float, float] | None = None

    def choose(
        self, zenith_deg: tuple[float, float], is_observable: Callable[[float, float], bool]
    ) -> tuple[int, float, float] | None:
        """Return the number, right ascension and declination [deg] of the next field; None if none can be observed."""
        zenith_distance = self._measure_distances(*zenith_deg)
        cost = self._measure_distances(*(self._last or zenith_deg)) + HIGH_FIELD_PREFERENCE * zenith_distance
        risen = np.flatnonzero(zenith_distance < 90.0)
        for number in risen[np.lexsort((cost[risen], self._is_observed[risen]))]:
            position = math.degrees(self._ra[number]), math.degrees(self._dec[number])
            if is_observable(*position):
                self._is_observed[number], self._last = True, position
                return int(number), *position
        return None

    def _measure_distances(self, ra_deg: float, dec_deg: float) -> NDArray[np.float64]:
        ra, dec = math.radians(ra_deg), math.radians(dec_deg)
        cosine = math.sin(dec) * np.sin(self._dec) + math.cos(dec) * np.cos(self._dec) * np.cos(self._ra - ra)
        return np.asarray(np.degrees(np.arccos(np.clip(cosine, -1.0, 1.0))))
