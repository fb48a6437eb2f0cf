"""Find the trace of the brightest first order in an image that is dispersed along y.

A trace is long, and as wide as a star. That sets it apart from stars and donuts, which are short, from hot columns, which
are narrow, and from the bleeds of the zeroth order, which have no light beside their saturated pixels.
"""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA

Array = NDArray[np.float64]

N_BLOCKS = 64
"""Number of blocks of rows. The first order of LATISS fills six of them behind its narrowest filter, and a star one or two."""
MIN_BLOCK_ROWS = 5
"""In a small window, a star would otherwise fill many blocks, and its wings would pass for a trace."""
N_SMOOTHED_BLOCKS = 5
BACKGROUND_STEP_PX, N_BACKGROUND_STEPS = 16, 65
"""Sampling and length of the running median across the dispersion, which must be several times as wide as a donut."""
MAX_NEIGHBOUR_RATIO = 5.0
"""A ridge next to something that is this much brighter is the wing of a star."""
MIN_RELATIVE_FLUX, MAX_RELATIVE_FLUX = 0.15, 1.6
"""Flux of a block of the first order, relative to its brightest part. A block with more has a star in it."""
EDGE_LEVEL = 1 / 3
"""Fraction of the peak at which a trace ends. That of a donut falls to half in its middle."""
MIN_LENGTH_TO_WIDTH = 3.0
MIN_ORDER_RATIO = 0.05
"""Minimum flux of a trace relative to a star within it. A fainter one is a diffraction spike: even a Ronchi grating gives its
first order 40 % of the flux of the zeroth."""
MIN_COVERED_FRACTION = 2 / 3
"""Fraction of the rows beside an emission line that belong to the trace. Other lines interrupt it."""
MAX_CANDIDATES = 4


@dataclass(frozen=True)
class Trace:
    """The position of a spectrum.

    Attributes
    ----------
    centre_px : ndarray of shape (ny,), float64
        Position across the dispersion, for each row.
    tilt
        Pixels across the dispersion per pixel along it.
    fwhm_px
        Full width at half maximum across the dispersion, in the mean of the first order.
    snr
        S/N of the trace's brightest part.
    blocks
        The rows in which the first order is bright and free of stars.
    """

    centre_px: Array
    tilt: float
    fwhm_px: float
    snr: float
    blocks: tuple[slice, ...]

    @property
    def rows(self) -> NDArray[np.intp]:
        """The numbers of the rows in `blocks`."""
        return np.concatenate([np.arange(block.start, block.stop) for block in self.blocks])

    @property
    def is_inside(self) -> NDArray[np.bool_]:
        """For each row, whether the first order continues on both sides. A gap sets the zeroth order apart from it."""
        reach = 2 * N_SMOOTHED_BLOCKS * (self.blocks[0].stop - self.blocks[0].start)
        all_rows = np.arange(len(self.centre_px))
        before, at, after = (np.searchsorted(self.rows, all_rows + offset) for offset in (-reach, 0, reach))
        return np.asarray(np.minimum(at - before, after - at) > MIN_COVERED_FRACTION * reach)


