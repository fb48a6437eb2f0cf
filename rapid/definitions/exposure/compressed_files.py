"""Expand raws that were compressed as a whole, by gzip, bzip2 or xz, piece by piece and within limits.

A small file can expand to any size, so nothing here needs memory for the whole content unless the caller keeps it. An XISF file
counts as a compressed FITS file; it is converted in one piece.
"""

import bz2
import io
import lzma
import zlib
from collections import deque
from collections.abc import Callable, Iterator
from typing import Any, Protocol

from rapid.definitions.exposure.xisf_files import SIGNATURE as XISF_SIGNATURE
from rapid.definitions.exposure.xisf_files import xisf_to_fits
from rapid.errors import CorruptRawError, TruncatedRawError

MAX_EXPANDED = 1 << 29
"""Largest size of an expanded file, 512 MiB. The largest raw has 80 MB."""
EXPAND_STEP = 1 << 22
"""Most bytes expanded at a time."""
READ_STEP = 1 << 20
"""Bytes read at a time."""
MAX_MEMBERS = 4096
"""Members of a compressed file: some programs write one per 64 KiB."""
MAX_XZ_MEMORY = 80 << 20
"""A file says how much memory its expansion needs, up to 4 GiB; ``xz -9`` needs 65 MiB."""
KEPT_BYTES = 32 * 1024
"""Bytes kept of the beginning and of the end, so that nobody expands the file again for them."""


class _Expander(Protocol):
    """The common interface of `bz2` and `lzma`."""

    @property
    def eof(self) -> bool: ...
    @property
    def needs_input(self) -> bool: ...
    @property
    def unused_data(self) -> bytes: ...
    def decompress(self, data: bytes, max_length: int = -1) -> bytes:
        """Return at most so many bytes."""
        ...


class _Gunzip:
    """The expander of `zlib`, with the interface of the others."""

    def __init__(self) -> None:
        self._expander = zlib.decompressobj(wbits=31)

    @property
    def eof(self) -> bool:
        return self._expander.eof

    @property
    def needs_input(self) -> bool:
        return not self._expander.unconsumed_tail

    @property
    def unused_data(self) -> bytes:
        return self._expander.unused_data

    def decompress(self, data: bytes, max_length: int = -1) -> bytes:
        """Return at most so many bytes."""
        return self._expander.decompress(self._expander.unconsumed_tail + data, max(max_length, 0))


_EXPANDERS: dict[bytes, Callable[[], _Expander]] = {
    b"\x1f\x8b": _Gunzip,
    b"BZh": bz2.BZ2Decompressor,
    b"\xfd7zXZ\0": lambda: lzma.LZMADecompressor(memlimit=MAX_XZ_MEMORY),
}
"""By the first bytes of a file."""


_UNREADABLE = {
    b"\x1f\x9d": "compress",
    b"\x28\xb5\x2f\xfd": "zstd",
    b"\x04\x22\x4d\x18": "lz4",
    b"PK\x03\x04": "zip",
}
"""Programs whose files are refused, by the first bytes."""


def refused_program(begin: bytes) -> str | None:
    """Return the program that compressed a file if its format is not supported."""
    return next((program for magic, program in _UNREADABLE.items() if begin.startswith(magic)), None)


def _expander_for(begin: bytes) -> _Expander | None:
    return next((make() for magic, make in _EXPANDERS.items() if begin.startswith(magic)), None)


def is_compressed(data: Any) -> bool:
    """Whether a file was compressed as a whole, or is XISF."""
    return bytes(data[:8]).startswith((*_EXPANDERS, XISF_SIGNATURE))


def expand_pieces(read: Callable[[int, int], bytes]) -> Iterator[bytes]:
    """Yield the content of a compressed file, in order.

    Parameters
    ----------
    read
        Returns bytes for an offset and a length; fewer at the end of the file.

    Raises
    ------
    TruncatedRawError
        Raised if the file ends too early.
    CorruptRawError
        Raised if it is damaged, or expands to more than `MAX_EXPANDED` bytes.
    """
    if read(0, len(XISF_SIGNATURE)) == XISF_SIGNATURE:
        yield xisf_to_fits(read(0, MAX_EXPANDED), max_bytes=MAX_EXPANDED)
        return
    at = n_members = n_expanded = 0
    # Members follow one another; bytes after the last one are padding.
    while (expander := _expander_for(read(at, 6))) is not None:
        n_members += 1
        if n_members > MAX_MEMBERS:
            raise CorruptRawError(f"compressed file of more than {MAX_MEMBERS} members")
        while not expander.eof:
            is_hungry = expander.needs_input
            step = read(at, READ_STEP) if is_hungry else b""
            at += len(step)
            try:
                piece = expander.decompress(step, EXPAND_STEP)
            except (zlib.error, lzma.LZMAError, OSError) as error:
                raise CorruptRawError(f"damaged compressed file: {error}") from error
            if is_hungry and not step and not piece and not expander.eof:
                raise TruncatedRawError("the compressed file ends too early", got_bytes=at)
            n_expanded += len(piece)
            if n_expanded > MAX_EXPANDED:
                raise CorruptRawError(f"expands to more than {MAX_EXPANDED} bytes")
            if piece:
                yield piece
        at -= len(expander.unused_data)


def expand(data: Any) -> Any:
    """Return the content of a compressed file, or the data as they are; raises as `expand_pieces`."""
    if not is_compressed(data):
        return data
    content = io.BytesIO()
    with memoryview(data) as view:
        for piece in expand_pieces(lambda offset, length: bytes(view[offset : offset + length])):
            content.write(piece)
    return content.getbuffer()


class ExpandedRanges:
    """Ranges of a compressed file's content, in memory for a few pieces of it.

    The file is expanded once for its length, beginning and end, and once more for ranges in between, which should be
    asked for in order. Raises as `expand_pieces`.
    """

    def __init__(self, read: Callable[[int, int], bytes]) -> None:
        self._read = read
        self._begin = b""
        end: deque[bytes] = deque()
        self.size = 0
        for piece in expand_pieces(read):
            if len(self._begin) < KEPT_BYTES:
                self._begin += piece[: KEPT_BYTES - len(self._begin)]
            self.size += len(piece)
            end.append(piece[-KEPT_BYTES:])
            while len(end) > 1 and sum(map(len, end)) - len(end[0]) >= KEPT_BYTES:
                end.popleft()
        self._end = b"".join(end)[-KEPT_BYTES:]
        self._pieces: Iterator[bytes] = iter(())
        self._start = self.size
        self._piece = b""

    def fetch(self, offset: int, length: int) -> bytes:
        """Return bytes of the content; fewer at its end."""
        stop = min(offset + length, self.size)
        if stop <= len(self._begin):
            return self._begin[offset:stop]
        if offset >= self.size - len(self._end):
            place = offset - (self.size - len(self._end))
            return self._end[place : place + stop - offset]
        if offset < self._start:
            self._pieces, self._start, self._piece = expand_pieces(self._read), 0, b""
        pieces = []
        while offset < stop:
            while self._start + len(self._piece) <= offset:
                self._start += len(self._piece)
                self._piece = next(self._pieces)
            part = self._piece[offset - self._start : stop - self._start]
            pieces.append(part)
            offset += len(part)
        return b"".join(pieces)
