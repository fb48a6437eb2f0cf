"""Headers read without pixels."""

import gzip

import pytest

from rapid.errors import BadNameError, CorruptRawError, EmptyRawError, TruncatedRawError
from rapid.outside.arrival.range_reader import RangedBytes, read_raw_header
from tests.support.raws import make_raw


def make_range_reader(data, **options):
    requested_ranges = []

    def fetch(offset, length):
        requested_ranges.append((offset, length))
        return data[offset : offset + length]

    return RangedBytes(len(data), fetch, **options), requested_ranges


@pytest.mark.parametrize("ahead", [1, 2880, 1 << 20])
def test_slices_are_those_of_the_bytes(ahead):
    data = bytes(range(256)) * 50
    view, _ = make_range_reader(data, ahead=ahead)
    for start, stop in ((0, 9), (5, 5), (9, 2), (100, 12_000), (12_790, 99_999), (0, 12_800), (3, 4)):
        assert view[start:stop] == data[start:stop]
    assert len(view) == len(data)
    with pytest.raises(ValueError, match="slice with a step"):
        view[::2]


def test_pixels_are_not_read():
    data = make_raw(1, width=5000)
    view, requested_ranges = make_range_reader(data, ahead=8 * 1024)
    header = read_raw_header(view, uri="x.fits", camera=None)
    assert header.info.exposure_id == 2026112000001
    assert len(data) > 3_000_000
    assert sum(length for _, length in requested_ranges) < len(data) / 20


def test_a_gzipped_raw_is_read_whole():
    view, _ = make_range_reader(gzip.compress(make_raw(1)))
    assert read_raw_header(view, uri="x.fits.gz", camera=None).info.detector == 94


def test_a_file_that_becomes_shorter_meanwhile_is_truncated():
    data = make_raw(1)
    view = RangedBytes(len(data), lambda offset, length: data[: len(data) // 2][offset : offset + length])
    with pytest.raises(TruncatedRawError):
        read_raw_header(view, uri="x.fits", camera=None)


def test_a_file_without_bytes_is_an_empty_raw():
    with pytest.raises(EmptyRawError):
        read_raw_header(make_range_reader(b"")[0], uri="x.fits", camera=None)


@pytest.mark.parametrize("n_bytes", [1, 4, 8])
def test_a_raw_of_a_few_bytes_is_truncated_also_when_it_is_read_in_ranges(n_bytes: int) -> None:
    content = b"SIMPLE  ="[:n_bytes]
    data = RangedBytes(n_bytes, lambda offset, length: content[offset : offset + length])
    with pytest.raises(TruncatedRawError, match="first card"):
        read_raw_header(data, uri="MC_O_20261120_000001_R22_S11.fits", camera=None)


@pytest.mark.parametrize(("size", "name"), [(10 << 30, "x.fits"), (3 << 30, "x.fits.gz")])
def test_the_size_of_an_archive_is_enough_to_refuse_it(size, name):
    def fetch(_offset, length):
        assert length < 1 << 20, "it is not read"
        return b"\x1f\x8b" + bytes(length - 2)

    with pytest.raises(CorruptRawError, match="is too large; the limit is"):
        read_raw_header(RangedBytes(size, fetch), uri=name, camera=None)


def test_a_name_that_is_not_utf_8_is_reported():
    with pytest.raises(BadNameError, match="UTF-8"):
        read_raw_header(make_range_reader(make_raw(1))[0], uri="/raws/M\udcfcller/x.fits", camera=None)


def test_invalid_characters_in_a_header_are_marked():
    data = make_raw(1).replace(b"'r_57    '", b"'r\x0057\x1b[2J'")
    header = read_raw_header(make_range_reader(data)[0], uri="x.fits", camera=None)
    assert header.header["FILTER"] == "r\ufffd57\ufffd[2J"
