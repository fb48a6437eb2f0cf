"""Protocols for the stored results of detectors and exposures, as science code for the whole focal plane reads them."""

import math
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Protocol

from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.documents import Scalar

Metric = Scalar
"""A number, text or boolean in a result; None if it could not be measured."""

FAILURE_PREFIX = "failed: "
"""Start of a metric ``STEP_note`` which says that a step has failed, although the rest of its job has not."""


def as_finite_float(value: object) -> float | None:
    """Return a measured value as a float, or None for a boolean, a string, NaN and infinity."""
    if type(value) is float:  # the usual case, and a verdict on a focal plane reads 30 000 values
        return value if math.isfinite(value) else None
    if value is None or isinstance(value, bool) or not isinstance(value, int | float) or not math.isfinite(value):
        return None
    return float(value)


def get_number(metrics: Mapping[str, object], name: str) -> float | None:
    """Return a metric as a float, or None if it is missing or is not a finite number.

    Examples
    --------
    >>> metrics = {"n_stars": 12, "psf_e": math.nan, "psf_note": "no stars"}
    >>> [get_number(metrics, name) for name in ("n_stars", "psf_e", "psf_note", "airmass")]
    [12.0, None, None, None]
    """
    return as_finite_float(metrics.get(name))


def find_metric(metrics: Mapping[str, Any], name: str) -> Any:
    """Return a metric of a summary, or its median if it is one of the detectors; None if there is neither."""
    return metrics.get(name, metrics.get(f"{name}_median"))


class MeasuredDetector(Protocol):
    """The result of a detector: its metrics, the keys of its product files, and any verification of a calibration."""

    detector: int
    detector_name: str
    metrics: dict[str, Metric]
    products: dict[str, str]
    timings: dict[str, float]
    verification: dict[str, Any] | None
    finished_at: datetime | None


class MeasuredExposure(Protocol):
    """The summary of an exposure: its metadata, the metrics over its detectors, and the state of each detector.

    Attributes
    ----------
    camera, exposure, day_obs, seq_num, image_type
        Which exposure it is. ``exposure`` is its id.
    run, pipeline, version, gathered_at
        Which of its summaries this is, and when that was made [UTC].
    n_finished, n_expected
        The numbers of detectors with a result, and of those that should have one.
    info
        The values from its header, such as ``physical_filter``, ``exposure_time_s`` and ``airmass``.
    metrics
        Its metrics. Those of the detectors appear as ``NAME_median`` and ``NAME_scatter``.
    detectors
        The ``state`` of each detector, by its number.
    """

    camera: str
    exposure: int
    day_obs: int
    seq_num: int
    run: str
    pipeline: str
    version: int
    image_type: str
    n_finished: int
    n_expected: int
    info: dict[str, Any]
    metrics: dict[str, Metric]
    detectors: dict[int, Any]
    gathered_at: datetime | None

    @property
    def metadata(self) -> StoredMetadata:
        """The exposure's typed metadata."""


class Products(Protocol):
    """A store of the files (*products*) that processing has created, such as binned images."""

    def get(self, key: str) -> bytes:
        """Return a product; raises `RapidError` if that is impossible."""
