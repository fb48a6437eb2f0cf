"""Detect a telescope that moved far during the exposure, so that every star is a long trail, doubled or smeared.

Such sources have no measurable PSF shape, so the usual metrics do not show the cause.
"""

import math

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.indices import round_to_index
from payloads.measured import Metric
from payloads.quality.displaced_light import MIN_CONFIRMED_FRACTION, measure_displaced_light
from payloads.quality.measure import QualityResult
from payloads.quality.morphology import Morphology
from payloads.quality.saturation import select_unsaturated
from payloads.quality.sky import Sources
from payloads.quality.star_search import MIN_SIGMA_PX
from payloads.quality.star_stack import MAX_STARS, cut_out_stars
from payloads.quality.stars import close_pairs
from payloads.quantiles import median, medians

N_BRIGHTEST_SOURCES = 100
"""Number of brightest sources that are compared."""
MIN_SOURCES = 8
"""Minimum number of sources for any result."""
MIN_SEPARATION_ARCSEC, MAX_SEPARATION_ARCSEC = 1.2, 30.0
"""Range of separations searched among all bright sources. Closer images look like one elongated star."""
MIN_SEPARATION_RATIO = 1.3
"""Minimum separation relative to the length of the sources."""
VOTE_CELL_ARCSEC = 0.6
"""Size of the cells of the 2-D histogram of offsets between sources. Each pair is one vote; 2 x 2 cells are summed."""
MIN_VOTE_CELL_PX = 0.5
"""Minimum size of those cells. With larger pixels, the cells and the searched distance grow in proportion."""
CHANCE_SIGMA, CHANCE_VOTES = 5.0, 2.0
"""Threshold for the histogram's peak: the local mean plus this many standard deviations and this many votes."""
N_DISTANT_SOURCES, MIN_DISTANT_PAIRS = 16, 5
"""Number of brightest sources whose companions are sought in the whole image, and the minimum number that must have one."""
MIN_LINES, LINE_WIDTH_RATIO = 4, 4.0
"""Minimum number of parallel lines on which double images lie, and the width of a line relative to the position errors."""
MIN_RICH_SOURCES, N_STARS_IF_RICH = 1000, 40
"""In a field with this many sources, any doubt is settled with a larger stack, in which the stars' neighbours cancel."""
MIN_COMPANION_FLUX = 0.15
"""Minimum relative flux of a distant companion. Crosstalk and reflections give fainter images at a constant offset."""


def measure_displaced_flux(
    quality: QualityResult, image: NDArray[np.float32], mask: NDArray[np.int32] | None, *, scale_arcsec: float
) -> dict[str, Metric]:
    """Return the fraction of the starlight in tails and secondary images, and its distance from the stars.

    Both are None if the stars are rings, or too few.
    """
    sources, morphology, light = quality.sources, quality.morphology, None
    if len(sources) and not morphology.is_defocused:
        width_px = morphology.minor_px or median((sources.sigma_px**2 / sources.major_px)[:MIN_SOURCES])
        pixels = image if quality.repaired_image is None else quality.repaired_image
        fwhm_px = SIGMA_TO_FWHM * max(width_px, MIN_SIGMA_PX)
        for n_max in (MAX_STARS, N_STARS_IF_RICH):
            stars = cut_out_stars(pixels, mask, quality.sky, sources, fwhm_px=fwhm_px, n_max=n_max)
            light = stars and measure_displaced_light(stars)
            if len(sources) < MIN_RICH_SOURCES or (light and light.fraction < MIN_CONFIRMED_FRACTION):
                break
    return {
        "displaced_flux_fraction": None if light is None else light.fraction,
        "displaced_flux_distance_arcsec": light.distance_px * scale_arcsec if light and light.fraction else None,
    }


def _lie_on_few_lines(first: NDArray[np.complex128], second: NDArray[np.complex128], *, tolerance: float) -> bool:
    """Return whether pairs of positions with one offset lie on a few lines in the direction of that offset.

    The flashes of an aircraft and the fragments of a streak or a bad column are evenly spaced, but are no double images.
    """
    direction = np.exp(0.5j * np.angle(np.sum((second - first) ** 2)))
    across = np.sort((first / direction).imag)
    # Stars are spread over the image, so they leave gaps, or else cover a wide band.
    n_lines = np.minimum(np.diff(across) / (LINE_WIDTH_RATIO * tolerance), 1.0).sum() + 1
    return bool(n_lines < MIN_LINES)


def _find_distant_doubles(
    sources: Sources, *, min_distance_px: float, tolerance_px: float
) -> tuple[float, float] | None:
    """Return the fraction of the brightest sources that have a second image at one large offset, and its length [px]."""
    n = min(len(sources), N_DISTANT_SOURCES)
    positions, flux = sources.x[: 3 * n] + 1j * sources.y[: 3 * n], sources.flux[: 3 * n]
    is_pair = (np.abs(positions[:n, None] - positions) > min_distance_px) & (flux > MIN_COMPANION_FLUX * flux[:n, None])
    first, second = np.nonzero(np.triu(is_pair))
    if len(first) < MIN_DISTANT_PAIRS:
        return None
    # Each offset is counted with both signs, because either of two equally bright images may be listed first.
    offsets = np.concatenate((positions[second] - positions[first], positions[first] - positions[second]))
    votes = np.bincount(close_pairs(offsets.real, offsets.imag, tolerance_px).ravel(), minlength=len(offsets))
    if votes.max() + 1 < MIN_DISTANT_PAIRS:
        return None
    offset = offsets[np.argmax(votes)]
    members = np.flatnonzero(np.abs(offsets - offset) <= tolerance_px) % len(first)
    if _lie_on_few_lines(positions[first[members]], positions[second[members]], tolerance=tolerance_px):
        return None
    return int(np.count_nonzero(np.union1d(first[members], second[members]) < n)) / n, float(abs(offset))


