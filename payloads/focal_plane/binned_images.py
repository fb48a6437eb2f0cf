"""Read the binned images of a mosaic, subtract their sky and correct their throughput."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from payloads.measured import Metric, get_number
from payloads.quantiles import median
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.definitions.camera.strips import N_STRIPS

if TYPE_CHECKING:
    import cv2

    from payloads.focal_plane import kernels
else:
    cv2, kernels = lazy_module("cv2"), lazy_module("payloads.focal_plane.kernels")

FITS_CARD_BYTES, FITS_BLOCK_BYTES = 80, 2880
"""A FITS header has cards of 80 bytes, in blocks of 2880."""
SKY_CELL_PX = 64
"""Side of the cells for the sky measurement [binned px]: 512 detector pixels, much larger than a star's halo."""
NJY_ZERO_MAG = 31.4
"""AB magnitude of one nanojansky."""
MAX_ZERO_POINT_ERROR_MAG = 0.05
"""Maximum zero-point error. A detector with a larger error uses the median zero point of the focal plane."""

Allocator = Callable[[tuple[int, int]], NDArray[np.float32]]
"""An allocator: a function that returns an uninitialized array of a given shape."""


def _allocate(shape: tuple[int, int]) -> NDArray[np.float32]:
    return np.empty(shape, np.float32)


