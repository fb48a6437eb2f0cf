"""Running medians and means along rows. SciPy has both, but is slow to import in each worker."""

from typing import Any

import numpy as np
from numpy.typing import NDArray


def running_median(values: NDArray[Any]) -> NDArray[Any]:
    """Return, for each value, the median of the five around it along the last axis.

    The ends are padded by repeating the first and last value. NaN is ignored where other values are near.

    Parameters
    ----------
    values : ndarray of shape (..., n), floating point
        n is at least 1.

    Examples
    --------
    >>> running_median(np.array([0.0, 1.0, 9.0, 2.0, 3.0])).tolist()
    [0.0, 1.0, 2.0, 3.0, 3.0]
    """
    n = values.shape[-1]
    padded = np.concatenate([values[..., :1]] * 2 + [values] + [values[..., -1:]] * 2, axis=-1)
    a, b, c, d, e = (padded[..., start : start + n] for start in range(5))
    # The larger of the two minima and the smaller of the two maxima enclose the median.
    low = np.fmax(np.fmin(a, b), np.fmin(c, d))
    high = np.fmin(np.fmax(a, b), np.fmax(c, d))
    return np.asarray(np.fmax(np.fmin(low, high), np.fmin(np.fmax(low, high), e)))


def running_mean(values: NDArray[np.float64], half_width: int) -> NDArray[np.float64]:
    """Return, for each value, the mean of those at most ``half_width`` away along the last axis.

    The ends are padded by repeating the first and last value.

    Examples
    --------
    >>> running_mean(np.array([0.0, 3.0, 9.0]), 1).tolist()
    [1.0, 4.0, 7.0]
    """
    padded = np.pad(values, [(0, 0)] * (values.ndim - 1) + [(half_width + 1, half_width)], mode="edge")
    total = np.cumsum(padded, axis=-1)
    n = 2 * half_width + 1
    return (total[..., n:] - total[..., :-n]) / n
