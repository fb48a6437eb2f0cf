"""Assemble the amplifier segments of a raw file into one image in ADU, with or without their prescans and overscans."""

import numpy as np
from numpy.typing import NDArray

from payloads.isr.assemble import assemble, detector_variant_for_raw
from payloads.plugin import Frame
from payloads.raw.segments import SegmentReader, Segments, UndecodedSegments
from rapid.definitions.camera.models import Amp, Box
from rapid.display.images.models import SegmentArea
from rapid.errors import PayloadError
from rapid.image_files.fits_header import scan


def read_raw_image(frame: Frame, *, has_overscans: bool) -> tuple[NDArray[np.float32], list[SegmentArea]]:
    """Return the raw image in ADU and, if it has overscans, the locations of its segments.

    The overscan level of each amplifier is stored in ``frame.amps``.

    Raises
    ------
    RapidError
        Raised if the raw has no image, or does not fit the camera.
    """
    segments = SegmentReader().read_all(_open_segments(frame))
    frame.unit = "ADU"
    frame.applied.append("assemble")
    for pixels, amp in zip(segments.pixels, segments.amps, strict=True):
        if overscan := amp.serial_overscan or amp.parallel_overscan:
            frame.amps[amp.name] = {"overscan_level_adu": float(np.median(pixels[overscan.slices][::4]))}
    return _assemble_untrimmed(segments) if has_overscans else (assemble(segments, frame.detector), [])


def read_segment_areas(frame: Frame) -> list[SegmentArea]:
    """Return the locations of the segments from the raw's headers alone; raises the errors of `read_raw_image`."""
    return [_locate_segment(amp) for amp in _open_segments(frame).amps]


def _open_segments(frame: Frame) -> UndecodedSegments:
    if frame.raw is None or frame.info.is_guider:
        raise PayloadError("this raw has no image of a detector")
    structure = scan(frame.raw)
    frame.detector = detector_variant_for_raw(structure, frame)
    return UndecodedSegments(structure, frame.detector)


def _assemble_untrimmed(segments: Segments) -> tuple[NDArray[np.float32], list[SegmentArea]]:
    areas = [_locate_segment(amp) for amp in segments.amps]
    shape = max(area.whole.y1 for area in areas), max(area.whole.x1 for area in areas)
    image = np.full(shape, np.nan, np.float32)
    for pixels, area in zip(segments.pixels, areas, strict=True):
        image[area.whole.slices] = pixels[:: -1 if area.flip_y else 1, :: -1 if area.flip_x else 1]
    return image, areas


def _locate_segment(amp: Amp) -> SegmentArea:
    """Return the location of an amplifier's segment, with its overscans, in the untrimmed image.

    The segment has the same row, column and orientation in the grid of amplifiers as in the trimmed image.
    """
    imaging_box, width, height = amp.data, amp.raw_width, amp.raw_height
    x0, y0 = amp.trimmed.x0 // imaging_box.width * width, amp.trimmed.y0 // imaging_box.height * height
    data_origin = {
        "x0": x0 + (width - imaging_box.x1 if amp.flip_x else imaging_box.x0),
        "y0": y0 + (height - imaging_box.y1 if amp.flip_y else imaging_box.y0),
    }
    return SegmentArea(
        **amp.model_dump(include={"name", "trimmed", "flip_x", "flip_y"}),
        whole=Box(x0=x0, y0=y0, width=width, height=height),
        data=imaging_box.model_copy(update=data_origin),
    )
