"""The two inner loops of signature removal, written with vector instructions.

The pass alternates between short parts of the rows of six large planes, which the processor's own prefetching does not
follow. It also drops prefetch instructions that come in bursts. So these loops prefetch one cache line of the next
amplifier's row for each line that they process, and loading overlaps with computing.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

from payloads.raw.bit_intrinsics import emit_prefetch
from payloads.vectors import FLOATS, GROUP_PX, INTEGERS, broadcast, is_any, load, reduce_lanes, shuffle, store

UINT8, SWAPPED_INT16, FLOAT32, SWAPPED_FLOAT32 = 1, 2, 4, 12
"""Formats of a calib's pixels. A format modulo 8 is the number of bytes of a pixel."""

_BYTE, _INT64 = ir.IntType(8), ir.IntType(64)


@contextmanager
def _for_groups(builder: Any, n_pixels: Any) -> Iterator[Any]:
    """Emit a loop, and yield the index of each group's first pixel. The last group may overlap the previous one."""
    last = builder.sub(n_pixels, _INT64(GROUP_PX))
    with cgutils.for_range_slice(builder, _INT64(0), n_pixels, _INT64(GROUP_PX)) as (x, _):
        yield builder.select(builder.icmp_signed("<", x, last), x, last)


def _load_swapped(builder: Any, address: Any, element: Any, n_bytes: int) -> Any:
    size = GROUP_PX * n_bytes
    stored = load(builder, address, ir.VectorType(_BYTE, size))
    swapped = shuffle(builder, stored, [index ^ (n_bytes - 1) for index in range(size)])
    return builder.bitcast(swapped, ir.VectorType(element, GROUP_PX))


def _load_calib(builder: Any, calib_row: Any, x: Any) -> Any:
    """Emit code that returns a group of a calib's pixels as float32, and prefetches the same group of its next row."""
    address, next_address, pixel_format, scale, offset = cgutils.unpack_tuple(builder, calib_row)
    position = builder.mul(x, builder.and_(pixel_format, _INT64(7)))
    pixels, next_pixels = (
        builder.inttoptr(builder.add(start, position), _BYTE.as_pointer()) for start in (address, next_address)
    )
    emit_prefetch(builder, next_pixels)
    numbers = cgutils.alloca_once(builder, FLOATS)

    def has_format(expected: int) -> Any:
        return builder.icmp_signed("==", pixel_format, _INT64(expected))

    with builder.if_else(has_format(SWAPPED_INT16)) as (is_int16, is_not_int16):
        with is_int16:
            builder.store(builder.sitofp(_load_swapped(builder, pixels, ir.IntType(16), 2), FLOATS), numbers)
        with is_not_int16, builder.if_else(has_format(UINT8)) as (is_uint8, is_float):
            with is_uint8:
                builder.store(builder.uitofp(load(builder, pixels, ir.VectorType(_BYTE, GROUP_PX)), FLOATS), numbers)
            with is_float, builder.if_else(has_format(FLOAT32)) as (is_native, is_swapped):
                with is_native:
                    builder.store(load(builder, pixels, FLOATS), numbers)
                with is_swapped:
                    builder.store(_load_swapped(builder, pixels, ir.FloatType(), 4), numbers)
    return builder.fadd(builder.fmul(builder.load(numbers), broadcast(builder, scale)), broadcast(builder, offset))


