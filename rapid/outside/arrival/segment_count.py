"""Tell a raw that ends between two of its images from one that was read through another number of amplifiers."""

from collections.abc import Sequence

from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import ChangedAmplifiersError, TruncatedRawError

MAX_SIZE_RATIO = 1.4
"""Ratio up to which two numbers of pixels differ only by overscans. Other amplifiers change it by at least two."""


def count_segments(info: ExposureInfo, camera: Camera | None) -> int:
    """Return the number of images that a raw must have; 0 if that is unknown."""
    detector = (camera or load_camera(info.camera)).by_id.get(info.detector)
    return 0 if info.is_guider or detector is None else len({amp.hdu for amp in detector.amps})


def check_segments(info: ExposureInfo, n_segments: int, sizes: Sequence[int], camera: Camera) -> None:
    """Compare the images of a raw, which have ``sizes`` pixels, with the amplifiers of its detector.

    Raises
    ------
    ChangedAmplifiersError
        Raised if all pixels are there, but in images of another size.
    TruncatedRawError
        Raised if images are missing otherwise. Such a file is still valid FITS.
    """
    n_expected = count_segments(info, camera)
    if not n_expected or n_segments == n_expected:
        return

    # A readout mode takes its geometry from the raw, so only its binning is of use here.
    detector = camera.by_id[info.detector]
    binning = camera_in_mode(camera, info.readout_mode).by_id[info.detector].pixel_mm / detector.pixel_mm
    amps = detector.amps
    n_pixels = sum(amp.raw_width * amp.raw_height for amp in amps) / binning**2

    has_usual_image = any(_is_similar(size, n_pixels / n_expected) for size in sizes)
    if _is_similar(sum(sizes), n_pixels) and not has_usual_image and not info.is_master:
        raise ChangedAmplifiersError(
            f"it was read through {pluralize(n_segments, 'amplifier')}, but the camera's definition has {len(amps)}: "
            "switch the readout back, or write another definition with `rapid camera new FILE`, and use it with --camera"
        )
    if n_segments < n_expected:
        raise TruncatedRawError(
            f"the file ends after {n_segments} of the {n_expected} segments of {info.detector_name}",
            wanted_segments=n_expected,
            got_segments=n_segments,
        )


def _is_similar(size: float, expected: float) -> bool:
    return expected / MAX_SIZE_RATIO < size < expected * MAX_SIZE_RATIO
