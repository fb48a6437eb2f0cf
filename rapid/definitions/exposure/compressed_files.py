"""Decompress raws that were compressed as a whole by gzip, bzip2 or xz, in chunks and within size limits.

A small file can decompress to any size, so nothing here holds the whole content unless the caller keeps it. An XISF file
is treated as a compressed FITS file, and is converted in one chunk.
"""

import bz2
import io
import lzma
import zlib
from collections.abc import Callable, Iterator
from typing import Any

from rapid.errors import CorruptRawError, TruncatedRawError

XISF_SIGNATURE = b"XISF0100"
MAX_DECOMPRESSED_BYTES = 1 << 29
"""Maximum size of a decompressed file, 512 MiB. The largest raw has 80 MB."""
DECOMPRESS_CHUNK_BYTES = 1 << 22
"""Maximum number of bytes that are decompressed at a time."""
READ_CHUNK_BYTES = 1 << 20
"""Bytes read at a time."""
MAX_MEMBERS = 4096
"""Maximum number of members (concatenated compressed streams) in a file; some programs write one per 64 KiB."""
MAX_XZ_MEMORY = 80 << 20
"""Maximum memory for xz. A file declares how much it needs, up to 4 GiB; ``xz -9`` needs 65 MiB."""
CACHED_END_BYTES = 32 * 1024
"""Number of bytes that are cached from each end of the content, so that reading them needs no second pass."""


class _Gunzip:
    """The gzip decompressor of `zlib`, adapted to the interface of `bz2` and `lzma`."""

    def __init__(self) -> None:
        self._decompressor = zlib.decompressobj(wbits=31)

    @property
    def eof(self) -> bool:
        return self._decompressor.eof

    @property
    def needs_input(self) -> bool:
        return not self._decompressor.unconsumed_tail

    @property
    def unused_data(self) -> bytes:
        return self._decompressor.unused_data

    def decompress(self, data: bytes, max_length: int = -1) -> bytes:
        """Return at most ``max_length`` decompressed bytes."""
        return self._decompressor.decompress(self._decompressor.unconsumed_tail + data, max(max_length, 0))


_Decompressor = _Gunzip | bz2.BZ2Decompressor | lzma.LZMADecompressor
_DECOMPRESSORS: dict[bytes, Callable[[], _Decompressor]] = {
    b"\x1f\x8b": _Gunzip,
    b"BZh": bz2.BZ2Decompressor,
    b"\xfd7zXZ\0": lambda: lzma.LZMADecompressor(memlimit=MAX_XZ_MEMORY),
}
"""Decompressor factories by the magic bytes of a file."""


_UNSUPPORTED_PROGRAMS = {
    b"\x1f\x9d": "compress",
    b"\x28\xb5\x2f\xfd": "zstd",
    b"\x04\x22\x4d\x18": "lz4",
    b"PK\x03\x04": "zip",
}
"""Unsupported compression programs by the magic bytes of a file."""


def find_unsupported_program(first_bytes: bytes) -> str | None:
    """Return the program that compressed a file if its format is not supported."""
    return next((program for magic, program in _UNSUPPORTED_PROGRAMS.items() if first_bytes.startswith(magic)), None)


def _make_decompressor(first_bytes: bytes) -> _Decompressor | None:
    return next((make() for magic, make in _DECOMPRESSORS.items() if first_bytes.startswith(magic)), None)


def is_compressed(data: Any) -> bool:
    """Whether a file was compressed as a whole, or is XISF."""
    return bytes(data[:8]).startswith((*_DECOMPRESSORS, XISF_SIGNATURE))


def decompress_chunks(read: Callable[[int, int], bytes]) -> Iterator[bytes]:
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
        Raised if it is damaged, or decompresses to more than `MAX_DECOMPRESSED_BYTES` bytes.
    """
    if read(0, len(XISF_SIGNATURE)) == XISF_SIGNATURE:
        from rapid.definitions.exposure.xisf_files import xisf_to_fits  # deferred, because it loads numpy

        yield xisf_to_fits(read(0, MAX_DECOMPRESSED_BYTES), max_bytes=MAX_DECOMPRESSED_BYTES)
        return
    position = n_members = n_decompressed_bytes = 0
    # Members follow one another; bytes after the last one are padding.
    while (decompressor := _make_decompressor(read(position, 6))) is not None:
        n_members += 1
        if n_members > MAX_MEMBERS:
            raise CorruptRawError(f"compressed file of more than {MAX_MEMBERS} members")
        while not decompressor.eof:
            needs_input = decompressor.needs_input
            compressed_bytes = read(position, READ_CHUNK_BYTES) if needs_input else b""
            position += len(compressed_bytes)
            try:
                chunk = decompressor.decompress(compressed_bytes, DECOMPRESS_CHUNK_BYTES)
            except (zlib.error, lzma.LZMAError, OSError) as error:
                raise CorruptRawError(f"damaged compressed file: {error}") from error
            if needs_input and not compressed_bytes and not chunk and not decompressor.eof:
                raise TruncatedRawError("the compressed file ends too early", got_bytes=position)
            n_decompressed_bytes += len(chunk)
            if n_decompressed_bytes > MAX_DECOMPRESSED_BYTES:
                raise CorruptRawError(f"expands to more than {MAX_DECOMPRESSED_BYTES} bytes")
            if chunk:
                yield chunk
        position -= len(decompressor.unused_data)


def decompress_if_needed(data: Any) -> Any:
    """Return the content of a compressed file, or other data unchanged. `decompress_chunks` lists the errors."""
    if not is_compressed(data):
        return data
    content = io.BytesIO()
    with memoryview(data) as view:
        for chunk in decompress_chunks(lambda offset, length: bytes(view[offset : offset + length])):
            content.write(chunk)
    return content.getbuffer()


class DecompressedRanges:
    """Random access to the content of a compressed file, with only a few chunks in memory.

    The file is decompressed once for its length, beginning and end, and once more for the ranges in between, which should
    be requested in ascending order. `decompress_chunks` lists the errors.
    """

    def __init__(self, read: Callable[[int, int], bytes]) -> None:
        self._read = read
        self._first_bytes, self._last_bytes, self.size = b"", b"", 0
        for chunk in decompress_chunks(read):
            self._first_bytes += chunk[: CACHED_END_BYTES - len(self._first_bytes)]
            self._last_bytes = (self._last_bytes + chunk[-CACHED_END_BYTES:])[-CACHED_END_BYTES:]
            self.size += len(chunk)
        self._chunks: Iterator[bytes] = iter(())
        self._chunk_offset = self.size
        self._chunk = b""

    def fetch(self, offset: int, length: int) -> bytes:
        """Return bytes of the content; fewer at its end."""
        stop = min(offset + length, self.size)
        if stop <= len(self._first_bytes):
            return self._first_bytes[offset:stop]
        if offset >= self.size - len(self._last_bytes):
            index = offset - (self.size - len(self._last_bytes))
            return self._last_bytes[index : index + stop - offset]
        if offset < self._chunk_offset:
            self._chunks, self._chunk_offset, self._chunk = decompress_chunks(self._read), 0, b""
        chunks = []
        while offset < stop:
            while self._chunk_offset + len(self._chunk) <= offset:
                self._chunk_offset += len(self._chunk)
                self._chunk = next(self._chunks)
            part = self._chunk[offset - self._chunk_offset : stop - self._chunk_offset]
            chunks.append(part)
            offset += len(part)
        return b"".join(chunks)
