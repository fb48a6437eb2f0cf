import gzip
import io

import numba
import numpy as np
import pytest
from astropy.io import fits
from hypothesis import given, settings
from hypothesis import strategies as st

from payloads.raw import rice
from payloads.raw.rice_hdu import find_rice_tiles, padded_file_buffer
from payloads.raw.rice_lanes import decode_lanes
from payloads.vectors import N_LANES
from rapid.errors import CorruptRawError
from rapid.image_files.fits_header import scan


def make_compressed_fits(image, **options):
    buffer = io.BytesIO()
    fits.HDUList([fits.PrimaryHDU(), fits.CompImageHDU(image, compression_type="RICE_1", **options)]).writeto(buffer)
    return buffer.getvalue()


def decode_image(data):
    structure = scan(data)
    hdu = structure.hdus[1]
    out = np.full((hdu.header["ZNAXIS2"], hdu.header["ZNAXIS1"]), -1, dtype=np.int32)
    tiles = find_rice_tiles(structure, hdu)
    assert tiles is not None, "left to astropy"
    tiles.decode(rice.padded(data), out)
    return out


@pytest.mark.parametrize("sigma", [0.0, 0.01, 0.7, 5.0, 300.0, 2e4, 1e9])
@pytest.mark.parametrize("dtype", [np.uint8, np.int16, np.int32])
@pytest.mark.parametrize("width", [1, 31, 32, 33, 576])
def test_decodes_what_cfitsio_encoded(dtype, sigma, width):
    rng = np.random.default_rng(int(sigma) + width)
    limits = np.iinfo(dtype)
    image = np.clip(rng.normal(100, sigma, (2 * N_LANES + 7, width)), limits.min, limits.max).astype(dtype)
    np.testing.assert_array_equal(decode_image(make_compressed_fits(image)), image)


def test_extreme_steps_wrap_as_in_cfitsio():
    low, high = np.iinfo(np.int32).min, np.iinfo(np.int32).max
    image = np.array([[low, high, low, 0, high, -1, low, high] * 8] * 3, dtype=np.int32)
    np.testing.assert_array_equal(decode_image(make_compressed_fits(image)), image)


@pytest.mark.parametrize("rows", [2, 3, 7, 20], ids=lambda n: f"{n} rows")
def test_tiles_of_several_rows(rows):
    image = np.random.default_rng(rows).normal(1000, 30, (20, 33)).astype(np.int32)
    np.testing.assert_array_equal(decode_image(make_compressed_fits(image, tile_shape=(rows, 33))), image)


def test_unsigned_16_bit_images_have_their_offset_added():
    image = np.random.default_rng(8).integers(0, 65536, (9, 40)).astype(np.uint16)
    np.testing.assert_array_equal(decode_image(make_compressed_fits(image)), image)


@pytest.mark.parametrize(
    ("dtype", "options"),
    [(np.int32, {"tile_shape": (4, 16)}), (np.uint32, {}), (np.float32, {"quantize_level": 16})],
    ids=["tiles that are no whole rows", "an offset that needs 33 bits", "quantized floats"],
)
def test_unsupported_tiles_are_left_to_astropy(dtype, options):
    image = np.random.default_rng(9).normal(1000, 30, (16, 32)).astype(dtype)
    structure = scan(make_compressed_fits(image, **options))
    assert find_rice_tiles(structure, structure.hdus[1]) is None


def test_one_large_step_among_zeros_needs_a_long_unary_code():
    image = np.zeros((N_LANES + 2, 128), dtype=np.int32)
    image[:, 77] = 5000
    image[1::2, 90] = -100_000
    np.testing.assert_array_equal(decode_image(make_compressed_fits(image)), image)


