"""Split the values of a focal plane into a part common to all amps, a part of each detector, and a part of each amp.

For example, a fading lamp changes every amp, and a cold spot changes one detector. After the common parts are
subtracted, each change appears once, at its origin, instead of in three thousand amps.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from rapid.base.runtime.lazy_modules import lazy_module

if TYPE_CHECKING:
    from payloads.trend import kernels
else:
    kernels = lazy_module("payloads.trend.kernels")

MIN_RATIO = 1e-3
"""Minimum value on the ``ratio`` scale, as a fraction of the baseline, because the logarithm needs a positive value."""

_LOG_MIN_RATIO = float(np.log(MIN_RATIO)) + 1e-6

MIN_DETECTORS = 3
"""Minimum number of detectors needed to separate a common component from their individual ones."""

MIN_CHANNELS = 5
"""Minimum number of amplifiers needed to separate a detector's common component from their individual ones."""


class Scale(StrEnum):
    """The scale on which changes are compared between amps."""

    RATIO = "ratio"
    """Relative to the level, as for gain, flux and noise."""

    DIFFERENCE = "difference"
    """In the metric's unit: bias level, offsets."""

    COUNT = "count"
    """As the square root of a count, because the Poisson scatter of the square root does not depend on the count."""


@dataclass(frozen=True)
class SeriesComponent:
    """The camera-wide, per-detector or per-amp part of a series, transformed by `transform_to_scale`."""

    name: str
    values: NDArray[np.float64]
    """Shape (n_times, n_columns), with one row per exposure or day."""
    base: NDArray[np.float64]
    """The baseline (usual value) of each column, shape (n_columns,)."""
    origin_indices: NDArray[np.int64]
    """What each column belongs to: the amp's channel, an index into the detectors, or 0 for the camera."""


@dataclass(frozen=True)
class Decomposition:
    """Values split into camera-wide, per-detector and per-amp components."""

    detectors: NDArray[np.int64]
    """Numbers of the detectors, shape (n_detectors,)."""
    detector_indices: NDArray[np.int64]
    """Index of each channel's detector in ``detectors``, shape (n_channels,)."""
    components: list[SeriesComponent]


def transform_to_scale(values: NDArray[np.floating], scale: Scale) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return values on the scale for comparisons, relative to each channel's median.

    Parameters
    ----------
    values : ndarray of shape (n_times, n_channels)

    Returns
    -------
    scaled : ndarray of shape (n_times, n_channels), float64
        On the scale ``ratio``, NaN for channels whose usual level is not positive.
    base : ndarray of shape (n_channels,), float64
        Median of each channel: of the original values for ``ratio``, otherwise of the transformed values.
    """
    numbers = np.where(np.isfinite(values), values, np.nan).astype(np.float64)
    if scale is Scale.COUNT:
        numbers = 2.0 * np.sqrt(np.maximum(numbers, 0.0) + 0.375)
    base = kernels.column_medians(numbers)
    if scale is not Scale.RATIO:
        return numbers - base, base
    # For an amplifier that was dead during most of the window, use its level while it worked.
    highest = np.max(np.where(np.isfinite(numbers), numbers, 0.0), axis=0, initial=0.0)
    working_level = kernels.column_medians(np.where(numbers > 0.1 * highest, numbers, np.nan))
    base = np.where(base > 0.1 * highest, base, working_level)
    with np.errstate(invalid="ignore", divide="ignore"):
        relative = np.where(base > 0.0, np.maximum(numbers / base, MIN_RATIO), np.nan)
        return np.log(relative), base


def decompose_series(
    values: NDArray[np.float64],
    base: NDArray[np.float64],
    channel_detectors: NDArray[np.int64],
    scale: Scale,
) -> Decomposition:
    """Split values into camera-wide, per-detector and per-amp components.

    Parameters
    ----------
    values : ndarray of shape (n_times, n_channels), float64
        From `transform_to_scale`.
    channel_detectors : ndarray of shape (n_channels,), int64
        Number of each channel's detector.

    Notes
    -----
    Uses medians, so that a dead amp does not affect its neighbours. The camera-wide component needs three detectors,
    and that of a detector five amps. If a component cannot be formed, its changes remain in the next finer one.
    """
    detectors, group = np.unique(channel_detectors, return_inverse=True)
    group = group.astype(np.int64)
    n_channels = values.shape[1]
    components = []
    residual = values
    if len(detectors) >= MIN_DETECTORS:
        common = kernels.group_medians(residual, np.zeros(n_channels, np.int64), 1)
        components.append(
            SeriesComponent("camera", common, np.array([np.nanmedian(np.append(base, np.nan))]), np.zeros(1, np.int64))
        )
        residual = residual - common
    n_channels_per_detector = np.bincount(group, minlength=len(detectors))
    detectors_with_component = np.flatnonzero(n_channels_per_detector >= MIN_CHANNELS)
    if len(detectors_with_component):
        detector_columns = np.full(len(detectors), -1, np.int64)
        detector_columns[detectors_with_component] = np.arange(len(detectors_with_component))
        detector_medians = kernels.group_medians(residual, detector_columns[group], len(detectors_with_component))
        detector_base = kernels.group_medians(base[None, :], detector_columns[group], len(detectors_with_component))[0]
        components.append(
            SeriesComponent("detector", detector_medians, detector_base, detectors_with_component.astype(np.int64))
        )
        column = detector_columns[group]
        detector_component = np.where(column[None, :] >= 0, detector_medians[:, np.maximum(column, 0)], 0.0)
        residual = residual - detector_component
    # Do not subtract the common parts from values clipped at MIN_RATIO, because a dead amp does not follow the lamp.
    if scale is Scale.RATIO:
        residual = np.where(values <= _LOG_MIN_RATIO, values, residual)
    components.append(SeriesComponent("amp", residual, base, np.arange(n_channels, dtype=np.int64)))
    return Decomposition(detectors.astype(np.int64), group, components)
