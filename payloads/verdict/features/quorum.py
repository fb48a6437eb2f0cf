"""Keep of the CCDs' measurements only what the focal plane supports, before they are combined.

Bleeds, a bright star or a fault can give one CCD any value, and can leave the others without one. All features of the
whole exposure are made from the result of `find_consensus`. Only amplifiers and regions, which name their CCDs, are not;
the part of the field with which a region is compared must satisfy `has_quorum`.
"""

import math
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.measured import as_finite_float
from payloads.quality.area_grid import Array
from payloads.verdict.features.inputs import DetectorLike, PlainDetector, finite_median, read_column
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, MIN_RING_OR_TRAIL_FRACTION

MAX_OUTLIERS, CCDS_PER_OUTLIER = 2, 9
"""Number of CCDs that never decide by themselves, and the number of results that each of them requires."""

MIN_NOTABLE_FRACTION = 0.05
"""Fraction of a small mosaic from which even one CCD matters. An exposure that loses more is not Good."""

SYMPTOMS = {
    "ring_fraction": MIN_RING_OR_TRAIL_FRACTION,
    "trail_fraction": MIN_RING_OR_TRAIL_FRACTION,
    "double_part": MIN_RING_OR_TRAIL_FRACTION,
    "displaced_flux_fraction": 2 * MIN_DISPLACED_FRACTION,
}
"""The metrics that are 0 for ordinary stars, each with the value at which a single CCD gets a note."""

MEASUREMENTS = (
    "psf_fwhm_arcsec", "psf_e", "psf_e1", "psf_e2", "psf_kurtosis", "psf_coma1", "psf_coma2", "psf_trefoil1",
    "psf_trefoil2", "n_psf_stars", "n_stars", "n_star_like", "n_sources", "n_rings", "source_axis_ratio",
    "ring_diameter_px", "trail_length_arcsec", "double_distance_arcsec", "displaced_flux_distance_arcsec",
    "transparency", "zero_point_error_mag", "n_catalogue_stars", "n_astrometry_stars", "pointing_offset_ra_arcsec",
    "pointing_offset_dec_arcsec", "sky_level_e", "sky_noise_e", "sky_crowding",
)  # fmt: skip


class Consensus(NamedTuple):
    """The results of the CCDs and the metrics of their summary, and the CCDs that alone show a symptom."""

    rows: Sequence[DetectorLike]
    metrics: Mapping[str, Any]
    outliers: Sequence[int] = ()


def _count_outliers(n_ccds: int) -> int:
    return min(n_ccds // CCDS_PER_OUTLIER, MAX_OUTLIERS)


def has_quorum(is_measured: NDArray[np.bool_]) -> bool:
    """Return whether enough CCDs have a value to outvote the outliers. The array has one row for each CCD."""
    return bool(np.count_nonzero(is_measured.any(axis=1)) > 2 * _count_outliers(len(is_measured)))


def is_notable_part(is_affected: NDArray[np.bool_]) -> bool:
    """Return whether some CCDs are more than outliers, by their number or by their share of the field."""
    return bool(np.count_nonzero(is_affected) > min(MAX_OUTLIERS, MIN_NOTABLE_FRACTION * len(is_affected)))


def _limit_to_supported(values: Array, n_outliers: int) -> Array:
    """Replace the extreme values by the next ones; all by NaN if the outliers could be half of them."""
    measured = np.sort(values[np.isfinite(values)])
    if len(measured) <= 2 * n_outliers:
        return np.full(len(values), math.nan)
    return values.clip(measured[n_outliers], measured[-1 - n_outliers])


def _count_votes(values: Array, n_stars: Array, n_outliers: int) -> Array:
    """Return a symptom, which is 0 on a CCD that has measured stars and has not seen it. A tie is no majority."""
    votes = np.where(np.isnan(values) & (n_stars > 0), 0.0, values)
    if 2 * np.count_nonzero(votes > 0) == np.count_nonzero(np.isfinite(votes)):
        return 0.0 * votes
    return _limit_to_supported(votes, n_outliers)


def find_consensus(rows: Sequence[DetectorLike], metrics: Mapping[str, Any], *, n_pending: int) -> Consensus:
    """Return the results without the values that only one or two CCDs of a mosaic have.

    A symptom also waits for the support of the ``n_pending`` CCDs that have no result yet.
    """
    if len(rows) + n_pending < 2 or not rows:
        return Consensus(rows, metrics)

    own = {name: read_column(rows, name) for name in (*MEASUREMENTS, *SYMPTOMS)}
    n_outliers = _count_outliers(len(rows))
    supported = {name: _limit_to_supported(own[name], n_outliers) for name in MEASUREMENTS}

    n_outliers = _count_outliers(len(rows) + n_pending)
    is_outlier = np.zeros(len(rows), dtype=bool)
    for name, limit in SYMPTOMS.items():
        supported[name] = _count_votes(own[name], own["n_psf_stars"], n_outliers)
        is_alone = np.count_nonzero(own[name] >= limit) <= MAX_OUTLIERS
        if is_alone and not n_pending and not finite_median(supported[name]):
            is_outlier |= own[name] >= limit

    agreed = [PlainDetector(row.detector, dict(row.metrics), row.amps, row.areas) for row in rows]
    summary = dict(metrics)
    for name, values in supported.items():
        is_changed = (values != own[name]) & ~(np.isnan(values) & np.isnan(own[name]))
        for index in np.flatnonzero(is_changed).tolist():
            if name == "n_astrometry_stars" and rows[index].metrics.get("sky_angle_note"):
                continue  # If the header's angle is wrong, the CCD on the axis is the only one that can match.
            agreed[index].metrics[name] = as_finite_float(float(values[index]))
        if is_changed.any():
            summary[f"{name}_median"] = finite_median(values)
    return Consensus(agreed, summary, [rows[index].detector for index in np.flatnonzero(is_outlier).tolist()])
