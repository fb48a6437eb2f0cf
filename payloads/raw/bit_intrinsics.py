"""Numba intrinsics for reading a bit stream: unaligned loads, counting zeros, rotation, and vectorised Rice decoding.

Numba does not provide these operations. Each takes between one and a dozen processor instructions.

A *stream* is the compressed data of one FITS tile. A Rice *code* is the difference between two neighbouring pixels: a
run of zeros for its high bits, a one, and ``fs`` low bits (``fs`` is cfitsio's name for the Rice parameter). A *block*
is a series of codes with the same ``fs``. A *window* is the next 64 bits of a stream, loaded as one integer.
"""

from typing import Any

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

BLOCK_CODES = 32
"""Number of Rice codes per stream that `find_codes` and `accumulate_codes` process in one call."""
N_STREAMS = 4
"""Number of streams (tiles) that `find_codes` reads interleaved."""
CODES_PER_WINDOW = 4
"""Number of codes that are read from one 64-bit window."""
WINDOW_BITS = 57
"""Minimum number of valid bits in a 64-bit window, which may start at any of the eight bits of its first byte."""

_INT32 = ir.IntType(32)
_INT64 = ir.IntType(64)
_INT32_VECTOR = ir.VectorType(_INT32, 8)


@intrinsic
def load_window(typingctx, buffer, offset):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Load 8 bytes at any offset of a uint8 array as one big-endian uint64."""
    signature = types.uint64(buffer, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        array = context.make_array(signature.args[0])(context, builder, value=arguments[0])
        address = builder.gep(array.data, [arguments[1]])
        word = builder.load(builder.bitcast(address, cgutils.intp_t.as_pointer()))
        word.align = 1
        return builder.bswap(word)

    return signature, codegen


def emit_prefetch(builder: Any, address: Any) -> None:
    """Emit the prefetch instruction of `prefetch` in the code of another intrinsic."""
    function_type = ir.FunctionType(ir.VoidType(), [cgutils.voidptr_t, _INT32, _INT32, _INT32])
    fetch = builder.module.declare_intrinsic("llvm.prefetch", [cgutils.voidptr_t], function_type)
    # For reading, into all levels of the cache, as data.
    builder.call(fetch, [builder.bitcast(address, cgutils.voidptr_t), _INT32(0), _INT32(3), _INT32(1)])


@intrinsic
def prefetch(typingctx, values, index):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Prefetch the cache line of ``values[index]``. An index beyond the array does no harm."""
    signature = types.void(values, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        array = context.make_array(signature.args[0])(context, builder, value=arguments[0])
        emit_prefetch(builder, builder.gep(array.data, [arguments[1]]))
        return context.get_dummy_value()

    return signature, codegen


@intrinsic
def leading_zeros(typingctx, word):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Count the leading zero bits of a uint64; 64 for zero."""
    signature = types.int64(types.uint64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
        return builder.ctlz(arguments[0], ir.Constant(ir.IntType(1), 0))

    return signature, codegen


@intrinsic
def rotate(typingctx, word, n):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Rotate a uint64 to the left by n modulo 64 bits."""
    signature = types.uint64(types.uint64, types.uint64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
        function_type = ir.FunctionType(_INT64, [_INT64] * 3)
        shift = cgutils.get_or_insert_function(builder.module, function_type, "llvm.fshl.i64")
        return builder.call(shift, [arguments[0], arguments[0], arguments[1]])

    return signature, codegen


def _declare_function(builder: Any, name: str, *argument_types: Any) -> Any:
    return cgutils.get_or_insert_function(builder.module, ir.FunctionType(_INT64, argument_types), name)


@intrinsic
def find_codes(typingctx, buffer, positions, fs_bits, fs, ends, codes):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Find a block of `BLOCK_CODES` codes in each of `N_STREAMS` streams.

    The end of a code must be known before the next one can be read, so the streams are interleaved to hide that latency.

    Parameters
    ----------
    buffer : ndarray, uint8
    positions : ndarray of shape (`N_STREAMS`,), int64
        Start of the blocks [bit].
    fs_bits
        Bits of a block's header, which is one more than the number of low bits of its codes.
    fs : ndarray of shape (`N_STREAMS`,), int64
        Output: the number of low bits of each code.
    ends : ndarray of shape (`N_STREAMS`,), int64
        Output: the end of each block [bit]; negative if `CODES_PER_WINDOW` codes did not fit in a window.
    codes : ndarray of shape (2 * `N_STREAMS` * `BLOCK_CODES`,), uint32
        Output: the codes of each stream, in the layout that `accumulate_codes` expects.
    """
    signature = types.void(buffer, positions, types.int64, fs, ends, codes)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        buffer, positions, fs, block_ends, codes = (
            context.make_array(signature.args[index])(context, builder, value=arguments[index])
            for index in (0, 1, 3, 4, 5)
        )
        count_zeros = _declare_function(builder, "llvm.ctlz.i64", _INT64, ir.IntType(1))
        funnel_shift = _declare_function(builder, "llvm.fshl.i64", _INT64, _INT64, _INT64)
        streams = range(N_STREAMS)

        def window_at(position: Any) -> Any:
            address = builder.gep(buffer.data, [builder.lshr(position, _INT64(3))])
            word = builder.load(builder.bitcast(address, _INT64.as_pointer()))
            word.align = 1
            return builder.shl(builder.bswap(word), builder.and_(position, _INT64(7)))

        min_lengths, position_variables, overflow_variables = [], [], []
        for stream in streams:
            begin = builder.load(builder.gep(positions.data, [_INT64(stream)]))
            min_lengths.append(builder.lshr(window_at(begin), builder.sub(_INT64(64), arguments[2])))
            builder.store(builder.sub(min_lengths[stream], _INT64(1)), builder.gep(fs.data, [_INT64(stream)]))
            position_variables.append(cgutils.alloca_once_value(builder, builder.add(begin, arguments[2])))
            overflow_variables.append(cgutils.alloca_once_value(builder, _INT64(0)))
        # The loop count is computed at run time, so that the compiler cannot unroll the loop and run out of registers.
        n_groups = builder.udiv(codes.nitems, _INT64(2 * N_STREAMS * CODES_PER_WINDOW))
        with cgutils.for_range(builder, n_groups, intp=_INT64) as loop:
            index = builder.mul(loop.index, _INT64(CODES_PER_WINDOW))
            begins = [builder.load(stream) for stream in position_variables]
            ends, windows = list(begins), [window_at(begin) for begin in begins]
            for code in range(CODES_PER_WINDOW):
                for stream in streams:
                    length = builder.add(
                        builder.call(count_zeros, [windows[stream], ir.IntType(1)(0)]), min_lengths[stream]
                    )
                    # Rotate instead of shifting, so that the low bits of the code become the lowest bits of the word.
                    windows[stream] = builder.call(funnel_shift, [windows[stream], windows[stream], length])
                    ends[stream] = builder.add(ends[stream], length)
                    for field_index, value in enumerate((windows[stream], length)):
                        target = builder.add(index, _INT64((2 * stream + field_index) * BLOCK_CODES + code))
                        builder.store(builder.trunc(value, _INT32), builder.gep(codes.data, [target]))
            for stream in streams:
                # This is negative, which sets the highest bit, if the codes used more bits than the window has.
                bits_left = builder.sub(_INT64(WINDOW_BITS), builder.sub(ends[stream], begins[stream]))
                builder.store(
                    builder.or_(builder.load(overflow_variables[stream]), bits_left), overflow_variables[stream]
                )
                builder.store(ends[stream], position_variables[stream])
        for stream in streams:
            sign = builder.and_(builder.load(overflow_variables[stream]), _INT64(-1 << 63))
            builder.store(
                builder.or_(builder.load(position_variables[stream]), sign),
                builder.gep(block_ends.data, [_INT64(stream)]),
            )
        return context.get_dummy_value()

    return signature, codegen


def _broadcast(builder: Any, value: Any) -> Any:
    """Return a vector with the same value in all lanes."""
    first = builder.insert_element(ir.Constant(_INT32_VECTOR, ir.Undefined), value, ir.Constant(_INT32, 0))
    return _shuffle(builder, first, first, [0] * 8)


def _shuffle(builder: Any, first: Any, second: Any, lanes: list[int]) -> Any:
    """Return selected lanes of two vectors; indices from 8 on refer to the second vector."""
    return builder.shuffle_vector(first, second, ir.Constant(_INT32_VECTOR, lanes))


@intrinsic
def accumulate_codes(typingctx, codes, code_start, fs, previous_value, out, index):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Convert `BLOCK_CODES` codes into pixels, eight at a time, and return the last pixel.

    Parameters
    ----------
    codes : ndarray, uint32
        From ``code_start`` on: the windows, rotated so that each code's last bit is the lowest; then their lengths [bit].
    fs : uint32
        The Rice parameter: the number of low bits of each code.
    previous_value : uint32
        The previous pixel.
    out : ndarray, int32
        Output: the pixels are written from ``index`` on.
    """
    signature = types.uint32(codes, types.int64, types.uint32, types.uint32, out, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        codes = context.make_array(signature.args[0])(context, builder, value=arguments[0])
        out = context.make_array(signature.args[4])(context, builder, value=arguments[4])
        source, target = builder.gep(codes.data, [arguments[1]]), builder.gep(out.data, [arguments[5]])
        scalar_one, zero, ones = (
            ir.Constant(_INT32, 1),
            ir.Constant(_INT32_VECTOR, [0] * 8),
            ir.Constant(_INT32_VECTOR, [1] * 8),
        )
        fs, previous_value = arguments[2], arguments[3]
        low_bit_mask = _broadcast(builder, builder.sub(builder.shl(scalar_one, fs), scalar_one))
        shift, min_length = _broadcast(builder, fs), _broadcast(builder, builder.add(fs, scalar_one))

        def vector_pointer(start: Any, offset: int) -> Any:
            return builder.bitcast(builder.gep(start, [ir.Constant(_INT64, offset)]), _INT32_VECTOR.as_pointer())

        previous_pixel = _broadcast(builder, previous_value)
        for first in range(0, BLOCK_CODES, 8):
            window = builder.load(vector_pointer(source, first))
            length = builder.load(vector_pointer(source, BLOCK_CODES + first))
            window.align = length.align = 4
            high_bits = builder.shl(builder.sub(length, min_length), shift)
            code = builder.or_(high_bits, builder.and_(window, low_bit_mask))
            # Even codes are positive differences, and odd codes are negative ones.
            running_sum = builder.xor(builder.lshr(code, ones), builder.sub(zero, builder.and_(code, ones)))
            # Running sums of two, four and eight values.
            for lanes in ([8, 0, 1, 2, 8, 4, 5, 6], [8, 8, 0, 1, 8, 8, 4, 5], [8, 8, 8, 8, 3, 3, 3, 3]):
                running_sum = builder.add(running_sum, _shuffle(builder, running_sum, zero, lanes))
            builder.store(builder.add(running_sum, previous_pixel), vector_pointer(target, first)).align = 4
            previous_pixel = builder.add(previous_pixel, _shuffle(builder, running_sum, running_sum, [7] * 8))
        return builder.extract_element(previous_pixel, ir.Constant(_INT32, 0))

    return signature, codegen
