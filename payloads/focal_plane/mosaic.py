"""Make the focal-plane mosaic from binned detector images.

Each binned image is rotated to the focal-plane frame and put at its position in millimetres; up in the picture is +y.
At the native scale of the binned images, none is resampled. For speed this uses numpy, OpenCV and one compiled loop
(`stretch`), not matplotlib.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from payloads.focal_plane.binned_images import fill_gaps_with_sky
from payloads.focal_plane.stretch import BACKGROUND_GREY, Stretch
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.definitions.camera.geometry import extent_mm, rotate_to_focal_plane
from rapid.definitions.camera.models import Camera, Detector

if TYPE_CHECKING:
    import cv2
else:
    cv2 = lazy_module("cv2")

MISSING = np.float32(np.nan)

MAX_UNTILED_SIDE_PX = 4096
"""Maximum side length of a mosaic shown without tiles [px]."""
BINNING = 8


def native_scale(camera: Camera, *, binning: int = BINNING) -> float:
    """Return mosaic pixels per millimetre if one mosaic pixel is one binned pixel."""
    return 1.0 / (camera.detectors[0].pixel_mm * binning)


def locate_detector(
    detector: Detector, *, x_min_mm: float, y_max_mm: float, pixels_per_mm: float
) -> tuple[int, int, int, int]:
    """Return a detector's rectangle in a mosaic: left, top, width and height [px], row 0 at the top (largest y)."""
    w_mm, h_mm = detector.focal_plane_size_mm
    left = round((detector.x_mm - w_mm / 2 - x_min_mm) * pixels_per_mm)
    top = round((y_max_mm - detector.y_mm - h_mm / 2) * pixels_per_mm)
    return left, top, max(round(w_mm * pixels_per_mm), 1), max(round(h_mm * pixels_per_mm), 1)


def orient_for_display(image: NDArray[Any], detector: Detector) -> NDArray[Any]:
    """Rotate a detector's image to the focal-plane frame, with row 0 at the top."""
    return rotate_to_focal_plane(image, detector)[::-1]


def choose_overview_binning(camera: Camera, *, is_preview: bool = False) -> int:
    """Return the smallest binning at which the whole focal plane fits into `MAX_UNTILED_SIDE_PX` pixels.

    With ``is_preview``, the binning is doubled for cameras that need more than `BINNING`, which makes drawing faster.
    """
    binning = BINNING
    while max(mosaic_shape(camera, binning=binning)) > MAX_UNTILED_SIDE_PX:
        binning *= 2
    return 2 * binning if is_preview and binning > BINNING else binning


def _shape_at_scale(camera: Camera, pixels_per_mm: float) -> tuple[int, int]:
    x0, x1, y0, y1 = extent_mm(camera)
    return max(int(np.ceil((y1 - y0) * pixels_per_mm)), 1), max(int(np.ceil((x1 - x0) * pixels_per_mm)), 1)


def _paste(
    mosaic: NDArray[Any],
    camera: Camera,
    images: Iterable[tuple[int, NDArray[Any]]],
    *,
    pixels_per_mm: float,
    corner: tuple[int, int] = (0, 0),
) -> None:
    """Paste (detector number, binned image) pairs into a mosaic, or into the region that starts at ``corner``."""
    x0, _, _, y1 = extent_mm(camera)
    height, width = mosaic.shape
    for detector_id, image in images:
        detector = camera.by_id[detector_id]
        rotated: NDArray[Any] = orient_for_display(image, detector)
        left, top, w, h = locate_detector(detector, x_min_mm=x0, y_max_mm=y1, pixels_per_mm=pixels_per_mm)
        left, top = left - corner[0], top - corner[1]
        if abs(rotated.shape[1] - w) > 1 or abs(rotated.shape[0] - h) > 1:
            # At the native scale, a difference of one pixel comes from the rounding of the binning: do not resample.
            shrinks = rotated.shape[1] > w
            rotated = cv2.resize(
                np.ascontiguousarray(rotated), (w, h), interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_NEAREST
            )
        bottom, right = min(top + rotated.shape[0], height), min(left + rotated.shape[1], width)
        if bottom > max(top, 0) and right > max(left, 0):
            mosaic[max(top, 0) : bottom, max(left, 0) : right] = rotated[
                max(-top, 0) : bottom - top, max(-left, 0) : right - left
            ]


