"""Preselect cosmic ray candidates: pixels that are brighter than the mean of two opposite neighbours.

That difference is the pixel's *contrast*. Vector instructions test eight pixels of a row at once.
"""

from typing import Any

import numpy as np
from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

from payloads.kernel import kernel
from payloads.raw.bit_intrinsics import emit_prefetch

PREFETCH_DISTANCE_PX = 1024
"""Prefetch distance in pixels. It is one memory page, because the processor's own prefetching stops at page
boundaries.
"""


@intrinsic
def _select_vectorised(typingctx, above, row, below, variance, coefficients, n, candidate_bits):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
    """Set the bits of pixels with contrast in some direction, for n groups of eight pixels starting at column 1."""
    signature = types.void(above, row, below, variance, coefficients, types.int64, candidate_bits)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        above, row, below, variance, coefficients, candidate_bits = (
            context.make_array(signature.args[index])(context, builder, value=arguments[index])
            for index in (0, 1, 2, 3, 4, 6)
        )
        int64_type, vector_type = ir.IntType(64), ir.VectorType(ir.FloatType(), 8)
        zero, minus_half = ir.Constant(vector_type, [0.0] * 8), ir.Constant(vector_type, [-0.5] * 8)

        def broadcast(index: int) -> Any:
            number = builder.load(builder.gep(coefficients.data, [int64_type(index)]))
            lane = builder.insert_element(ir.Constant(vector_type, ir.Undefined), number, ir.IntType(32)(0))
            return builder.shuffle_vector(lane, lane, ir.Constant(ir.VectorType(ir.IntType(32), 8), [0] * 8))

        slope, steep_slope, steep_offset = broadcast(0), broadcast(1), broadcast(2)

        def minimum(first: Any, other: Any) -> Any:
            return builder.select(builder.fcmp_ordered("<", first, other), first, other)

        with cgutils.for_range(builder, arguments[5], intp=int64_type) as loop:
            start = builder.mul(loop.index, int64_type(8))

            def load_pixels(array: Any, offset: int) -> Any:
                address = builder.gep(array.data, [builder.add(start, int64_type(1 + offset))])
                loaded = builder.load(builder.bitcast(address, vector_type.as_pointer()))
                loaded.align = 4
                return loaded

            for array in (above, variance):
                emit_prefetch(builder, builder.gep(array.data, [builder.add(start, int64_type(PREFETCH_DISTANCE_PX))]))
            pair_sums = [
                builder.fadd(load_pixels(first, -offset), load_pixels(other, offset))
                for first, other, offset in ((row, row, 1), (above, below, 0), (above, below, 1), (above, below, -1))
            ]
            min_pair_sum = minimum(minimum(pair_sums[0], pair_sums[1]), minimum(pair_sums[2], pair_sums[3]))
            contrast = builder.fadd(
                builder.fmul(min_pair_sum, minus_half, flags=("contract",)), load_pixels(row, 0), flags=("contract",)
            )
            contrast = builder.select(builder.fcmp_ordered(">", contrast, zero), contrast, zero)
            pixel_variance = load_pixels(variance, 0)
            low_limit = builder.fmul(slope, pixel_variance)
            steep_limit = builder.fsub(
                builder.fmul(steep_slope, pixel_variance, flags=("contract",)), steep_offset, flags=("contract",)
            )
            limit = builder.select(builder.fcmp_ordered(">", steep_limit, low_limit), steep_limit, low_limit)
            is_candidate = builder.fcmp_ordered(">", builder.fmul(contrast, contrast), limit)
            builder.store(builder.bitcast(is_candidate, ir.IntType(8)), builder.gep(candidate_bits.data, [loop.index]))
        return context.get_dummy_value()

    return signature, codegen


@kernel(allocates=False)
def select_by_contrast(above, row, below, variance, coefficients, candidate_bits) -> None:  # type: ignore[no-untyped-def] # noqa: ANN001
    """Mark pixels with contrast in some direction: bit ``i`` of ``candidate_bits[n]`` is pixel ``1 + 8 n + i``.

    Parameters
    ----------
    above, row, below, variance : ndarray of shape (width,), float32
    coefficients : ndarray of shape (3,), float32
        The coefficients a, b and c of the threshold: the square of the contrast must exceed both ``a v`` and
        ``b v - c``, with v the variance.
    candidate_bits : ndarray of uint8
        Output.
    """
    n = (row.shape[0] - 2) // 8
    _select_vectorised(above, row, below, variance, coefficients, n, candidate_bits)  # type: ignore[call-arg] # numba supplies the typing context
    candidate_bits[n:] = np.uint8(0)
    half = np.float32(0.5)
    for x in range(1 + 8 * n, row.shape[0] - 1):
        min_pair_sum = min(
            min(row[x - 1] + row[x + 1], above[x] + below[x]),
            min(above[x - 1] + below[x + 1], above[x + 1] + below[x - 1]),
        )
        contrast = row[x] - half * min_pair_sum
        limit = max(coefficients[0] * variance[x], coefficients[1] * variance[x] - coefficients[2])
        if contrast > np.float32(0) and contrast * contrast > limit:
            candidate_bits[n] |= np.uint8(1 << (x - 1 - 8 * n))
