"""Measure the sky and detect sources on a binned copy of an image.

The full-size image is read only once, for binning. On the copy, background and detection take a quarter (2x2) or a
sixteenth (4x4) of the time. The purpose is the sky level and the positions of stars, not a complete catalogue.

A *block* is one pixel of the binned copy. A *cell* is one box of the mesh of `payloads.quality.background_mesh`.
"""

import math
from dataclasses import dataclass, field, fields, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.mask import BAD, CR, NO_DATA, SAT, UNMASKEDNAN
from payloads.quality.background_mesh import (
    clipped_scatter,
    measure_block_scatter,
    measure_pixel_noise,
    subtract_background,
    subtract_diffuse_light,
)
from payloads.quality.binning import BAD_BLOCK, bin_image, flag_pixels
from payloads.quality.detect import detect
from payloads.quality.kernels import sample_residuals
from payloads.quantiles import median, percentiles
from payloads.small_blocks import BLOCK_SIDE_PX, SmallBlocks

UNDETECTABLE_PLANES = BAD | CR | NO_DATA | UNMASKEDNAN
"""Mask planes of unusable pixels. Saturated pixels are used, so that a saturated star is one source and not a ring."""
BACKGROUND_BOX_PX = 128
"""Side of a background cell [full-resolution px]: wider than the relevant wings of stars, 1/32 of a CCD."""
FINE_BOX_DIVISORS = (2, 4, 4, 8, 8)
"""Sides of the cells of the passes that measure diffuse light, as divisors of the side of a background cell.

The finer passes are repeated, because the level of a cell is its average, and so misses a part of any curvature.
"""
MAX_PLAIN_SKY_RATIO = 1.05
"""Ratio of the scatter of blocks to their noise below which those passes are skipped. They change nothing below 1.14."""
MAX_SMOOTH_SKY_RATIO = math.sqrt(2.0)
"""That ratio after the passes, above which the remaining light adds more variance than the noise has."""
MIN_BOX_PX, FINEST_BOX_PX = BACKGROUND_BOX_PX // 4, BACKGROUND_BOX_PX // FINE_BOX_DIVISORS[-1]
"""Side of the smallest of these cells for most images, and for sharp stars on a rough nebula [full-resolution px]."""
MIN_BLOCK_NOISE_RATIO = 0.8
"""Minimum noise of a block relative to that of the mean of its pixels.

If most pixels are warm, the clipping within the cells keeps only the coolest, and the others would be detected.
"""
N_NOISE_SAMPLES = 65_536
"""Number of pixels for the noise: their clipped scatter is accurate to 0.3 %."""
NOISY_TILE_BLOCKS = 32
"""Side of the tiles whose noise is compared with that of the detector."""
NOISY_TILE_RATIO = 2.0
"""Minimum ratio of a tile's noise to the detector's for the tile to get its own threshold, as in a noisy amp."""
MAX_SCATTER_TO_ROUGHNESS = 3.0
"""Maximum ratio of a tile's scatter about the background to its block-to-block noise. Any excess is real structure."""
N_STEP_SAMPLES = 4096
"""Number of pixels that are searched for a clipped or coarsely digitised sky."""
MIN_USABLE_FRACTION = 0.01
"""Minimum fraction of good pixels for a sky level."""
NO_MASK: NDArray[np.int32] = np.zeros((0, 0), dtype=np.int32)


@dataclass
class SkyWorkspace:
    """Memory for the binned image, which a worker reuses from image to image."""

    memory: NDArray[np.float32] = field(default_factory=lambda: np.empty(0, np.float32))

    def get_plane(self, height: int, width: int) -> NDArray[np.float32]:
        """Return an uninitialized plane, which the next call overwrites."""
        if self.memory.size < height * width:
            self.memory = np.empty(height * width, np.float32)
        return self.memory.reshape(-1)[: height * width].reshape(height, width)


