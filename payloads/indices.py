"""Turn positions into indices of an array."""

import numpy as np
from numpy.typing import ArrayLike, NDArray


def round_to_index(positions: ArrayLike) -> NDArray[np.intp]:
    """Return the index of the nearest element for each position. A half is rounded to the even index.

    Examples
    --------
    >>> round_to_index([0.4, 0.6, 2.5]).tolist()
    [0, 1, 2]
    """
    indices: NDArray[np.intp] = np.rint(positions).astype(np.intp)
    return indices
