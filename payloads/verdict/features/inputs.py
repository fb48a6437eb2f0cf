"""The inputs of the feature extraction: a summary, the results of its detectors, and a reference exposure."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

import numpy as np

from payloads import quantiles
from payloads.measured import get_number
from payloads.quality.area_grid import Array
from payloads.verdict.features.models import Features
from payloads.verdict.features.units import refer_gain_to_camera
from rapid.definitions.camera.models import Camera


class SummaryLike(Protocol):
    """The fields of `rapid.stores.results.models.ExposureSummary` that are used here.

    ``info`` holds the exposure's header values, and ``control`` the processing settings that applied to it.
    """

    image_type: str
    metrics: dict[str, Any]
    info: dict[str, Any]
    control: dict[str, Any]
    detectors: dict[int, Any]

    @property
    def is_build(self) -> bool:
        """Whether it is the summary of a master calib."""
        ...


class DetectorLike(Protocol):
    """The fields of `rapid.stores.results.models.DetectorResult` that are used here.

    ``areas`` holds lists of measurements by name: one value for each cell of a grid over the CCD, or for each star.
    """

    detector: int
    metrics: dict[str, Any]
    amps: dict[str, dict[str, Any]]
    areas: dict[str, list[float | None]]


@dataclass
class PlainDetector:
    """A minimal implementation of `DetectorLike`."""

    detector: int
    metrics: dict[str, Any]
    amps: dict[str, dict[str, Any]] = field(default_factory=dict)
    areas: dict[str, list[float | None]] = field(default_factory=dict)


@dataclass(frozen=True)
class ReferenceExposure:
    """An earlier exposure whose stars can be compared with those of a new one.

    Attributes
    ----------
    rows
        The results of its detectors.
    info
        The header values from its summary.
    """

    features: Features
    rows: Sequence[DetectorLike]
    info: dict[str, Any]


def read_column(rows: Sequence[DetectorLike], metric: str) -> Array:
    """Return a metric of all detectors; NaN where it is missing."""
    return np.array([get_number(row.metrics, metric) for row in rows], dtype=np.float64)


def is_sky_level_known(rows: Sequence[DetectorLike]) -> bool:
    """Return whether the level of most CCDs is that of the sky, so that a CCD with a level near zero has a fault."""
    return 2 * sum(bool(row.metrics.get("is_sky_level_unknown")) for row in rows) <= len(rows)


def read_gain(rows: Sequence[DetectorLike], camera: Camera) -> float | None:
    """Return the median gain that was applied [electron/ADU], as `refer_gain_to_camera` gives it; None if unknown."""
    gains = [amp.get("gain_electron_per_adu") for row in rows for amp in row.amps.values()]
    gain = finite_median(np.array(gains, dtype=np.float64))
    if not gain:
        return None
    provenance = getattr(rows[0], "provenance", None)
    corrections = provenance.calibs if provenance else ()
    return refer_gain_to_camera(gain, camera, (row.detector for row in rows), corrections=corrections)


def finite_median(values: Array) -> float | None:
    """Return the median of the finite values; None if there are none."""
    finite = values[np.isfinite(values)]
    return quantiles.median_or_none(finite)
