"""Damaged files that astropy decodes give a clear error and never crash the process."""

import io
import os
import signal

import numpy as np
import pytest
from astropy.io import fits

from payloads.raw.apart import DecoderProcess
from payloads.raw.pixels import decode_image, image_shape
from payloads.raw.rice_hdu import padded_file_buffer
from rapid.errors import CorruptRawError
from rapid.image_files.fits_header import scan
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.slow("starts decoder processes")

IMAGE = np.random.default_rng(1).poisson(300, (24, 60)).astype(np.int32)


def make_compressed_fits(kind, **options):
    buffer = io.BytesIO()
    image = fits.CompImageHDU(IMAGE, name="Segment10", compression_type=kind, **options)
    fits.HDUList([fits.PrimaryHDU(), image]).writeto(buffer)
    return buffer.getvalue()


def decode(data):
    structure = scan(data)
    hdu = structure.hdus[-1]
    out = np.empty(image_shape(hdu), np.int32)
    other = decode_image(structure, padded_file_buffer(structure, hdu.data_offset + hdu.data_length), hdu, out)
    return out if other is None else other


def replace_card(data, key, value):
    at = data.index(f"{key:8}=".encode())
    return data[:at] + f"{key:8}= {value:>20}".ljust(80).encode() + data[at + 80 :]


def test_damaged_streams_that_kill_c_code_are_errors_and_the_next_image_is_decoded():
    """Random bytes in HCOMPRESS streams make cfitsio write outside its buffers in some cases."""
    rng = np.random.default_rng(5)
    intact = make_compressed_fits("HCOMPRESS_1", tile_shape=(24, 60))
    hdu = scan(intact).hdus[-1]
    n_errors = 0
    for _ in range(15):
        damaged = bytearray(intact)
        for offset in rng.integers(hdu.data_offset, hdu.data_offset + hdu.data_length, 8):
            damaged[offset] = rng.integers(256)
        try:
            assert decode(bytes(damaged)).shape == IMAGE.shape
        except CorruptRawError:
            n_errors += 1
    assert n_errors > 0
    np.testing.assert_array_equal(decode(intact), IMAGE)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("ZVAL1", "-1"), ("ZVAL2", "-1"), ("ZVAL2", "3"), ("ZVAL1", "2147483647"),
        ("ZTILE2", "-3"), ("TFIELDS", "1000000"), ("TFIELDS", "0"), ("ZNAXIS1", "T"), ("ZNAXIS1", "-60"),
        ("ZNAXIS2", "2147483647"), ("ZBITPIX", "7"), ("ZCMPTYPE", "'NO_SUCH'"), ("TFORM1", "'1PX(9)'"), ("TTYPE1", "'GZIP_COMPRESSED_DATA'"),
    ],
)  # fmt: skip
def test_a_header_with_false_compression_keys_is_an_error(key, value):
    with pytest.raises(CorruptRawError):
        decode(replace_card(make_compressed_fits("RICE_1"), key, value))


def test_false_keys_in_another_extension_do_not_matter():
    """Astropy would read every header up to the one that is asked for."""
    lying = replace_card(make_compressed_fits("GZIP_2"), "TFIELDS", "1000000")
    good = make_compressed_fits("GZIP_2")
    np.testing.assert_array_equal(decode(lying + good[2880:]), IMAGE)


def test_a_crashed_decoder_is_restarted_and_a_slow_one_is_killed():
    decoder = DecoderProcess()
    intact = make_compressed_fits("GZIP_1")
    try:
        np.testing.assert_array_equal(decoder.decode(intact), [IMAGE])
        assert decoder._process is not None
        decoder._process.kill()
        decoder._process.wait(TIMEOUT_S)
        np.testing.assert_array_equal(decoder.decode(intact), [IMAGE])
        os.kill(decoder._process.pid, signal.SIGSTOP)
        with pytest.raises(CorruptRawError, match=r"not decoded within 0\.2 s"):
            decoder.decode(intact, timeout_s=0.2)
        with pytest.raises(CorruptRawError):
            decoder.decode(b"no file at all")
        np.testing.assert_array_equal(decoder.decode(intact), [IMAGE])
    finally:
        decoder.close()
    decoder.close()
