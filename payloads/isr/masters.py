"""Read a master that another program has made, as if it were a raw of the camera.

The programs differ. Siril and PixInsight write numbers from 0 to 1. ccdproc writes ADU or electrons, often without the
overscan. A dark may or may not include the bias. A flat is assumed to be calibrated, and may have any level.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.isr.pixel_values import ELECTRONS, PER_SECOND
from payloads.plugin import Frame
from payloads.raw.pixels import image_shape, read_pixels
from payloads.raw.segments import SegmentReader, UndecodedSegments, drop_auxiliary_images
from rapid.definitions.camera.models import Amp, Box, describe_segment
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.processed_files import is_bias_subtracted, read_pedestal_adu
from rapid.errors import PayloadError
from rapid.image_files.fits_header import FitsStructure
from rapid.image_files.xisf_files import FULL_SCALE_ADU

FLAT_LEVEL_ADU = 20_000.0
"""The level to which a flat is scaled, so that the corrections see a usual flat."""

MIN_OFFSET_SIGMA = 3.0
"""Minimum level of a dark that includes the offset, in units of its scatter. Cameras keep their counts above zero."""


@dataclass(frozen=True)
class Master:
    """The pixels of a master.

    Attributes
    ----------
    segments : ndarray of shape (n_amps, height, width), float32, ADU
    amps
        The amplifiers, without overscans if the master has none.
    is_calibrated
        Whether the other program has subtracted the bias.
    """

    segments: NDArray[np.float32]
    amps: tuple[Amp, ...]
    is_calibrated: bool


def read_master(structure: FitsStructure, frame: Frame) -> Master:
    """Return the pixels of a master in ADU.

    Raises
    ------
    PayloadError
        Raised for a flat without light.
    CorruptRawError
        Raised if the image does not fit the camera.
    """
    segments, amps = _read_segments(structure, frame)
    values = HeaderValues(frame.header)
    unit = values.text("BUNIT") or ""
    if ELECTRONS.match(unit):
        segments /= np.array([amp.gain for amp in amps], dtype=np.float32)[:, None, None]
    elif PER_SECOND.search(unit) is None and np.nanmax(segments) <= 1.0:
        segments *= np.float32(FULL_SCALE_ADU)
    if frame.info.image_type is ImageType.DARK and PER_SECOND.search(unit):
        segments *= np.float32(frame.info.dark_time_s or frame.info.exposure_time_s or 1.0)
    low, level = np.nanpercentile(segments[:, *amps[0].data.slices][:, ::7], (16, 50))
    is_flat = frame.info.image_type is ImageType.FLAT
    is_calibrated = is_flat or is_bias_subtracted(values) or _lacks_offset(frame, amps[0], level=level, low=low)

    pedestal_adu = read_pedestal_adu(values)
    if is_calibrated and level > pedestal_adu / 2:  # A lower master has only inherited the key from its exposures.
        segments -= np.float32(pedestal_adu)
        level -= pedestal_adu

    if is_flat:
        if not level > 0:
            raise PayloadError("the master flat has no light")
        segments *= np.float32(FLAT_LEVEL_ADU / level)
    return Master(segments, amps, is_calibrated)


def _lacks_offset(frame: Frame, amp: Amp, *, level: float, low: float) -> bool:
    """Return whether the median and the 16th percentile of a bias or dark show that the offset was subtracted [ADU]."""
    if frame.detector.amps[0].has_overscan and not amp.has_overscan:
        return False  # its level cannot tell, because the offset is gone anyway
    bias = frame.calibs.get("bias") if frame.info.image_type is ImageType.DARK and not amp.has_overscan else None
    half_offset = 0.0 if bias is None else 0.5 * float(np.median(bias.pixels[::16])) / amp.gain
    return bool(level < max(half_offset, MIN_OFFSET_SIGMA * (level - low)))


def _read_segments(structure: FitsStructure, frame: Frame) -> tuple[NDArray[np.float32], tuple[Amp, ...]]:
    """Return the amplifiers' pixels in the order of their readout, from a file that is laid out as a raw or trimmed."""
    detector = frame.detector
    hdu = drop_auxiliary_images(structure.images)[0]
    if image_shape(hdu) != (detector.height, detector.width):
        segments = SegmentReader().read_all(UndecodedSegments(structure, detector))
        return segments.pixels.astype(np.float32), segments.amps
    image = read_pixels(structure, hdu)
    pixels = [
        image[amp.trimmed.slices][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1] for amp in detector.amps
    ]
    return np.array(pixels, dtype=np.float32), tuple(map(_trim, detector.amps))


def _trim(amp: Amp) -> Amp:
    width, height = amp.data.width, amp.data.height
    return amp.model_copy(update=describe_segment(Box(x0=0, y0=0, width=width, height=height), width, height))
