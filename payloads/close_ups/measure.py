"""Add the monitor image and the brightest star to a frame. That star may be saturated, a donut or a zeroth order."""

import math

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.close_ups.cutouts import Cutout
from payloads.focal_plane.witness_picture import draw_detector
from payloads.gaussian import MAD_TO_SIGMA
from payloads.mask import SAT
from payloads.plugin import Frame, ProductFile

MONITOR_SIDE_PX = 1000
"""Approximate size of the monitor image. In the summit's figure of 1200 pixels, the CCD has somewhat fewer."""
SMOOTHING_ARCSEC = 1.0
"""Sigma of the smoothing. It makes a saturated star outshine its bleed and its spectrum."""
MIN_PEAK_SIGMA = 10.0
MIN_RADIUS_PX, MAX_RADIUS_PX = 12, 300


def add_close_ups(frame: Frame) -> None:
    """Add the files ``monitor`` and ``brightest_star``, and the metrics ``brightest_*``, if the frame has all its rows."""
    image = frame.image
    if image is None or frame.strips is not None:
        return

    factor = min(max(max(image.shape) // MONITOR_SIDE_PX, 1), *image.shape)
    height, width = (side // factor for side in image.shape)
    binned = cv2.resize(image[: height * factor, : width * factor], (width, height), interpolation=cv2.INTER_AREA)
    info = frame.info
    title = "  ".join(filter(None, (info.obs_id, info.image_type.value, info.physical_filter, info.object_name)))
    frame.files["monitor"] = ProductFile(
        draw_detector(np.asarray(binned, np.float32), title=title), "jpg", "image/jpeg"
    )

    if info.image_type.is_sky:
        _add_brightest_star(frame, image, np.asarray(binned, np.float32), factor)


def _add_brightest_star(frame: Frame, image: NDArray[np.float32], binned: NDArray[np.float32], factor: int) -> None:
    sky = float(np.median(binned[::3, ::3]))
    sigma = max(SMOOTHING_ARCSEC / frame.camera.pixel_scale_arcsec / factor, 1.0)
    smoothed = cv2.GaussianBlur(cv2.medianBlur(binned - np.float32(sky), 3), (0, 0), sigma)  # The median removes hits.
    peak = np.unravel_index(smoothed.argmax(), smoothed.shape)
    if smoothed[peak] <= MIN_PEAK_SIGMA * MAD_TO_SIGMA * np.median(np.abs(smoothed[::3, ::3])):
        return

    _, labels = cv2.connectedComponents((smoothed > 0.5 * smoothed[peak]).view(np.uint8))
    is_star = labels == labels[peak]
    y, x = (factor * (float(np.average(index, weights=smoothed[is_star])) + 0.5) - 0.5 for index in np.nonzero(is_star))
    radius = max(round(1.5 * factor * math.sqrt(np.count_nonzero(is_star))), MIN_RADIUS_PX)
    if radius > 2 * MAX_RADIUS_PX:
        return  # It is a glow.

    radius = min(radius, MAX_RADIUS_PX)
    x0 = max(round(x) - radius, 0)
    y0 = max(round(y) - radius, 0)
    region = np.s_[y0 : round(y) + radius + 1, x0 : round(x) + radius + 1]
    pixels = frame.gain * (image[region] - sky)
    if frame.mask is not None:  # The ISR has interpolated the saturated pixels, which would hide the saturation.
        is_saturated = frame.mask[region] & SAT != 0
        pixels[is_saturated] = max(amp.saturation * amp.gain for amp in frame.detector.amps)
        frame.metrics["n_brightest_saturated_px"] = int(np.count_nonzero(is_saturated))

    frame.files["brightest_star"] = Cutout(pixels, x0, y0).to_file()
    frame.metrics |= {"brightest_x_px": x, "brightest_y_px": y, "brightest_peak_e": float(pixels.max())}
