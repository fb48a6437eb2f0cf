"""Add the systematic errors of the donut model to those of photon noise. They do not average out over donuts or sites.

The errors were measured on simulated donuts, as the differences between fitted and true Zernike terms. The donuts were
ray-traced with batoid through a misaligned telescope with bent mirrors, up to 1.6 degrees from the axis.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.focus.joint_documents import NOLL_INDICES

SINGLE_SIDE_ERRORS_UM = {4: 0.017, 5: 0.02, 6: 0.02, 11: 0.045}
DEFAULT_ERROR_UM = 0.012
"""Systematic errors of a fit to one side of focus, by Noll index, and for all terms that are not listed."""
PAIR_ERROR_FRACTION = 0.3
"""Fraction of the single-side errors that remains in a pair, in which most of them have opposite signs."""


def add_model_errors(errors_um: NDArray[np.float64], *, is_pair: bool) -> NDArray[np.float64]:
    """Return the total errors of Z4 to Z26.

    Examples
    --------
    >>> add_model_errors(np.full(23, 0.01), is_pair=True)[:3].round(3).tolist()
    [0.011, 0.012, 0.012]
    """
    model_errors_um = np.array([SINGLE_SIDE_ERRORS_UM.get(j, DEFAULT_ERROR_UM) for j in NOLL_INDICES])
    return np.hypot(errors_um, model_errors_um * (PAIR_ERROR_FRACTION if is_pair else 1.0))
