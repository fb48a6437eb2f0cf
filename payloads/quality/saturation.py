"""Find saturation in the pixels, for stars and spectra, and keep it out of the measurements of shapes.

The full well of a CCD changes with its voltages, so the camera's definition may be too high. Saturated pixels form a
plateau with an edge that no optics can draw: the straight side of a bleed, or the shoulder of a clipped profile.
"""

import statistics

import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.mask import MIN_BLEED_LEVEL, NOT_FOR_STATISTICS, SAT, SUSPECT
from payloads.plugin import Frame
from payloads.quality.sky import Sources

BLEED_ROWS = 16
"""Number of rows along which the edge of a bleed must be straight and sharp. Only every such row is searched."""
MAX_OUTSIDE, PLATEAU_TOLERANCE = 1 / 3, 0.15
"""Maximum level beside that edge, and the variation within a bleed, relative to its level. Optics draw no such edge."""
MAX_BRIGHT_FRACTION = 0.05
"""Fraction of bright pixels above which they are the sky or a target, and a sharp edge is a defect."""
CLIPPED_LEVEL, SHOULDER_LEVEL = 0.95, 0.8
"""Fractions of a profile's peak above which a pixel is on its top, in spite of the flat, and on its shoulder."""
MIN_TOP_PX, MIN_TOP_FRACTION = 3, 0.5
"""Minimum width of a clipped top, and its ratio to the FWHM. A Gaussian has 0.27, and 0.55 if a fifth is cut off."""
MAX_SHOULDER_RATIO = 0.7
"""Maximum width of the shoulder relative to the slope below it. Clipping gives at most 0.5, and a blurred ring 0.7."""
FAINTER_LEVELS, MAX_FLANK_RATIO = (0.3, 0.85), 0.75
"""Fractions of a level at which rows show the optics' own profile, and the maximum width of clipped flanks relative to theirs."""
MIN_CLIPPED_ROWS = 3
"""Number of searched rows that must be clipped at one level. A star that is trailed along the rows gives one."""
PROFILE_PX = np.arange(-64, 65)
CORE_PX = np.arange(-2, 3)


def flag_saturation(frame: Frame, *, is_transposed: bool = False) -> float | None:
    """Find saturation below the nominal level, record it in the metrics, and flag all pixels near it as suspect.

    Parameters
    ----------
    is_transposed
        Whether the profiles are cut along the columns, as they must be for a spectrum that runs along the rows.

    Returns
    -------
    level
        The lowest saturated level, in the unit of the image; None if all saturated pixels are flagged already.
    """
    image, mask = frame.image, frame.mask
    if image is None or mask is None:
        return None
    nominal = statistics.median(amp.saturation * amp.gain for amp in frame.detector.amps) / frame.gain

    level = _find_level(image.T, mask.T, nominal) if is_transposed else _find_level(image, mask, nominal)
    if level is not None:
        mask.flat[np.flatnonzero(image > (1.0 - PLATEAU_TOLERANCE) * level)] |= SUSPECT
        frame.metrics["bleed_level_e"] = level * frame.gain
    return level


def _find_level(image: NDArray[np.float32], mask: NDArray[np.int32], nominal: float) -> float | None:
    is_bright = image[:-BLEED_ROWS:BLEED_ROWS, 1:-1] > MIN_BLEED_LEVEL * nominal
    candidates = np.flatnonzero(is_bright)
    if not 0 < len(candidates) < MAX_BRIGHT_FRACTION * is_bright.size:
        return None

    bands, columns = np.divmod(candidates, is_bright.shape[1])
    tops = _measure_clipped_tops(image, mask, min_level=MIN_BLEED_LEVEL * nominal)
    levels = np.append(_measure_bleeds(image, mask, bands, columns), tops)
    return float(levels.min()) if len(levels) else None


