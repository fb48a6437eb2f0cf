"""Decompress raws that were compressed as a whole by gzip, bzip2 or xz, in chunks and within size limits.

A small file can decompress to any size, so nothing here holds the whole content unless the caller keeps it. An XISF file
is treated as a compressed FITS file.
"""

import bz2
import hashlib
import io
import lzma
import zlib
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any

from rapid.errors import CorruptRawError, TruncatedRawError
from rapid.image_files.byte_ranges import ByteRanges, Content
from rapid.image_files.scratch_files import MAX_HELD_BYTES, keep_scratch_file, open_scratch_file

XISF_SIGNATURE = b"XISF0100"
MAX_DECOMPRESSED_BYTES = 1 << 31
"""Maximum size of a decompressed file, 2 GiB. Three colours of 151 million floats take 1.7 GiB."""
DECOMPRESS_CHUNK_BYTES = 1 << 22
"""Maximum number of bytes that are decompressed at a time."""
FIRST_CHUNK_BYTES = 1 << 16
"""Size of the first chunk, which has the header. Each further one is as large as all before it."""
READ_CHUNK_BYTES = 1 << 20
"""Bytes read at a time."""
MAX_MEMBERS = 4096
"""Maximum number of members (concatenated compressed streams) in a file; some programs write one per 64 KiB."""
MAX_XZ_MEMORY = 80 << 20
"""Maximum memory for xz. A file declares how much it needs, up to 4 GiB; ``xz -9`` needs 65 MiB."""
CACHED_END_BYTES = 32 * 1024
"""Number of bytes that are cached from each end of the content, so that reading them needs no second pass."""
N_REMEMBERED_SIZES = 4096
"""Number of compressed files whose sizes a process remembers."""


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


GZIP_MAGIC = b"\x1f\x8b"

