"""Detect sources in a background-subtracted image with a watershed from the brightest pixels down.

Pixels above the threshold are processed in order of brightness. A pixel without a brighter neighbour starts a new
source; all others belong to the source of their brightest neighbour. Where two sources meet, the fainter one remains
separate only if enough of its flux is above the saddle between them. This is SExtractor's deblending, with a continuous
threshold instead of a few discrete ones.
"""

from dataclasses import dataclass, field

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.row_blocks import iter_row_blocks

SMOOTHING_FILTER = np.array([1.0, 2.0, 1.0]) / 4.0
"""Smoothing filter along each axis: about the width of a star in the binned image, as in SExtractor's default."""
SMOOTHING_VARIANCE = 0.5
"""Variance that the filter adds to a source along each axis [square of a pixel]."""
MIN_CONTRAST = 0.005
"""Minimum fraction of the group's flux that a separate source must have above the saddle to its neighbour."""
MIN_PROMINENCE_SIGMA = 4.0
"""Minimum flux above that saddle in units of the smoothed noise, so that noise peaks are not sources."""
MIN_DETERMINANT = 0.00694
"""Threshold of the determinant of the moments below which a source is a point or line and gets a pixel's variance."""
PIXEL_VARIANCE = 1.0 / 12.0


@dataclass(frozen=True)
class Detections:
    """Detected sources: unordered arrays of shape (n,), float64, in pixels of the searched image.

    Attributes
    ----------
    x, y
        Centroid.
    flux
        Sum of the source's pixels.
    major, minor
        Standard deviations along the axes.
    n_pixels
        Number of pixels above the threshold.
    is_blended
        Whether it touches another source or the image's edge.
    """

    x: NDArray[np.float64]
    y: NDArray[np.float64]
    flux: NDArray[np.float64]
    major: NDArray[np.float64]
    minor: NDArray[np.float64]
    n_pixels: NDArray[np.int64]
    is_blended: NDArray[np.bool_]


@dataclass
class SearchPlanes:
    """Work arrays that are reused for images of the same size, because allocating them takes longer than the search.

    Attributes
    ----------
    rank : ndarray of shape ((height + 2) * (width + 2),), int32
        Brightness rank of each pixel during a search, with a border so that every pixel has all its neighbours. It is all
        zeros between searches.
    """

    rank: NDArray[np.int32] = field(default_factory=lambda: np.zeros(4, np.int32))

    def allocate(self, height: int, width: int) -> None:
        """Allocate the arrays for an image size, unless they already have that size."""
        if len(self.rank) != (size := (height + 2) * (width + 2)):
            self.rank = np.zeros(size, np.int32)


@kernel(allocates=False)
def _find_root(chain, index):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Return the root of a union-find chain, and compress the path."""
    while chain[index] != index:
        chain[index] = chain[chain[index]]
        index = chain[index]
    return index


@kernel(allocates=False)
def _merge_groups(root, other_root, source, neighbour, level, groups, contacts):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Merge two groups of sources that touch at a level; return the fainter group's flux above that level.

    ``contacts`` receives the fainter group's main source, and the source that it touches.
    """
    flux, size, main_source = groups[0], groups[1], groups[2]
    root_excess, other_excess = flux[root] - level * size[root], flux[other_root] - level * size[other_root]
    is_fainter = root_excess < other_excess
    contacts[0] = main_source[root] if is_fainter else main_source[other_root]
    contacts[1] = neighbour if is_fainter else source
    main_source[root] = main_source[other_root] if is_fainter else main_source[root]
    flux[root] += flux[other_root]
    size[root] += size[other_root]
    return min(root_excess, other_excess)