def _measure_bleeds(
    image: NDArray[np.float32], mask: NDArray[np.int32], bands: NDArray[np.intp], columns: NDArray[np.intp]
) -> NDArray[np.float32]:
    """Return the levels of those bright pixels that are on the side of a bleed."""
    rows = BLEED_ROWS * bands + np.arange(0, BLEED_ROWS + 1, BLEED_ROWS // 4)[:, None]
    left, edge, right = (image[rows, columns + shift] for shift in range(3))
    levels = edge[0]
    with np.errstate(invalid="ignore"):
        deviation = np.maximum(np.abs(edge - levels), np.abs(np.maximum(left, right) - levels))

    is_edge = (deviation < PLATEAU_TOLERANCE * levels) & (np.minimum(left, right) < MAX_OUTSIDE * levels)
    is_unflagged = mask[rows, columns + 1] & (NOT_FOR_STATISTICS | SUSPECT) == 0
    return np.asarray(levels[(is_edge & is_unflagged).all(axis=0)])


def _measure_clipped_tops(
    image: NDArray[np.float32], mask: NDArray[np.int32], *, min_level: float
) -> NDArray[np.float32]:
    """Return the peaks of those rows whose brightest source is cut off at the same level as in other rows."""
    rows = np.arange(0, len(image) - BLEED_ROWS, BLEED_ROWS)
    columns = image[rows].argmax(axis=1)
    peaks = image[rows, columns]
    profiles = image[rows[:, None], (columns[:, None] + PROFILE_PX) % image.shape[1]]
    floors = profiles.min(axis=1)
    with np.errstate(invalid="ignore"):
        top, shoulder, fwhm = (
            np.count_nonzero(profiles > (floors + fraction * (peaks - floors))[:, None], axis=1)
            for fraction in (CLIPPED_LEVEL, SHOULDER_LEVEL, 0.5)
        )

    is_source = (floors < MAX_OUTSIDE * peaks) & (mask[rows, columns] & NOT_FOR_STATISTICS == 0)
    peaks, top, shoulder, fwhm = (values[is_source] for values in (peaks, top, shoulder, fwhm))
    is_flat = (peaks > min_level) & (top >= MIN_TOP_PX) & (top >= MIN_TOP_FRACTION * fwhm)
    levels = peaks[is_flat, None]

    # A shoulder is about one pixel wide, so it is measured in all rows of a level together.
    is_same_level = is_flat & (np.abs(levels - peaks) < (1.0 - CLIPPED_LEVEL) * peaks)
    is_sharp = is_same_level @ (shoulder - top) < MAX_SHOULDER_RATIO * (is_same_level @ (fwhm - shoulder))

    # Defocus flattens the profile at any brightness, but clipping only at its own level.
    is_fainter = (peaks > FAINTER_LEVELS[0] * levels) & (peaks < FAINTER_LEVELS[1] * levels)
    with np.errstate(invalid="ignore"):
        flank, usual_flank = (is_used @ (fwhm - top) / (is_used @ fwhm) for is_used in (is_same_level, is_fainter))
    is_optical = flank > MAX_FLANK_RATIO * usual_flank

    return np.asarray(levels[is_sharp & ~is_optical & (is_same_level.sum(axis=1) >= MIN_CLIPPED_ROWS), 0])


def is_saturated(mask: NDArray[np.int32], x: NDArray[np.float64], y: NDArray[np.float64]) -> NDArray[np.bool_]:
    """Return which positions are within two pixels of a saturated or suspect one."""
    rows = (round_to_index(y)[:, None, None] + CORE_PX[:, None]).clip(0, mask.shape[0] - 1)
    columns = (round_to_index(x)[:, None, None] + CORE_PX).clip(0, mask.shape[1] - 1)
    return np.asarray((mask[rows, columns] & (SAT | SUSPECT)).any(axis=(1, 2)))


def select_unsaturated(sources: Sources, mask: NDArray[np.int32] | None, n_max: int) -> Sources:
    """Return the brightest unsaturated sources. In the Milky Way, thousands of brighter ones can be saturated."""
    indices = np.arange(len(sources))
    if mask is None:
        return sources.select(indices[:n_max])

    selected = indices[:0]
    for start in range(0, len(sources), 2 * n_max):
        batch = indices[start : start + 2 * n_max]
        selected = np.append(selected, batch[~is_saturated(mask, sources.x[batch], sources.y[batch])])
        if len(selected) >= n_max:
            break
    return sources.select(selected[:n_max])
