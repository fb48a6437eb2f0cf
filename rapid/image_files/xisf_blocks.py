"""Read the data blocks of an XISF file: find them, check them, and decompress them within a known size.

Source: the XISF 1.0 specification, section 10, https://pixinsight.com/doc/docs/XISF-1.0-spec/XISF-1.0-spec.html.
"""

import base64
import io
import zlib
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from typing import IO, cast
from xml.etree.ElementTree import Element

import numpy as np

from rapid.errors import CorruptRawError, NotFitsError, RapidError, TruncatedRawError
from rapid.image_files.byte_ranges import (
    CHUNK_BYTES,
    ByteRanges,
    Content,
    ContentFile,
    PartOfContent,
    compute_checksum,
    iter_chunks,
)
from rapid.image_files.scratch_files import (
    MAX_HELD_BYTES,
    keep_scratch_file,
    make_scratch_buffer,
    open_scratch_file,
)

MAX_SUBBLOCKS = 4096
"""Maximum number of separately compressed parts of a block. Programs split only blocks of gigabytes."""

MAX_ITEM_BYTES = 64
"""Maximum size of the items of a shuffled block. A sample has at most 8 bytes."""

_HASH_BY_NAME = {"sha1": "sha1", "sha256": "sha256", "sha512": "sha512", "sha3256": "sha3_256", "sha3512": "sha3_512"}
"""The algorithms of checksums, by their names without a hyphen."""


def open_block(element: Element, content: Content, *, max_bytes: int) -> Content:
    """Return the decompressed data block of an element of the header. A large one is not held in memory.

    It is checked and decompressed when its first byte is read, which may raise the errors too.

    Parameters
    ----------
    content
        The whole file.

    Raises
    ------
    TruncatedRawError, CorruptRawError
        Raised if the block is incomplete, or damaged or larger than ``max_bytes``.
    NotFitsError
        Raised if it is stored in a way that is not supported.
    ValueError
        Raised for an attribute that is not valid.
    """
    kind, _, place = element.get("location", "").partition(":")
    attributes = element.attrib
    data: Content
    if kind == "attachment":
        position, size = (int(number) for number in place.split(":"))
        if min(position, size) < 0:
            raise ValueError(f"the location {place} is negative")
        if position + size > len(content):
            wanted_bytes = position + size
            raise TruncatedRawError(
                "the XISF file ends inside its data", wanted_bytes=wanted_bytes, got_bytes=len(content)
            )
        data = PartOfContent(content, position, size)
    elif kind == "inline":
        data = _decode_text(element, place)
    elif kind == "embedded" and (embedded := element.find("Data")) is not None:
        data, attributes = _decode_text(embedded, embedded.get("encoding", "")), attributes | embedded.attrib
    elif kind.startswith(("url(", "path(")):
        raise NotFitsError("the XISF file has its data in another file, which is not supported")
    else:
        raise ValueError("the location of the data is missing or unknown")
    if checksum := attributes.get("checksum"):
        data = _DeferredBlock(len(data), partial(_verify, data, checksum))
    if compression := attributes.get("compression"):
        return _decompress(data, compression, attributes.get("subblocks", ""), max_bytes)
    return data


def _decode_text(element: Element, encoding: str) -> bytes:
    if encoding not in {"base64", "hex"}:
        raise ValueError(f"the encoding {encoding!r} is neither base64 nor hex")
    text = "".join("".join([element.text or "", *(child.tail or "" for child in element)]).split())
    return (
        base64.b64decode(text + "=" * (-len(text) % 4), validate=True) if encoding == "base64" else bytes.fromhex(text)
    )


def _verify(data: Content, checksum: str) -> Content:
    """Check a block as it is stored, before it is decompressed, and return it."""
    name, _, digest = checksum.lower().partition(":")
    if (algorithm := _HASH_BY_NAME.get(name.replace("-", ""))) is None:
        raise NotFitsError(f"the XISF file has a checksum of the kind {name[:20]!r}, which is not supported")
    if compute_checksum(data, algorithm) != digest.strip():
        raise CorruptRawError(f"damaged XISF file: its data do not match their checksum ({name})")
    return data


def _decompress(data: Content, compression: str, subblocks: str, max_bytes: int) -> Content:
    name, size_text, item_size = f"{compression.lower()}:0".split(":")[:3]
    codec, size = name.removesuffix("+sh"), int(size_text)
    if codec not in _DECOMPRESSORS:
        raise NotFitsError(
            f"the XISF file is compressed with {codec[:20]!r}; supported are {', '.join(_DECOMPRESSORS)}"
        )
    if subblocks.count(":") >= MAX_SUBBLOCKS:
        raise CorruptRawError(f"the XISF file has more than {MAX_SUBBLOCKS} compressed subblocks")
    sizes = [tuple(map(int, pair.split(","))) for pair in subblocks.split(":")] if subblocks else [(len(data), size)]
    if size > max_bytes or min(map(min, sizes)) <= 0 or sum(part_size for _, part_size in sizes) != size:
        raise CorruptRawError(f"damaged XISF file: the size of its compressed data is wrong or above {max_bytes} bytes")

    block = _DeferredBlock(size, partial(_decompress_parts, data, codec, sizes))
    return block if codec == name else _Unshuffled(block, int(item_size))


