"""Sort the metrics of calibration results into series whose values can be compared over months."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

from payloads.measured import MeasuredDetector, Metric, as_finite_float
from payloads.trend.channels import Channels
from rapid.definitions.exposure.stored_metadata import StoredMetadata

SeriesIdentity = tuple[str, str, str]
"""The metric, image type and condition that identify a series within one camera, run and pipeline."""

UNTRENDED_METRICS = frozenset({"verify_n_failed_amps"})
"""Metrics that are derived from checks of other metrics, and so have no trend."""


class TrendedResult(MeasuredDetector, Protocol):
    """The result of a calibration exposure, or of the building of a master calibration."""

    image_type: str
    physical_filter: str | None
    exposure_time_s: float | None
    amps: dict[str, dict[str, Metric]]


def format_condition(
    image_type: str, physical_filter: str | None, exposure_time_s: float | None, *, is_build: bool
) -> str:
    """Return the filter and exposure time that exposures must share to be compared, as one text.

    ``is_build`` is True for the result of building a master calibration, which has no single exposure time.

    Examples
    --------
    >>> format_condition("flat", "r_57", 4.0, is_build=False)
    'r_57 4 s'
    >>> format_condition("flat", "r_57", 4.0, is_build=True)
    'r_57'
    >>> format_condition("bias", "r_57", 0.0, is_build=False)
    ''
    """
    terms = [physical_filter] if image_type == "flat" and physical_filter else []
    if image_type != "bias" and exposure_time_s and not is_build:
        terms.append(f"{exposure_time_s:.3g} s")
    return " ".join(terms)[:128]


@dataclass
class TrendedValues:
    """The values of one result, by metric and amplifier."""

    detector: int
    detector_name: str
    image_type: str
    condition: str
    metrics: dict[str, dict[str, float]] = field(default_factory=dict)


def extract_trended_values(result: TrendedResult, info: Mapping[str, Any], *, is_build: bool) -> TrendedValues:
    """Return the values of a result that are trended.

    Parameters
    ----------
    info
        Exposure metadata, used for older results that do not include it.
    is_build
        Whether the result is that of building a master calibration, whose inputs may have any exposure time.
    """
    metadata = StoredMetadata(info)
    physical_filter = result.physical_filter or metadata.physical_filter
    exposure_time_s = result.exposure_time_s if result.exposure_time_s is not None else metadata.exposure_time_s
    numbers = TrendedValues(
        detector=result.detector,
        detector_name=result.detector_name,
        image_type=result.image_type,
        condition=format_condition(result.image_type, physical_filter, exposure_time_s, is_build=is_build),
    )
    if "purpose" in result.metrics:  # An experiment says nothing about the usual values.
        return numbers
    for amp, row in {"": result.metrics, **result.amps}.items():
        for name, value in row.items():
            number = as_finite_float(value)
            if number is not None and name not in UNTRENDED_METRICS and len(name) <= 128:
                numbers.metrics.setdefault(name, {})[amp] = number
    return numbers


def by_series(
    results: Iterable[TrendedValues], channels: Channels
) -> dict[SeriesIdentity, tuple[NDArray[np.int64], NDArray[np.float64]]]:
    """Return the columns and values of every series. New amplifiers are added to ``channels``."""
    by_series: dict[SeriesIdentity, tuple[list[int], list[float]]] = {}
    for result in results:
        columns: dict[str, int] = {}
        for amp in ("", *sorted({amp for values in result.metrics.values() for amp in values} - {""})):
            position = channels.position(result.detector, amp)
            columns[amp] = (
                channels.add(result.detector, result.detector_name, amp).position if position is None else position
            )
        for metric, values in result.metrics.items():
            positions, numbers = by_series.setdefault((metric, result.image_type, result.condition), ([], []))
            positions.extend(columns[amp] for amp in values)
            numbers.extend(values.values())
    return {key: (np.array(positions, np.int64), np.array(numbers)) for key, (positions, numbers) in by_series.items()}