@intrinsic
def convert_counts(typingctx, counts, level, gain, signal, distance_px):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Write ``(counts - level) * gain`` to ``signal``, and return the maximum count, or 0 if that is larger.

    Parameters
    ----------
    counts, signal : ndarray of shape (n,), int32 and float32
        Contiguous rows of at least `GROUP_PX` pixels.
    distance_px
        Distance in memory from these counts to those of the next call.
    """
    signature = types.int32(counts, types.float32, types.float32, signal, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        counts, signal = (context.make_array(signature.args[i])(context, builder, value=arguments[i]) for i in (0, 3))
        level, gain = broadcast(builder, arguments[1]), broadcast(builder, arguments[2])

        def maximum(first: Any, second: Any) -> Any:
            return builder.select(builder.icmp_signed(">", first, second), first, second)

        max_counts = cgutils.alloca_once_value(builder, ir.Constant(INTEGERS, None))
        with _for_groups(builder, counts.nitems) as x:
            emit_prefetch(builder, builder.gep(counts.data, [builder.add(x, arguments[4])]))
            group = load(builder, builder.gep(counts.data, [x]), INTEGERS)
            builder.store(maximum(builder.load(max_counts), group), max_counts)
            values = builder.fmul(builder.fsub(builder.sitofp(group, FLOATS), level), gain)
            store(builder, values, builder.gep(signal.data, [x]))
        return reduce_lanes(builder, builder.load(max_counts), maximum)

    return signature, codegen


@intrinsic
def apply_calibs(typingctx, rows, is_flipped, calib_rows, factors, planes, distance_px):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Write an amplifier's row of the image and the variance, and clear its mask.

    Parameters
    ----------
    rows
        The signal and the levels to subtract from it, in readout order: contiguous float32 arrays of at least
        `GROUP_PX` pixels. They are not modified.
    is_flipped
        Whether the order in the image is the reverse of the readout order.
    calib_rows
        The results of `payloads.isr.calib_rows.locate_calib_row` for bias, dark and flat.
    factors
        The factor of the dark, the variance of the read noise, and the variance per unit of signal, as float32.
    planes
        The amplifier's rows of image, mask and variance.
    distance_px
        Distance in memory from these rows to those of the next call.

    Returns
    -------
    is_valid : bool
        Whether every variance and flat is positive, and every value is finite.
    """
    signature = types.boolean(rows, types.boolean, calib_rows, factors, planes, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        signal, levels, image, mask, variance = (
            context.make_array(array_type)(context, builder, value=value)
            for i in (0, 4)
            for array_type, value in zip(signature.args[i], cgutils.unpack_tuple(builder, arguments[i]), strict=True)
        )
        dark_scale, noise_variance, variance_per_unit = (
            broadcast(builder, factor) for factor in cgutils.unpack_tuple(builder, arguments[3])
        )
        zeros, no_flags = ir.Constant(FLOATS, None), ir.Constant(INTEGERS, None)
        invalid = cgutils.alloca_once_value(builder, no_flags)
        group_signal = cgutils.alloca_once(builder, FLOATS)

        def load_signal(x: Any) -> Any:
            return builder.fsub(*(load(builder, builder.gep(row.data, [x]), FLOATS) for row in (signal, levels)))

        with _for_groups(builder, signal.nitems) as x:
            for plane in (mask, variance):
                emit_prefetch(builder, builder.gep(plane.data, [builder.add(x, arguments[5])]))
            with builder.if_else(arguments[1]) as (is_flipped, is_not_flipped):
                with is_flipped:
                    mirrored = load_signal(builder.sub(builder.sub(signal.nitems, _INT64(GROUP_PX)), x))
                    builder.store(shuffle(builder, mirrored, list(reversed(range(GROUP_PX)))), group_signal)
                with is_not_flipped:
                    builder.store(load_signal(x), group_signal)
            bias_row, dark_row, flat_row = cgutils.unpack_tuple(builder, arguments[2])
            value = builder.fsub(builder.load(group_signal), _load_calib(builder, bias_row, x))
            value = builder.fsub(value, builder.fmul(_load_calib(builder, dark_row, x), dark_scale))
            inverse_flat = builder.fdiv(ir.Constant(FLOATS, [1.0] * GROUP_PX), _load_calib(builder, flat_row, x))
            variance_over_flat = builder.fmul(
                builder.fadd(noise_variance, builder.fmul(value, variance_per_unit)), inverse_flat
            )
            pixel_variance = builder.fmul(variance_over_flat, inverse_flat)
            store(builder, builder.fmul(value, inverse_flat), builder.gep(image.data, [x]))
            store(builder, pixel_variance, builder.gep(variance.data, [x]))
            # As integers, the positive finite floats range from 1 to 0x7F7FFFFF. Both values are among them only if the
            # variance and the flat are positive and all inputs are finite. Any other sets the sign bit of a difference.
            first, second = (builder.bitcast(number, INTEGERS) for number in (variance_over_flat, pixel_variance))
            ones, max_bits = (ir.Constant(INTEGERS, [number] * GROUP_PX) for number in (1, 0x7F7FFFFF))
            signs = builder.or_(first, builder.or_(builder.sub(second, ones), builder.sub(max_bits, second)))
            builder.store(builder.or_(builder.load(invalid), signs), invalid)
            # The reused mask may have flags of an earlier image. Reading it is faster than overwriting all of it.
            old_flags = load(builder, builder.gep(mask.data, [x]), INTEGERS)
            with builder.if_then(is_any(builder, builder.icmp_signed("!=", old_flags, no_flags)), likely=False):
                store(builder, zeros, builder.gep(mask.data, [x]))
        return builder.not_(is_any(builder, builder.icmp_signed("<", builder.load(invalid), no_flags)))

    return signature, codegen
