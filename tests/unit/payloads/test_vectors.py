"""Each vector operation gives the same result as numpy."""

import numpy as np
import pytest
from numba.core.errors import TypingError

from payloads.aligned import empty_aligned_array
from payloads.isr.streaming import stream_row
from payloads.kernel import kernel
from payloads.raw.bit_intrinsics import load_window
from payloads.vectors import (
    N_LANES,
    add_lanes,
    broadcast,
    convert,
    gather_words,
    is_any,
    load,
    maximum,
    maximum_lane,
    minimum,
    pack_bits,
    reinterpret,
    reverse,
    store,
    swap_bytes,
    transpose,
    where,
)


@kernel
def compute_with_floats(first, second, results, bits):
    a, b = load(first, 0), load(second, 0)
    vectors = (a + b, 2 - a, a * 0.5, a / b, minimum(a, b), maximum(a, 0), where(a < b, a, -1), reverse(a))
    for row in range(len(vectors)):
        store(results, row * N_LANES, vectors[row])
    comparisons = (a < b, a <= b, a > b, a >= b, a == b, a != b)
    for index in range(len(comparisons)):
        bits[index] = pack_bits(comparisons[index])
    return add_lanes(b), maximum_lane(b), is_any(b > 100), is_any(b > 15)


def test_floats_including_nan_and_infinity():
    a, b = np.linspace(-20, 25, N_LANES, dtype=np.float32), np.arange(1, N_LANES + 1, dtype=np.float32)
    a[:3] = np.nan, np.inf, b[2]
    results, bits = np.empty((8, N_LANES), np.float32), np.empty(6, np.uint16)
    assert compute_with_floats(a, b, results, bits) == (136, 16, False, True)
    expected = a + b, 2 - a, a * 0.5, a / b, np.fmin(a, b), np.fmax(a, 0), np.where(a < b, a, -1), a[::-1]
    np.testing.assert_array_equal(results, expected)
    comparisons = np.unpackbits(bits.view(np.uint8), bitorder="little").reshape(-1, N_LANES)
    np.testing.assert_array_equal(comparisons, [a < b, a <= b, a > b, a >= b, a == b, a != b])


@kernel
def compute_with_integers(first, second, results, floats):
    a, n = load(first, 0), load(second, 0)
    signed = reinterpret(a, np.int32)
    vectors = (
        a << n,
        a >> n,
        (a & 0xFF) | (n ^ 5),
        a * 3 - n,
        swap_bytes(a),
        convert(a > 7, np.uint32),
        convert(signed > 7, np.uint32),
        convert(convert(a, np.uint8), np.uint32),
        reinterpret(convert(convert(signed, np.int16), np.int32), np.uint32),
        broadcast(first[1]),
    )
    for row in range(len(vectors)):
        store(results, row * N_LANES, vectors[row])
    store(floats, 0, convert(signed, np.float32))
    store(floats, N_LANES, convert(a, np.float32))


def test_signed_and_unsigned_integers():
    rng = np.random.default_rng(1)
    a, n = rng.integers(0, 1 << 32, N_LANES, dtype=np.uint32), np.linspace(0, 31, N_LANES).astype(np.uint32)
    results, floats = np.empty((10, N_LANES), np.uint32), np.empty((2, N_LANES), np.float32)
    compute_with_integers(a, n, results, floats)
    signed = a.view(np.int32)
    expected = [a << n, a >> n, (a & 0xFF) | (n ^ 5), a * 3 - n, a.byteswap(), a > 7, signed > 7, a.astype(np.uint8)]
    expected += [signed.astype(np.int16).astype(np.uint32), np.full(N_LANES, a[1])]
    np.testing.assert_array_equal(results, expected)
    np.testing.assert_array_equal(floats, [signed.astype(np.float32), a.astype(np.float32)])


@kernel
def gather(buffer, indices, halves):
    high, low = gather_words(buffer, load(indices, 0))
    store(halves, 0, high)
    store(halves, N_LANES, low)


