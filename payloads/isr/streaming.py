"""Write rows of a large plane without reading them into the cache first.

An ordinary store first loads the old content of memory, although the kernel replaces all of it. For planes that are
larger than the cache and written once, a non-temporal store takes half the time.
"""

from typing import Any

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

from payloads.kernel import kernel

PIXELS_PER_CACHE_LINE = 16
"""Number of 4-byte pixels in a cache line."""
VECTOR_WIDTH = 8
"""Number of pixels in a vector register."""


@intrinsic
def _pixels_to_next_cache_line(typingctx, row):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
    """Return the number of pixels from the start of a row to the next cache line boundary."""
    signature = types.int64(row)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        int64_type = ir.IntType(64)
        array = context.make_array(signature.args[0])(context, builder, value=arguments[0])
        pixel = builder.lshr(builder.ptrtoint(array.data, int64_type), int64_type(2))
        return builder.and_(builder.neg(pixel), int64_type(PIXELS_PER_CACHE_LINE - 1))

    return signature, codegen


@intrinsic
def _stream_cache_lines(typingctx, values, offset, target, first, n):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
    """Write ``values + offset`` to n cache lines of the target. Pixel ``first`` must be at the start of a cache line."""
    signature = types.void(values, types.int32, target, types.int64, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        values, target = (
            context.make_array(signature.args[index])(context, builder, value=arguments[index]) for index in (0, 2)
        )
        int32_type, int64_type = ir.IntType(32), ir.IntType(64)
        vector_type = ir.VectorType(int32_type, VECTOR_WIDTH)
        nontemporal_hint = builder.module.add_metadata([int32_type(1)])
        lane = builder.insert_element(ir.Constant(vector_type, ir.Undefined), arguments[1], int32_type(0))
        offset = builder.shuffle_vector(lane, lane, ir.Constant(vector_type, [0] * VECTOR_WIDTH))

        def vector_pointer(array: Any, index: Any) -> Any:
            return builder.bitcast(builder.gep(array.data, [index]), vector_type.as_pointer())

        with cgutils.for_range(builder, arguments[4], intp=int64_type) as loop:
            line_start = builder.add(arguments[3], builder.mul(loop.index, int64_type(PIXELS_PER_CACHE_LINE)))
            for lane in range(0, PIXELS_PER_CACHE_LINE, VECTOR_WIDTH):
                index = builder.add(line_start, int64_type(lane))
                pixels = builder.load(vector_pointer(values, index))
                pixels.align = 4
                store = builder.store(builder.add(pixels, offset), vector_pointer(target, index))
                store.align = 4 * VECTOR_WIDTH
                store.set_metadata("nontemporal", nontemporal_hint)
        return context.get_dummy_value()

    return signature, codegen


@kernel(allocates=False)
def stream_row(values, offset, target):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Write ``values + offset`` to a row of a plane that will not be read soon.

    Parameters
    ----------
    values, target : ndarray of shape (n,), int32
        Another type of 4 bytes can be written through a view as int32, with an offset of 0.
    offset : int32
    """
    n = target.shape[0]
    first = min(n, _pixels_to_next_cache_line(target))  # type: ignore[call-arg] # numba supplies the typing context
    n_lines = (n - first) // PIXELS_PER_CACHE_LINE
    _stream_cache_lines(values, offset, target, first, n_lines)
    for x in range(first):
        target[x] = values[x] + offset
    for x in range(first + n_lines * PIXELS_PER_CACHE_LINE, n):
        target[x] = values[x] + offset
