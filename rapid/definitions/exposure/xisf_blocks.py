"""Read the data blocks of an XISF file: find them, check them, and decompress them within a known size.

Source: the XISF 1.0 specification, section 10, https://pixinsight.com/doc/docs/XISF-1.0-spec/XISF-1.0-spec.html.
"""

import base64
import hashlib
import importlib
import zlib
from collections.abc import Callable
from types import ModuleType
from xml.etree.ElementTree import Element

import numpy as np

from rapid.errors import CorruptRawError, NotFitsError, TruncatedRawError

MAX_SUBBLOCKS = 4096
"""Maximum number of separately compressed parts of a block. Programs split only blocks of gigabytes."""

_HASH_BY_NAME = {"sha1": "sha1", "sha256": "sha256", "sha512": "sha512", "sha3256": "sha3_256", "sha3512": "sha3_512"}
"""The algorithms of checksums, by their names without a hyphen."""


def read_block(element: Element, content: bytes, *, max_bytes: int) -> bytes:
    """Return the decompressed data block of an element of the header.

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
    if kind == "attachment":
        position, size = (int(number) for number in place.split(":"))
        if min(position, size) < 0:
            raise ValueError(f"the location {place} is negative")
        if position + size > len(content):
            wanted_bytes = position + size
            raise TruncatedRawError(
                "the XISF file ends inside its data", wanted_bytes=wanted_bytes, got_bytes=len(content)
            )
        data = content[position : position + size]
    elif kind == "inline":
        data = _decode_text(element, place)
    elif kind == "embedded" and (embedded := element.find("Data")) is not None:
        data, attributes = _decode_text(embedded, embedded.get("encoding", "")), attributes | embedded.attrib
    elif kind.startswith(("url(", "path(")):
        raise NotFitsError("the XISF file has its data in another file, which is not supported")
    else:
        raise ValueError("the location of the data is missing or unknown")
    if checksum := attributes.get("checksum"):
        _verify(data, checksum)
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


def _verify(data: bytes, checksum: str) -> None:
    """Check a block as it is stored, before it is decompressed."""
    name, _, digest = checksum.lower().partition(":")
    if (algorithm := _HASH_BY_NAME.get(name.replace("-", ""))) is None:
        raise NotFitsError(f"the XISF file has a checksum of the kind {name[:20]!r}, which is not supported")
    if hashlib.new(algorithm, data, usedforsecurity=False).hexdigest() != digest.strip():
        raise CorruptRawError(f"damaged XISF file: its data do not match their checksum ({name})")


def _decompress(data: bytes, compression: str, subblocks: str, max_bytes: int) -> bytes:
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
    parts, position = [], 0
    for stored_size, part_size in sizes:
        stored, position = data[position : position + stored_size], position + stored_size
        # A part that compression does not make smaller is stored as it is. Some encoders have compressed it anyway.
        is_plain = stored_size == part_size
        try:
            part = _DECOMPRESSORS[codec](stored, part_size)
            parts.append(stored if is_plain and len(part) != part_size else part)
        except NotFitsError:
            raise
        except Exception as error:  # each library has errors of its own
            if not is_plain:
                raise CorruptRawError(f"damaged XISF file: its data cannot be decompressed: {error}") from error
            parts.append(stored)
        if len(parts[-1]) != part_size:
            raise CorruptRawError("damaged XISF file: its data do not have the size that its header gives")
    block = b"".join(parts)
    return block if codec == name else _unshuffle(block, int(item_size))


def _unshuffle(block: bytes, item_size: int) -> bytes:
    """Undo byte shuffling, which puts the first bytes of all items before their second bytes."""
    if item_size < 1:
        raise ValueError("the size of the shuffled items is missing")
    n_shuffled = len(block) // item_size * item_size
    return np.frombuffer(block, np.uint8, n_shuffled).reshape(item_size, -1).T.tobytes() + block[n_shuffled:]


def _import_codec(module: str) -> ModuleType:
    try:
        return importlib.import_module(module)
    except ImportError:
        package = module.partition(".")[0]
        raise NotFitsError(f"the compression of this XISF file needs a package: pip install {package}") from None


def _decompress_lz4(data: bytes, size: int) -> bytes:
    return bytes(_import_codec("lz4.block").decompress(data, uncompressed_size=size))


_DECOMPRESSORS: dict[str, Callable[[bytes, int], bytes]] = {
    "zlib": lambda data, size: zlib.decompressobj().decompress(data, size + 1),
    "lz4": _decompress_lz4,
    "lz4hc": _decompress_lz4,
    "zstd": lambda data, size: _import_codec("zstandard").ZstdDecompressor().stream_reader(data).read(size + 1),
}
"""Functions of the data and their expected size. None returns more than one byte beyond it."""