def _decompress_parts(data: Content, codec: str, sizes: Sequence[tuple[int, ...]]) -> Content:
    size = sum(part_size for _, part_size in sizes)
    with io.BytesIO() if size <= MAX_HELD_BYTES else open_scratch_file() as file:
        position = 0
        for stored_size, part_size in sizes:
            stored = PartOfContent(data, position, max(min(stored_size, len(data) - position), 0))
            _write_part(file, stored, codec, part_size)
            position += stored_size
        return file.getvalue() if isinstance(file, io.BytesIO) else keep_scratch_file(file)


def _write_part(file: IO[bytes], stored: Content, codec: str, size: int) -> None:
    """Append a separately compressed part of a block to a file, or raise `CorruptRawError` if it has another size."""
    start, problem = file.tell(), "do not have the size that its header gives"
    try:
        for chunk in _DECOMPRESSORS[codec](stored, size):
            file.write(chunk)
            if file.tell() - start > size:
                break
    except (RapidError, OSError, MemoryError):
        raise
    except Exception as error:  # noqa: BLE001 - each library has errors of its own
        problem = f"cannot be decompressed: {error}"
    else:
        if file.tell() - start == size:
            return

    # A part that compression does not make smaller is stored as it is. Some encoders have compressed it anyway.
    if len(stored) != size:
        raise CorruptRawError(f"damaged XISF file: its data {problem}")
    file.truncate(file.seek(start))
    file.writelines(iter_chunks(stored))


class _DeferredBlock(ByteRanges):
    """A block that is made when it is first read, because most readers of a file need only its header."""

    def __init__(self, size: int, make: Callable[[], Content]) -> None:
        self.size, self._make = size, cache(make)

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range."""
        return bytes(self._make()[offset : offset + length])


class _Unshuffled(ByteRanges):
    """A block without the byte shuffling that puts the first bytes of all items before their second bytes."""

    def __init__(self, block: Content, item_size: int) -> None:
        if not 1 <= item_size <= MAX_ITEM_BYTES:
            raise ValueError(f"the size of the shuffled items is missing or above {MAX_ITEM_BYTES}")
        self._block, self._item_size, self.size = block, item_size, len(block)

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range. The bytes after the last whole item are not shuffled."""
        n_items = self.size // self._item_size
        first, last = offset // self._item_size, min(-(-(offset + length) // self._item_size), n_items)
        items = np.empty((last - first, self._item_size), np.uint8)
        for byte in range(self._item_size):
            items[:, byte] = np.frombuffer(self._block[byte * n_items + first : byte * n_items + last], np.uint8)
        data = items.tobytes() + self._block[n_items * self._item_size : offset + length]
        return data[offset % self._item_size :][:length]


def _decompress_zlib(data: Content, _size: int) -> Iterator[bytes]:
    decompressor = zlib.decompressobj()
    for chunk in iter_chunks(data):
        yield decompressor.decompress(chunk, CHUNK_BYTES)
        while decompressor.unconsumed_tail and not decompressor.eof:
            yield decompressor.decompress(decompressor.unconsumed_tail, CHUNK_BYTES)
        if decompressor.eof:
            return
    yield decompressor.flush()


def _decompress_lz4(data: Content, size: int) -> Iterator[bytes]:
    """Decompress a block of LZ4, which cannot be done in parts. It is placed before its content in one buffer."""
    import cramjam  # Few files need it.

    buffer = memoryview(make_scratch_buffer(len(data) + size))
    stored, content = buffer[: len(data)], buffer[len(data) :]
    for start in range(0, len(data), CHUNK_BYTES):
        stored[start : start + CHUNK_BYTES] = data[start : start + CHUNK_BYTES]
    n_bytes = cramjam.lz4.decompress_block_into(stored, content, size)
    for start in range(0, n_bytes, CHUNK_BYTES):
        yield bytes(content[start : min(start + CHUNK_BYTES, n_bytes)])


def _decompress_zstd(data: Content, _size: int) -> Iterator[bytes]:
    try:
        import zstandard
    except ImportError:
        raise NotFitsError("the compression of this XISF file needs a package: pip install zstandard") from None

    reader = zstandard.ZstdDecompressor().stream_reader(cast("IO[bytes]", ContentFile(data)))
    while chunk := reader.read(CHUNK_BYTES):
        yield chunk


_DECOMPRESSORS: dict[str, Callable[[Content, int], Iterator[bytes]]] = {
    "zlib": _decompress_zlib,
    "lz4": _decompress_lz4,
    "lz4hc": _decompress_lz4,
    "zstd": _decompress_zstd,
}
"""Functions of the data and their expected size, which yield the content in chunks."""
