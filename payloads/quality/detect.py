"""Detect sources in a background-subtracted image with a watershed from the brightest pixels down.

Pixels above the threshold are processed in order of brightness. A pixel without a brighter neighbour starts a new
source; all others belong to the source of their brightest neighbour. Where two sources meet, the fainter one remains
separate only if enough of its flux is above the saddle between them. This is the deblending of Source Extractor
(Bertin & Arnouts 1996, A&AS 117, 393), with a continuous threshold instead of a few discrete ones.
"""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.quality.bright_pixels import SMOOTHING_FILTER, BrightPixels, find_bright_pixels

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


class _Scratch(NamedTuple):
    """Work arrays for n pixels, which are numbered by their *rank*: brightest first.

    Attributes
    ----------
    neighbours : ndarray of shape (n, 9), int32
        The ranks of the 3x3 pixels around each pixel, row by row; n for those below the threshold.
    labels : ndarray of shape (n,), int64
        The source of each pixel.
    group, parent : ndarray of shape (n,), int64
        By source: union-find links to its group of touching sources, and to the source that absorbs it.
    groups : ndarray of shape (4, n), float64
        Rows 0 to 2 hold each group's flux, number of pixels and main source; row 3 holds the fainter group's excess
        flux at each contact.
    contacts : ndarray of shape (n, 2), int64
        The pairs of sources that touch.
    """

    neighbours: NDArray[np.int32]
    labels: NDArray[np.int64]
    group: NDArray[np.int64]
    parent: NDArray[np.int64]
    groups: NDArray[np.float64]
    contacts: NDArray[np.int64]


@kernel(allocates=False)
def _find_neighbours(
    indices: NDArray[np.int64], ranks: NDArray[np.int64], stride: int, neighbours: NDArray[np.int32]
) -> None:
    """Fill in the ranks of `_Scratch.neighbours` that exist. ``indices`` ascend, in rows of the length ``stride``."""
    n = indices.shape[0]
    for row in range(3):
        first = 0
        for pixel in range(n):
            left = indices[pixel] + (row - 1) * stride - 1
            while first < n and indices[first] < left:
                first += 1
            for other in range(first, min(first + 3, n)):
                if indices[other] <= left + 2:
                    neighbours[ranks[pixel], 3 * row + indices[other] - left] = ranks[other]


@kernel(allocates=False)
def _find_root(chain: NDArray[np.int64], index: int) -> int:
    """Return the root of a union-find chain, and compress the path."""
    while chain[index] != index:
        chain[index] = chain[chain[index]]
        index = chain[index]
    return index


@kernel(allocates=False)
def _merge_groups(
    root: int,
    other_root: int,
    source: int,
    neighbour: int,
    level: float,
    groups: NDArray[np.float64],
    contacts: NDArray[np.int64],
) -> float:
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
    return float(min(root_excess, other_excess))


@kernel(allocates=False)
def _watershed(levels: NDArray[np.float32], min_flux: float, contrast: float, scratch: _Scratch) -> int:
    """Assign every pixel to a source; return the number of sources.

    Parameters
    ----------
    levels : ndarray of shape (n,), float32
        The smoothed values of the pixels, positive, brightest first.
    min_flux, contrast
        Minimum flux of a source above the contact with its neighbour: in the unit of the levels, and as a fraction of
        the whole group's.
    scratch
        Its ``neighbours`` are read, and the other arrays are written.
    """
    n = levels.shape[0]
    neighbours, labels, group, parent = scratch.neighbours, scratch.labels, scratch.group, scratch.parent
    groups, contacts = scratch.groups, scratch.contacts
    excess_flux = groups[3]
    n_sources = n_contacts = 0
    for k in range(n):
        level = float(np.float64(levels[k]))
        n_brighter, brightest = 0, k
        for position in range(9):
            n_brighter += neighbours[k, position] < k
            brightest = min(brightest, neighbours[k, position])
        if n_brighter == 0:
            source = n_sources
            n_sources += 1
            group[source] = parent[source] = source
            groups[0, source], groups[1, source], groups[2, source] = level, 1.0, source
            labels[k] = source
            continue
        source = labels[brightest]
        labels[k] = source
        root = _find_root(group, source)
        groups[0, root] += level
        groups[1, root] += 1.0
        if n_brighter == 1:
            continue
        for position in range(9):
            if neighbours[k, position] < k:
                neighbour = labels[neighbours[k, position]]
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
def _measure_sources(
    pixels: BrightPixels,
    shape: tuple[int, int],
    ranks: NDArray[np.int64],
    ranked_levels: NDArray[np.float32],
    min_flux: float,
    scratch: _Scratch,
    sums: NDArray[np.float64],
) -> int:
    """Find the sources among bright pixels, and compute the sums for each one.

    Parameters
    ----------
    pixels
        In the order of the image.
    shape
        Height and width of the image.
    ranks : ndarray of shape (n,), int64
        The rank of each pixel.
    ranked_levels, min_flux
        As for `_watershed`.
    sums : ndarray of shape (n, 10), float64
        Zeros. Written, by source: pixels (0 for a source that is part of another), sum of the values, sum of the
        levels, and of the levels times x, y, xx, yy and xy; number of touching sources, and of pixels at the image's
        edge.

    Returns
    -------
    n_sources : int
    """
    indices, levels, values = pixels.indices, pixels.levels, pixels.values
    labels, group, parent, groups = scratch.labels, scratch.group, scratch.parent, scratch.groups
    (last_row, last_column), stride = shape, shape[1] + 2
    _find_neighbours(indices, ranks, stride, scratch.neighbours)
    n_sources = _watershed(ranked_levels, min_flux, MIN_CONTRAST, scratch)
    for k in range(indices.shape[0]):
        row = sums[_find_root(parent, labels[ranks[k]])]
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


def detect(
    image: NDArray[np.float32],
    unusable: NDArray[np.bool_],
    *,
    noise: float,
    threshold_sigma: float,
    relative_noise: NDArray[np.float32] | None = None,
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

    Notes
    -----
    Centroids and widths are measured on the smoothed image, as in SExtractor.
    """
    pixels = find_bright_pixels(image, unusable, threshold_sigma * noise, relative_noise)
    if not (n := len(pixels.indices)):
        empty = np.zeros(0)
        return Detections(*(empty,) * 5, np.zeros(0, np.int64), np.zeros(0, np.bool_))
    # Sort by the upper half of the floats' bits: this is accurate to one part in 128 and takes a tenth of the time.
    order = np.argsort(~(pixels.levels.view(np.uint32) >> np.uint32(16)).astype(np.uint16), kind="stable")
    ranks = np.empty(n, np.int64)
    ranks[order] = np.arange(n)
    min_flux = MIN_PROMINENCE_SIGMA * noise * float(np.sum(SMOOTHING_FILTER**2))
    labels, group, parent = np.empty((3, n), np.int64)
    scratch = _Scratch(
        np.full((n, 9), n, np.int32), labels, group, parent, np.empty((4, n)), np.empty((n, 2), np.int64)
    )
    sums, (height, width) = np.zeros((n, 10)), image.shape
    n_sources = _measure_sources(pixels, (height, width), ranks, pixels.levels[order], min_flux, scratch, sums)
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
