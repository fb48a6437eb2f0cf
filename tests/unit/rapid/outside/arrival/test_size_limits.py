"""Raws just below a limit are accepted, and those just above it are refused from their headers, with its value."""

import gzip

import pytest
from astropy.io import fits

from rapid.errors import CorruptRawError
from rapid.outside.arrival.range_reader import RangedBytes, read_raw_header

NAME = "MC_O_20261120_000001_R22_S11.fits"
CARDS = {"INSTRUME": "lsstCam", "OBSID": "MC_O_20261120_000001", "RAFTBAY": "R22", "CCDSLOT": "S11"}


def make_header(*axes: int) -> bytes:
    layout = {"SIMPLE": True, "BITPIX": 16, "NAXIS": len(axes)} | {f"NAXIS{n}": size for n, size in enumerate(axes, 1)}
    return fits.Header(layout | CARDS).tostring().encode()


def read(beginning: bytes, size: int) -> None:
    """Read the header of a file of some size that has only zeros after its beginning."""
    data = RangedBytes(size, lambda offset, length: beginning[offset : offset + length].ljust(length, b"\0"))
    read_raw_header(data, uri=NAME, camera=None)


@pytest.mark.parametrize(("height", "reason"), [(12_500, "segment"), (12_501, "the limit is 250,000,000 pixels")])
def test_the_pixels_of_a_plane_are_limited(height, reason):
    header = make_header(20_000, height)
    with pytest.raises(Exception, match=reason):  # At the limit, only its camera refuses it.
        read(header, len(header) + 2 * 20_000 * height)


@pytest.mark.parametrize(
    ("axes", "reason"), [((20_000, 12_501), "250,000,000 pixels"), ((1024, 1024, 1025), "limit of 2048 MiB")]
)
def test_a_compressed_file_is_refused_before_it_is_expanded(axes, reason):
    damaged = gzip.compress(make_header(*axes) + bytes(16 << 20))[:-2000]
    with pytest.raises(CorruptRawError, match=reason):
        read(damaged, len(damaged))