@dataclass(frozen=True)
class SkyBackground:
    """Level and noise of the sky, in the unit of the image.

    Attributes
    ----------
    level
        Median of the background over the detector; None if almost no pixel is usable.
    noise
        Clipped standard deviation of single full-resolution pixels about the background.
    gradient
        Difference between the largest and smallest background cells (95th and 5th percentile).
    subtracted_image : ndarray of shape (height // factor, width // factor), float32
        Binned image minus its background; overwritten by the next image of the same workspace.
    level_map : ndarray of shape (ceil(height / level_factor), ceil(width / level_factor)), float32
        The background itself, in blocks of ``level_factor`` full-resolution pixels.
    unusable : ndarray of the shape of ``subtracted_image``, bool
        Blocks with too few good pixels.
    bin_factor
        Side of a block [px].
    block_noise
        Noise of a block of the binned image.
    relative_noise : ndarray of the shape of ``subtracted_image``, float32
        Local noise as a multiple of ``block_noise``; None if the noise is uniform.
    has_diffuse_light
        Whether the background includes a nebula, a galaxy or other light that needed a finer mesh.
    is_rough
        Whether even that mesh has left much of this light.
    is_refined
        Whether the mesh is the finest one, because the sky was rough.
    is_flattened
        Whether this is the sky of an image from `flatten_background`. ``level_map`` still describes the original.
    """

    level: float | None
    noise: float | None
    gradient: float | None
    subtracted_image: NDArray[np.float32]
    level_map: NDArray[np.float32]
    unusable: NDArray[np.bool_]
    block_noise: float
    bin_factor: int
    level_factor: int
    n_bad_px: int
    n_saturated_px: int
    relative_noise: NDArray[np.float32] | None = None
    has_diffuse_light: bool = False
    is_rough: bool = False
    is_refined: bool = False
    is_flattened: bool = False


def choose_bin_factor(pixel_scale_arcsec: float, height: int, width: int) -> int:
    """Return the side of a block: at most 0.8 arcsec, about a star's width, which is best for faint stars.

    Small images are not binned, because that would save no time.

    Examples
    --------
    >>> [choose_bin_factor(0.2, *shape) for shape in ((1000, 4096), (4096, 1000), (200, 8192), (1000, 1000))]
    [4, 4, 4, 1]
    """
    if height * width < 1024**2 or min(height, width) < BACKGROUND_BOX_PX:
        return 1
    return max(1, min(4, math.floor(0.81 / pixel_scale_arcsec)))


