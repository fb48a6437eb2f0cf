"""An XISF file gives the pixels and keywords that its specification says, or is refused with the reason."""

import io
import tracemalloc
import zlib

import lz4.block
import numpy as np
import pytest
from astropy.io import fits
from xisf import XISF

from rapid.errors import CorruptRawError, NotFitsError, TruncatedRawError
from rapid.image_files.fits_header import scan
from rapid.image_files.xisf_files import XisfAsFits
from tests.support.definitions.xisf_files import (
    DATA,
    FORMS,
    PACKED,
    PIXELS,
    floats,
    make_keyword,
    make_property,
    make_xisf,
)

RGB = np.stack([PIXELS // 2, PIXELS, PIXELS // 3]).astype("<u2")


def convert(content: bytes) -> tuple[np.ndarray, fits.Header]:
    return fits.getdata(io.BytesIO(XisfAsFits(content, max_bytes=1 << 20)[:]), header=True)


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


def test_a_large_block_of_lz4_is_not_expanded_in_memory(monkeypatch):
    for module in ("xisf_blocks", "scratch_files"):
        monkeypatch.setattr(f"rapid.image_files.{module}.MAX_HELD_BYTES", 0)
    pixels = np.tile(PIXELS, (200, 200))
    packed = lz4.block.compress(pixels.tobytes(), store_size=False)
    content = make_xisf(packed, geometry="6000:4000:1", compression=f"lz4:{pixels.nbytes}")
    tracemalloc.start()
    try:
        converted = XisfAsFits(content, max_bytes=1 << 30)
        converted[2880:5760]
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak_bytes < pixels.nbytes / 4
    np.testing.assert_array_equal(fits.getdata(io.BytesIO(converted[:])), pixels)


@pytest.mark.parametrize(
    "packed",
    [b"\xff" * 100, lz4.block.compress(DATA[:-2], store_size=False), lz4.block.compress(DATA * 2, store_size=False)],
    ids=["garbage", "too short", "too long"],
)
def test_a_large_damaged_block_of_lz4_is_refused(monkeypatch, packed):
    for module in ("xisf_blocks", "scratch_files"):
        monkeypatch.setattr(f"rapid.image_files.{module}.MAX_HELD_BYTES", 0)
    with pytest.raises(CorruptRawError, match="damaged XISF file"):
        convert(make_xisf(packed, compression=f"lz4:{len(DATA)}"))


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
    "the limit is 1,048,576 bytes": (CorruptRawError, make_xisf(geometry="999:999:1")),
    "limit is 250,000,000 pixels": (CorruptRawError, make_xisf(geometry="16000:16000:1")),
    "has 9999 channels": (CorruptRawError, make_xisf(geometry="30:20:9999")),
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


@pytest.mark.parametrize("max_held_bytes", [0, 1 << 20])
@pytest.mark.parametrize("storage", ["Planar", "Normal"])
def test_any_range_of_a_shuffled_colour_image_is_that_of_the_whole(monkeypatch, storage, max_held_bytes):
    monkeypatch.setattr("rapid.image_files.xisf_blocks.MAX_HELD_BYTES", max_held_bytes)
    samples = (RGB if storage == "Planar" else RGB.transpose(1, 2, 0)).astype("<u8").tobytes()
    shuffled = zlib.compress(np.frombuffer(samples, "u1").reshape(-1, 8).T.tobytes())
    attributes = {"geometry": "30:20:3", "colorSpace": "RGB", "sampleFormat": "UInt64", "pixelStorage": storage}
    content = XisfAsFits(make_xisf(shuffled, compression=f"zlib+sh:{len(samples)}:8", **attributes), max_bytes=1 << 20)
    whole = content[:]
    np.testing.assert_array_equal(fits.getdata(io.BytesIO(whole)), RGB)
    for start, stop in np.sort(np.random.default_rng(0).integers(0, len(whole) + 9, (200, 2))).tolist():
        assert content[start:stop] == whole[start:stop]
