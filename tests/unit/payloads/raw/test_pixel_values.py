"""Pixels are those of the FITS standard and of CFITSIO, however they are stored."""

import io

import fitsio
import numpy as np
import pytest
from astropy.io import fits

from payloads.raw.pixels import read_pixels
from rapid.image_files.card_parsing import parse_card
from rapid.image_files.fits_header import scan

COUNTS = np.random.default_rng(0).integers(0, 65536, (12, 2)).repeat(10, axis=1)
"""Counts in runs, because CFITSIO overruns its buffer if PLIO makes a row longer."""


def read(data: bytes) -> np.ndarray:
    structure = scan(data)
    return read_pixels(structure, structure.images[0])


def store(stored: np.ndarray, compression: str | None = None, **cards) -> bytes:
    """Return a file with exactly these stored values and cards."""
    hdu = fits.CompImageHDU(stored, compression_type=compression) if compression else fits.ImageHDU(stored)
    hdu.header.update({f"X{key}": value for key, value in cards.items()})
    fits.HDUList([fits.PrimaryHDU(), hdu]).writeto(file := io.BytesIO())
    data = file.getvalue()
    for key in cards:
        data = data.replace(f"X{key:7}=".encode(), f"{key:8}=".encode())
    return data


@pytest.mark.parametrize("shape", [(12, 20), (3, 4, 20)])
@pytest.mark.parametrize("dtype", ["u1", "i2", "u2", "i4"])
@pytest.mark.parametrize("method", ["PLIO", "RICE", "GZIP", "GZIP_2", "HCOMPRESS"])
def test_packed_integers_are_those_that_cfitsio_reads(tmp_path, method, dtype, shape):
    fitsio.write(
        path := tmp_path / "packed.fits", (COUNTS % np.iinfo(dtype).max).astype(dtype).reshape(shape), compress=method
    )
    expected = fitsio.read(path)
    np.testing.assert_array_equal(read(path.read_bytes()), expected[1] if len(shape) == 3 else expected)


@pytest.mark.parametrize("tile", [(5, 12, 20), (2, 12, 20), (1, 12, 20), (1, 1, 20), (5, 1, 20), (2, 5, 7)])
def test_a_packed_cube_gives_its_middle_plane_with_any_tiles(tmp_path, tile):
    cube = np.stack([COUNTS // (plane + 1) for plane in range(5)]).astype("u2")
    fitsio.write(path := tmp_path / "cube.fits", cube, compress="RICE", tile_dims=tile)
    np.testing.assert_array_equal(read(path.read_bytes()), cube[2])


@pytest.mark.parametrize("largest", [65535, 1 << 40, (1 << 64) - 1])
def test_unsigned_64_bit_integers_keep_their_small_values(largest):
    counts = COUNTS.astype("u8")
    counts[0, 0] = largest
    fits.writeto(file := io.BytesIO(), counts)
    np.testing.assert_array_equal(read(file.getvalue()), counts.astype(float))


@pytest.mark.parametrize(("bscale", "bzero"), [(1, 0), (1, 32768), (2.5, 0), (1, 0.5), (-2, 7), (1, 1 << 35)])
@pytest.mark.parametrize(
    ("dtype", "compression"),
    [("u1", None), ("i2", None), ("i4", None), ("i8", None), ("i2", "RICE_1"), ("i4", "RICE_1"), ("i2", "GZIP_1")],
)
@pytest.mark.parametrize("is_largest", [False, True])
def test_blank_pixels_are_nan_with_any_scaling(dtype, compression, bscale, bzero, is_largest):
    blank = int(np.iinfo(dtype).max if is_largest else np.iinfo(dtype).min)
    stored = (1 + COUNTS % 200).astype(dtype)
    expected = stored.astype(float) * bscale + bzero
    stored[0, :3], expected[0, :3] = blank, np.nan
    np.testing.assert_array_equal(read(store(stored, compression, BSCALE=bscale, BZERO=bzero, BLANK=blank)), expected)


def test_a_packed_image_may_name_its_blank_in_zblank():
    stored = (COUNTS % 200).astype("i2")
    pixels = read(store(stored, "RICE_1", ZBLANK=int(stored[0, 0])))
    np.testing.assert_array_equal(pixels, np.where(stored == stored[0, 0], np.nan, stored))


def test_an_image_may_be_all_blank():
    assert np.isnan(read(store(np.full((4, 4), -5, "i2"), BSCALE=2.0, BLANK=-5))).all()


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_letters_beyond_ascii_survive(encoding):
    assert parse_card("FILTER  = 'Grün, Œil'".encode(encoding).ljust(80)) == ("FILTER", "Grün, Œil")
