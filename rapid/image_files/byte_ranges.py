"""Contents that are sliced like bytes, but read or computed only on demand, because they may be too large for memory."""

import hashlib
import io
import os
import weakref
import zlib
from abc import ABC, abstractmethod
from collections.abc import Iterator
from typing import IO

from rapid.errors import Store, StoreError, TruncatedRawError

CHUNK_BYTES = 1 << 22
"""Number of bytes that are handled at a time when a whole content is copied or hashed."""


class ByteRanges(ABC):
    """A content of ``size`` bytes."""

    size: int

    @abstractmethod
    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range that lies within the content and is not empty."""

    def __len__(self) -> int:
        return self.size

    def __getitem__(self, byte_range: slice) -> bytes:
        start, stop, _ = byte_range.indices(self.size)
        return self.fetch(start, stop - start) if start < stop else b""


Content = bytes | memoryview | ByteRanges
"""Anything that has a length, and whose slices are bytes."""


def iter_chunks(content: Content, start: int = 0, stop: int | None = None) -> Iterator[bytes | memoryview]:
    """Yield a range of a content, by default all of it, in parts of `CHUNK_BYTES`.

    Examples
    --------
    >>> list(iter_chunks(b"abcd", 1, 3))
    [b'bc']
    """
    stop = len(content) if stop is None else min(stop, len(content))
    for offset in range(start, stop, CHUNK_BYTES):
        yield content[offset : min(offset + CHUNK_BYTES, stop)]


def compute_checksum(content: Content, algorithm: str = "sha256") -> str:
    """Return the checksum of a content in hexadecimal digits.

    Examples
    --------
    >>> compute_checksum(b"abc")[:8]
    'ba7816bf'
    """
    checksum = hashlib.new(algorithm, usedforsecurity=False)
    for chunk in iter_chunks(content) if isinstance(content, ByteRanges) else (content,):
        checksum.update(chunk)
    return checksum.hexdigest()


def compute_crc32(content: Content) -> int:
    """Return a checksum that only detects accidents, and is three times as quick as `compute_checksum`."""
    checksum = 0
    for chunk in iter_chunks(content) if isinstance(content, ByteRanges) else (content,):
        checksum = zlib.crc32(chunk, checksum)
    return checksum


class FileRanges(ByteRanges):
    """The content of an open file, which is closed when this object is released. Threads may share it."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        weakref.finalize(self, file.close)
        self.size = os.fstat(file.fileno()).st_size

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range. Raise `TruncatedRawError` if the file has become shorter, and `StoreError` if its disk fails."""
        try:
            data = os.pread(self._file.fileno(), length, offset)
        except OSError as error:
            message = f"raw {self._file.name}: {error.strerror}"
            raise StoreError(message, errno=error.errno, store=Store.RAWS) from error
        if not data:
            raise TruncatedRawError("the file became shorter while it was read", wanted_bytes=offset + length)
        return data + self[offset + len(data) : offset + length]  # One call reads at most 2 GiB.


class PartOfContent(ByteRanges):
    """A range of another content."""

    def __init__(self, content: Content, start: int, size: int) -> None:
        self._content, self._start, self.size = content, start, size

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range, counted from the start of this part."""
        return bytes(self._content[self._start + offset : self._start + offset + length])


class ContentFile(io.RawIOBase):
    """A file that reads only the requested ranges of a content."""

    def __init__(self, data: Content) -> None:
        self._data, self._position = data, 0

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Move to a position, and return it."""
        self._position = offset + (0, self._position, len(self._data))[whence]
        return self._position

    def read(self, size: int = -1) -> bytes:
        """Return the next bytes."""
        content = bytes(self._data[self._position : None if size < 0 else self._position + size])
        self._position += len(content)
        return content
