"""Draw stars that move during the exposure, further than the stamp of a PSF reaches or differently across the field."""

import math
from collections.abc import Callable
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_detector
from rapid.definitions.camera.models import Camera, Detector
from replay.simulated.causes import InjectedCauses, Pair

Array = NDArray[np.float64]
DrawStars = Callable[[NDArray[np.float32], Array, Array, Array], None]
"""Adds stars at x, y [px] with fluxes [electron] to an image."""

STEP_PX = 1.0
"""Maximum distance between the successive images of a star along its path."""
MAX_STEPS = 400


def move_stars(
    draw: DrawStars, draw_after_jump: DrawStars, causes: InjectedCauses, camera: Camera, detector: Detector
) -> DrawStars:
    """Return a function that draws stars along the path of a tail, a hexapod's jump and the rotator's error.

    ``draw`` draws stars at rest, and ``draw_after_jump`` does so with the focus that the jump leaves.
    """
    tail, jump = causes.tail, causes.hexapod_jump

    def to_mm(arcsec: Pair) -> complex:
        return complex(*arcsec) / camera.plate_scale_arcsec_per_mm

    def draw_paths(image: NDArray[np.float32], x: Array, y: Array, flux: Array) -> None:
        x_mm, y_mm = detector_to_focal_plane(detector, x, y)
        start = x_mm + 1j * y_mm
        arc_mm = abs(math.radians(causes.rotation_deg)) * float(np.abs(start).max(initial=0.0))
        # The exposure is divided at the moments when a motion begins, as fractions of its length.
        moments = sorted({0.0, 1.0, *(1.0 - motion.fraction for motion in (tail, jump) if motion)})
        for begin, end in pairwise(moments):
            is_running, has_jumped = (motion is not None and begin >= 1.0 - motion.fraction for motion in (tail, jump))
            speed = to_mm(tail.length_arcsec) / tail.fraction if tail and is_running else 0j
            n = min(1 + int((abs(speed) + arc_mm) * (end - begin) / detector.pixel_mm / STEP_PX), MAX_STEPS)
            times = (begin + (end - begin) * (np.arange(n) + 0.5) / n)[:, None]
            path = start * np.exp(1j * math.radians(causes.rotation_deg) * (times - 0.5))
            path += speed * (times - 1.0 + (tail.fraction if tail else 0.0))
            path += to_mm(jump.shift_arcsec) if jump and has_jumped else 0j
            columns, rows = focal_plane_to_detector(detector, path.real.ravel(), path.imag.ravel())
            (draw_after_jump if has_jumped else draw)(image, columns, rows, np.tile(flux * (end - begin) / n, n))

    return draw_paths
