"""Real stars of LSSTCam that people have labelled, from the pictures of github.com/PFLeget/miniDonutsAnnotation.

The pictures state no licence, so they are not a part of the project. Set ``MINI_DONUTS_CHECKOUT`` to a clone.
"""

import os
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import pytest

CHECKOUT = os.environ.get("MINI_DONUTS_CHECKOUT", "")
needs_real_stars = pytest.mark.skipif(not CHECKOUT, reason="MINI_DONUTS_CHECKOUT names no clone")

STAMP_PX = 41
LEFTS, TOPS, PANEL_SIDE = (10.0, 166.0, 322.0), (69.0, 224.0, 379.0), 153.0
"""Where the nine panels of a picture are."""


class LabelledCcd(NamedTuple):
    """Nine stars of one CCD in one visit, each with a peak of about 1."""

    name: str
    detector: int
    stamps: list[np.ndarray]


def read_ccds(label):
    """Return the CCDs that are labelled ``good``, ``bad`` or ``unsure``."""
    paths = sorted(Path(CHECKOUT, "examples", label).glob("*.png"))
    return [LabelledCcd(path.stem, int(path.stem.split("_")[1]), _read_stamps(path)) for path in paths]


def _read_stamps(path):
    picture = cv2.imread(str(path), cv2.IMREAD_GRAYSCALE) / 255.0
    centres = (np.arange(STAMP_PX) + 0.5) * PANEL_SIDE / STAMP_PX
    stamps = [
        picture[np.ix_((top + centres).astype(int), (left + centres).astype(int))][::-1]
        for top in TOPS
        for left in LEFTS
    ]
    # The grey scale ends at zero, which turns the noise into a pedestal.
    return [stamp - np.r_[stamp[1], stamp[-2], stamp[:, 1], stamp[:, -2]].mean() for stamp in stamps]


def paste_stars(stamps, *, side_px=640, peak_e=3000.0, noise_e=30.0):
    """Return the light of a field that has each star once."""
    light, rng = np.zeros((side_px, side_px)), np.random.default_rng(0)
    distance = np.hypot(*np.mgrid[:STAMP_PX, :STAMP_PX] - STAMP_PX // 2)
    for index, stamp in enumerate(stamps):
        row, column = (np.array(divmod(index, 3)) + rng.uniform(0.15, 0.6, 2)) * side_px / 3
        # A noisy star was faint. It gets the peak at which its noise is `noise_e`.
        peak = min(peak_e, noise_e / max(stamp[distance > 19].std(), 1e-3))
        light[int(row) :, int(column) :][:STAMP_PX, :STAMP_PX] += peak * stamp * np.clip((20 - distance) / 3, 0, 1)
    return light
