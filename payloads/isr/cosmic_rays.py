"""Find cosmic rays, whose edges are sharper than those of any star.

A charged particle leaves its charge in a pixel or along a track one or two pixels wide, while telescope and atmosphere
spread the light of any star. So a pixel is a hit if, in at least one of the four directions through it, the mean of its
two neighbours is too small for the sharpest possible star. The SDSS and LSST pipelines use the same idea (conditions of
the function ``find_cr`` in the SDSS pipeline Photo); here the test is one significance per direction.

One compiled pass over image and variance selects pixels with any contrast, and the other steps check only these. The
tests compare the result with a plain numpy version.
"""

import math
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.isr.contrast import select_by_contrast
from payloads.kernel import kernel
from payloads.mask import BAD, CR, INTRP, NO_DATA, SAT, UNMASKEDNAN
from payloads.plugin import PayloadConfig
from payloads.raw.bit_intrinsics import leading_zeros

UNUSABLE_PLANES = BAD | SAT | NO_DATA | UNMASKEDNAN
"""Mask planes of pixels that cannot be used as neighbours, because their value is not the light that fell on them."""
UNCOUNTED_HIT = 1 << 30
"""A spare bit of the mask, which temporarily marks the hits whose connected group has not been counted yet."""
RING_RADIUS_PX = 3
"""Radius of the square ring whose lower quartile is the local background: 24 pixels, outside the core of a sharp star.
The median would fail between two stars: half of the ring is bright there, and the saddle between them would look like a
hit."""
QUARTILE_SIGMA = 0.6745
"""Distance of a Gaussian's lower quartile from its mean, in standard deviations."""
MIN_RING_PIXELS = 8
"""Minimum number of usable ring pixels for a background estimate. With fewer, the pixel is not tested."""
ROUNDING_MARGIN = 1e-5
"""Relative margin for rounding errors, because the quick pre-tests use a rearranged form of the exact condition."""
MIN_FWHM_PX = 1.2
"""Minimum FWHM of a star that can be distinguished from a hit. Below it, only single hot pixels would be found."""
COARSE_PIXEL_ARCSEC, COARSE_FWHM_PX = 2.0, 1.0
"""With pixels of at least this size, a star can be smaller than a pixel, and this width replaces `MIN_FWHM_PX`."""
STAR_MIN_PEAK_SIGMA, STAR_MIN_NEIGHBOUR_FRACTION, STAR_MAX_AXIS_RATIO = 30.0, 0.2, 1.6
"""A hit looks like a star if it is a peak of this significance, its neighbours along both axes have at least this
fraction of its height, and the fractions of the two axes agree within this ratio."""
MIN_STARS, MIN_STAR_FRACTION = 3, 0.1
"""Minimum number and fraction of the bright hits that look like stars, for the conclusion that stars are being flagged."""
N_HITS_COMPARED_WITH_STARS = 150
"""Number of brightest hits that are compared with stars."""
PRESELECTION_FACTOR = 1.1
"""Minimum contrast between a pixel and a pair of neighbours in the first pass, as a multiple of ``contrast_sigma`` and
in units of the pixel's noise. The weakest real hit has about 25 % more contrast than this. Where the sky is bright,
`_preselection_coefficients` raises the threshold.
"""


class CosmicRayConfig(PayloadConfig):
    """Criteria for cosmic rays."""

    sharpest_fwhm_arcsec: float = Field(
        default=0.5, gt=0, description="FWHM of the sharpest possible star; a larger value finds more tracks."
    )
    min_sigma: float = Field(default=6.0, ge=3, description="Minimum height above the local background [sigma].")
    contrast_sigma: float = Field(
        default=4.0, ge=1, description="Minimum significance of a pixel being sharper than the sharpest star."
    )
    grow_sigma: float = Field(
        default=3.0, ge=1, description="Height and contrast threshold for the neighbours of a hit."
    )
    n_grow: int = Field(default=3, ge=0, le=20, description="Number of iterations that test the neighbours of hits.")
    max_fraction: float = Field(
        default=0.01, gt=0, le=1, description="Maximum fraction of pixels; if more are found, none is flagged."
    )  # fmt: skip
    repair: bool = Field(default=False, description="Replace found pixels by values from their neighbours.")


