"""The movie of a night: one frame for each mosaic, in the order of the exposures.

A low-priority process makes the whole movie again each time, because H.264 in MP4, which browsers and RubinTV play,
cannot be extended. It keeps small frames between two versions, so that each mosaic is decoded only once.
"""

import os
import tempfile
import weakref
from collections.abc import Iterable, Iterator

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.measured import MeasuredExposure
from payloads.movie import encode
from rapid.base.runtime.mappings import select_keys
from rapid.base.runtime.numbers import clamp
from rapid.base.runtime.scratch import find_scratch_folder
from rapid.definitions.exposure.names import short_name_exposure
from rapid.documents import FrozenModel

MAX_FRAME_SIDE_PX = 720
"""Maximum side length of a frame. A movie of a thousand frames then takes about 30 MB."""
CAPTION_HEIGHT_PX = 40
"""Height of the line of text below the mosaic."""
MAX_FRAMES = 3000
MAX_DURATION_S = 100.0
"""Maximum duration of a movie [s]. A longer night plays faster."""
MIN_FRAME_RATE, MAX_FRAME_RATE = 4, 20
BACKGROUND = 14


class MovieInfo(FrozenModel):
    """The metadata of a movie, for a player."""

    frames_per_s: int
    exposures: list[int] = Field(description="Exposure id of each frame.")
    width: int
    height: int


def make_frame(mosaic_jpeg: bytes, *, caption: str) -> NDArray[np.uint8]:
    """Return one frame: a small mosaic with a line of text below it.

    Returns
    -------
    frame : ndarray of shape (SIDE_PX + CAPTION_HEIGHT_PX, SIDE_PX), uint8

    Raises
    ------
    ValueError
        Raised if the data are not a picture.
    """
    encoded = np.frombuffer(mosaic_jpeg, np.uint8)
    image = cv2.imdecode(encoded, cv2.IMREAD_GRAYSCALE) if encoded.size else None
    if image is None:
        raise ValueError("not a picture")
    frame = np.full((MAX_FRAME_SIDE_PX + CAPTION_HEIGHT_PX, MAX_FRAME_SIDE_PX), BACKGROUND, np.uint8)
    scale = MAX_FRAME_SIDE_PX / max(image.shape)
    width, height = (max(round(side * scale), 1) for side in image.shape[::-1])
    small = cv2.resize(image, (width, height), interpolation=cv2.INTER_AREA if scale < 1 else cv2.INTER_NEAREST)
    top, left = (MAX_FRAME_SIDE_PX - height) // 2, (MAX_FRAME_SIDE_PX - width) // 2
    frame[top : top + height, left : left + width] = small
    position = (12, MAX_FRAME_SIDE_PX + CAPTION_HEIGHT_PX - 13)
    ascii_caption = caption.encode("ascii", "replace").decode()  # OpenCV's font has only ASCII
    cv2.putText(frame, ascii_caption, position, cv2.FONT_HERSHEY_SIMPLEX, 0.55, 225, 1, cv2.LINE_AA)
    return frame


def format_caption(summary: MeasuredExposure) -> str:
    """Return the caption of a frame."""
    fwhm = summary.metrics.get("psf_fwhm_arcsec_median")
    parts = [
        f"{summary.day_obs} {short_name_exposure(summary.exposure, summary.info)}",
        summary.image_type,
        summary.metadata.physical_filter or "",
        (summary.metadata.object_name or "")[:24],
        f"FWHM {fwhm:.2f} arcsec" if isinstance(fwhm, int | float) else "",
        f"{summary.n_finished}/{summary.n_expected}" if summary.n_finished < summary.n_expected else "",
    ]
    return "  ".join(part for part in parts if part)


def choose_frame_rate(n_frames: int) -> int:
    """Return the frames per second for a movie with this number of frames."""
    return clamp(round(n_frames / MAX_DURATION_S), MIN_FRAME_RATE, MAX_FRAME_RATE)


class FrameStore:
    """A cache of encoded frames, which are reused each time the movie is made again.

    It uses an anonymous temporary file: a night's frames would need 200 MB of memory, and the file is deleted when the
    process ends.
    """

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile(prefix="rapid-frames-", dir=find_scratch_folder())  # noqa: SIM115 - stays open for the lifetime of this object
        self._offsets_and_lengths: dict[str, tuple[int, int]] = {}
        weakref.finalize(self, self._file.close)

    def __contains__(self, key: str) -> bool:
        return key in self._offsets_and_lengths

    def put(self, key: str, frame: bytes) -> None:
        """Store a frame under a name."""
        self._offsets_and_lengths[key] = (self._file.seek(0, os.SEEK_END), len(frame))
        self._file.write(frame)

    def read(self, keys: Iterable[str]) -> Iterator[bytes]:
        """Yield frames, one in memory at a time.

        Raises
        ------
        KeyError
            Raised if there is no frame with this name.
        """
        for key in keys:
            begin, length = self._offsets_and_lengths[key]
            self._file.seek(begin)
            yield self._file.read(length)

    def keep_only(self, keys: Iterable[str]) -> None:
        """Drop all other frames. The file shrinks only when no frame is left, as after a night."""
        kept = set(keys)
        self._offsets_and_lengths = select_keys(self._offsets_and_lengths, kept)
        if not self._offsets_and_lengths:
            self._file.truncate(0)


def encode_movie(frames: Iterable[bytes], *, frames_per_s: int) -> bytes:
    """Return a movie of frames as MP4, which can play while it loads.

    Parameters
    ----------
    frames
        Encoded pictures of one size, as from `encode_frame`; read one at a time.

    Raises
    ------
    ValueError
        Raised if there are no frames.
    """
    pictures = (
        np.asarray(cv2.imdecode(np.frombuffer(frame, np.uint8), cv2.IMREAD_GRAYSCALE), np.uint8) for frame in frames
    )
    return encode(
        pictures,
        height=MAX_FRAME_SIDE_PX + CAPTION_HEIGHT_PX,
        width=MAX_FRAME_SIDE_PX,
        frames_per_s=frames_per_s,
        quality=24,
    )


def encode_frame(frame: NDArray[np.uint8]) -> bytes:
    """Encode a frame for storage, at about a tenth of its size in memory."""
    return bytes(cv2.imencode(".jpg", frame, [cv2.IMWRITE_JPEG_QUALITY, 92])[1].tobytes())
