"""The movie of a night: one frame for each mosaic, in the order of the exposures.

The movie has the names of its frames in its metadata. An update therefore encodes only what follows the first change.
"""

import hashlib
import math
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.measured import MeasuredExposure
from payloads.movie import IncompatibleMoviesError, encode, find_key_frame, join, read_comment
from rapid.base.runtime.numbers import clamp
from rapid.definitions.exposure.names import short_name_exposure
from rapid.documents import FrozenModel

MAX_FRAME_SIDE_PX = 720
"""Maximum side length of a frame. A movie of a thousand frames then takes about 30 MB."""
CAPTION_HEIGHT_PX = 40
"""Height of the line of text below the mosaic."""
MAX_FRAMES, N_DROPPED_AT_ONCE = 3000, 250
MAX_DURATION_S = 100.0
"""Maximum duration of a movie [s]. A longer night plays faster."""
MIN_FRAME_RATE, MAX_FRAME_RATE = 4, 20
BACKGROUND = 14
QUALITY = 24

FrameMaker = Callable[[], NDArray[np.uint8] | None]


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


def choose_shown(exposures: Sequence[int]) -> Sequence[int]:
    """Return the newest exposures that fit into a movie. The first one seldom changes, because all is then encoded again."""
    n_dropped = math.ceil(max(len(exposures) - MAX_FRAMES, 0) / N_DROPPED_AT_ONCE) * N_DROPPED_AT_ONCE
    return exposures[n_dropped:]


def name_frame(mosaic_key: str, caption: str) -> str:
    """Return a short name that differs between frames with another mosaic or caption."""
    return hashlib.blake2b(f"{mosaic_key} {caption}".encode(errors="replace"), digest_size=6).hexdigest()


def update_movie(stored: bytes | None, makers: Mapping[str, FrameMaker]) -> tuple[bytes | None, list[str]]:
    """Return an MP4 movie of some frames, and the names of those that it has; None if it would have none.

    Parameters
    ----------
    stored
        An earlier result, which is returned if nothing has changed.
    makers
        By name and in order, the functions that return each frame, or None if it must be left out.
    """
    stored_names = read_comment(stored).split() if stored else []
    n_same, wanted = 0, deque(makers)
    while wanted:
        if stored_names[n_same : n_same + 1] == [wanted[0]]:
            n_same += 1
        elif makers[wanted[0]]() is not None:
            break
        wanted.popleft()
    if not wanted and n_same == len(stored_names):
        return stored if n_same else None, stored_names

    # A change inside the movie needs a cut at a key frame.
    n_kept = n_same if n_same == len(stored_names) or not stored else find_key_frame(stored, n_same)
    names = stored_names[:n_kept]
    parts = [(stored, n_kept)] if stored and n_kept else []

    def make_frames() -> Iterator[NDArray[np.uint8]]:
        for name in (*stored_names[n_kept:n_same], *wanted):
            if (frame := makers[name]()) is not None:
                names.append(name)
                yield frame

    frames = make_frames()
    if (first := next(frames, None)) is not None:
        height, width = first.shape
        new = encode(chain([first], frames), height=height, width=width, frames_per_s=MIN_FRAME_RATE, quality=QUALITY)
        parts.append((new, len(names) - n_kept))
    if not parts:
        return None, []

    try:
        return join(parts, frames_per_s=choose_frame_rate(len(names)), comment=" ".join(names)), names
    except IncompatibleMoviesError:  # The encoder has been upgraded.
        return update_movie(None, makers)