def find_trace(
    image: NDArray[np.float32],
    *,
    threshold_sigma: float = 8.0,
    min_width_px: float = 2.0,
    bleed_level: float = math.inf,
) -> Trace | None:
    """Return the trace of the brightest spectrum; None if there is no significant one.

    Parameters
    ----------
    image : ndarray of shape (ny, nx), float32
        Dispersed along y. Not modified.
    min_width_px
        Width of the sharpest possible trace. Narrower columns are defects.
    bleed_level
        Level above which a pixel may be a part of a bleed.
    """
    from scipy import ndimage  # imported late: every worker loads this module, but few process spectra

    n_rows = max(len(image) // N_BLOCKS, MIN_BLOCK_ROWS)
    if len(image) < n_rows:
        return None

    profiles, without_bleeds = _measure_profiles(image, n_rows, bleed_level)
    defect_window = (1, 2 * math.ceil(min_width_px) - 1)
    cleaned = ndimage.median_filter(profiles, defect_window)
    ridges = ndimage.median_filter(without_bleeds, defect_window)
    ridges = ndimage.median_filter(ridges, (N_SMOOTHED_BLOCKS, 1), mode="constant")
    noise = MAD_TO_SIGMA * float(np.median(np.abs(ridges)))

    brightest_nearby = ndimage.maximum_filter(cleaned, (N_SMOOTHED_BLOCKS, N_SMOOTHED_BLOCKS * n_rows))
    candidates = np.where(MAX_NEIGHBOUR_RATIO * ridges > brightest_nearby, ridges, 0.0)
    for _ in range(MAX_CANDIDATES):
        block, column = (int(index) for index in np.unravel_index(candidates.argmax(), candidates.shape))
        peak = float(candidates[block, column])
        if peak <= threshold_sigma * noise:
            return None

        profile = np.median(cleaned[_around(block, N_SMOOTHED_BLOCKS // 2)], axis=0)
        left, right = _find_run(profile > EDGE_LEVEL * profile[column], column)
        width = max(right - left, 1)
        is_lit = ridges > max(MIN_RELATIVE_FLUX * peak, 0.5 * threshold_sigma * noise)
        centres, fluxes = _follow(profiles, is_lit, block, 0.5 * (left + right - 1), width)

        first, last = _find_run(np.isfinite(centres), block)
        is_clean = np.isfinite(centres) & (
            fluxes < MAX_RELATIVE_FLUX * profile[_around((left + right) / 2, width)].sum()
        )
        is_long = (last - first) * n_rows >= MIN_LENGTH_TO_WIDTH * width and np.count_nonzero(is_clean) >= 3
        if is_long and fluxes[is_clean].sum() >= MIN_ORDER_RATIO * np.nansum(fluxes[first:last]):
            snr = peak / noise if noise else math.inf
            return _fit_trace(
                profiles, np.where(is_clean, centres, np.nan), fluxes, height=len(image), width=width, snr=snr
            )
        candidates[_around(block, max(last - first, 1)), _around(column, 2 * width)] = 0.0
    return None


def _around(centre: float, radius: int) -> slice:
    return slice(max(round(centre) - radius, 0), round(centre) + radius + 1)


def _find_run(is_set: NDArray[np.bool_], index: int) -> tuple[int, int]:
    """Return the start and the end of the successive true values around an index."""
    gaps = np.flatnonzero(~is_set)
    return int(gaps[gaps < index].max(initial=-1)) + 1, int(gaps[gaps > index].min(initial=len(is_set)))


def _measure_profiles(image: NDArray[np.float32], n_rows: int, bleed_level: float) -> tuple[Array, Array]:
    """Return the mean of each block of rows above the background; and the same without the pixels of bleeds."""
    from scipy import ndimage

    blocks = image[: len(image) // n_rows * n_rows].reshape(-1, n_rows, image.shape[1])
    profiles = blocks.mean(axis=1).astype(np.float64)
    sampled = ndimage.median_filter(profiles[:, ::BACKGROUND_STEP_PX], (1, N_BACKGROUND_STEPS), mode="mirror")
    profiles -= np.repeat(sampled, BACKGROUND_STEP_PX, axis=1)[:, : image.shape[1]]
    return profiles, _fill_from_sides(profiles, blocks.max(axis=1) > bleed_level)


def _fill_from_sides(profiles: Array, is_saturated: NDArray[np.bool_]) -> Array:
    """Give saturated pixels the level beside them. A bleed then vanishes, whereas a saturated trace has wings."""
    last = profiles.shape[1] - 1
    columns = np.arange(last + 1)
    left = np.maximum.accumulate(np.where(is_saturated, 0, columns), axis=1)
    right = np.minimum.accumulate(np.where(is_saturated, last, columns)[:, ::-1], axis=1)[:, ::-1]

    # The very next column may be a partly filled one of the bleed.
    sides = (np.take_along_axis(profiles, side.clip(0, last), axis=1) for side in (left - 1, right + 1))
    return np.where(is_saturated, np.minimum(*sides), profiles)


def _follow(profiles: Array, is_lit: NDArray[np.bool_], start: int, column: float, width: int) -> tuple[Array, Array]:
    """Return the centre and the flux of a ridge in each block, also beyond gaps; NaN where it is absent."""
    centres, fluxes = np.full((2, len(profiles)), np.nan)
    columns = np.arange(profiles.shape[1])
    for blocks in (range(start, len(profiles)), range(start, -1, -1)):
        centre = column
        for block in blocks:
            window = _around(centre, width)
            signal = profiles[block, window]
            if not (is_lit[block, window].any() and signal.sum() > 0):
                continue

            core = np.maximum(signal - EDGE_LEVEL * signal.max(), 0.0)
            centres[block] = np.average(columns[window], weights=core)
            fluxes[block] = signal.sum()
            centre += np.clip(centres[block] - centre, -width / 4, width / 4)  # A star must not lead it astray.
    return centres, fluxes


def _fit_trace(profiles: Array, centres: Array, fluxes: Array, *, height: int, width: int, snr: float) -> Trace:
    """Return the straight line through the centres of the blocks."""
    n_rows = max(height // N_BLOCKS, MIN_BLOCK_ROWS)
    blocks = np.flatnonzero(np.isfinite(centres))
    middles = n_rows * blocks + (n_rows - 1) / 2
    line = np.polyfit(middles, centres[blocks], 1, w=np.sqrt(fluxes[blocks]))

    step_px = 0.25
    offsets = np.arange(-width, width + step_px, step_px)
    columns = np.arange(profiles.shape[1])
    profile = np.sum([np.interp(centres[block] + offsets, columns, profiles[block]) for block in blocks], axis=0)
    return Trace(
        centre_px=np.polyval(line, np.arange(height)).astype(np.float64),
        tilt=float(line[0]),
        fwhm_px=float(np.ptp(offsets[profile >= 0.5 * profile.max()])) + step_px,
        snr=snr,
        blocks=tuple(slice(n_rows * block, n_rows * (block + 1)) for block in blocks.tolist()),
    )