_Decompressor = _Gunzip | bz2.BZ2Decompressor | lzma.LZMADecompressor
_DECOMPRESSORS: dict[bytes, Callable[[], _Decompressor]] = {
    GZIP_MAGIC: _Gunzip,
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


def _describe_failure(error: Exception) -> str:
    if isinstance(error, lzma.LZMAError) and "Memory usage limit" in str(error):  # This has no class of its own.
        return f"its xz compression needs more than the limit of {MAX_XZ_MEMORY >> 20} MiB of memory; use xz -9 or less"
    return f"damaged compressed file: {error}"


def decompress_chunks(read: Callable[[int, int], bytes]) -> Iterator[bytes]:
    """Yield the content of a file that gzip, bzip2 or xz has compressed, in order.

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
    position = n_members = n_decompressed_bytes = 0
    # Members follow one another; bytes after the last one are padding.
    while (decompressor := _make_decompressor(read(position, 6))) is not None:
        n_members += 1
        if n_members > MAX_MEMBERS:
            raise CorruptRawError(f"compressed file of more than {MAX_MEMBERS} members")
        while not decompressor.eof:
            needs_input = decompressor.needs_input
            max_bytes = min(max(n_decompressed_bytes, FIRST_CHUNK_BYTES), DECOMPRESS_CHUNK_BYTES)
            compressed_bytes = read(position, min(max_bytes, READ_CHUNK_BYTES)) if needs_input else b""
            position += len(compressed_bytes)
            try:
                chunk = decompressor.decompress(compressed_bytes, max_bytes)
            except (zlib.error, lzma.LZMAError, OSError) as error:
                raise CorruptRawError(_describe_failure(error)) from error
            if needs_input and not compressed_bytes and not chunk and not decompressor.eof:
                raise TruncatedRawError("the compressed file ends too early", got_bytes=position)
            n_decompressed_bytes += len(chunk)
            if n_decompressed_bytes > MAX_DECOMPRESSED_BYTES:
                raise CorruptRawError(f"it expands to more than the limit of {MAX_DECOMPRESSED_BYTES >> 20} MiB")
            if chunk:
                yield chunk
        position -= len(decompressor.unused_data)


def open_content(data: Content, *, max_held_bytes: int = MAX_HELD_BYTES) -> Content:
    """Return the content of a compressed file, or other data unchanged. `decompress_chunks` lists the errors.

    XISF is converted on demand. Any other content of more than ``max_held_bytes`` goes to a scratch file, because
    bzip2 and xz are too slow to be decompressed again for each reading.
    """
    if not is_compressed(data):
        return data
    if data[: len(XISF_SIGNATURE)] == XISF_SIGNATURE:
        from rapid.image_files.xisf_files import XisfAsFits  # deferred, because it loads numpy

        return XisfAsFits(data, max_bytes=MAX_DECOMPRESSED_BYTES)

    chunks = decompress_chunks(lambda offset, length: bytes(data[offset : offset + length]))
    with io.BytesIO() as held:
        for chunk in chunks:
            held.write(chunk)
            if held.tell() > max_held_bytes:
                with open_scratch_file() as file:
                    file.write(held.getvalue())
                    file.writelines(chunks)
                    return keep_scratch_file(file)
        return held.getvalue()


def decompress_if_needed(data: Any) -> Any:
    """Return the whole content of a compressed file, or other data unchanged."""
    return open_content(data, max_held_bytes=MAX_DECOMPRESSED_BYTES)[:] if is_compressed(data) else data


def decompress_beginning(data: Content) -> bytes:
    """Return the first chunk of the content of a file that gzip, bzip2 or xz has compressed; empty for other data."""
    return next(decompress_chunks(lambda offset, length: bytes(data[offset : offset + length])), b"")


def read_gzip_size(data: Content) -> int | None:
    """Return the size that the end of a gzip file states; None for other data. It is arbitrary if the file was cut short."""
    return int.from_bytes(data[-4:], "little") if data[: len(GZIP_MAGIC)] == GZIP_MAGIC else None


@lru_cache(maxsize=N_REMEMBERED_SIZES)
def _get_remembered_sizes(_length: int, _digest_of_ends: bytes) -> list[int]:
    """Return the list that has the size of a file's content, once that is known."""
    return []


def open_decompressed_ranges(data: Content, *, size: int | None) -> "DecompressedRanges":
    """Return the content of a compressed file. Without its ``size``, a large one is measured only the first time.

    Several steps read a file's header, and bzip2 and xz are slow. A file is recognised by its length and
    its ends, which have a checksum.
    """

    def read(offset: int, length: int) -> bytes:
        return bytes(data[offset : offset + length])

    if size is not None:
        return DecompressedRanges(read, size=size)
    ends = read(0, CACHED_END_BYTES) + bytes(data[-CACHED_END_BYTES:])
    sizes = _get_remembered_sizes(len(data), hashlib.blake2b(ends).digest())
    content = DecompressedRanges(read, size=sizes[0] if sizes else None)
    if content.size > MAX_HELD_BYTES:
        sizes[:] = [content.size]
    return content


class DecompressedRanges(ByteRanges):
    """Random access to the content of a compressed file, with only a few chunks in memory.

    The file is decompressed once for its length, beginning and end, and once more for the ranges in between, which should
    be requested in ascending order. If its ``size`` is known, it is decompressed only as far as it is read.
    `decompress_chunks` lists the errors.
    """

    def __init__(self, read: Callable[[int, int], bytes], *, size: int | None = None) -> None:
        self._read = read
        self._first_bytes, self._last_bytes, self.size = b"", b"", size or 0
        for chunk in decompress_chunks(read) if size is None else ():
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
                self._read_chunk()
            part = self._chunk[offset - self._chunk_offset : stop - self._chunk_offset]
            chunks.append(part)
            offset += len(part)
        return b"".join(chunks)

    def _read_chunk(self) -> None:
        """Go on to the next chunk, and keep the first bytes. With the last one, the checksum is verified."""
        chunk = next(self._chunks, b"")
        end = self._chunk_offset + len(self._chunk) + len(chunk)
        if not chunk or (end >= self.size and (next(self._chunks, None) or end > self.size)):
            raise CorruptRawError("damaged compressed file: it does not have the size that it states")
        if end - len(chunk) == len(self._first_bytes):
            self._first_bytes += chunk[: CACHED_END_BYTES - len(self._first_bytes)]

        # The end of the previous chunk stays, because the last bytes are often read twice.
        self._chunk = self._chunk[-CACHED_END_BYTES:] + chunk if end == self.size else chunk
        self._chunk_offset = end - len(self._chunk)
