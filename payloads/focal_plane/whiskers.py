"""Make the PSF map, which has the size and shape of the PSF over the focal plane.

A *whisker* is one entry of the map. It is drawn as a line along the PSF's major axis, with a length proportional to the
ellipticity.

The map is made from the star tables after the summary is published. Large cameras get one whisker for each detector,
and cameras with few detectors get a grid of whiskers on each.
"""

import json
from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
import structlog
from numpy.typing import NDArray
from pydantic import Field

from payloads.focal_plane.sky_angles import altaz_axes, detector_axes, find_zenith_direction, rotate_ellipticity
from payloads.measured import MeasuredDetector, Products
from payloads.quantiles import median
from rapid.definitions.camera.geometry import detector_to_focal_plane
from rapid.definitions.camera.models import Camera, Detector
from rapid.documents import FrozenModel
from rapid.errors import RapidError

log = structlog.get_logger()

AltAzMatrix = NDArray[np.float64]
"""A matrix from focal-plane to alt-az axes, as `altaz_axes` returns it."""

MIN_STARS = 3
"""Minimum number of stars in a cell. The median of fewer is too noisy."""
GRID_SIZES = ((1, 8), (9, 4), (21, 3), (80, 2))
"""Pairs of (maximum number of detectors, cells per detector side). Larger cameras have one cell per detector."""


class Whisker(FrozenModel):
    """The PSF in one cell of a detector: medians of its stars."""

    detector: int
    x_mm: float
    y_mm: float
    fwhm_arcsec: float
    e1: float = Field(description="In the focal plane; positive if elongated along x.")
    e2: float
    e1_altaz: float | None = Field(default=None, description="Positive if elongated along the azimuth.")
    e2_altaz: float | None = None
    n_stars: int


class PsfMap(FrozenModel):
    """All whiskers of an exposure."""

    zenith_deg: float | None = Field(
        default=None, description="Direction of the zenith in the focal plane, clockwise from +y; None if not known."
    )
    parity: int = Field(default=1, description="The camera parity assumed for the alt-az ellipticities.")
    whiskers: list[Whisker] = Field(default_factory=list)


def choose_grid_size(n_detectors: int) -> int:
    """Return the number of grid cells along each side of a detector, for a map with this number of detectors."""
    return next((cells_per_side for max_detectors, cells_per_side in GRID_SIZES if n_detectors <= max_detectors), 1)


def make_psf_map(
    camera: Camera, results: Iterable[MeasuredDetector], products: Products, info: Mapping[str, Any]
) -> PsfMap:
    """Return the PSF map of an exposure.

    Parameters
    ----------
    results
        Results of one pipeline; those without PSF stars are ignored.
    products
        The store with their star tables. If a table cannot be read, the medians in the detector's metrics are used.
    info
        The exposure's metadata, for the direction of the zenith.
    """
    with_psf = [result for result in results if isinstance(result.metrics.get("psf_fwhm_arcsec"), float)]
    zenith = find_zenith_direction(info, camera)
    altaz_matrix = None if zenith is None else altaz_axes(zenith, camera.parity)
    cells_per_side = choose_grid_size(len(with_psf))
    whiskers = []
    for result in with_psf:
        detector = camera.by_id.get(result.detector)
        if detector is not None:
            whiskers += _make_detector_whiskers(
                detector, result, products, cells_per_side=cells_per_side, altaz_matrix=altaz_matrix
            )
    return PsfMap(zenith_deg=zenith, parity=camera.parity, whiskers=whiskers)


def _make_detector_whiskers(
    detector: Detector,
    result: MeasuredDetector,
    products: Products,
    *,
    cells_per_side: int,
    altaz_matrix: AltAzMatrix | None,
) -> list[Whisker]:
    stars = _read_psf_stars(result, products) if cells_per_side > 1 else None
    cell_whiskers = (
        []
        if stars is None
        else _make_grid_whiskers(detector, stars, cells_per_side=cells_per_side, altaz_matrix=altaz_matrix)
    )
    if cell_whiskers:
        return cell_whiskers
    # Use one whisker for the whole detector. This also applies if no cell has enough stars.
    middle = ((detector.width - 1) / 2, (detector.height - 1) / 2)
    metrics = result.metrics
    medians = [metrics.get(key) for key in ("psf_fwhm_arcsec", "psf_e1", "psf_e2")]
    n_stars = metrics.get("n_psf_stars")
    return [_make_whisker(detector, *middle, medians, int(n_stars) if isinstance(n_stars, int) else 0, altaz_matrix)]


def _make_grid_whiskers(
    detector: Detector, stars: dict[str, Any], *, cells_per_side: int, altaz_matrix: AltAzMatrix | None
) -> list[Whisker]:
    columns = np.clip((stars["x"] / detector.width * cells_per_side).astype(int), 0, cells_per_side - 1)
    rows = np.clip((stars["y"] / detector.height * cells_per_side).astype(int), 0, cells_per_side - 1)
    cell_whiskers = []
    for row in range(cells_per_side):
        for column in range(cells_per_side):
            in_cell = (rows == row) & (columns == column)
            n = int(np.count_nonzero(in_cell))
            if n >= MIN_STARS:
                medians = [median(stars[key][in_cell]) for key in ("fwhm_arcsec", "e1", "e2")]
                x, y = (
                    (index + 0.5) / cells_per_side * size
                    for index, size in ((column, detector.width), (row, detector.height))
                )
                cell_whiskers.append(_make_whisker(detector, x, y, medians, n, altaz_matrix))
    return cell_whiskers


def _make_whisker(
    detector: Detector, x_px: float, y_px: float, medians: list[Any], n_stars: int, altaz_matrix: AltAzMatrix | None
) -> Whisker:
    fwhm, *shape = (float(value) if isinstance(value, int | float) else 0.0 for value in medians)
    e1, e2 = rotate_ellipticity(shape[0], shape[1], detector_axes(detector.n_quarter))
    altaz = rotate_ellipticity(e1, e2, altaz_matrix) if altaz_matrix is not None else (None, None)
    x_mm, y_mm = detector_to_focal_plane(detector, x_px, y_px)
    return Whisker(
        detector=detector.id,
        x_mm=float(x_mm),
        y_mm=float(y_mm),
        fwhm_arcsec=fwhm,
        e1=e1,
        e2=e2,
        e1_altaz=altaz[0],
        e2_altaz=altaz[1],
        n_stars=n_stars,
    )


def _read_psf_stars(result: MeasuredDetector, products: Products) -> dict[str, Any] | None:
    key = result.products.get("stars")
    if key is None:
        return None
    try:
        table = json.loads(products.get(key))
        psf = np.array(table["is_psf_star"], dtype=bool)
        stars = {name: np.array(table[name], dtype=np.float64)[psf] for name in ("x", "y", "fwhm_arcsec", "e1", "e2")}
    except (RapidError, ValueError, KeyError, TypeError, IndexError) as error:
        log.warning("star table left out of the PSF map", key=key, error=str(error))
        return None
    good = np.isfinite(np.vstack(list(stars.values()))).all(axis=0)
    return {name: values[good] for name, values in stars.items()}