@given(st.binary(max_size=200), st.sampled_from([1, 2, 4]), st.integers(1, 64), st.integers(1, 100))
@settings(max_examples=400, deadline=None)
def test_any_bytes_give_a_status_and_touch_nothing_else(stream, byte_pix, block_size, n):
    guard = 8
    out = np.full(n + 2 * guard, 123456789, dtype=np.int32)
    buffer = rice.padded(b"\xff" * 16 + stream)
    status = rice.decode_tile(buffer, 16, len(stream), out[guard:-guard], byte_pix, block_size)
    assert status in {rice.OK, rice.BAD_STREAM}
    assert (out[:guard] == 123456789).all()
    assert (out[-guard:] == 123456789).all()


@given(
    st.lists(st.binary(max_size=300), min_size=4, max_size=4),
    st.sampled_from([1, 2, 4]),
    st.sampled_from([32, 16, 5]),
    st.integers(1, 100),
    st.sampled_from([0, 1000]),
)
@settings(max_examples=600, deadline=None)
def test_tiles_of_any_bytes_decode_together_as_they_do_one_by_one(streams, byte_pix, block_size, n, n_beyond):
    guard, heap = 8, 16
    buffer = rice.padded(b"\xff" * heap + b"".join(streams) + b"\xa5" * n_beyond)
    lengths = np.array([len(stream) for stream in streams])
    descriptors = np.stack([lengths, np.cumsum(lengths) - lengths], axis=1)
    together = np.full(4 * n + 2 * guard, 123456789, dtype=np.int32)
    rows = together[guard:-guard].reshape(4, n)
    status, where = rice.decode_rows(buffer, descriptors, heap, heap + lengths.sum(), rows, byte_pix, block_size)
    for index, (length, offset) in enumerate(descriptors):
        row = np.empty(n, dtype=np.int32)
        expected = rice.decode_tile(buffer, heap + offset, length, row, byte_pix, block_size)
        if expected != rice.OK:
            assert (status, where) == (expected, index)
            break
        if status == rice.OK:
            kind = {1: np.uint8, 2: np.int16, 4: np.int32}[byte_pix]
            np.testing.assert_array_equal(rows[index], row.astype(kind))
    else:
        assert status == rice.OK
    assert (together[:guard] == 123456789).all()
    assert (together[-guard:] == 123456789).all()


