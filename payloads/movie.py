"""Encode greyscale movies as H.264 in MP4, which browsers can play while the file is still loading."""

import io
from collections.abc import Iterable, Sequence
from fractions import Fraction
from itertools import islice

import numpy as np
from numpy.typing import NDArray

FAST_START = {"movflags": "faststart"}
"""Option that puts the MP4 index at the front. To do so, FFmpeg reads its own output again, through `_OutputReader`."""
MAX_REORDERED_FRAMES = 2
"""Number of frames by which x264 may store a frame later than it is shown."""


class IncompatibleMoviesError(ValueError):
    """Movies were encoded with different parameters, so that they cannot be joined."""


class _OutputReader(io.RawIOBase):
    """A reader with its own position for an in-memory file that is still being written."""

    def __init__(self, file: io.BytesIO) -> None:
        self._file = file
        self._position = 0

    def readable(self) -> bool:
        return True

    def read(self, size: int = -1) -> bytes:
        with self._file.getbuffer() as content:
            chunk = bytes(content[self._position : self._position + size] if size >= 0 else content[self._position :])
        self._position += len(chunk)
        return chunk

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        begin = {io.SEEK_SET: 0, io.SEEK_CUR: self._position, io.SEEK_END: self._file.getbuffer().nbytes}[whence]
        self._position = begin + offset
        return self._position

    def tell(self) -> int:
        return self._position


def extract_tail(movie: bytes, *, n_frames: int) -> bytes:
    """Return the last ``n_frames`` or more frames of a movie, cut at a key frame without re-encoding."""
    import av  # imported here for the same reason as in `encode`

    file = io.BytesIO()
    with (
        av.open(io.BytesIO(movie), "r") as source,
        av.open(file, "w", format="mp4", options=FAST_START, io_open=lambda *_: _OutputReader(file)) as target,
    ):
        packets = [packet for packet in source.demux(video=0) if packet.dts is not None]
        latest_start = max(len(packets) - n_frames, 0)
        first_keyframe = max(index for index, packet in enumerate(packets[: latest_start + 1]) if packet.is_keyframe)
        stream = target.add_stream_from_template(source.streams.video[0])
        start_time = packets[first_keyframe].dts or 0
        for packet in packets[first_keyframe:]:
            packet.pts = (packet.pts or 0) - start_time
            packet.dts = (packet.dts or 0) - start_time
            packet.stream = stream
            target.mux(packet)
    return file.getvalue()


def read_comment(movie: bytes) -> str:
    """Return the comment in a movie's metadata; empty if it has none, or is damaged."""
    import av  # as in `encode`

    try:
        with av.open(io.BytesIO(movie), "r") as source:
            return source.metadata.get("comment", "")
    except av.FFmpegError:
        return ""


def find_key_frame(movie: bytes, index: int) -> int:
    """Return the index of the last key frame up to a given frame."""
    import av  # as in `encode`

    with av.open(io.BytesIO(movie), "r") as source:
        packets = enumerate(islice(source.demux(video=0), index + 1))
        return max((number for number, packet in packets if packet.is_keyframe), default=0)


def join(parts: Sequence[tuple[bytes, int]], *, frames_per_s: int, comment: str = "") -> bytes:
    """Return one movie of the first frames of several, without encoding them again.

    Parameters
    ----------
    parts
        Each movie with its number of frames to take: all of them, or those before a key frame.

    Raises
    ------
    IncompatibleMoviesError
        Raised if the movies differ in their size or their encoder's parameters.
    """
    import av  # as in `encode`

    file, n_joined = io.BytesIO(), 0
    with av.open(file, "w", format="mp4", options=FAST_START, io_open=lambda *_: _OutputReader(file)) as target:
        target.metadata["comment"] = comment
        for movie, n_frames in parts:
            with av.open(io.BytesIO(movie), "r") as source:
                video = source.streams.video[0]
                if not n_joined:
                    stream, parameters = target.add_stream_from_template(video), video.codec_context.extradata
                    stream.time_base = Fraction(1, frames_per_s)
                if video.codec_context.extradata != parameters:
                    raise IncompatibleMoviesError("the movies were encoded differently")

                packets = list(islice(source.demux(video), n_frames))
                ranks = {pts: rank for rank, pts in enumerate(sorted(packet.pts or 0 for packet in packets))}
                for index, packet in enumerate(packets):
                    packet.stream, packet.time_base, packet.duration = stream, Fraction(1, frames_per_s), 1
                    packet.pts, packet.dts = n_joined + ranks[packet.pts or 0], n_joined + index - MAX_REORDERED_FRAMES
                    target.mux(packet)
            n_joined += n_frames
    return file.getvalue()


def encode(
    images: Iterable[NDArray[np.uint8]], *, height: int, width: int, frames_per_s: int = 10, quality: int = 22
) -> bytes:
    """Encode images of one size as a movie, with a key frame every second so that seeking is instant.

    Parameters
    ----------
    images
        Read one at a time.
    height, width
        Their size [px]; both even.
    quality
        x264's constant rate factor: a smaller one makes a larger file.

    Raises
    ------
    ValueError
        Raised if there are no images.
    """
    import av  # here, because every worker loads this module, and few make movies

    file = io.BytesIO()
    with av.open(file, "w", format="mp4", options=FAST_START, io_open=lambda *_: _OutputReader(file)) as container:
        options = {"crf": str(quality), "preset": "veryfast"}
        stream = container.add_stream("libx264", rate=frames_per_s, options=options)
        stream.pix_fmt = "yuv420p"
        stream.width, stream.height = width, height
        stream.codec_context.time_base = Fraction(1, frames_per_s)
        stream.gop_size = frames_per_s
        stream.thread_count = 1
        index = -1
        for index, image in enumerate(images):
            frame = av.VideoFrame.from_ndarray(image, format="gray")
            frame.pts = index
            frame.time_base = Fraction(1, frames_per_s)
            for packet in stream.encode(frame):
                container.mux(packet)
        if index < 0:
            raise ValueError("a movie needs frames")
        for packet in stream.encode(None):
            container.mux(packet)
    return file.getvalue()
