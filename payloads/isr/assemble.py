"""Assemble the amps of a raw into the trimmed detector image."""

from typing import Any, ClassVar

import numpy as np
from numpy.typing import NDArray

from payloads.plugin import Frame, PayloadConfig
from payloads.raw.guider import measure_stamps
from payloads.raw.segments import SegmentReader, Segments, matches_detector
from rapid.definitions.camera.models import Detector
from rapid.errors import PayloadError
from rapid.image_files.fits_header import FitsStructure, scan


def assemble(segments: Segments, detector: Detector) -> NDArray[np.float32]:
    """Copy the imaging pixels of every amplifier to their position in the image, without overscan and prescan.

    Parameters
    ----------
    segments
        The raw's segments: the untrimmed pixel values of every amplifier.
    detector
        Gives the size of the image.

    Returns
    -------
    image : ndarray of shape (height, width), float32, ADU
        Counts as they were read; origin at the lower left, indexed ``[y, x]``.
    """
    image = np.empty((detector.height, detector.width), dtype=np.float32)
    for pixels, amp in zip(segments.pixels, segments.amps, strict=True):
        image[amp.trimmed.slices] = pixels[amp.data.slices][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]
    return image


def bin_image(image: NDArray[Any], factor: int) -> NDArray[np.float32]:
    """Return the image binned by ``factor``: the means of square blocks, without incomplete blocks at the edges.

    Parameters
    ----------
    image : ndarray of shape (height, width)
    factor
        The binning factor: the number of pixels along each side of a block.

    Returns
    -------
    binned : ndarray of shape (height // factor, width // factor), float32
    """
    height, width = image.shape[0] // factor, image.shape[1] // factor
    # Sum rows first: this reads contiguous memory, and leaves only 1 / factor of the data for the second sum.
    row_sums = image[: height * factor].reshape(height, factor, image.shape[1]).sum(axis=1, dtype=np.float32)
    block_sums = row_sums[:, : width * factor].reshape(height, width, factor).sum(axis=2, dtype=np.float32)
    return np.asarray(block_sums / np.float32(factor * factor), dtype=np.float32)


def detector_variant_for_raw(structure: FitsStructure, frame: Frame) -> Detector:
    """Return the variant of the frame's detector that matches the CCD type of this raw.

    One test-stand camera has had CCDs of either vendor (ITL or e2v) at the same position. The sizes of the raw's
    imaging sections distinguish them.
    """
    for detector in (
        frame.detector,
        *(other for variant in frame.camera.variants.values() for other in variant if other.id == frame.detector.id),
    ):
        if matches_detector(structure, detector):
            return detector
    return frame.detector


class AssembleRaw:
    """Payload ``assemble``: only assemble and trim. For guider files, measure their cutouts (stamps) instead."""

    name: ClassVar[str] = "assemble"
    version: ClassVar[str] = "1"

    class Config(PayloadConfig):
        """The payload has no settings."""

    def __init__(self, config: "AssembleRaw.Config") -> None:
        self.config = config
        self._reader = SegmentReader()

    def run(self, frame: Frame) -> None:
        """Fill image and binned image with counts in ADU, and per-amp levels.

        Raises
        ------
        PayloadError
            Raised if the frame has no raw.
        CorruptRawError
            Raised, naming the segment, if the raw does not fit the camera.
        """
        if frame.raw is None:
            raise PayloadError("the frame holds no raw to assemble")
        structure = scan(frame.raw)
        if frame.info.is_guider:
            measure_stamps(structure, frame)
            return
        frame.detector = detector_variant_for_raw(structure, frame)
        segments = self._reader.read(structure, frame.detector)
        frame.image = assemble(segments, frame.detector)
        frame.unit = "ADU"
        frame.binned = bin_image(frame.image, 8)
        frame.applied.append("assemble")
        for amp in segments.amps:
            amp_pixels = frame.image[amp.trimmed.slices]
            frame.amps.setdefault(amp.name, {}).update(
                image_mean_adu=float(amp_pixels.mean(dtype=np.float64)), image_max_adu=float(amp_pixels.max())
            )
        frame.metrics["image_mean_adu"] = float(frame.image.mean(dtype=np.float64))
        frame.metrics["image_max_adu"] = float(frame.image.max())