def draw_mosaic(
    camera: Camera,
    images: Mapping[int, NDArray[np.float32]],
    stretch: Stretch,
    *,
    out: NDArray[np.uint8] | None = None,
    binning: int = BINNING,
) -> NDArray[np.uint8]:
    """Return the mosaic at the native scale of the binned images, as grey levels.

    Images are converted to grey levels before they are pasted, because bytes are faster to copy than floats.

    Parameters
    ----------
    out
        An earlier mosaic of this camera to overwrite, because allocating a new one takes longer than drawing.
    binning
        Binning factor of the images.
    """
    scale = native_scale(camera, binning=binning)
    mosaic = np.empty(_shape_at_scale(camera, scale), np.uint8) if out is None else out
    mosaic[...] = BACKGROUND_GREY
    # Stretch one image at a time, because allocating memory is slow.
    _paste(
        mosaic,
        camera,
        ((detector_id, stretch.levels(fill_gaps_with_sky(image))) for detector_id, image in images.items()),
        pixels_per_mm=scale,
    )
    return mosaic


def mosaic_shape(camera: Camera, *, binning: int = BINNING) -> tuple[int, int]:
    """Return height and width of the mosaic at the native scale of the binned images [px]."""
    return _shape_at_scale(camera, native_scale(camera, binning=binning))


def draw_square(
    camera: Camera,
    get_image: Callable[[Detector], NDArray[np.float32] | None],
    stretch: Stretch,
    *,
    corner: tuple[int, int],
    side_px: int,
    binning: int = BINNING,
) -> NDArray[np.uint8]:
    """Return a square region of the mosaic that `draw_mosaic` draws, clipped at the mosaic's edges.

    Parameters
    ----------
    get_image
        Returns a detector's binned image, or None. Called only for the detectors in the square.
    corner
        Left and top [px].
    """
    scale, (x0, _, _, y1) = native_scale(camera, binning=binning), extent_mm(camera)
    height, width = _shape_at_scale(camera, scale)
    square = np.full((min(side_px, height - corner[1]), min(side_px, width - corner[0])), BACKGROUND_GREY, np.uint8)
    for detector in camera.detectors:
        left, top, w, h = locate_detector(detector, x_min_mm=x0, y_max_mm=y1, pixels_per_mm=scale)
        is_inside = -w <= left - corner[0] < side_px and -h <= top - corner[1] < side_px
        if is_inside and (image := get_image(detector)) is not None:
            levels = stretch.levels(fill_gaps_with_sky(image))
            _paste(square, camera, [(detector.id, levels)], pixels_per_mm=scale, corner=corner)
    return square


def downsample_by_two(levels: NDArray[np.uint8]) -> NDArray[np.uint8]:
    """Downsample a picture by 2 x 2. An odd last row or column is averaged only along its length."""
    height, width = levels.shape
    rows, columns = height // 2, width // 2
    halved = np.empty((height - rows, width - columns), dtype=np.uint8)
    if rows and columns:
        even_part = levels[: 2 * rows, : 2 * columns]
        halved[:rows, :columns] = cv2.resize(even_part, (columns, rows), interpolation=cv2.INTER_AREA)
    # An odd edge is handled separately, because padding the picture would take longer than downsampling it.
    if width % 2:
        halved[:rows, -1] = _mean_of_pairs(levels[:, -1])
    if height % 2:
        halved[-1, :columns] = _mean_of_pairs(levels[-1])
        halved[-1, -1] = levels[-1, -1] if width % 2 else halved[-1, -1]
    return halved


def _mean_of_pairs(line: NDArray[np.uint8]) -> NDArray[np.uint8]:
    """Return the means of every two pixels of a line; an odd last one is left out."""
    n = len(line) // 2 * 2
    return ((line[:n:2].astype(np.uint16) + line[1:n:2] + 1) // 2).astype(np.uint8)


def to_jpeg(levels: NDArray[np.uint8], *, quality: int = 88) -> bytes:
    """Return grey levels as a JPEG file."""
    ok, data = cv2.imencode(".jpg", levels, [cv2.IMWRITE_JPEG_QUALITY, quality])
    if not ok:
        raise ValueError(f"cannot encode an image of shape {levels.shape}")
    return bytes(data.tobytes())