@kernel(allocates=False)
def _watershed(indices, levels, rank, stride, min_flux, contrast, labels, group, parent, groups, contacts):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Assign every pixel to a source; return the number of sources.

    Parameters
    ----------
    indices : ndarray of shape (n,), int64
        Indices of the pixels in rows of length ``stride``, brightest first; none is in the first or last row or column.
    levels : ndarray of shape (n,), float32
        Their smoothed values, positive.
    rank : ndarray, int32
        Zeros, for all pixels of the image. Written.
    min_flux, contrast
        Minimum flux of a source above the contact with its neighbour: in the unit of the levels, and as a fraction of
        the whole group's.
    labels : ndarray of shape (n,), int64
        Written.
    group, parent : ndarray of shape (n,), int64
        Written, by source: union-find links to its group of touching sources, and to the source that absorbs it.
    groups : ndarray of shape (4, n), float64
        Scratch. Rows 0 to 2 hold each group's flux, number of pixels and main source; row 3 holds the fainter group's
        excess flux at each contact.
    contacts : ndarray of shape (n, 2), int64
        Scratch for the pairs of sources that touch.
    """
    n = indices.shape[0]
    excess_flux = groups[3]
    n_sources = n_contacts = 0
    for k in range(n):
        index, level = indices[k], np.float64(levels[k])
        n_brighter = np.int64(0)
        brightest = np.int64(n + 1)
        for y in range(-1, 2):
            for x in range(-1, 2):
                neighbour_rank = np.int64(rank[index + y * stride + x])
                if neighbour_rank != 0:
                    n_brighter += 1
                    brightest = min(brightest, neighbour_rank)
        rank[index] = k + 1
        if n_brighter == 0:
            source = n_sources
            n_sources += 1
            group[source] = parent[source] = source
            groups[0, source], groups[1, source], groups[2, source] = level, 1.0, source
            labels[k] = source
            continue
        source = labels[brightest - 1]
        labels[k] = source
        root = _find_root(group, source)
        groups[0, root] += level
        groups[1, root] += 1.0
        if n_brighter == 1:
            continue
        for y in range(-1, 2):
            for x in range(-1, 2):
                neighbour_rank = np.int64(rank[index + y * stride + x])
                if neighbour_rank != 0:
                    neighbour = labels[neighbour_rank - 1]
                    other_root = _find_root(group, neighbour)
                    if other_root != root:
                        excess_flux[n_contacts] = _merge_groups(
                            root, other_root, source, neighbour, level, groups, contacts[n_contacts]
                        )
                        group[other_root] = root
                        n_contacts += 1
    for contact in range(n_contacts):
        fainter = contacts[contact, 0]
        if excess_flux[contact] < max(min_flux, contrast * groups[0, _find_root(group, fainter)]):
            parent[fainter] = contacts[contact, 1]
    return n_sources


@kernel(allocates=False)
def measure_sources(indices, levels, values, rank, stride, min_flux, contrast, links, groups, contacts, sums):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Find the sources among bright pixels, and compute the sums for each one.

    Parameters
    ----------
    indices, levels, rank, stride, min_flux, contrast
        As for `_watershed`.
    values : ndarray of shape (n,), float32
        The pixels before smoothing.
    chains, groups, contacts
        Scratch of shapes (3, n), int64; (4, n), float64; (n, 2), int64.
    sums : ndarray of shape (n, 10), float64
        Zeros. Written, by source: pixels (0 for a source that is part of another), sum of the values, sum of the
        levels, and of the levels times x, y, xx, yy and xy; number of touching sources, and of pixels at the image's
        edge.

    Returns
    -------
    n_sources : int
    """
    labels, group, parent = links[0], links[1], links[2]
    n_sources = _watershed(indices, levels, rank, stride, min_flux, contrast, labels, group, parent, groups, contacts)
    last_row, last_column = rank.shape[0] // stride - 2, stride - 2
    for k in range(indices.shape[0]):
        row = sums[_find_root(parent, labels[k])]
        y, x = indices[k] // stride, indices[k] % stride
        level, dx, dy = np.float64(levels[k]), np.float64(x), np.float64(y)
        row[0] += 1.0
        row[1] += values[k]
        row[2] += level
        row[3] += level * dx
        row[4] += level * dy
        row[5] += level * dx * dx
        row[6] += level * dy * dy
        row[7] += level * dx * dy
        row[9] += (y == 1) | (x == 1) | (y == last_row) | (x == last_column)
    n_separate = groups[0]
    for source in range(n_sources):
        n_separate[source] = 0.0
    for source in range(n_sources):
        n_separate[_find_root(group, source)] += parent[source] == source
    for source in range(n_sources):
        sums[source, 8] = n_separate[_find_root(group, source)]
    return n_sources


