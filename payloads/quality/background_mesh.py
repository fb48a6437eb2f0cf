"""Estimate the background of a binned image in a mesh of cells, with the method of Source Extractor.

The method is that of Bertin & Arnouts (1996, A&AS 117, 393), as the library `sep` has it (Barbary 2016, JOSS 1, 58).

A *block* is one pixel of the binned image, and a *cell* is one box of the mesh. A median filter over the cells keeps
large sources out of the background. It also flattens nebulae and galaxies, whose remaining light would raise the noise,
and with it the detection threshold, by up to a factor of ten. `subtract_diffuse_light` removes that light.

The argument ``status`` has that of `payloads.quality.binning` for each block. Only blocks whose status is 0 are sky.
"""

import math
from typing import NamedTuple

import cv2
import numpy as np
import sep
from numpy.typing import NDArray

from payloads.isr.statistics import clipped_statistics
from payloads.quality.binning import average_blocks
from payloads.quality.kernels import average_in_fours, subtract_level
from payloads.quantiles import median

N_BLOCK_SAMPLES = 32_768
"""Minimum number of blocks in the sample from which the noise of blocks is measured."""
MIN_CELL_BLOCKS = 8
"""Minimum side of a cell."""
MIN_SAMPLED_CELL_BLOCKS = 32
"""Cells with at least this many blocks per side are measured on every second row and column. The remaining 256 blocks
give the level to a twelfth of a block's noise, in a quarter of the time."""
MIN_AVERAGED_CELL_BLOCKS, MIN_AVERAGED_CELLS = 64, 488
"""In cells of at least this side, if there are so many, those blocks are first averaged in fours. That is as precise, and quicker."""
MAX_SLOPE_FRACTION = 0.5
"""Maximum change of the sky across a cell, as a fraction of the scatter. With more, cells half as wide are used."""
MAX_SCATTER_TO_NOISE = 2.0
"""Ratio of the scatter within cells to the noise, above which the excess is diffuse light and does not count as noise."""
NOISE_LAG_BLOCKS = 2
"""Distance of the blocks whose difference gives the noise. Adjacent ones may be correlated, or have different colours."""
DIFFUSE_LIGHT_RANGE = (0.55, 1.0)
"""Scatter of the diffuse light, relative to the noise of a single pixel, at which none and all of it is subtracted.

The transition is gradual, so that the measured noise does not jump between similar exposures.
"""


class BackgroundMesh(NamedTuple):
    """The background of a binned image.

    Attributes
    ----------
    level_map : ndarray of shape (ceil(height / stride), ceil(width / stride)), float32
        The level in every ``stride``-th row and column of blocks.
    cell_levels
        The values of the map at a spacing of half a cell, without the light that `subtract_diffuse_light` adds to it.
    scatter
        The scatter of the blocks within a cell.
    difference_noise
        The noise of a block from its differences to nearby ones; 0 if it is not known.
    """

    level_map: NDArray[np.float32]
    stride: int
    cell_levels: NDArray[np.float32]
    scatter: float
    difference_noise: float = 0.0


def clipped_scatter(values: NDArray[np.float32]) -> float:
    """Return the standard deviation, clipped three times at three sigma; 0 for fewer than two values."""
    statistics = clipped_statistics(values) if len(values) > 1 else None
    return statistics[2] if statistics else 0.0


def measure_block_scatter(blocks: NDArray[np.float32], status: NDArray[np.uint8]) -> float:
    """Return the clipped standard deviation of a sample of the sky's blocks."""
    sample = _choose_sample(blocks)
    return clipped_scatter(blocks[sample][status[sample] == 0])