@dataclass(frozen=True)
class CosmicRays:
    """The cosmic rays found.

    Attributes
    ----------
    n_pixels, n_rays
        Number of pixels with plane CR, and number of connected groups.
    has_too_many_hits
        Whether more than the configured fraction was found. Then nothing is flagged, but the numbers are still given.
    pixels_yx : ndarray of shape (n_flagged, 2), int64
        y and x of the flagged pixels.
    """

    n_pixels: int
    n_rays: int
    has_too_many_hits: bool
    pixels_yx: NDArray[np.int64] = field(default_factory=lambda: np.empty((0, 2), np.int64), compare=False)


@kernel(allocates=False)
def _ring_level(
    image: NDArray[np.float32], mask: NDArray[np.int32], y: int, x: int, scratch: NDArray[np.float32]
) -> Any:
    """Return the lower quartile of the usable ring pixels, NaN with too few."""
    height, width = image.shape
    n = 0
    for dy in range(-RING_RADIUS_PX, RING_RADIUS_PX + 1):
        yy = y + dy
        if yy < 0 or yy >= height:
            continue
        step = 1 if abs(dy) == RING_RADIUS_PX else 2 * RING_RADIUS_PX
        for dx in range(-RING_RADIUS_PX, RING_RADIUS_PX + 1, step):
            xx = x + dx
            if xx < 0 or xx >= width or (mask[yy, xx] & (UNUSABLE_PLANES | CR)) != 0:
                continue
            value = image[yy, xx]
            index = n
            while index > 0 and scratch[index - 1] > value:
                scratch[index] = scratch[index - 1]
                index -= 1
            scratch[index] = value
            n += 1
    if n < MIN_RING_PIXELS:
        return np.nan
    return np.float64(scratch[n // 4])


@kernel(allocates=False)
def _is_ring_above(image: NDArray[np.float32], y: int, x: int, level: float) -> Any:
    """Return whether `_ring_level` is certainly above ``level``, because very few ring pixels are below ``level``."""
    height, width = image.shape
    if not (RING_RADIUS_PX <= y < height - RING_RADIUS_PX and RING_RADIUS_PX <= x < width - RING_RADIUS_PX):
        return False
    limit = np.float32(level)
    n_below = np.int32(0)
    low, high = image[y - RING_RADIUS_PX, x - RING_RADIUS_PX :], image[y + RING_RADIUS_PX, x - RING_RADIUS_PX :]
    for i in range(2 * RING_RADIUS_PX + 1):
        n_below += np.int32(low[i] <= limit) + np.int32(high[i] <= limit)
    for dy in range(1 - RING_RADIUS_PX, RING_RADIUS_PX):
        n_below += np.int32(image[y + dy, x - RING_RADIUS_PX] <= limit) + np.int32(
            image[y + dy, x + RING_RADIUS_PX] <= limit
        )
    # The lower quartile of MIN_RING_PIXELS or more pixels has at least MIN_RING_PIXELS // 4 pixels below it.
    return n_below <= MIN_RING_PIXELS // 4


@kernel(allocates=False)
def _is_ring_between(
    image: NDArray[np.float32], mask: NDArray[np.int32], y: int, x: int, low: float, high: float
) -> Any:
    """Return whether `_ring_level` can be between two levels. Counts pixels, which is faster than sorting."""
    height, width = image.shape
    n = n_low = n_high = 0
    for dy in range(-RING_RADIUS_PX, RING_RADIUS_PX + 1):
        yy = y + dy
        if yy < 0 or yy >= height:
            continue
        step = 1 if abs(dy) == RING_RADIUS_PX else 2 * RING_RADIUS_PX
        for xx in range(x - RING_RADIUS_PX, x + RING_RADIUS_PX + 1, step):
            if 0 <= xx < width:
                is_usable = (mask[yy, xx] & (UNUSABLE_PLANES | CR)) == 0
                n += is_usable
                n_low += is_usable & (image[yy, xx] < low)
                n_high += is_usable & (image[yy, xx] < high)
    return n_low <= n // 4 < n_high


@kernel(allocates=False)
def _compute_min_background(
    image: NDArray[np.float32], y: int, x: int, side: float, diagonal: float, min_contrast: float
) -> Any:
    """Return a background below which no pair of neighbours can make a pixel a hit.

    It follows from the condition in `find_cosmic_rays` with the lowest possible noise: on a higher background, the
    neighbours of a star are a smaller fraction of its height. ``side`` and ``diagonal`` are the neighbour fractions
    from `star_neighbour_fractions`, and ``min_contrast`` is the required contrast in the unit of the image.
    """
    value = np.float64(image[y, x])
    left, right = np.float64(image[y, x - 1]), np.float64(image[y, x + 1])
    side_mean = 0.5 * min(left + right, np.float64(image[y - 1, x]) + np.float64(image[y + 1, x]))
    diagonal_mean = 0.5 * min(
        np.float64(image[y - 1, x - 1]) + np.float64(image[y + 1, x + 1]),
        np.float64(image[y - 1, x + 1]) + np.float64(image[y + 1, x - 1]),
    )
    minimum = min(
        (side_mean + (min_contrast - value) * side) / max(1.0 - side, 1e-9),
        (diagonal_mean + (min_contrast - value) * diagonal) / max(1.0 - diagonal, 1e-9),
    )
    return minimum - ROUNDING_MARGIN * abs(minimum)


@kernel(allocates=False)
def _compute_max_background(value: float, pixel_variance: float, variance_per_unit: float, height_sigma: float) -> Any:
    """Return a background above which the pixel is too faint to be a hit: `_is_hit`'s height test, solved for it."""
    sigma_squared = (height_sigma + QUARTILE_SIGMA) ** 2
    half_linear_term = 0.5 * sigma_squared * variance_per_unit
    peak = max(
        np.sqrt(half_linear_term * half_linear_term + sigma_squared * pixel_variance) - half_linear_term,
        np.sqrt(0.05 * sigma_squared * pixel_variance),
    )
    return value - peak + ROUNDING_MARGIN * (abs(value) + peak)


@kernel(allocates=False)
def _is_near_saturation(mask: NDArray[np.int32], y: int, x: int) -> Any:
    """Return whether a saturated star is near, whose edge and interpolated pixels do not follow a stellar profile."""
    height, width = mask.shape
    for yy in range(max(0, y - 2), min(height, y + 3)):
        for xx in range(max(0, x - 2), min(width, x + 3)):
            if (mask[yy, xx] & (SAT | NO_DATA)) != 0:
                return True
    return False


@kernel(allocates=False)
def _is_hit(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    y: int,
    x: int,
    side: float,
    diagonal: float,
    variance_per_unit: float,
    height_sigma: float,
    contrast_sigma: float,
    scratch: NDArray[np.float32],
) -> Any:
    """Test whether one pixel is a hit; see `find_cosmic_rays`.

    ``side`` and ``diagonal`` come from `star_neighbour_fractions`; ``scratch`` holds the ring's pixels.
    """
    value = np.float64(image[y, x])
    pixel_variance = np.float64(variance[y, x])
    # Most candidates are noise, and most others are in stars: check these cases first.
    max_background = _compute_max_background(value, max(pixel_variance, 0.0), variance_per_unit, height_sigma)
    if _is_ring_above(image, y, x, max_background):
        return False
    min_contrast = contrast_sigma * np.sqrt(max(pixel_variance, 0.0))
    min_background = _compute_min_background(image, y, x, side, diagonal, min_contrast)
    if min_background >= value or (mask[y, x] & (UNUSABLE_PLANES | CR)) != 0:
        return False
    if not _is_ring_between(image, mask, y, x, min_background, max_background):
        return False
    background = _ring_level(image, mask, y, x, scratch)
    if not np.isfinite(background):
        return False
    peak = value - background
    # Noise without the hit: subtract the photon noise that the hit adds.
    sky_variance = max(pixel_variance - variance_per_unit * peak, 0.05 * pixel_variance)
    # The lower quartile of pure noise is `QUARTILE_SIGMA` sigma below the true level, so the threshold is raised by that.
    if not peak > (height_sigma + QUARTILE_SIGMA) * np.sqrt(sky_variance):
        return False
    for direction in range(4):
        dy = 0 if direction == 0 else 1
        dx = 1 if direction == 0 else (0 if direction == 1 else (1 if direction == 2 else -1))
        if ((mask[y + dy, x + dx] | mask[y - dy, x - dx]) & UNUSABLE_PLANES) != 0:
            continue
        fraction = side if direction < 2 else diagonal
        mean = 0.5 * (np.float64(image[y + dy, x + dx]) + np.float64(image[y - dy, x - dx])) - background
        excess = fraction * peak - mean
        excess_variance = fraction * fraction * pixel_variance + 0.5 * (
            sky_variance + variance_per_unit * max(mean, 0.0)
        )
        if excess > 0.0 and excess * excess > contrast_sigma * contrast_sigma * excess_variance:
            return not _is_near_saturation(mask, y, x)
    return False


@kernel(allocates=False)
def _neighbour_value(
    image: NDArray[np.float32], mask: NDArray[np.int32], y: int, x: int, scratch: NDArray[np.float32]
) -> Any:
    """Return the smallest mean of an opposite pair without hits; the ring's level if there is none."""
    min_mean = np.inf
    for direction in range(4):
        dy = 0 if direction == 0 else 1
        dx = 1 if direction == 0 else (0 if direction == 1 else (1 if direction == 2 else -1))
        if ((mask[y + dy, x + dx] | mask[y - dy, x - dx]) & (UNUSABLE_PLANES | CR)) == 0:
            min_mean = min(min_mean, 0.5 * (np.float64(image[y + dy, x + dx]) + np.float64(image[y - dy, x - dx])))
    if not np.isfinite(min_mean):
        min_mean = _ring_level(image, mask, y, x, scratch)
    return np.float32(min_mean if np.isfinite(min_mean) else image[y, x])


@kernel
def _search_hits(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    side: float,
    diagonal: float,
    variance_per_unit: float,
    min_sigma: float,
    contrast_sigma: float,
    grow_sigma: float,
    n_grow: int,
    hits: NDArray[np.int64],
    original_values: NDArray[np.float32],
    coefficients: NDArray[np.float32],
) -> Any:
    """Fill ``hits`` with y and x, and ``original_values`` with the pixel values; return their number, -1 if too many.

    Hits get the mask plane CR, and are replaced in the image by the value of their neighbours.
    """
    height, width = image.shape
    n_max = hits.shape[0]
    scratch = np.empty(8 * RING_RADIUS_PX, dtype=np.float32)
    # Test pixels a few rows later, when their whole ring is in the cache.
    candidate_rows = np.empty((RING_RADIUS_PX + 1, -(-width // 64) * 4), dtype=np.uint16)
    candidate_rows[:] = 0
    n = 0
    for newest_row in range(1, height - 1 + RING_RADIUS_PX):
        if newest_row < height - 1:
            row = candidate_rows[newest_row % (RING_RADIUS_PX + 1)]
            select_by_contrast(
                image[newest_row + 1], image[newest_row], image[newest_row - 1], variance[newest_row], coefficients, row
            )
        y = newest_row - RING_RADIUS_PX
        if y < 1:
            continue
        candidate_bits = candidate_rows[y % (RING_RADIUS_PX + 1)]
        words = candidate_bits.view(np.uint64)
        for word in range(words.shape[0]):
            if words[word] == 0:
                continue
            remaining_bits = words[word]
            while remaining_bits != 0:
                # The lowest bit is the leftmost pixel.
                lowest_bit = remaining_bits & (~remaining_bits + np.uint64(1))
                remaining_bits ^= lowest_bit
                x = 64 * word + 64 - leading_zeros(lowest_bit)
                if _is_hit(
                    image, variance, mask, y, x, side, diagonal, variance_per_unit, min_sigma, contrast_sigma, scratch
                ):
                    if n == n_max:
                        return -1
                    hits[n, 0] = y
                    hits[n, 1] = x
                    n += 1
    for i in range(n):
        mask[hits[i, 0], hits[i, 1]] |= CR
    first = 0
    for _ in range(n_grow):
        last = n
        for i in range(first, last):
            original_values[i] = image[hits[i, 0], hits[i, 1]]
        for i in range(first, last):
            image[hits[i, 0], hits[i, 1]] = _neighbour_value(image, mask, hits[i, 0], hits[i, 1], scratch)
        for i in range(first, last):
            for yy in range(max(1, hits[i, 0] - 1), min(height - 1, hits[i, 0] + 2)):
                for xx in range(max(1, hits[i, 1] - 1), min(width - 1, hits[i, 1] + 2)):
                    if _is_hit(
                        image,
                        variance,
                        mask,
                        yy,
                        xx,
                        side,
                        diagonal,
                        variance_per_unit,
                        grow_sigma,
                        grow_sigma,
                        scratch,
                    ):
                        if n == n_max:
                            for j in range(n):
                                mask[hits[j, 0], hits[j, 1]] &= ~CR
                            for j in range(last):
                                image[hits[j, 0], hits[j, 1]] = original_values[j]
                            return -1
                        mask[yy, xx] |= CR
                        hits[n, 0] = yy
                        hits[n, 1] = xx
                        n += 1
        first = last
        if n == last:
            break
    for i in range(first, n):
        original_values[i] = image[hits[i, 0], hits[i, 1]]
    for i in range(first, n):
        image[hits[i, 0], hits[i, 1]] = _neighbour_value(image, mask, hits[i, 0], hits[i, 1], scratch)
    return n


@kernel
def _restore_and_count(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    hits: NDArray[np.int64],
    original_values: NDArray[np.float32],
    repair: bool,
) -> Any:
    """Restore the hits' original values unless ``repair`` is set; return the number of connected groups of hits."""
    n = hits.shape[0]
    scratch = np.empty(8 * RING_RADIUS_PX, dtype=np.float32)
    for i in range(n):
        y, x = hits[i, 0], hits[i, 1]
        if repair:
            mask[y, x] |= INTRP
            background = _ring_level(variance, mask, y, x, scratch)
            if np.isfinite(background):
                variance[y, x] = background
        else:
            image[y, x] = original_values[i]
    # Count groups by clearing a separate flag along each one. CR itself may have been set before on other pixels.
    for i in range(n):
        mask[hits[i, 0], hits[i, 1]] |= UNCOUNTED_HIT
    stack = np.empty((n + 1, 2), dtype=np.int64)
    n_groups = 0
    height, width = image.shape
    for i in range(n):
        if (mask[hits[i, 0], hits[i, 1]] & UNCOUNTED_HIT) == 0:
            continue
        n_groups += 1
        depth = 1
        stack[0, 0], stack[0, 1] = hits[i, 0], hits[i, 1]
        mask[hits[i, 0], hits[i, 1]] &= ~UNCOUNTED_HIT
        while depth > 0:
            depth -= 1
            y, x = stack[depth, 0], stack[depth, 1]
            for yy in range(max(0, y - 1), min(height, y + 2)):
                for xx in range(max(0, x - 1), min(width, x + 2)):
                    if (mask[yy, xx] & UNCOUNTED_HIT) != 0:
                        mask[yy, xx] &= ~UNCOUNTED_HIT
                        stack[depth, 0], stack[depth, 1] = yy, xx
                        depth += 1
    return n_groups


def star_neighbour_fractions(fwhm_px: float, min_fwhm_px: float = MIN_FWHM_PX) -> tuple[float, float]:
    """Return the minimum brightness of the neighbours of a star's brightest pixel, relative to that pixel.

    Parameters
    ----------
    fwhm_px, min_fwhm_px
        FWHM of the sharpest star, and its lower limit.

    Returns
    -------
    side, diagonal
        For neighbours along rows and columns, and for diagonal ones. The values are for a Gaussian centred on a pixel.
        At other positions, or with the pixel's own width, the pair's mean is a larger fraction.

    Examples
    --------
    >>> tuple(round(value, 3) for value in star_neighbour_fractions(3.0))
    (0.735, 0.54)
    """
    side = math.exp(-4.0 * math.log(2.0) / max(fwhm_px, min_fwhm_px) ** 2)
    return side, side * side


def _preselection_coefficients(
    side: float, diagonal: float, variance_per_unit: float, config: CosmicRayConfig
) -> NDArray[np.float32]:
    """Return the minimum contrast of a hit, in the form that `payloads.isr.contrast.select_by_contrast` takes.

    Let p be the height of a hit, s its noise, n the part of that noise that is not from its own signal, and f the
    neighbour fraction of a star. By the conditions of `find_cosmic_rays`, p is above ``min_sigma n``, and the contrast
    is above ``contrast_sigma sqrt(f² s² + n²/2) + (1 - f) p``. If n² is at least s²/2, that is ``upper_sigma s``.
    Otherwise half of s² is signal of the hit, and p is so large that the contrast is also above ``upper_sigma s``,
    unless s is only a few photons.
    """
    lower_sigma = PRESELECTION_FACTOR * config.contrast_sigma
    upper_sigma, photons = math.inf, 0.0
    for fraction in (side, diagonal):
        height = (config.min_sigma + QUARTILE_SIGMA) * math.sqrt(0.5)
        upper_sigma = min(
            upper_sigma, config.contrast_sigma * math.sqrt(fraction**2 + 0.25) + (1.0 - fraction) * height
        )
    upper_sigma = max(lower_sigma, (1.0 - 1e-3) * upper_sigma)
    for fraction in (side, diagonal):
        photons = max(photons, 2.0 * (upper_sigma - config.contrast_sigma * fraction) / max(1.0 - fraction, 1e-9))
    steep_offset = (upper_sigma**2 - lower_sigma**2) * (max(photons, 0.0) * variance_per_unit) ** 2
    return np.array([lower_sigma**2, upper_sigma**2, steep_offset], dtype=np.float32)


def _hits_include_stars(
    image: NDArray[np.float32], variance: NDArray[np.float32], hits: NDArray[np.int64], values: NDArray[np.float32]
) -> bool:
    """Return whether many of the brightest hits are round and soft, like stars that are sharper than expected.

    ``values`` are the original pixel values at ``hits``. In ``image``, they are already replaced by their neighbours'.
    """
    if len(hits) < MIN_STARS:
        return False
    y, x = hits.T
    replaced = image[y, x]
    image[y, x] = values
    brightest = np.argsort(-values)[:N_HITS_COMPARED_WITH_STARS]
    offsets = np.arange(-RING_RADIUS_PX, RING_RADIUS_PX + 1)
    rows = (y[brightest, None] + offsets).clip(0, image.shape[0] - 1)[:, :, None]
    stamps = image[rows, (x[brightest, None] + offsets).clip(0, image.shape[1] - 1)[:, None, :]]
    image[y, x] = replaced
    corners = stamps[:, :: 2 * RING_RADIUS_PX, :: 2 * RING_RADIUS_PX].min(axis=(1, 2), keepdims=True)
    core = (stamps - corners)[:, RING_RADIUS_PX - 1 : RING_RADIUS_PX + 2, RING_RADIUS_PX - 1 : RING_RADIUS_PX + 2]
    noise = np.sqrt(np.maximum(variance[rows[:, 0, 0], x[brightest]], 0.0))
    core = core[(core[:, 1, 1] >= core.max(axis=(1, 2))) & (core[:, 1, 1] > STAR_MIN_PEAK_SIGMA * noise)]
    narrow_fraction, wide_fraction = (
        np.sort([core[:, 1, ::2].mean(axis=1), core[:, ::2, 1].mean(axis=1)], axis=0) / core[:, 1, 1]
    )
    diagonal = np.minimum(core[:, 0, 0] + core[:, 2, 2], core[:, 0, 2] + core[:, 2, 0]) / (2.0 * core[:, 1, 1])
    is_star = (
        (narrow_fraction > STAR_MIN_NEIGHBOUR_FRACTION)
        & (wide_fraction < STAR_MAX_AXIS_RATIO * narrow_fraction)
        & (STAR_MAX_AXIS_RATIO * diagonal > narrow_fraction * wide_fraction)
    )
    return bool(np.count_nonzero(is_star) >= max(MIN_STARS, MIN_STAR_FRACTION * len(core)))


def find_cosmic_rays(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    *,
    pixel_scale_arcsec: float,
    variance_per_unit: float = 1.0,
    config: CosmicRayConfig | None = None,
    may_have_stars: bool = True,
) -> CosmicRays:
    """Set plane CR on cosmic rays.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        Calibrated, with its sky. Unchanged on return, unless ``repair`` is set.
    variance : ndarray of the same shape, float32, unit squared
        Includes photon noise. Changed only at repaired pixels.
    mask : ndarray of the same shape, int32
        CR is added, and INTRP at repaired pixels.
    pixel_scale_arcsec
        The pixel scale.
    variance_per_unit
        Variance that one unit of light adds: 1 in electron, 1 / gain in ADU.
    may_have_stars
        False for an unlit image, in which round hits are hits too.

    Returns
    -------
    CosmicRays

    Raises
    ------
    ValueError
        Raised if the planes differ in shape.

    Notes
    -----
    A pixel is a hit if it is ``min_sigma`` above the local background (the lower quartile of a ring) and, for one of
    the four pairs of opposite neighbours with mean m, ``f p - m`` exceeds ``contrast_sigma`` times its noise. Here p is
    the height of the pixel, and f is the minimum neighbour fraction of a star of ``sharpest_fwhm_arcsec``
    (`star_neighbour_fractions`). Then, up to ``n_grow`` times, hits are replaced by their neighbours' value, and the
    pixels around them are tested with ``grow_sigma``. Hot pixels that are missing from the defect map are also
    flagged, because one image cannot distinguish them. The outermost rows and columns are not tested.

    If the hits include stars, because the seeing is better than expected or the pixel scale is wrong, the search is
    repeated for the sharpest stars that can still be distinguished from hits.
    """
    if not image.shape == variance.shape == mask.shape:
        raise ValueError(f"image {image.shape}, variance {variance.shape} and mask {mask.shape} differ in shape")
    config = config or CosmicRayConfig()
    min_fwhm_px = COARSE_FWHM_PX if pixel_scale_arcsec >= COARSE_PIXEL_ARCSEC else MIN_FWHM_PX
    n_max = max(int(config.max_fraction * image.size), 1)
    hits = np.empty((n_max, 2), dtype=np.int64)
    original_values = np.empty(n_max, dtype=np.float32)
    for fwhm_px in (config.sharpest_fwhm_arcsec / pixel_scale_arcsec, min_fwhm_px):
        side, diagonal = star_neighbour_fractions(fwhm_px, min_fwhm_px)
        n = _search_hits(
            image, variance, mask, side, diagonal, variance_per_unit, config.min_sigma, config.contrast_sigma,
            config.grow_sigma, config.n_grow, hits, original_values,
            _preselection_coefficients(side, diagonal, variance_per_unit, config),
        )  # fmt: skip
        if n < 0:
            return CosmicRays(n_max, 0, has_too_many_hits=True)
        is_final = fwhm_px <= min_fwhm_px or not may_have_stars
        if is_final or not _hits_include_stars(image, variance, hits[:n], original_values[:n]):
            break
        y, x = hits[:n].T
        image[y, x] = original_values[:n]
        mask[y, x] &= ~CR
    n_rays = _restore_and_count(image, variance, mask, hits[:n], original_values[:n], config.repair)
    return CosmicRays(int(n), int(n_rays), has_too_many_hits=False, pixels_yx=hits[:n])