def _find_bright_pixels(
    image: NDArray[np.float32],
    unusable: NDArray[np.bool_],
    threshold: float,
    relative_noise: NDArray[np.float32] | None,
) -> tuple[NDArray[np.intp], NDArray[np.float32], NDArray[np.float32]]:
    """Return the pixels that exceed the threshold after smoothing.

    Returns
    -------
    indices, levels, values : ndarray of shape (n,)
        Their indices in the image with a border of one pixel, their smoothed values, and their original ones.
    """
    height, width = image.shape
    indices, levels, values = [np.zeros(0, np.intp)], [np.zeros(0, np.float32)], [np.zeros(0, np.float32)]
    for rows in iter_row_blocks(image.shape):
        outer_rows = slice(max(rows.start - 1, 0), min(rows.stop + 1, height))
        pixels = image[outer_rows]
        if unusable[outer_rows].any():
            pixels = pixels.copy()
            pixels[unusable[outer_rows]] = 0.0
        smoothed = cv2.sepFilter2D(
            pixels, cv2.CV_32F, SMOOTHING_FILTER, SMOOTHING_FILTER, borderType=cv2.BORDER_CONSTANT
        )
        inner_rows = slice(rows.start - outer_rows.start, rows.stop - outer_rows.start)
        pixels, smoothed = pixels[inner_rows], smoothed[inner_rows]
        is_bright = smoothed > threshold
        if relative_noise is not None:
            is_bright &= smoothed > threshold * relative_noise[rows]
        y, x = np.divmod(np.flatnonzero(is_bright), width)
        indices.append((rows.start + y + 1) * (width + 2) + x + 1)
        levels.append(np.asarray(smoothed[y, x], np.float32))
        values.append(pixels[y, x])
    return np.concatenate(indices), np.concatenate(levels), np.concatenate(values)


def detect(
    image: NDArray[np.float32],
    unusable: NDArray[np.bool_],
    *,
    noise: float,
    threshold_sigma: float,
    relative_noise: NDArray[np.float32] | None = None,
    planes: SearchPlanes | None = None,
) -> Detections:
    """Find sources above the noise.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        Background subtracted. Not modified.
    unusable : ndarray of the same shape, bool
        Pixels to treat as empty.
    noise
        Noise of a pixel.
    threshold_sigma
        Minimum height of a smoothed pixel, in units of a single pixel's noise.
    relative_noise : ndarray of the same shape, float32
        Noise of each pixel as a multiple of ``noise``; None if it is the same everywhere.
    planes
        Work arrays to reuse; None allocates new ones.

    Notes
    -----
    Centroids and widths are measured on the smoothed image, as in SExtractor.
    """
    height, width = image.shape
    stride = width + 2
    planes = planes or SearchPlanes()
    planes.allocate(height, width)
    indices, levels, values = _find_bright_pixels(image, unusable, threshold_sigma * noise, relative_noise)
    if not len(indices):
        empty = np.zeros(0)
        return Detections(*(empty,) * 5, np.zeros(0, np.int64), np.zeros(0, np.bool_))
    # Sort by the upper half of the floats' bits: this is accurate to one part in 128 and takes a tenth of the time.
    order = np.argsort(~(levels.view(np.uint32) >> np.uint32(16)).astype(np.uint16), kind="stable")
    indices, levels, values = indices[order], levels[order], values[order]
    min_flux = MIN_PROMINENCE_SIGMA * noise * float(np.sum(SMOOTHING_FILTER**2))
    n = len(indices)
    sums = np.zeros((n, 10))
    n_sources = measure_sources(
        indices, levels, values, planes.rank, stride, min_flux, MIN_CONTRAST,
        np.empty((3, n), np.int64), np.empty((4, n)), np.empty((n, 2), np.int64), sums,
    )  # fmt: skip
    planes.rank[indices] = 0
    sums = sums[:n_sources]
    n_pixels, flux, level_sum, x, y, xx, yy, xy, n_touching, n_at_edge = sums[sums[:, 0] > 0].T
    x, y, xx, yy, xy = (total / level_sum for total in (x, y, xx, yy, xy))
    xx, yy, xy = xx - x * x, yy - y * y, xy - x * y
    added_variance = np.where(xx * yy - xy * xy < MIN_DETERMINANT, PIXEL_VARIANCE, 0.0)
    mean_variance, half_difference = 0.5 * (xx + yy) + added_variance, np.hypot(0.5 * (xx - yy), xy)
    return Detections(
        x=x - 1.0,
        y=y - 1.0,
        flux=flux,
        major=np.sqrt(mean_variance + half_difference),
        minor=np.sqrt(np.maximum(mean_variance - half_difference, 0.0)),
        n_pixels=n_pixels.astype(np.int64),
        is_blended=(n_touching > 1) | (n_at_edge > 0),
    )
