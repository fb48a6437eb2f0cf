"""Compiled loops over binned images, loaded when the first picture is drawn."""

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.ranks import median


@kernel
def apply_lookup_table(
    image: NDArray[np.float32],
    table: NDArray[np.uint8],
    low: float,
    scale: float,
    nan_level: int,
    levels: NDArray[np.uint8],
) -> None:
    """Convert pixels to grey levels with a lookup table, whose index is ``(value - low) * scale``."""
    last = np.float32(len(table) - 1)
    low32, scale32 = np.float32(low), np.float32(scale)
    for y in range(image.shape[0]):
        for x in range(image.shape[1]):
            # Compare floats: values far off the scale do not fit into an integer, and a comparison with NaN is false.
            step = (image[y, x] - low32) * scale32
            if step >= last:
                levels[y, x] = table[-1]
            elif step > 0:
                levels[y, x] = table[np.int32(step)]
            elif step <= 0:
                levels[y, x] = table[0]
            else:
                levels[y, x] = nan_level


@kernel
def cell_medians(image: NDArray[np.float32], cell: int, mesh: NDArray[np.float32]) -> None:
    """Write the median of each cell of a mesh over an image; ``cell`` is the longer side of the largest one."""
    ny, nx = image.shape
    values = np.empty((cell // 2 + 1) * (cell // 4 + 1), np.float32)
    for row in range(mesh.shape[0]):
        for column in range(mesh.shape[1]):
            n = 0
            # Every fourth pixel of every second row is enough: the noise of the median is still far below that of
            # a single pixel.
            for y in range(row * ny // mesh.shape[0], (row + 1) * ny // mesh.shape[0], 2):
                for x in range(column * nx // mesh.shape[1], (column + 1) * nx // mesh.shape[1], 4):
                    if np.isfinite(image[y, x]) and n < len(values):
                        values[n] = image[y, x]
                        n += 1
            mesh[row, column] = median(values[:n]) if n else np.nan


def load_kernels() -> None:
    """Load the kernels before the first picture is needed, and compile them if they are not cached."""
    image = np.zeros((2, 2), np.float32)
    apply_lookup_table(image, np.zeros(2, np.uint8), 0.0, 1.0, 0, np.empty((2, 2), np.uint8))
    cell_medians(image, 2, np.empty((1, 1), np.float32))
