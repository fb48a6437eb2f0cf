"""Write XISF files."""

import base64
import hashlib
import zlib

import numpy as np

from rapid.image_files.compressed_files import XISF_SIGNATURE

PIXELS = np.random.default_rng(0).poisson(900, (20, 30)).astype("<u2")
DATA = PIXELS.tobytes()
POSITION = 8192


def make_xisf(data: bytes = DATA, children: str = "", *, shared: str = "", **attributes: str) -> bytes:
    image = {"geometry": "30:20:1", "sampleFormat": "UInt16", "location": f"attachment:{POSITION}:{len(data)}"}
    image_text = " ".join(f'{name}="{value}"' for name, value in (image | attributes).items())
    xml = (
        '<?xml version="1.0" encoding="UTF-8"?><xisf version="1.0" xmlns="http://www.pixinsight.com/xisf">'
        f"{shared}<Image {image_text}>{children}</Image></xisf>"
    ).encode()
    return (XISF_SIGNATURE + len(xml).to_bytes(8, "little") + xml).ljust(POSITION, b"\0") + data


def make_property(name: str, value: object) -> str:
    return f'<Property id="{name}" type="Float32" value="{value}"/>'


def make_keyword(name: str, value: object) -> str:
    return f'<FITSKeyword name="{name}" value="{value}" comment=""/>'


def floats(pixels: np.ndarray, bounds: str) -> bytes:
    return make_xisf(pixels.astype("<f4").tobytes(), sampleFormat="Float32", bounds=bounds)


PACKED, HALVES = zlib.compress(DATA), [zlib.compress(DATA[:500]), zlib.compress(DATA[500:])]
FORMS = {
    "big-endian": make_xisf(PIXELS.astype(">u2").tobytes(), byteOrder="big"),
    "32 bits, big-endian": make_xisf(PIXELS.astype(">u4").tobytes(), sampleFormat="UInt32", byteOrder="big"),
    "floats from 0 to 1": floats(PIXELS / 65535, "0:1"),
    "floats from -1 to 1": floats(PIXELS / 65535 * 2 - 1, "-1:1"),
    "floats in counts": floats(PIXELS, "0:65535"),
    "floats in counts with wrong bounds": floats(PIXELS, "0:1"),
    "with an alpha channel": make_xisf(DATA + bytes(len(DATA)), geometry="30:20:2"),
    "a checksum": make_xisf(checksum=f"sha3-256:{hashlib.sha3_256(DATA).hexdigest()}"),
    "a checksum of compressed data": make_xisf(
        PACKED, compression=f"zlib:{len(DATA)}", checksum=f"sha-256:{hashlib.sha256(PACKED).hexdigest()}"
    ),
    "subblocks": make_xisf(
        b"".join(HALVES), compression=f"zlib:{len(DATA)}", subblocks=f"{len(HALVES[0])},500:{len(HALVES[1])},700"
    ),
    "embedded": make_xisf(
        b"",
        f'<Data encoding="base64" compression="zlib:{len(DATA)}">{base64.encodebytes(PACKED).decode()}</Data>',
        location="embedded",
    ),
    "inline": make_xisf(b"", DATA.hex(), location="inline:hex"),
}
