"""The size and shape of the PSF as a function of the position in the focal plane.

A camera with few CCDs stores the mean PSF of 3 x 3 *regions* of each, as columns of `payloads.quality.areas`. In a larger
mosaic, each CCD is one sample of the field. This module does not load numba, because the verdict uses it too.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.measured import get_number
from payloads.quality.area_grid import Array, to_column
from rapid.definitions.camera.geometry import detector_to_focal_plane
from rapid.definitions.camera.models import Camera, Detector

REGIONS_PER_SIDE = 3

MAX_CCDS_WITH_REGIONS = 16
"""Number of science CCDs up to which their regions are measured. More CCDs sample the field well enough by themselves."""

MIN_STAR_SCATTER = 0.02
"""Minimum scatter of single stars, in ellipticity and in relative size."""

MIN_STARS_FOR_SHAPE = 3
"""Number of stars below which the shape of a region may be that of a galaxy. Only a sparse field needs such regions."""

MIN_SAMPLES = 4
"""Number of regions or CCDs from which a pattern over the field can be told."""

MIN_UNEVEN_CHI2 = 4.0
"""Reduced chi-squared of the samples about their mean shape from which the field is uneven."""

MIN_UNEVEN_ELLIPTICITY = 0.08
"""Ellipticity of the typical star that must be due to the unevenness. Every telescope has less than that."""

SHARED_QUANTILE = 0.1
"""Fraction of the samples that may fall short of the elongation that counts as shared by all."""

_COLUMNS = ("n_stars", "x", "y", "size_arcsec", "e1", "e2")


class MeasuredCcd(Protocol):
    """The result of one CCD."""

    detector: int
    metrics: dict[str, Any]
    areas: dict[str, list[float | None]]


class PsfSample(NamedTuple):
    """The mean PSF of some stars, in the axes of the focal plane.

    Attributes
    ----------
    region
        Index of the region on the CCD, row by row from its lower left; None for the whole CCD.
    x_mm, y_mm
        The mean position of the stars.
    size_arcsec
        The FWHM from the trace of the second moments, to which every blur adds in quadrature, whether it is round or not.
    ellipticity
        e1 + i e2.
    error
        The standard error of e1 and e2, which is about twice the relative error of the size.
    """

    detector: int
    region: int | None
    n_stars: int
    x_mm: float
    y_mm: float
    size_arcsec: float
    ellipticity: complex
    error: float


@dataclass(frozen=True)
class ShapePattern:
    """An elongation that differs over the field.

    Attributes
    ----------
    ellipticity
        That of the typical star, whatever its direction.
    shared_fraction
        The fraction of its elongation that all parts of the field have, in one direction. Only that can be a motion.
    size_ratio
        The size of the typical star, relative to that in the sharpest part of the field.
    """

    ellipticity: float
    shared_fraction: float
    size_ratio: float


def measure_regions(stars: Mapping[str, Sequence[Any]], detector: Detector) -> dict[str, list[float | None]]:
    """Return the columns ``region_*`` from a CCD's table of stars; nothing without a PSF star."""
    is_psf = np.array(stars["is_psf_star"], dtype=bool)
    if not is_psf.any():
        return {}
    x, y, fwhm, e1, e2 = (
        np.array(stars[name], dtype=np.float64)[is_psf] for name in ("x", "y", "fwhm_arcsec", "e1", "e2")
    )

    column, row = (
        np.clip(REGIONS_PER_SIDE * position // side, 0, REGIONS_PER_SIDE - 1).astype(np.intp)
        for position, side in ((x, detector.width), (y, detector.height))
    )
    region = REGIONS_PER_SIDE * row + column
    counts = np.bincount(region, minlength=REGIONS_PER_SIDE**2)

    def average(values: Array) -> Array:
        return np.bincount(region, values, minlength=len(counts)) / np.where(counts, counts, np.nan)

    # Unlike a median, the mean squared size is that of the mean position if the focus changes linearly.
    size = np.sqrt(average(_convert_to_size(fwhm, np.hypot(e1, e2)) ** 2))
    means = (counts, average(x).round(1), average(y).round(1), size, average(e1), average(e2))

    n_peers = counts[region]
    deviations = np.abs([e1 - means[4][region], e2 - means[5][region]])[:, n_peers > 1]
    deviations *= np.sqrt(n_peers[n_peers > 1] / (n_peers[n_peers > 1] - 1))
    scatter = MAD_TO_SIGMA * float(np.median(deviations)) if deviations.size else math.nan

    columns = {f"region_{name}": to_column(values, 4) for name, values in zip(_COLUMNS, means, strict=True)}
    return columns | {"region_scatter": to_column(np.array([scatter]), 4)}


def _convert_to_size(fwhm: Array | float, ellipticity: Array | float) -> Array:
    """Convert a FWHM from the determinant of the second moments to that from their trace."""
    return np.asarray(fwhm / (1.0 - np.minimum(ellipticity, 0.99) ** 2) ** 0.25)


def read_region_samples(columns: Mapping[str, Sequence[float | None]], detector: Detector) -> list[PsfSample]:
    """Return the regions with stars, from the columns of `measure_regions`."""
    if "region_scatter" not in columns:
        return []
    n_stars, x, y, size, e1, e2 = (np.array(columns[f"region_{name}"], dtype=np.float64) for name in _COLUMNS)
    x_mm, y_mm = detector_to_focal_plane(detector, x, y)
    ellipticity = (e1 + 1j * e2) * (-1) ** detector.n_quarter
    scatter = max(columns["region_scatter"][0] or 0.0, MIN_STAR_SCATTER)
    return [
        PsfSample(detector.id, i, int(n), x_mm[i], y_mm[i], size[i], ellipticity[i], scatter / math.sqrt(n))
        for i, n in enumerate(n_stars.tolist())
        if n
    ]


def _read_ccd_sample(metrics: Mapping[str, Any], detector: Detector) -> list[PsfSample]:
    fwhm, e1, e2, scatter = (get_number(metrics, f"psf_{name}") for name in ("fwhm_arcsec", "e1", "e2", "e1_scatter"))
    if not fwhm:
        return []
    n_stars = int(get_number(metrics, "n_psf_stars") or 1)
    ellipticity = complex(e1 or 0.0, e2 or 0.0) * (-1) ** detector.n_quarter
    size, error = _convert_to_size(fwhm, abs(ellipticity)), max(scatter or 0.0, MIN_STAR_SCATTER) / math.sqrt(n_stars)
    return [PsfSample(detector.id, None, n_stars, detector.x_mm, detector.y_mm, float(size), ellipticity, error)]


def read_samples(ccds: Iterable[MeasuredCcd], camera: Camera) -> list[PsfSample]:
    """Return the PSF of the regions of an exposure's science CCDs, or of the whole CCDs if they have no regions."""
    samples = []
    for ccd in ccds:
        if ccd.detector in camera.science_ids:
            detector = camera.by_id[ccd.detector]
            samples += read_region_samples(ccd.areas, detector) or _read_ccd_sample(ccd.metrics, detector)
    return samples


def find_shape_pattern(samples: Sequence[PsfSample]) -> ShapePattern | None:
    """Return how the elongation differs over the field; None if it is about the same everywhere, or if that is unknown."""
    used = [sample for sample in samples if sample.n_stars >= MIN_STARS_FOR_SHAPE]
    if len(used) < MIN_SAMPLES and sum(sample.n_stars for sample in samples) >= MIN_SAMPLES * MIN_STARS_FOR_SHAPE:
        used = list(samples)
    if len(used) < MIN_SAMPLES:
        return None
    size, error = np.array([(sample.size_arcsec, sample.error) for sample in used]).T
    ellipticity: NDArray[np.complex128] = np.array([sample.ellipticity for sample in used])

    # A motion adds the same second moments to all stars, however wide they are.
    elongation, elongation_error = size**2 * ellipticity, size**2 * error
    mean = np.average(elongation, weights=elongation_error**-2.0)
    chi2 = np.sum(np.abs(elongation - mean) ** 2 / elongation_error**2) / (2 * len(used) - 2)

    magnitude = np.sqrt(np.maximum(np.abs(ellipticity) ** 2 - 2.0 * error**2, 0.0))
    typical, typical_elongation = float(np.median(magnitude)), float(np.median(size**2 * magnitude))
    if chi2 < MIN_UNEVEN_CHI2 or not typical:
        return None

    along = (elongation * np.exp(-1j * np.angle(elongation.sum()))).real
    shared = float(np.quantile(along + elongation_error, SHARED_QUANTILE))
    shared_fraction = min(max(shared / typical_elongation, 0.0), 1.0)
    if typical * (1.0 - shared_fraction) < MIN_UNEVEN_ELLIPTICITY:
        return None

    sharpest = float(np.quantile(size * (1.0 + error / 2.0), SHARED_QUANTILE))
    return ShapePattern(typical, shared_fraction, max(float(np.median(size)) / sharpest, 1.0))
