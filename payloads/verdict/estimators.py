"""The robust estimators of what is usual. Each takes values in time order, and ignores NaN."""

import math
import statistics
from bisect import bisect
from functools import lru_cache
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.verdict.features.groups.record import StoredRecord

Array = NDArray[np.float64]

MIN_BASELINE_EXPOSURES = 3
"""Number of exposures among which a median can outvote a wrong one."""
N_LASTING_EXPOSURES = 5
"""Number of successive exposures that show a lasting state."""
LASTING_WIDTH = 4.0
"""Range above the best state, in units of the scatter between exposures, that holds nearly all of a steady series."""
CLEAR_WIDTH_MAG = 0.06
"""Width of the range of zero points within which exposures count as equally clear [mag]."""
MIN_EXPOSURES_TO_OVERRULE = 10
"""Number of exposures with similar zero points that outweigh one brighter exposure, whose exposure time may be wrong."""
MAX_BRIGHT_OUTLIERS = 5
"""Number of brighter exposures that are outweighed if more exposures before and after them agree on one zero point."""
MAX_GOOD_FWHM_RATIO, BAD_FWHM_RATIO = 1.35, 1.9
"""FWHM relative to the usual one above which an exposure is not good, and bad."""
SMALL_SAMPLE_INFLATION = 4.0
"""The scatter of n values is multiplied by 1 + inflation / (n + 2)."""


class Baseline(StoredRecord):
    """The usual value of a quantity and its scatter, from ``n`` exposures. If ``n`` is 0, both are prior assumptions."""

    value: float
    scatter: float
    n: int = 0


def select_measured(values: Array) -> Array:
    """Return a copy of the values that are not NaN."""
    return values[~np.isnan(values)]


def list_measured(values: Array) -> list[float]:
    """Return the values that are not NaN."""
    measured: list[float] = select_measured(values).tolist()
    return measured


def find_quantile(values: Array, fraction: float) -> float:
    """Return the value that has a fraction of the values below it; NaN without any.

    Examples
    --------
    >>> [find_quantile(np.array([4.0, np.nan, 1.0, 2.0, 3.0]), fraction) for fraction in (0, 0.5, 1)]
    [1.0, 3.0, 4.0]
    """
    ordered = np.sort(select_measured(values))
    if not ordered.size:
        return math.nan
    index = min(int(fraction * len(ordered)), len(ordered) - 1)
    return ordered.item(index)


def find_median(values: Array, *, n_last: int = 0, default: float = math.nan) -> float:
    """Return the median of all values, or of the last few; the default without any."""
    measured = select_measured(values)
    if not measured.size:
        return default
    return quantiles.median(measured[-n_last:])


def measure_scatter(values: Array, centre: float | None = None) -> float:
    """Return a robust standard deviation about a centre, by default the median; 0 for fewer than three values."""
    if len(values) < MIN_BASELINE_EXPOSURES:
        return 0.0

    steps = values[1:] - values[:-1]
    return max(quantiles.robust_scatter(values, centre), quantiles.robust_scatter(steps, 0.0))


def inflate_scatter(scatter: float, n: int, inflation: float = SMALL_SAMPLE_INFLATION) -> float:
    """Return a scatter with an allowance for the small number of values from which it was measured."""
    return scatter * (1.0 + inflation / (n + 2))


def measure_jitter(values: Array) -> float:
    """Return the scatter of single values that remains without a slow drift, from the steps between them."""
    steps = values[1:] - values[:-1]
    if len(steps) < MIN_BASELINE_EXPOSURES:
        return 0.0

    return quantiles.robust_scatter(steps) / math.sqrt(2.0)


@lru_cache
def _index_successive(n_values: int) -> NDArray[np.intp]:
    """Return the indices of each run of `N_LASTING_EXPOSURES` values in a row of its own; one shorter run for fewer values."""
    n_successive = min(N_LASTING_EXPOSURES, n_values)
    return np.arange(n_values - n_successive + 1)[:, np.newaxis] + np.arange(n_successive)


