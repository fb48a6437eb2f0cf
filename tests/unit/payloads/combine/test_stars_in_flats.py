"""Stars in a flat are counted in bands of rows, to limit a worker's memory."""

import tracemalloc

import numpy as np

from payloads.combine.contamination import N_BAND_ROWS, count_stars


def test_stars_at_the_edges_of_bands_count_once_and_little_memory_is_used():
    flat = 1 + 0.003 * np.random.default_rng(1).standard_normal((8 * N_BAND_ROWS, 700), np.float32)
    y, x = np.mgrid[-15:16, -15:16]
    for index, row in enumerate(range(N_BAND_ROWS - 4, N_BAND_ROWS + 4)):
        column = 60 + 80 * index
        flat[row - 15 : row + 16, column - 15 : column + 16] += 0.2 * np.exp(-(x**2 + y**2) / 12)

    tracemalloc.start()
    n_stars = count_stars(flat, is_colour=False)
    peak_bytes = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert n_stars == 8
    assert peak_bytes < 2 * flat.nbytes
