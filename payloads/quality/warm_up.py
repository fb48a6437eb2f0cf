"""Compile the kernels that measure stars: ``python -m payloads.quality.warm_up``. It ends when its input is closed."""

import os
import sys
import threading

import numpy as np

from payloads.quality.measure import QualitySettings, measure_quality


def measure_simulated_stars() -> None:
    """Measure a small star field, which runs the kernels that an exposure of the sky needs."""
    rng = np.random.default_rng(0)
    y, x = np.mgrid[:256, :256] % 64 - 31.7
    image = rng.normal(100.0, 5.0, y.shape) + 3000.0 * np.exp(-(x**2 + y**2) / 6.0)
    mask = np.zeros(image.shape, np.int32)
    measure_quality(image.astype(np.float32), mask, pixel_scale_arcsec=1.0, gain=1.0, settings=QualitySettings())


def _end_with_input() -> None:
    os.read(sys.stdin.fileno(), 1)
    os._exit(0)


if __name__ == "__main__":
    threading.Thread(target=_end_with_input, daemon=True).start()
    measure_simulated_stars()