def find_best_lasting(values: Array, *, min_width: float = 0.0) -> float:
    """Return the usual value of a quantity that faults raise, however slowly and for however long; NaN without any.

    It is the median of the values that agree, within their scatter or ``min_width``, with the best few successive ones.

    Examples
    --------
    >>> find_best_lasting(np.array([1.0, 1.0, 1.0, *[9.0] * 50])), find_best_lasting(np.linspace(1.0, 9.0, 801)) < 1.1
    (1.0, True)
    """
    series = select_measured(values)
    if not series.size:
        return math.nan

    windows = series[_index_successive(len(series))]
    windows.sort()
    running_median = windows[:, windows.shape[1] // 2]

    width = max(LASTING_WIDTH * measure_jitter(series), min_width)
    ceiling = float(running_median.min()) + width
    series.sort()
    n_agreeing = int(series.searchsorted(ceiling, side="right"))
    return series.item(n_agreeing // 2)


def find_sharp_level(log_fwhms: Array) -> float:
    """Return the median of the exposures that are good by that very median.

    The search starts at the second sharpest exposure, and moves up. It stops below any gap in the distribution, so two
    exposures in focus are enough to show that all others are not.

    Examples
    --------
    >>> find_sharp_level(np.array([0.0, 0.1, *[0.8] * 100]))
    0.1
    """
    ordered: list[float] = np.sort(log_fwhms).tolist()
    usual = statistics.median_low(ordered[:3])
    while True:
        n_good = bisect(ordered, usual + math.log(MAX_GOOD_FWHM_RATIO))
        median = ordered[(n_good - 1) // 2]
        if not median > usual:
            return usual
        usual = median


def find_clear_level(
    dimming_mag: Array, error_mag: Array, *, own_mag: float = math.nan, n_earlier: int | None = None
) -> Baseline | None:
    """Return the clear-sky dimming: the lowest dimming that the exposures agree on [mag]; None without any value.

    Cloud is not steady, and does not return to the same extinction. A steady level therefore outweighs a few brighter
    exposures, which may have had another filter or exposure time than their headers say.

    Parameters
    ----------
    own_mag
        The exposure that is being judged. It can confirm a steady level, but is not a part of the result.
    n_earlier
        The number of the others that precede it; None for all. Until the brighter exposures begin, a steady level holds
        for fainter exposures as it does for its own.

    Examples
    --------
    >>> find_clear_level(np.array([0.5, 0.11, 0.1, 0.9, 0.12]), np.zeros(5)).value
    0.11
    >>> find_clear_level(np.array([0.7, 0.71, 0.72, 0.0, 0.01, 0.7, 0.72]), np.zeros(7)).value
    0.71
    """
    typical_error = find_quantile(error_mag, 0.5)
    if math.isnan(typical_error):
        return None

    # Imprecise measurements are left out, because one may be far too bright. The accepted range grows with the noise.
    is_precise = error_mag <= max(2.0 * typical_error, CLEAR_WIDTH_MAG / 2)
    precise = dimming_mag[is_precise]
    width = max(CLEAR_WIDTH_MAG, 3.0 * typical_error)
    ordered = list_measured(np.sort(precise))

    brightest = ordered[0]
    for brighter, fainter in pairwise(ordered[: MAX_BRIGHT_OUTLIERS + 1]):
        is_gap = fainter > brighter + width
        if is_gap and _is_outweighed(np.append(precise, own_mag), brighter, width, int(is_precise[:n_earlier].sum())):
            brightest = fainter

    clear = [value for value in ordered if brightest <= value <= brightest + width]
    return Baseline(value=statistics.median(clear), scatter=float(np.std(clear)), n=len(clear))


def _is_outweighed(series: Array, bright: float, width: float, n_earlier: int) -> bool:
    """Return whether a steady level outweighs the values up to ``bright`` in a time series of dimmings.

    The last value is that of the judged exposure, which ``n_earlier`` of the others precede.
    """
    outliers = np.flatnonzero(series <= bright)

    # Each of the other values is tried as the bright end of a level, in a row of its own.
    levels = series[series > bright, np.newaxis]
    is_at_level = (levels <= series) & (series <= levels + width)
    n_at_level = is_at_level.sum(axis=1)
    if len(outliers) == 1 and n_at_level.max() > MIN_EXPOSURES_TO_OVERRULE:
        return True

    is_seen_before = is_at_level[:, : outliers[0]].any(axis=1)
    is_seen_after = is_at_level[:, outliers[-1] :].any(axis=1)
    if n_earlier <= outliers[0]:
        is_seen_after |= series[-1] >= levels[:, 0]
    is_majority = n_at_level > len(outliers) + 1
    return bool((is_seen_before & is_seen_after & is_majority).any())