def measure_sky(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    *,
    factor: int,
    box_px: int = BACKGROUND_BOX_PX,
    workspace: SkyWorkspace | None = None,
    blocks: SmallBlocks | None = None,
    min_box_px: float = MIN_BOX_PX,
    refines_rough_sky: bool = False,
    has_colour_filters: bool = False,
) -> SkyBackground:
    """Measure the background and its noise.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        Not modified.
    mask : ndarray of the same shape, int32, or None
        Planes of `payloads.mask`.
    factor
        Side of the blocks that are averaged before the background is measured [px].
    box_px
        Side of a background cell [px]; must be several times wider than the sources.
    workspace
        Arrays to reuse; None creates new ones.
    blocks
        Means of the 4x4 blocks of this image with this mask, if the ISR has computed them.
    min_box_px
        Minimum side of the smaller cells that follow a nebula or a galaxy [px]. They too must be wider than the sources.
    refines_rough_sky
        Whether to go on to the finest cells if these leave much of that light.
    has_colour_filters
        Whether the noise is measured in each colour on its own. The result is then their root mean square.

    Returns
    -------
    sky
        `SkyBackground.level` is None if less than 1 % of the pixels are good and unsaturated.

    Notes
    -----
    The noise is measured on single pixels, not on blocks, because charge diffusion and the brighter-fatter effect
    correlate neighbours.
    """
    binned = (workspace or SkyWorkspace()).get_plane(image.shape[0] // factor, image.shape[1] // factor)
    mask_bits, status = NO_MASK if mask is None else mask, np.zeros(binned.shape, np.uint8)
    blocks = blocks if blocks is not None and blocks.image is image else None
    if factor == 1:
        flagged_blocks = status[:0] if blocks is None else blocks.flagged
        n_bad, n_saturated = flag_pixels(image, mask_bits, UNDETECTABLE_PLANES, SAT, flagged_blocks, status)
    else:
        is_prebinned = blocks is not None and factor == BLOCK_SIDE_PX
        if blocks is not None and is_prebinned:
            np.copyto(binned, blocks.means)
            np.copyto(status, blocks.flagged)
        n_bad, n_saturated = bin_image(
            image, mask_bits, UNDETECTABLE_PLANES, SAT, factor, binned, status, is_prebinned=is_prebinned
        )
    max_not_sky = (1.0 - MIN_USABLE_FRACTION) * status.size
    if status.size == 0 or (n_bad + n_saturated > max_not_sky and np.count_nonzero(status) > max_not_sky):
        binned[:] = 0.0
        unusable = status == BAD_BLOCK
        return SkyBackground(None, None, None, binned, binned, unusable, 0.0, factor, factor, n_bad, n_saturated)
    mesh = subtract_background(image if factor == 1 else binned, status, cell=box_px // factor, out=binned)
    level, (low, high) = median(mesh.cell_levels), percentiles(mesh.cell_levels, 5.0, 95.0)
    has_diffuse_light, scatter = False, measure_block_scatter(binned, status)
    divisors = () if scatter < MAX_PLAIN_SKY_RATIO * mesh.difference_noise else FINE_BOX_DIVISORS
    # The differences between blocks include the knots of a nebula.
    max_noise = (measure_pixel_noise(image) / factor or math.inf) if refines_rough_sky and divisors else math.inf
    max_smooth_scatter, is_refined = MAX_SMOOTH_SKY_RATIO * min(mesh.difference_noise, max_noise), False
    for fine_box_px in (box_px // divisor for divisor in divisors):
        if fine_box_px < min_box_px:
            is_refined |= refines_rough_sky and has_diffuse_light and scatter > max_smooth_scatter
            if not is_refined:
                break
        if not subtract_diffuse_light(
            binned,
            status,
            mesh,
            cell=fine_box_px // factor,
            block_px=factor,
            scatter=scatter,
            max_noise=max_noise,
            has_compact_stars=refines_rough_sky,
        ):
            break
        has_diffuse_light, scatter = True, measure_block_scatter(binned, status)
    unusable = np.floor_divide(status, BAD_BLOCK, out=status).view(np.bool_)  # in place, to save a plane
    level_map, level_factor = mesh.level_map, factor * mesh.stride
    min_noise = 0.5 * _digitisation_step(image, mask)
    # The scatter within the cells includes the slope of the sky.
    block_scatter = min(mesh.scatter, scatter or math.inf)
    measure_noise = _measure_noise_of_colours if has_colour_filters else _measure_noise
    noise = max(measure_noise(image, mask_bits, level_map, level_factor), min_noise)
    block_noise = max(block_scatter, MIN_BLOCK_NOISE_RATIO * noise / factor, min_noise / math.sqrt(factor))
    return SkyBackground(
        level=level,
        noise=noise,
        gradient=high - low,
        subtracted_image=binned,
        level_map=level_map,
        unusable=unusable,
        block_noise=block_noise,
        relative_noise=_local_noise(binned, unusable, block_noise),
        bin_factor=factor,
        level_factor=level_factor,
        n_bad_px=n_bad,
        n_saturated_px=n_saturated,
        has_diffuse_light=has_diffuse_light,
        is_rough=has_diffuse_light and scatter > max_smooth_scatter,
        is_refined=is_refined,
    )


def _measure_noise(
    image: NDArray[np.float32], mask: NDArray[np.int32], level_map: NDArray[np.float32], level_factor: int
) -> float:
    """Return the clipped scatter of a sample of the pixels about the background."""
    step, samples = max(1, math.isqrt(image.size // N_NOISE_SAMPLES) + 1), np.empty(N_NOISE_SAMPLES, np.float32)
    n = sample_residuals(image, mask, UNDETECTABLE_PLANES | SAT, level_map, level_factor, step, samples)
    return clipped_scatter(samples[:n])


def _measure_noise_of_colours(
    image: NDArray[np.float32], mask: NDArray[np.int32], level_map: NDArray[np.float32], level_factor: int
) -> float:
    """Return the root mean square of the four colours' noises. Clipping them together would reject the noisiest one."""
    step, variances = 2 * (math.isqrt(image.size // N_NOISE_SAMPLES) + 1), []
    for row, column in np.ndindex(2, 2):
        rows, columns = np.arange(row, image.shape[0], step), np.arange(column, image.shape[1], step)
        levels = level_map.take(rows // level_factor, axis=0, mode="clip").take(
            columns // level_factor, axis=1, mode="clip"
        )
        residuals = image[row::step, column::step] - levels
        is_sky = np.isfinite(residuals)
        if mask.size:
            is_sky &= mask[row::step, column::step] & (UNDETECTABLE_PLANES | SAT) == 0
        variances.append(clipped_scatter(residuals[is_sky]) ** 2)
    return math.sqrt(sum(variances) / len(variances))


def _digitisation_step(image: NDArray[np.float32], mask: NDArray[np.int32] | None) -> float:
    """Return the step to the next higher value if most pixels have the same value, otherwise 0.

    Such a sky is clipped or has too few bits. Its scatter is zero, but a single step is not a source.
    """
    sample_slice = slice(None, None, max(1, math.isqrt(image.size // N_STEP_SAMPLES)))
    values = image[sample_slice, sample_slice]
    values = np.sort(
        values if mask is None else values[mask[sample_slice, sample_slice] & UNDETECTABLE_PLANES == 0], axis=None
    )
    if not len(values):
        return 0.0
    median_value = values[len(values) // 2]
    if 2 * np.count_nonzero(values == median_value) <= len(values):
        return 0.0
    higher_values = image[(image > median_value) & np.isfinite(image)]
    return float(higher_values.min() - median_value) if len(higher_values) else 0.0


def _local_noise(binned: NDArray[np.float32], unusable: NDArray[np.bool_], noise: float) -> NDArray[np.float32] | None:
    """Return the noise around every block as a multiple of the detector's, at least 1; None if it is alike everywhere."""
    side = NOISY_TILE_BLOCKS
    rows, columns = binned.shape[0] // side, binned.shape[1] // side
    if not (rows and columns and noise > 0.0):
        return None
    sampled = slice(2, rows * side, 4), slice(2, columns * side, 4)
    values = binned[sampled].copy()
    np.abs(values, out=values)[unusable[sampled]] = 0.0
    values = values.reshape(rows, side // 4, columns, side // 4)
    # A tile's median exceeds the limit if more than half of its values do. Counting is faster than taking medians.
    is_above = values > NOISY_TILE_RATIO * noise / MAD_TO_SIGMA
    n_above = is_above.view(np.uint8).sum(axis=1, dtype=np.uint8).sum(axis=2)
    # The median filter removes isolated tiles, such as one around a bright star. A noisy amp covers several tiles.
    is_noisy = cv2.medianBlur((n_above > (side // 4) ** 2 // 2).astype(np.uint8), 3) > 0
    if not is_noisy.any():
        return None
    # A large donut or halo also raises whole tiles, but smoothly. The block-to-block roughness limits the estimate, so
    # that such a source does not raise the threshold and hide itself.
    left, right = (binned[sampled[0], 2 + shift : columns * side : 4] for shift in (-1, 1))
    roughness = np.abs(binned[sampled] - 0.5 * (left + right)).reshape(values.shape) / math.sqrt(1.5)
    scatter = np.minimum(np.median(values, axis=(1, 3)), MAX_SCATTER_TO_ROUGHNESS * np.median(roughness, axis=(1, 3)))
    ratio = cv2.medianBlur(np.maximum(scatter * (MAD_TO_SIGMA / noise), 1.0).astype(np.float32), 3)
    ratio[~is_noisy] = 1.0
    # The edge of a noisy amp lies within a tile, which may have been counted as quiet.
    ratio = cv2.dilate(ratio, np.ones((3, 3), np.uint8))
    for axis in (1, 0):  # whole rows are copied faster than single blocks
        ratio = ratio.take(np.arange(binned.shape[axis]) // side, axis=axis, mode="clip")
    return np.asarray(ratio, dtype=np.float32)


def flatten_background(image: NDArray[np.float32], sky: SkyBackground) -> tuple[NDArray[np.float32], SkyBackground]:
    """Return a copy of an image whose background is ``sky.level`` everywhere, and the sky of that copy."""
    height, width = image.shape
    diffuse_light = cv2.resize(sky.level_map - np.float32(sky.level or 0.0), (width, height))
    return np.subtract(image, diffuse_light, out=np.asarray(diffuse_light, np.float32)), replace(sky, is_flattened=True)


def sky_level_at(sky: SkyBackground, x_px: NDArray[np.float64], y_px: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the background at positions in the image; NaN without a sky."""
    if sky.level is None:
        return np.full(len(x_px), np.nan)
    if sky.is_flattened:
        return np.full(len(x_px), sky.level)
    row_and_column = np.array((y_px, x_px)).astype(np.int64) // sky.level_factor
    nearest = np.ravel_multi_index(row_and_column, sky.level_map.shape, mode="clip")
    return np.asarray(sky.level_map.take(nearest), dtype=np.float64)


@dataclass(frozen=True)
class Sources:
    """Detected sources; arrays of shape (n,), brightest first.

    Attributes
    ----------
    x, y
        Centroid in full-resolution pixels, (0, 0) the centre of the lower left pixel.
    flux
        Isophotal flux, unit of the image.
    sigma_px, major_px
        Isophotal width: geometric mean, and along the longer axis; full-resolution pixels.
    is_blended
        Whether it overlaps another source or the image's edge.
    """

    x: NDArray[np.float64]
    y: NDArray[np.float64]
    flux: NDArray[np.float64]
    sigma_px: NDArray[np.float64]
    major_px: NDArray[np.float64]
    is_blended: NDArray[np.bool_]

    def __len__(self) -> int:
        return len(self.x)

    def select(self, keep: NDArray[np.bool_] | NDArray[np.intp]) -> "Sources":
        """Return the sources that a boolean array or an array of indices selects."""
        return Sources(*(getattr(self, column.name)[keep] for column in fields(self)))


def detect_sources(
    sky: SkyBackground,
    *,
    threshold_sigma: float = 5.0,
    min_blocks: int | None = None,
) -> Sources:
    """Detect sources in a background-subtracted binned image.

    Parameters
    ----------
    threshold_sigma
        Height above the sky, in units of a block's noise, after smoothing over 3x3 blocks.
    min_blocks
        Minimum number of connected blocks above it. None: one if a block contains most of a star, otherwise three.

    Returns
    -------
    sources
        Empty if the image has no sky.
    """
    empty = np.zeros(0)
    if sky.level is None or sky.block_noise <= 0.0:
        return Sources(empty, empty, empty, empty, empty, np.zeros(0, dtype=bool))
    detections = detect(
        sky.subtracted_image,
        sky.unusable,
        noise=sky.block_noise,
        threshold_sigma=threshold_sigma,
        relative_noise=sky.relative_noise,
    )
    large_enough = np.flatnonzero(detections.n_pixels >= (min_blocks or (1 if sky.bin_factor > 2 else 3)))
    order = large_enough[np.argsort(-detections.flux[large_enough], kind="stable")]
    offset = (sky.bin_factor - 1) / 2.0
    return Sources(
        x=detections.x[order] * sky.bin_factor + offset,
        y=detections.y[order] * sky.bin_factor + offset,
        flux=detections.flux[order] * sky.bin_factor**2,
        sigma_px=np.sqrt(detections.major * detections.minor)[order] * sky.bin_factor,
        major_px=detections.major[order] * sky.bin_factor,
        is_blended=detections.is_blended[order],
    )
