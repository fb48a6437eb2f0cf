"""Read the pixels of a raw as images of its detectors, and write changed images back into a copy of the file."""

import io
import warnings
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from astropy.io import fits
from astropy.utils.exceptions import AstropyWarning
from numpy.typing import NDArray

from payloads.raw.segments import SegmentReader, UndecodedSegments
from rapid.definitions.camera.models import Amp, Camera, Detector
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.detector_files import find_detector_hdus
from rapid.definitions.exposure.reader import read_info
from rapid.errors import NotFoundError
from rapid.image_files.fits_header import FitsStructure

Image = NDArray[np.float32]


@dataclass
class DetectorPixels:
    """The counts of one detector.

    Attributes
    ----------
    segments : ndarray of shape (n_amps, raw_height, raw_width), float32, ADU
        The counts of every amplifier, with its overscans. `RawFile.to_bytes` writes them, so faults change them in place.
    max_adu
        The largest count that the camera can deliver.
    """

    detector: Detector
    amps: tuple[Amp, ...]
    hdu_indices: tuple[int, ...]
    segments: Image
    max_adu: float

    def imaging_pixels(self) -> Iterator[tuple[Amp, Image, Image]]:
        """Yield each amplifier, its segment, and a writable view of its imaging pixels in the detector's orientation."""
        for amp, segment in zip(self.amps, self.segments, strict=True):
            yield amp, segment, segment[amp.data.slices][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]


class RawFile:
    """A FITS file with the raws of one or several detectors."""

    def __init__(self, path: Path, camera: Camera) -> None:
        info, self._structure = read_info(path.read_bytes(), uri=str(path), camera=camera)
        self.camera = camera = camera_in_mode(camera, info.readout_mode)
        parts = [(part.detector, part.hdus) for part in find_detector_hdus(self._structure, camera)]
        if (detector := camera.detector(info.detector)) is None:
            raise NotFoundError("detector", info.detector, camera.name)
        self.detectors: list[DetectorPixels] = []
        for part, hdus in parts or [(detector, self._structure.hdus)]:
            undecoded = UndecodedSegments(FitsStructure(self._structure.data, hdus), part)
            segments = SegmentReader().read_all(undecoded).pixels.astype(np.float32)
            max_adu = min(camera.adc_max or np.inf, undecoded.max_representable_adu)
            indices = tuple(hdu.index for hdu in undecoded.hdus)
            self.detectors.append(DetectorPixels(part, undecoded.amps, indices, segments, max_adu))

    def to_bytes(self) -> bytes:
        """Return the file with the present counts. Its headers, data types and tile compression are the original ones."""
        output = io.BytesIO()
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", AstropyWarning)  # Many cameras write cards that violate the standard.
            with fits.open(io.BytesIO(bytes(self._structure.data)), do_not_scale_image_data=True) as hdus:
                for pixels in self.detectors:
                    for amp, index, segment in zip(pixels.amps, pixels.hdu_indices, pixels.segments, strict=True):
                        _store_segment(hdus[index], amp, np.minimum(segment, pixels.max_adu))
                hdus.writeto(output, output_verify="ignore", checksum=any("CHECKSUM" in hdu.header for hdu in hdus))
        return output.getvalue()


def _store_segment(hdu: fits.ImageHDU, amp: Amp, segment: Image) -> None:
    """Put an amplifier's counts into the unscaled data of its HDU. Blank pixels stay as they are."""
    planes = hdu.data.reshape(-1, *hdu.data.shape[-2:])
    plane = planes[len(planes) // 2]  # Only this plane of a cube is measured.
    columns, rows = list(range(segment.shape[1])), list(range(segment.shape[0]))
    if amp.sections is not None:
        columns, rows = amp.sections.read_out(segment.shape[1] - amp.data.width, segment.shape[0] - amp.data.height)
    stored = (segment.astype(np.float64) - hdu.header.get("BZERO", 0)) / hdu.header.get("BSCALE", 1)
    if plane.dtype.kind in "iu":
        stored = np.clip(np.rint(stored), np.iinfo(plane.dtype).min, np.iinfo(plane.dtype).max)
    region = np.ix_(rows, columns)
    plane[region] = np.where(np.isfinite(stored), stored, plane[region])
