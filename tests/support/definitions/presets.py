"""Pixels for the cameras of the presets."""

import numpy as np

from rapid.definitions.camera.sections import parse_section

SKY_E = 600.0
BEGIN = "2026-11-20T03:10:20"


def make_pixels(shape, gains, *, bias_adu=1000.0, dtype=np.uint16):
    """Return counts with sky in some sections, each with its gain."""
    rng = np.random.default_rng(1)
    counts = rng.normal(bias_adu, 2.0, shape)
    for section, gain in gains.items():
        x1, x2, y1, y2 = parse_section(section)
        counts[y1 - 1 : y2, x1 - 1 : x2] += rng.poisson(SKY_E, (y2 - y1 + 1, x2 - x1 + 1)) / gain
    return np.rint(counts).astype(dtype)