def read_binned(data: bytes, allocate: Allocator = _allocate) -> NDArray[np.float32]:
    """Return the image of a binned FITS product.

    Reads only the format that workers write: a primary image of 32-bit floats without scaling. A general reader takes
    a millisecond per detector, this one a tenth of that. ``allocate`` allocates the output array.

    Returns
    -------
    image : ndarray of shape (ny, nx), float32, native byte order

    Raises
    ------
    ValueError
        Raised for any other format, and for an incomplete file.
    """
    header: dict[str, str] = {}
    for offset in range(0, len(data) - FITS_CARD_BYTES + 1, FITS_CARD_BYTES):
        card = data[offset : offset + FITS_CARD_BYTES]
        if card[:8] == b"END     ":
            break
        if card[8:10] == b"= ":
            header[card[:8].decode("ascii", "replace").rstrip()] = (
                card[10:].decode("ascii", "replace").split("/")[0].strip()
            )
    else:
        raise ValueError("no image: the FITS header has no end")
    if header.get("SIMPLE") != "T" or header.get("BITPIX") != "-32" or header.get("NAXIS") != "2":
        raise ValueError("no image of 32-bit floats")
    if "BSCALE" in header or "BZERO" in header:
        raise ValueError("a scaled image")
    width, height = int(header["NAXIS1"]), int(header["NAXIS2"])
    begin = (offset // FITS_BLOCK_BYTES + 1) * FITS_BLOCK_BYTES
    if width <= 0 or height <= 0 or len(data) < begin + 4 * width * height:
        raise ValueError(f"{len(data)} bytes are too few for an image of {width} x {height}")
    pixels = np.frombuffer(data, ">f4", width * height, begin).reshape(height, width)
    image = allocate((height, width))
    np.copyto(image, pixels)
    return image


def sky_mesh(image: NDArray[np.float32], *, cell_px: int = SKY_CELL_PX) -> NDArray[np.float32]:
    """Return the sky of a binned image on a coarse grid: the medians of its cells.

    Returns
    -------
    mesh : ndarray of shape (n_rows, n_columns), float32
        One value per cell of about ``cell_px`` to a side; cells without a finite pixel take the image's median.
    """
    ny, nx = image.shape
    mesh = np.empty((max(round(ny / cell_px), 1), max(round(nx / cell_px), 1)), dtype=np.float32)
    kernels.cell_medians(np.ascontiguousarray(image), max(-(-ny // mesh.shape[0]), -(-nx // mesh.shape[1])), mesh)
    is_empty_cell = ~np.isfinite(mesh)
    if is_empty_cell.any():
        mesh[is_empty_cell] = np.median(mesh[~is_empty_cell]) if not is_empty_cell.all() else 0.0
    return mesh


def bin_further(image: NDArray[np.float32], n: int, allocate: Allocator = _allocate) -> NDArray[np.float32]:
    """Return the means of whole blocks of ``n`` by ``n`` pixels; ``allocate`` allocates the output array."""
    height, width = (max(side // n, 1) for side in image.shape)
    blocks = image[: n * height, : n * width]
    return np.asarray(
        cv2.resize(blocks, (width, height), allocate((height, width)), interpolation=cv2.INTER_AREA), np.float32
    )


def fill_gaps_with_sky(image: NDArray[np.float32]) -> NDArray[np.float32]:
    """Fill the NaN rows of a partly processed detector with its smoothed sky background.

    Such a detector is measured only in strips of rows. Dark stripes between them would hide shadows and cloud.
    """
    is_gap = np.isnan(image[:, 0]) & np.isnan(image[:, -1])
    if not is_gap.any() or is_gap.all():
        return image
    mesh = sky_mesh(image, cell_px=max(len(image) // N_STRIPS, 1))
    filled = np.asarray(cv2.resize(mesh, image.shape[::-1], interpolation=cv2.INTER_LINEAR), np.float32)
    filled[~is_gap] = image[~is_gap]
    return filled


def subtract_sky(
    image: NDArray[np.float32],
    *,
    factor: float = 1.0,
    out: NDArray[np.float32] | None = None,
    cell_px: int = SKY_CELL_PX,
) -> NDArray[np.float32]:
    """Return a binned image with its sky subtracted, times a factor.

    Parameters
    ----------
    image : ndarray of shape (ny, nx), float32
        Not modified, unless it is ``out``.
    factor
        E.g. nanojansky per electron.
    out : ndarray of the image's shape, float32
        Output array; a new one is allocated if None.
    cell_px
        As for `sky_mesh`.
    """
    mesh = sky_mesh(image, cell_px=cell_px)
    sky: NDArray[Any] = cv2.resize(mesh, image.shape[::-1], interpolation=cv2.INTER_LINEAR)
    out = np.subtract(image, sky, out=sky if out is None else out)
    if factor != 1.0:
        out *= np.float32(factor)
    return out


@dataclass(frozen=True)
class FluxScale:
    """The flux that corresponds to one electron on each detector.

    Attributes
    ----------
    unit
        ``nJy`` if zero points are in AB magnitudes; otherwise ``e⁻``, scaled to the median throughput of the focal plane.
    factors
        By detector number.
    """

    unit: str
    factors: dict[int, float]


def flux_scale(metrics: Mapping[int, Mapping[str, Metric]], *, exposure_time_s: float | None) -> FluxScale:
    """Return the factors that bring all detectors to a common flux scale.

    Parameters
    ----------
    metrics
        Metrics by detector number; ``zero_point_mag`` is the magnitude of one electron per second. A detector without a
        reliable zero point uses the median of the others. If no detector has one, all images stay in electrons.
    """
    zero_points: dict[int, float] = {}
    systems = set()
    for detector_id, detector_metrics in metrics.items():
        value, error = (get_number(detector_metrics, name) for name in ("zero_point_mag", "zero_point_error_mag"))
        if value is not None and (error or 0.0) <= MAX_ZERO_POINT_ERROR_MAG:
            zero_points[detector_id] = value
            systems.add(detector_metrics.get("zero_point_system"))
    if not zero_points:
        return FluxScale("e⁻", dict.fromkeys(metrics, 1.0))
    median_zero_point = median(list(zero_points.values()))
    is_absolute = systems == {"AB"} and exposure_time_s is not None and exposure_time_s > 0
    target_zero_point, seconds = (
        (NJY_ZERO_MAG, exposure_time_s) if is_absolute and exposure_time_s else (median_zero_point, 1.0)
    )
    factors = {
        detector_id: 10 ** (0.4 * (target_zero_point - zero_points.get(detector_id, median_zero_point))) / seconds
        for detector_id in metrics
    }
    return FluxScale("nJy" if is_absolute else "e⁻", factors)