def measure_telescope_motion(
    sources: Sources,
    *,
    scale_arcsec: float,
    morphology: Morphology | None = None,
    mask: NDArray[np.int32] | None = None,
) -> dict[str, Metric]:
    """Return how long the sources are, and how many have a companion at the same distance and direction.

    Parameters
    ----------
    morphology
        If the sources are trails, the length of the trails replaces that of the detected fragments. Fragments of rings
        and trails do not count as double images.
    mask
        The mask planes. Saturated sources give no lengths, because they bleed.

    Returns
    -------
    metrics
        ``source_length_arcsec`` and ``source_axis_ratio``: medians of the full length, as of an evenly lit line, and of its
        ratio to the width. ``double_part``: fraction of the bright sources that have a companion at the most common
        offset. ``double_distance_arcsec``: length of that offset.
        All are None with too few sources. The distance is also None if there are no double images.
    """
    names = ("source_length_arcsec", "source_axis_ratio", "double_part", "double_distance_arcsec")
    metrics: dict[str, Metric] = dict.fromkeys(names)
    n = min(len(sources), N_BRIGHTEST_SOURCES)
    if n < MIN_SOURCES:
        return metrics
    unsaturated = select_unsaturated(sources, mask, n)
    shapes = unsaturated if len(unsaturated) >= MIN_SOURCES else sources
    major, width = shapes.major_px[:n], np.maximum(shapes.sigma_px[:n], 0.3)
    length_arcsec = median(major) * scale_arcsec * 12.0**0.5
    metrics["source_length_arcsec"] = length_arcsec
    metrics["source_axis_ratio"] = median((major / width) ** 2)
    if morphology is not None and (morphology.is_trailed or morphology.is_defocused):
        trails = morphology.trails
        if trails.length_px and trails.width_px:
            metrics["source_length_arcsec"] = trails.length_px * scale_arcsec
            metrics["source_axis_ratio"] = math.hypot(trails.length_px / trails.width_px / math.sqrt(12.0), 1.0)
        return metrics | {"double_part": 0.0}
    cell_arcsec = max(VOTE_CELL_ARCSEC, MIN_VOTE_CELL_PX * scale_arcsec)
    max_separation_arcsec = MAX_SEPARATION_ARCSEC * cell_arcsec / VOTE_CELL_ARCSEC
    # The fainter of two images may be below the brightest sources, so companions are sought among twice as many.
    x, y = sources.x[: 2 * n] * scale_arcsec, sources.y[: 2 * n] * scale_arcsec
    separation_squared = (x[:n, None] - x) ** 2 + (y[:n, None] - y) ** 2
    # Detection splits wide, uneven images of single stars into fragments, which must not count as pairs.
    min_separation = max(MIN_SEPARATION_ARCSEC, MIN_SEPARATION_RATIO * length_arcsec)
    is_pair = (
        (separation_squared > min_separation**2)
        & (separation_squared < max_separation_arcsec**2)
        & (np.arange(n)[:, None] < np.arange(len(x)))
    )
    first, second = np.nonzero(is_pair)
    offsets = np.column_stack((x[second] - x[first], y[second] - y[first]))
    # Each offset is counted with both signs, because either of two equally bright images may be listed first.
    n_cells_per_side = 2 * round(MAX_SEPARATION_ARCSEC / VOTE_CELL_ARCSEC) + 1
    offsets = np.concatenate((offsets, -offsets))
    cells = round_to_index(offsets / cell_arcsec) + n_cells_per_side // 2
    votes = np.bincount(cells @ (n_cells_per_side, 1), minlength=n_cells_per_side * n_cells_per_side).reshape(
        n_cells_per_side, n_cells_per_side
    )
    votes = votes[:-1] + votes[1:]
    votes = votes[:, :-1] + votes[:, 1:]
    peak = np.unravel_index(int(np.argmax(votes)), votes.shape)
    mean_votes = float(votes.mean())
    # In a cluster, close pairs are more frequent than distant ones, so the peak is compared with the nearby cells.
    local_mean_votes = float(votes[tuple(slice(max(int(index) - 8, 0), int(index) + 9) for index in peak)].mean())
    is_insignificant = votes[peak] <= local_mean_votes + CHANCE_SIGMA * math.sqrt(local_mean_votes) + CHANCE_VOTES
    is_in_peak = ((cells >= peak) & (cells <= np.add(peak, 1))).all(axis=1)
    members, positions = np.flatnonzero(is_in_peak) % max(len(first), 1), x + 1j * y
    metrics["double_part"] = 0.0
    if not is_insignificant and not _lie_on_few_lines(
        positions[first[members]], positions[second[members]], tolerance=cell_arcsec
    ):
        metrics["double_part"] = min(2.0 * (float(votes[peak]) - mean_votes) / n, 1.0)
        # The histogram gives the offset only to within a cell. The median of the pairs in the peak is more precise.
        metrics["double_distance_arcsec"] = float(np.hypot(*medians(offsets[is_in_peak].T)))
    elif distant := _find_distant_doubles(
        sources,
        min_distance_px=max(max_separation_arcsec, min_separation) / scale_arcsec,
        tolerance_px=max(cell_arcsec / scale_arcsec, 1.0),
    ):
        metrics["double_part"], metrics["double_distance_arcsec"] = distant[0], distant[1] * scale_arcsec
    return metrics