@given(st.data())
@settings(max_examples=60, deadline=None)
def test_rows_of_any_noise_decode_as_one_code_at_a_time(data):
    rng = np.random.default_rng(data.draw(st.integers(0, 1000)))
    width = data.draw(st.integers(1, 200))
    n_rows = data.draw(st.integers(1, N_LANES + 4))
    # Quiet stretches, noise and steps next to each other: every kind of block, in step and out of it.
    scale = 10.0 ** rng.uniform(-1, 5, (n_rows, 1 + width // 16)).repeat(16, axis=1)[:, :width]
    image = np.rint(rng.normal(0, 1, (n_rows, width)) * scale).astype(np.int32)
    raw = make_compressed_fits(image)
    np.testing.assert_array_equal(decode_image(raw), image)
    hdu = scan(raw).hdus[1]
    table = np.frombuffer(raw, ">i4", 2 * n_rows, hdu.data_offset).astype(np.int64).reshape(n_rows, 2)
    heap = hdu.data_offset + hdu.header.get("THEAP", 8 * n_rows)
    for row, (length, offset) in enumerate(table):
        out = np.empty(width, dtype=np.int32)
        assert rice.decode_tile(rice.padded(raw), heap + offset, length, out, 4, 32) == rice.OK
        np.testing.assert_array_equal(out, image[row])


@given(st.data())
@settings(max_examples=100, deadline=None)
def test_damaged_file_decodes_or_names_the_row(data):
    rng = np.random.default_rng(3)
    image = rng.normal(1000, 20, (20, 64)).astype(np.int32)
    raw = bytearray(make_compressed_fits(image))
    hdu = scan(bytes(raw)).hdus[1]
    for _ in range(data.draw(st.integers(1, 20))):
        index = data.draw(st.integers(hdu.data_offset, hdu.data_offset + hdu.data_length - 1))
        raw[index] = data.draw(st.integers(0, 255))
    try:
        out = decode_image(bytes(raw))
    except CorruptRawError as error:
        assert "row" in error.message  # noqa: PT017 - either outcome is right
    else:
        assert out.shape == image.shape


@pytest.mark.parametrize("dtype", [np.uint8, np.int16, np.int32])
@pytest.mark.parametrize("sigma", [0.0, 0.3, 4.0, 60.0, 3000.0, 1e9])
def test_the_vector_decoder_reads_intact_tiles_without_the_plain_one(dtype, sigma):
    """The plain decoder takes over after any failure, so other tests would not notice that decoding became slow."""
    rng = np.random.default_rng(5)
    image = rng.normal(100, sigma, (N_LANES, 203))
    image[:, 50:120] += 10.0 ** np.linspace(0, 5, N_LANES)[:, None]
    image = image.astype(np.int64).astype(dtype)
    data = make_compressed_fits(image)
    structure = scan(data)
    tiles = find_rice_tiles(structure, structure.hdus[1])
    lengths, offsets = tiles.descriptors.T
    bounds = (tiles.heap + np.array([offsets, offsets + lengths])).astype(np.uint32)
    parameters = {1: (3, 6, 8), 2: (4, 14, 16), 4: (5, 25, 32)}[tiles.byte_pix]
    out, columns = np.empty(image.shape, np.int32), np.empty((tiles.block_size, N_LANES), np.int32)
    assert decode_lanes(rice.padded(data), bounds, parameters, out, columns)
    np.testing.assert_array_equal(out.astype(dtype), image)


@pytest.mark.parametrize("n_intact", [0, 5])
def test_stream_that_ends_early_is_an_error(n_intact):
    rng = np.random.default_rng(4)
    image = rng.normal(1000, 20, (1, 576)).astype(np.int32)
    data = make_compressed_fits(image)
    hdu = scan(data).hdus[1]
    table = np.frombuffer(data, ">i4", 2, hdu.data_offset).astype(np.int64).reshape(1, 2)
    out = np.empty((n_intact + 1, 576), dtype=np.int32)
    heap = hdu.data_offset + 8
    for length in range(int(table[0, 0])):
        descriptors = np.array([*[table[0]] * n_intact, [length, 0]])
        status, row = rice.decode_rows(
            rice.padded(data), descriptors, heap, hdu.data_offset + hdu.data_length, out, 4, 32
        )
        assert (status, row) == (rice.BAD_STREAM, n_intact), length


@pytest.mark.parametrize(
    "descriptor", [(-1, 0), (10, -5), (1 << 60, 0), (10, 1 << 60), (1 << 62, 1 << 62), (10, 10_000_000)]
)
@pytest.mark.parametrize("n_intact", [0, 5])
def test_descriptor_outside_the_heap_is_an_error(descriptor, n_intact):
    out, descriptors = np.empty((n_intact + 1, 8), dtype=np.int32), np.array([*[(5, 0)] * n_intact, descriptor])
    assert rice.decode_rows(rice.padded(bytes(1000)), descriptors, 100, 1000, out, 4, 32) == (rice.BAD_TABLE, n_intact)


@pytest.mark.parametrize("store", [bytes, bytearray, gzip.compress])
@pytest.mark.parametrize("n_spare", [0, 100], ids=["data up to the end", "padding"])
def test_every_file_reaches_the_decoders_as_the_array_type_that_is_warmed_up(store, n_spare):
    data = make_compressed_fits(np.zeros((4, 32), np.int32))
    buffer = padded_file_buffer(scan(store(data)), len(data) - n_spare)
    assert buffer[: len(data)].tobytes() == data
    assert numba.typeof(buffer) == numba.typeof(np.frombuffer(data, np.uint8))
