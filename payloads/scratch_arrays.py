"""Keep the auxiliary planes of a large detector in scratch files, whose pages the system can drop when memory is short."""

import math
import os
import tempfile
from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

from rapid.base.runtime.scratch import find_scratch_folder

MAX_PIXELS_IN_MEMORY = 20_000_000
"""Size up to which a plane is in ordinary memory, which is faster. A CCD of LSSTCam has 16 million pixels."""


def empty_scratch_array(shape: tuple[int, ...], dtype: DTypeLike) -> NDArray[Any]:
    """Return an uninitialized array. A large one is a mapped file without a name, which vanishes with the array.

    Raises
    ------
    OSError
        Raised, with the name of the scratch folder, if that has no space.
    """
    if math.prod(shape) <= MAX_PIXELS_IN_MEMORY or not hasattr(os, "posix_fallocate"):
        return np.empty(shape, dtype)
    folder = find_scratch_folder()
    with tempfile.TemporaryFile(prefix="rapid-plane-", dir=folder) as file:
        try:
            # Without reserved space, a full disk would kill the process when it writes to the array.
            os.posix_fallocate(file.fileno(), 0, math.prod(shape) * np.dtype(dtype).itemsize)
        except OSError as error:
            raise OSError(error.errno, error.strerror, str(folder)) from error
        return np.asarray(np.memmap(file, dtype, "r+", shape=shape))