def test_words_are_gathered_from_any_byte():
    rng = np.random.default_rng(2)
    buffer, indices = rng.integers(0, 256, 100, dtype=np.uint8), rng.integers(0, 93, N_LANES, dtype=np.uint32)
    halves = np.empty((2, N_LANES), np.uint32)
    gather(buffer, indices, halves)
    np.testing.assert_array_equal(halves.T, [buffer[index : index + 8].view(">u4") for index in indices])


@kernel
def add_floats_to_integers(floats, integers):
    store(floats, 0, load(floats, 0) + load(integers, 0))


def test_vectors_of_different_types_do_not_compile():
    with pytest.raises(TypingError, match=r"Vector\(float32\), Vector\(int32\)"):
        add_floats_to_integers(np.zeros(N_LANES, np.float32), np.zeros(N_LANES, np.int32))


@pytest.mark.parametrize("shape", [(2, 2), (7, 30), (8, 8), (16, 32), (9, 61), (60, 11)])
def test_transpose_writes_only_its_target(shape):
    source = np.arange(70 * 70, dtype=np.int32).reshape(70, 70)[3:, 1:]
    plane, region = np.full((70, 70), -1, np.int32), (slice(2, 2 + shape[0]), slice(5, 5 + shape[1]))
    expected = plane.copy()
    expected[region] = source.T[: shape[0], : shape[1]]
    transpose(source, plane[region])
    np.testing.assert_array_equal(plane, expected)


@pytest.mark.parametrize("n", [0, 5, 16, 50])
def test_a_row_is_streamed_to_any_alignment(n):
    values = np.arange(n, dtype=np.int32)
    for first in range(N_LANES + 1):
        plane = empty_aligned_array((80,), np.int32)
        plane[:] = -1
        stream_row(values, np.int32(7), plane[first : first + n])
        assert plane.tolist() == [-1] * first + list(range(7, 7 + n)) + [-1] * (80 - first - n)


@kernel(boundscheck=True)
def copy_vector(source, source_index, target, target_index):
    store(target, target_index, load(source, source_index))


@pytest.mark.parametrize(("source_index", "target_index"), [(5, 0), (-1, 0), (0, 5), (0, -1)])
def test_a_vector_beyond_its_array_fails_the_bounds_check(source_index, target_index):
    source, plane = np.arange(N_LANES + 4, dtype=np.float32), np.zeros(3 * N_LANES, np.float32)
    target = plane[N_LANES : 2 * N_LANES + 4]
    with pytest.raises(IndexError, match="out of bounds"):
        copy_vector(source, source_index, target, target_index)
    assert not plane.any()
    copy_vector(source, 4, target, 4)
    np.testing.assert_array_equal(target[4:], source[4:])


@kernel(boundscheck=True)
def read_words(buffer, offset, indices):
    return load_window(buffer, offset), add_lanes(gather_words(buffer, load(indices, 0))[1])


@pytest.mark.parametrize(("offset", "last_index"), [(13, 12), (12, 13)])
def test_a_word_beyond_its_buffer_fails_the_bounds_check(offset, last_index):
    buffer, indices = np.zeros(20, np.uint8), np.full(N_LANES, 12, np.uint32)
    assert read_words(buffer, 12, indices) == (0, 0)
    indices[-1] = last_index
    with pytest.raises(IndexError, match="out of bounds"):
        read_words(buffer, offset, indices)


@kernel
def add_first_vector(values):
    return add_lanes(load(values, 0))


def test_strided_arrays_are_refused_even_without_bounds_checks():
    plane = np.ones((2 * N_LANES, 2 * N_LANES), np.int32)
    for row in (plane[0, ::2], plane[0, ::-1], plane[:, 0]):
        with pytest.raises(ValueError, match="contiguous row"):
            add_first_vector(row)
    with pytest.raises(TypeError, match="C-contiguous array"):
        add_first_vector(plane[:, 1:])
    with pytest.raises(ValueError, match="contiguous row"):
        transpose(plane[:, ::2], np.empty((N_LANES, N_LANES), np.int32))
