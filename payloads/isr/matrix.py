"""Multiply a small matrix with rows of pixels in compiled kernels, for the crosstalk correction.

BLAS is designed for large matrices and takes three times as long for one of 16 by 16. Here, a tile of the result stays
in the processor's registers until the contributions of all source amplifiers are added.
"""

from typing import Any

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

from payloads.kernel import kernel

TILE_ROWS, TILE_COLUMNS = 4, 24
"""Size of a tile: its sums use twelve of the sixteen registers. With more, some would have to be stored in memory."""

_VECTOR_TYPE = ir.VectorType(ir.FloatType(), 8)


@intrinsic
def _multiply_tile(typingctx, matrix, row, values, column, out):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
    """Fill ``out[row : row + TILE_ROWS, column : column + TILE_COLUMNS]`` with the same part of ``matrix @ values``."""
    signature = types.void(matrix, types.int64, values, types.int64, out)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        matrix, values, out = (
            context.make_array(signature.args[index])(context, builder, value=arguments[index]) for index in (0, 2, 4)
        )
        row, column = arguments[1], arguments[3]
        int64_type, int32_type = ir.IntType(64), ir.IntType(32)
        n_sources, width = (
            cgutils.unpack_tuple(builder, matrix.shape)[1],
            cgutils.unpack_tuple(builder, values.shape)[1],
        )
        vector_starts = range(0, TILE_COLUMNS, 8)
        sums = {
            (y, x): cgutils.alloca_once_value(builder, ir.Constant(_VECTOR_TYPE, [0.0] * 8))
            for y in range(TILE_ROWS)
            for x in vector_starts
        }

        def address(array: Any, y: Any, x: int) -> Any:
            return builder.gep(array.data, [builder.add(builder.mul(y, width), builder.add(column, int64_type(x)))])

        with cgutils.for_range(builder, n_sources, intp=int64_type) as loop:
            pixels = {}
            for x in vector_starts:
                pixels[x] = builder.load(builder.bitcast(address(values, loop.index, x), _VECTOR_TYPE.as_pointer()))
                pixels[x].align = 4
            for y in range(TILE_ROWS):
                index = builder.add(builder.mul(builder.add(row, int64_type(y)), n_sources), loop.index)
                first = builder.insert_element(
                    ir.Constant(_VECTOR_TYPE, ir.Undefined),
                    builder.load(builder.gep(matrix.data, [index])),
                    int32_type(0),
                )
                factor = builder.shuffle_vector(first, first, ir.Constant(ir.VectorType(int32_type, 8), [0] * 8))
                for x in vector_starts:
                    product = builder.fmul(factor, pixels[x], flags=("contract",))
                    total = builder.fadd(builder.load(sums[y, x]), product, flags=("contract",))
                    builder.store(total, sums[y, x])
        for (y, x), total in sums.items():
            target = builder.bitcast(address(out, builder.add(row, int64_type(y)), x), _VECTOR_TYPE.as_pointer())
            builder.store(builder.load(total), target).align = 4
        return context.get_dummy_value()

    return signature, codegen


@kernel(allocates=False)
def multiply(matrix, values, out):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Fill ``out`` with ``matrix @ values``; all C-contiguous, float32.

    Parameters
    ----------
    matrix : ndarray of shape (n_rows, n_sources)
    values : ndarray of shape (n_sources, width)
    out : ndarray of shape (n_rows, width)
        Must not be one of the other arrays.
    """
    n_rows, width = out.shape
    if n_rows < TILE_ROWS or width < TILE_COLUMNS:
        for row in range(n_rows):
            for x in range(width):
                total = values[0, x] * matrix[row, 0]
                for source in range(1, values.shape[0]):
                    total += values[source, x] * matrix[row, source]
                out[row, x] = total
        return
    # The last tiles overlap the previous ones.
    for column in range(0, width, TILE_COLUMNS):
        for row in range(0, n_rows, TILE_ROWS):
            _multiply_tile(matrix, min(row, n_rows - TILE_ROWS), values, min(column, width - TILE_COLUMNS), out)  # type: ignore[call-arg] # numba supplies the typing context
