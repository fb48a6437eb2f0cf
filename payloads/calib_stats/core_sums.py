"""Sum the pixels of a row that are near a level, with vector instructions.

An amplifier's rows are short and far apart in memory, which the processor's own prefetching does not follow. So the loop
prefetches a later row while it sums the current one.
"""

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

from payloads.mask import NOT_FOR_STATISTICS
from payloads.raw.bit_intrinsics import emit_prefetch
from payloads.vectors import FLOATS, GROUP_PX, INTEGERS, broadcast, load, reduce_lanes


@intrinsic
def sum_core_groups(typingctx, row, flags, centre, half_width, distance_px):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Sum the unflagged pixels within ``half_width`` of ``centre``, in the complete groups of `GROUP_PX` pixels.

    Parameters
    ----------
    row, flags : ndarray of shape (n,), float32 and int32
        Contiguous rows of the image and the mask.
    distance_px
        Distance in memory to the pixels to prefetch.

    Returns
    -------
    n_unflagged, n_core : int32
        Number of unflagged pixels, and of those that were summed.
    total, squares : float32
        Sum of the deviations from the centre, and of their squares.
    """
    sums_type = types.Tuple((types.int32, types.int32, types.float32, types.float32))  # type: ignore[attr-defined]
    signature = sums_type(row, flags, types.float32, types.float32, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        row, flags = (context.make_array(signature.args[i])(context, builder, value=arguments[i]) for i in (0, 1))
        centre, half_width = broadcast(builder, arguments[2]), broadcast(builder, arguments[3])
        zeros, no_flags, group_px = ir.Constant(FLOATS, None), ir.Constant(INTEGERS, None), ir.IntType(64)(GROUP_PX)
        sums = [cgutils.alloca_once_value(builder, start) for start in (no_flags, no_flags, zeros, zeros)]
        additions = builder.add, builder.add, builder.fadd, builder.fadd
        with cgutils.for_range(builder, builder.sdiv(row.nitems, group_px)) as loop:
            x = builder.mul(loop.index, group_px)
            for array in (row, flags):
                emit_prefetch(builder, builder.gep(array.data, [builder.add(x, arguments[4])]))
            deviation = builder.fsub(load(builder, builder.gep(row.data, [x]), FLOATS), centre)
            bits = load(builder, builder.gep(flags.data, [x]), INTEGERS)
            rejected_bits = builder.and_(bits, ir.Constant(INTEGERS, [int(NOT_FOR_STATISTICS)] * GROUP_PX))
            is_unflagged = builder.icmp_signed("==", rejected_bits, no_flags)
            magnitude = builder.and_(
                builder.bitcast(deviation, INTEGERS), ir.Constant(INTEGERS, [0x7FFFFFFF] * GROUP_PX)
            )
            is_near = builder.fcmp_ordered("<=", builder.bitcast(magnitude, FLOATS), half_width)
            is_core = builder.and_(is_unflagged, is_near)
            deviation = builder.select(is_core, deviation, zeros)
            counts = builder.zext(is_unflagged, INTEGERS), builder.zext(is_core, INTEGERS)
            terms = *counts, deviation, builder.fmul(deviation, deviation)
            for variable, add, term in zip(sums, additions, terms, strict=True):
                builder.store(add(builder.load(variable), term), variable)
        results = [reduce_lanes(builder, builder.load(lanes), add) for lanes, add in zip(sums, additions, strict=True)]
        return context.make_tuple(builder, signature.return_type, results)

    return signature, codegen
