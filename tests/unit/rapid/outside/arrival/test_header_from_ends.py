"""A complete raw of Rubin's cameras is recognised from its ends, and no incomplete one passes for complete."""

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.errors import CorruptRawError, NotFitsError, TruncatedRawError
from rapid.image_files.fits_header import BLOCK_BYTES, scan
from rapid.outside.arrival.range_reader import RangedBytes, read_header_from_ends, read_raw_header
from replay.simulated.fits_writer import conditions_hdu
from tests.support.raws import make_raw, raw_name

CAMERA = load_camera("LSSTCam")
SEGMENTS, TABLE = make_raw(width=500), conditions_hdu(-100.0)


def read(data, reader=read_header_from_ends):
    """Return the header of a raw, and the number of requests that it took."""
    offsets = []

    def fetch(offset, length):
        offsets.append(offset)
        return data[offset : offset + length]

    return reader(RangedBytes(len(data), fetch, ahead=64 * 1024), uri=raw_name(), camera=CAMERA), len(offsets)


def test_a_raw_that_ends_with_a_table_takes_two_requests():
    header, n_requests = read(SEGMENTS + TABLE, read_raw_header)
    assert n_requests > 16
    assert read(SEGMENTS + TABLE) == (header, 2)


def test_a_raw_without_a_table_is_read_in_full():
    header, n_requests = read(SEGMENTS, read_raw_header)
    assert read(SEGMENTS) == (header, n_requests + 1)


def test_a_raw_that_is_cut_short_is_refused():
    ends = [hdu.data_offset + extra for hdu in scan(SEGMENTS).hdus[1::5] for extra in (-BLOCK_BYTES, 0, 7, BLOCK_BYTES)]
    for end in (*ends, len(SEGMENTS) - BLOCK_BYTES, len(SEGMENTS) + 80):
        with pytest.raises((TruncatedRawError, CorruptRawError)):
            read((SEGMENTS + TABLE)[:end])


@pytest.mark.parametrize(
    ("data", "error"),
    [
        pytest.param(make_raw(width=500, n_segments=8) + TABLE, TruncatedRawError, id="half of the segments"),
        pytest.param(SEGMENTS[:300_000].ljust(len(SEGMENTS + TABLE), b"\0"), TruncatedRawError, id="zeros at the end"),
        pytest.param(b"DAMAGE" + SEGMENTS[6:] + TABLE, NotFitsError, id="a damaged beginning"),
    ],
)
def test_a_fault_is_reported_as_by_a_full_reading(data, error):
    for reader in (read_raw_header, read_header_from_ends):
        with pytest.raises(error):
            read(data, reader)
