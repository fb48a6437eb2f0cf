"""Prepare images for resampling and subtraction: bin them, subtract the sky, fill bad pixels, and map pixel positions."""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np
import sep
from numpy.typing import NDArray

from payloads.difference.detector_wcs import DetectorWcs
from payloads.difference.kernels import GOOD, LANCZOS, NO_DATA, bin_planes, fill_bad_pixels, warp
from payloads.difference.template_file import VARIANCE_BIN_PX, Template
from payloads.difference.tiles import TileGeometry
from payloads.mask import CR, EDGE, NOT_FOR_STATISTICS, SAT, SUSPECT
from rapid.errors import PayloadError

UNRELIABLE_PIXEL_BITS = NOT_FOR_STATISTICS | CR | EDGE | SUSPECT
"""Mask planes of unreliable pixels. SUSPECT is included because a star's peak flattens before it saturates."""
BACKGROUND_BOX_PX = 128
"""Size of the background mesh cells, in detector pixels. The payload `quality` uses the same."""
NODE_STEP_PX = 32
"""Positions are computed at every 32nd pixel; interpolation between them is exact to 1e-4 pixel."""
FILL_RADIUS_PX = 3
MIN_GOOD_FRACTION = 0.01

Coordinates = tuple[NDArray[np.float64], NDArray[np.float64]]


@dataclass(frozen=True)
class BinnedPlanes:
    """A binned, background-subtracted image.

    Attributes
    ----------
    image, variance : ndarray of shape (height, width), float32
        Sums over blocks of ``factor`` x ``factor`` pixels, and their variance.
    quality : ndarray of the same shape, uint8
        As in `payloads.difference.kernels`.
    sky_variance
        Median variance of a good block.
    """

    image: NDArray[np.float32]
    variance: NDArray[np.float32]
    quality: NDArray[np.uint8]
    factor: int
    sky_variance: float


def choose_bin_factor(pixel_arcsec: float, template_arcsec: float) -> int:
    """Return the binning that makes pixels as large as a template's, or a little smaller.

    Examples
    --------
    >>> choose_bin_factor(0.2, 0.4), choose_bin_factor(0.0957, 0.4), choose_bin_factor(0.26, 0.4)
    (2, 4, 1)
    """
    return max(1, int(template_arcsec / pixel_arcsec + 0.25))


def prepare_planes(
    image: NDArray[np.float32], variance: NDArray[np.float32], mask: NDArray[np.int32], *, factor: int
) -> BinnedPlanes:
    """Bin an image, subtract its sky, and fill its bad pixels by interpolation.

    Parameters
    ----------
    image, variance : ndarray of shape (height, width), float32
    mask : ndarray of the same shape, int32
        Planes of `payloads.mask`.

    Raises
    ------
    PayloadError
        Raised if there are hardly any good pixels.
    """
    shape = (image.shape[0] // factor, image.shape[1] // factor)
    sums, variances, quality = np.empty(shape, np.float32), np.empty(shape, np.float32), np.empty(shape, np.uint8)
    bin_planes(
        np.ascontiguousarray(image, np.float32),
        np.ascontiguousarray(variance, np.float32),
        np.ascontiguousarray(mask, np.int32),
        UNRELIABLE_PIXEL_BITS,
        SAT,
        factor,
        sums,
        variances,
        quality,
    )
    not_good = quality != GOOD
    n_good = not_good.size - int(np.count_nonzero(not_good))
    if n_good < max(MIN_GOOD_FRACTION * not_good.size, 1):
        raise PayloadError("the image has hardly any good pixels")
    background_box_px = max(8, BACKGROUND_BOX_PX // factor)
    sky = sep.Background(
        sums, mask=not_good, bw=min(background_box_px, shape[1]), bh=min(background_box_px, shape[0]), fw=3, fh=3
    )
    sums -= sky.back(dtype=np.float32)
    fill_bad_pixels(sums, quality, FILL_RADIUS_PX)
    sky_variance = (
        float(np.median(variances[::4, ::4][~not_good[::4, ::4]])) if n_good > 64 else float(np.median(variances))
    )
    # A block without good pixels has no variance.
    variances[variances <= 0] = sky_variance
    return BinnedPlanes(sums, variances, quality, factor, sky_variance)


def make_interpolation_grid(
    shape: tuple[int, int], transform: Callable[[NDArray[np.float64], NDArray[np.float64]], Coordinates]
) -> Coordinates:
    """Transform a grid of every 32nd pixel of one image to the pixel coordinates of another image.

    Parameters
    ----------
    shape
        Height and width of the image.
    transform
        Converts pixels of the first image to coordinates in the other, arrays of shape (n,).

    Returns
    -------
    node_x, node_y : ndarray of shape (n_rows + 1, n_columns + 1), float64
    """
    rows, columns = (-(-size // NODE_STEP_PX) + 1 for size in shape)
    y, x = np.mgrid[0:rows, 0:columns].astype(np.float64) * NODE_STEP_PX
    node_x, node_y = transform(x.ravel(), y.ravel())
    return node_x.reshape(rows, columns), node_y.reshape(rows, columns)


def empty_planes(shape: tuple[int, int]) -> tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.uint8]]:
    """Return empty planes: image, variance and quality."""
    return np.zeros(shape, np.float32), np.zeros(shape, np.float32), np.full(shape, NO_DATA, np.uint8)


def warp_to_tile(
    planes: BinnedPlanes,
    detector_wcs: DetectorWcs,
    geometry: TileGeometry,
    out: tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.uint8]],
) -> None:
    """Resample a detector's image onto a tile, where the tile has no data yet."""
    factor = planes.factor

    def transform(x: NDArray[np.float64], y: NDArray[np.float64]) -> Coordinates:
        x_px, y_px = detector_wcs.to_px(*geometry.to_sky(x, y))
        return (x_px - (factor - 1) / 2) / factor, (y_px - (factor - 1) / 2) / factor

    nodes = make_interpolation_grid((geometry.height, geometry.width), transform)
    image, variance, quality = out
    warp(planes.image, planes.variance, 1, planes.quality, *nodes, NODE_STEP_PX, LANCZOS, image, variance, quality)


def warp_to_detector(
    template: Template,
    detector_wcs: DetectorWcs,
    factor: int,
    out: tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.uint8]],
) -> None:
    """Resample a template onto a detector's binned image, where there are no data yet."""

    def transform(x: NDArray[np.float64], y: NDArray[np.float64]) -> Coordinates:
        sky = detector_wcs.to_sky(x * factor + (factor - 1) / 2, y * factor + (factor - 1) / 2)
        return template.geometry.to_px(*sky)

    nodes = make_interpolation_grid(out[0].shape, transform)
    image, variance, quality = out
    warp(
        template.image,
        template.variance,
        VARIANCE_BIN_PX,
        template.quality,
        *nodes,
        NODE_STEP_PX,
        LANCZOS,
        image,
        variance,
        quality,
    )
