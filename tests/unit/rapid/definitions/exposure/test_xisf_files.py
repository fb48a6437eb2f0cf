"""An XISF file gives the pixels and keywords that its specification says, or is refused with the reason."""

import base64
import hashlib
import io
import zlib

import numpy as np
import pytest
from astropy.io import fits
from xisf import XISF

from rapid.definitions.exposure.compressed_files import XISF_SIGNATURE
from rapid.definitions.exposure.fits_header import scan
from rapid.definitions.exposure.xisf_files import xisf_to_fits
from rapid.errors import CorruptRawError, NotFitsError, TruncatedRawError

PIXELS = np.random.default_rng(0).poisson(900, (20, 30)).astype("<u2")
DATA = PIXELS.tobytes()
RGB = np.stack([PIXELS // 2, PIXELS, PIXELS // 3]).astype("<u2")
POSITION = 8192


def make_xisf(data: bytes = DATA, children: str = "", *, shared: str = "", **attributes: str) -> bytes:
    image = {"geometry": "30:20:1", "sampleFormat": "UInt16", "location": f"attachment:{POSITION}:{len(data)}"}
    image_text = " ".join(f'{name}="{value}"' for name, value in (image | attributes).items())
    xml = (
        '<?xml version="1.0" encoding="UTF-8"?><xisf version="1.0" xmlns="http://www.pixinsight.com/xisf">'
        f"{shared}<Image {image_text}>{children}</Image></xisf>"
    ).encode()
    return (XISF_SIGNATURE + len(xml).to_bytes(8, "little") + xml).ljust(POSITION, b"\0") + data


def convert(content: bytes) -> tuple[np.ndarray, fits.Header]:
    return fits.getdata(io.BytesIO(xisf_to_fits(content, max_bytes=1 << 20)), header=True)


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


@pytest.mark.parametrize("form", FORMS)
def test_every_form_of_an_image_gives_its_counts(form):
    np.testing.assert_allclose(convert(FORMS[form])[0], PIXELS, atol=0.01)


@pytest.mark.parametrize(("storage", "axes"), [("Planar", (0, 1, 2)), ("Normal", (1, 2, 0))])
def test_colour_channels_become_planes(storage, axes):
    content = make_xisf(RGB.transpose(axes).tobytes(), geometry="30:20:3", colorSpace="RGB", pixelStorage=storage)
    np.testing.assert_array_equal(convert(content)[0], RGB)


@pytest.mark.parametrize("shuffle", [False, True])
@pytest.mark.parametrize("codec", ["zlib", "lz4", "lz4hc", "zstd"])
def test_the_compressed_files_of_another_program_are_read(tmp_path, codec, shuffle):
    pixels = np.tile(PIXELS, (3, 3))
    _, used_codec = XISF.write(str(tmp_path / "light.xisf"), pixels[..., None], codec=codec, shuffle=shuffle)
    assert used_codec.startswith(codec)
    np.testing.assert_array_equal(convert((tmp_path / "light.xisf").read_bytes())[0], pixels)


def test_properties_fill_in_for_keywords_in_the_units_of_fits():
    children = (
        make_property("Instrument:Telescope:FocalLength", 0.53)
        + make_property("Instrument:Telescope:Aperture", 0.106)
        + make_property("Instrument:Camera:Gain", 0.25)
        + make_property("Instrument:Sensor:Temperature", -10)
        + make_property("Instrument:ExposureTime", 1)
        + make_property("Observation:Time:Start", "2026-11-21T05:00:00.5+02:00")
        + '<Property id="Observation:Object:Name" type="String">0042</Property>'
        + '<Property id="Instrument:Camera:Name" type="String" location="inline:base64">U21hbGw=</Property>'
        + '<Reference ref="filters"/>'
        + make_keyword("EXPTIME", 30.0)
        + make_keyword("PROGRAM", "'007     '")
    )
    shared = '<ColorFilterArray uid="filters" pattern="GRBG" width="2" height="2"/>'
    expected = {"FOCALLEN": 530, "APTDIA": 106, "EGAIN": 0.25, "CCD-TEMP": -10, "EXPTIME": 30, "OBJECT": "0042"}
    expected |= {"DATE-OBS": "2026-11-21T03:00:00.500000", "INSTRUME": "Small", "BAYERPAT": "GRBG", "PROGRAM": "007"}
    assert dict(convert(make_xisf(children=children, shared=shared))[1]).items() >= expected.items()


@pytest.mark.parametrize(
    "children",
    [
        make_keyword("GAIN", 10) + make_property("Instrument:Camera:Gain", 10),
        make_property("Instrument:Camera:Gain", 120),
    ],
)
def test_a_cameras_gain_setting_is_not_taken_for_electrons(children):
    header = convert(make_xisf(children=children))[1]
    assert ("EGAIN" in header, "GAIN" in header) == (False, True)


REFUSALS = {
    "do not match their checksum": (CorruptRawError, make_xisf(checksum=f"sha1:{'0' * 40}")),
    "geometry needs 1200": (CorruptRawError, make_xisf(DATA[:-2])),
    "not have the size": (CorruptRawError, make_xisf(zlib.compress(bytes(1 << 22)), compression="zlib:1200")),
    "more than 1048576 bytes": (CorruptRawError, make_xisf(geometry="999:999:1")),
    "limits are 67,108,864 pixels": (CorruptRawError, make_xisf(geometry="16000:16000:1")),
    "in 9999 channels": (CorruptRawError, make_xisf(geometry="30:20:9999")),
    "more than 200000 elements": (CorruptRawError, make_xisf(children="<a/>" * 200_000)),
    "size of the shuffled items": (CorruptRawError, make_xisf(PACKED, compression=f"zlib+sh:{len(DATA)}")),
    "not a range": (CorruptRawError, floats(PIXELS, "1:1")),
    "document type": (CorruptRawError, make_xisf(shared="<!DOCTYPE xisf>")),
    "ends inside its data": (TruncatedRawError, make_xisf()[:-1]),
    "ends inside its header": (TruncatedRawError, make_xisf()[:50]),
    "sampleFormat 'Complex32'": (NotFitsError, make_xisf(sampleFormat="Complex32")),
    "colorSpace 'CIELab'": (NotFitsError, make_xisf(colorSpace="CIELab")),
    "3 dimensions": (NotFitsError, make_xisf(geometry="30:10:2:1")),
    "compressed with 'brotli'": (NotFitsError, make_xisf(compression="brotli:1200")),
    "in another file": (NotFitsError, make_xisf(location="path(pixels.xisb):1")),
    "only Bayer": (NotFitsError, make_xisf(children='<ColorFilterArray pattern="CMYG" width="2" height="2"/>')),
}


@pytest.mark.parametrize("reason", REFUSALS)
def test_a_file_that_cannot_be_read_is_refused_with_the_reason(reason):
    error_class, content = REFUSALS[reason]
    with pytest.raises(error_class, match=reason):
        convert(content)


@pytest.mark.parametrize("name", ["H\u03b1", "Cœur", "x" + "星雲" * 60])
def test_names_keep_their_letters(name):
    assert scan(make_xisf(children=make_keyword("FILTER", f"'{name}'"))).primary["FILTER"] == name