def _choose_sample(blocks: NDArray[np.float32]) -> tuple[slice, slice]:
    every = slice(None, None, max(1, math.isqrt(blocks.size // N_BLOCK_SAMPLES)))
    return every, every


def _measure_noise_from_differences(blocks: NDArray[np.float32], status: NDArray[np.uint8]) -> float:
    """Return the noise of a block from the differences between nearby ones, in which smooth light cancels."""
    lower, upper = (slice(None, -NOISE_LAG_BLOCKS),) * 2, (slice(NOISE_LAG_BLOCKS, None),) * 2
    sample = _choose_sample(blocks)
    is_sky = (status[lower][sample] | status[upper][sample]) == 0
    with np.errstate(invalid="ignore", over="ignore"):  # blocks that are not sky can have any value
        differences = blocks[lower][sample] - blocks[upper][sample]
    return clipped_scatter(differences[is_sky]) / math.sqrt(2.0)


def measure_pixel_noise(image: NDArray[np.float32]) -> float:
    """Return the noise of a pixel from the differences between nearby ones, in which even a rough nebula nearly cancels."""
    sample = _choose_sample(image)
    with np.errstate(invalid="ignore", over="ignore"):
        differences = image[:, NOISE_LAG_BLOCKS:][sample] - image[:, :-NOISE_LAG_BLOCKS][sample]
    return clipped_scatter(differences[np.isfinite(differences)]) / math.sqrt(2.0)


def _measure_mesh(
    blocks: NDArray[np.float32], status: NDArray[np.uint8], *, cell: int, stride: int, filter_cells: int = 3
) -> BackgroundMesh:
    sampled, excluded = (np.ascontiguousarray(plane[::stride, ::stride]) for plane in (blocks, status))
    cell = max(cell, MIN_CELL_BLOCKS) // stride
    height, width = (min(cell, side) for side in sampled.shape)
    background = sep.Background(sampled, mask=excluded, bw=width, bh=height, fw=filter_cells, fh=filter_cells)
    level_map = background.back(dtype=np.float32)
    half = max(1, cell // 2)
    return BackgroundMesh(level_map, stride, level_map[::half, ::half].copy(), float(background.globalrms))


def _measure_in_fours(blocks: NDArray[np.float32], status: NDArray[np.uint8], *, cell: int) -> NDArray[np.float32]:
    """Return the level of unfiltered cells at every block. It is measured on means of 2x2 blocks, in a third of the time."""
    means = average_blocks(blocks, 2)
    height, width = (2 * side for side in means.shape)
    rows = status[0:height:2] | status[1:height:2]
    mesh = _measure_mesh(means, rows[:, 0:width:2] | rows[:, 1:width:2], cell=cell // 2, stride=1, filter_cells=1)
    level_map = np.asarray(cv2.resize(mesh.level_map, (width, height)), np.float32)
    missing = (0, blocks.shape[0] - height), (0, blocks.shape[1] - width)
    return level_map if level_map.shape == blocks.shape else np.pad(level_map, missing, mode="edge")


def subtract_background(
    blocks: NDArray[np.float32], status: NDArray[np.uint8], *, cell: int, out: NDArray[np.float32]
) -> BackgroundMesh:
    """Write the blocks minus their background to ``out``, which may be ``blocks``, and return the background.

    ``cell`` is the side of a cell [blocks]. Bad blocks count as zero.
    """
    is_large = cell >= MIN_AVERAGED_CELL_BLOCKS and blocks.size >= MIN_AVERAGED_CELLS * cell**2
    if is_large:
        shape = -(-blocks.shape[0] // 4), -(-blocks.shape[1] // 4)
        means, any_status = np.empty(shape, np.float32), np.empty(shape, np.uint8)
        average_in_fours(blocks, status, means, any_status)
        mesh = _measure_mesh(means, any_status, cell=cell // 4, stride=1)
        mesh = mesh._replace(stride=4, scatter=2.0 * mesh.scatter)
    else:
        mesh = _measure_mesh(blocks, status, cell=cell, stride=2 if cell >= MIN_SAMPLED_CELL_BLOCKS else 1)
    steps = np.concatenate([np.abs(np.diff(mesh.cell_levels, axis=axis)).ravel() for axis in (0, 1)])
    # The differences are all zero if the sky is clipped to a constant.
    difference_noise = _measure_noise_from_differences(blocks, status)
    noise = min(mesh.scatter, MAX_SCATTER_TO_NOISE * (difference_noise or math.inf))
    if steps.size and 2.0 * median(steps) > MAX_SLOPE_FRACTION * noise:
        # The sky is too steep for these cells: the steps of the map would be as large as the noise.
        mesh = _measure_mesh(blocks, status, cell=cell // 2, stride=2 if is_large else 1)
    subtract_level(blocks, status, mesh.level_map, mesh.stride, out)
    return mesh._replace(difference_noise=difference_noise)


def subtract_diffuse_light(
    blocks: NDArray[np.float32],
    status: NDArray[np.uint8],
    mesh: BackgroundMesh,
    *,
    cell: int,
    block_px: int,
    scatter: float,
    max_noise: float = math.inf,
    has_compact_stars: bool = False,
) -> bool:
    """Move diffuse light from ``blocks`` to the map of ``mesh``, in place; return whether there was any.

    The light is measured in cells of the side ``cell``, without the median filter. Images in which it does not fill a
    large part are not changed. ``block_px`` is the side of a block, and ``scatter`` is from
    `measure_block_scatter`. ``max_noise`` is the noise of a block, if that is known from the single pixels.
    If the image ``has_compact_stars``, they leave enough sky in a cell for its blocks to be averaged first.
    """
    noise = min(_measure_noise_from_differences(blocks, status), max_noise)
    if not 0.0 < noise < scatter:
        return False
    weight = np.interp(math.sqrt(scatter**2 - noise**2) / (block_px * noise), DIFFUSE_LIGHT_RANGE, (0.0, 1.0))
    if not weight:
        return False
    stride = min(mesh.stride, 2)  # small cells need all the blocks that they can get
    if has_compact_stars and stride == 1 and cell >= 2 * MIN_CELL_BLOCKS:
        diffuse_light = _measure_in_fours(blocks, status, cell=cell)
    else:
        diffuse_light = _measure_mesh(blocks, status, cell=cell, stride=stride, filter_cells=1).level_map
    diffuse_light *= np.float32(weight)
    subtract_level(blocks, status[:0], diffuse_light, stride, blocks)
    mesh.level_map[...] += diffuse_light[:: mesh.stride // stride, :: mesh.stride // stride]
    return True
