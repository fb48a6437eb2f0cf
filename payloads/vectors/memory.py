"""Load and store vectors. An index counts the elements in memory from the array's first one, and is not checked."""

from typing import Any

import numpy as np
from llvmlite import ir
from numba import types
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors.lanes import emit_byte_swap
from payloads.vectors.vector_type import N_LANES, Vector, emit_shuffle, intrinsic

SQUARE_SIDE = 8
"""Side of the squares that are transposed in registers."""

_INT32, _INT64 = ir.IntType(32), ir.IntType(64)


def _emit_address(context: Any, builder: Any, array_type: Any, location: Any, value_type: Any) -> Any:
    """Emit code that returns a pointer to a value of any type. ``location`` begins with an array and an index."""
    array, index, *_ = location
    data = context.make_array(array_type)(context, builder, value=array).data
    return builder.bitcast(builder.gep(data, [index]), value_type.as_pointer())


@intrinsic
def load(_typing: Any, array: Any, _index: Any) -> Any:
    """Return the `N_LANES` elements from an index on."""
    vector = Vector(array.dtype)

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return builder.load(_emit_address(context, builder, array, values, context.get_value_type(vector)), align=1)

    return vector(array, types.int64), emit


@intrinsic
def store(_typing: Any, array: Any, _index: Any, _vector: Any) -> Any:
    """Write a vector of the array's type to the elements from an index on."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        builder.store(values[2], _emit_address(context, builder, array, values, values[2].type), align=1)
        return context.get_dummy_value()

    return types.void(array, types.int64, Vector(array.dtype)), emit


@intrinsic
def stream(_typing: Any, array: Any, _index: Any, _vector: Any) -> Any:
    """Do the same as `store`, but bypass the cache. The address must be a multiple of the vector's size."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        address = _emit_address(context, builder, array, values, values[2].type)
        instruction = builder.store(values[2], address, align=N_LANES * array.dtype.bitwidth // 8)
        instruction.set_metadata("nontemporal", builder.module.add_metadata([_INT32(1)]))
        return context.get_dummy_value()

    return types.void(array, types.int64, Vector(array.dtype)), emit


@intrinsic
def prefetch(_typing: Any, array: Any, _index: Any) -> Any:
    """Begin to load the cache line of an element. An index beyond the array does no harm."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        address = _emit_address(context, builder, array, values, ir.IntType(8))
        function_type = ir.FunctionType(ir.VoidType(), [address.type, _INT32, _INT32, _INT32])
        function = builder.module.declare_intrinsic("llvm.prefetch", [address.type], function_type)
        builder.call(function, [address, _INT32(0), _INT32(3), _INT32(1)])  # For reading, into all caches, as data.
        return context.get_dummy_value()

    return types.void(array, types.int64), emit


@intrinsic
def gather_words(_typing: Any, array: Any, _indices: Any) -> Any:
    """Return the upper and the lower halves of the big-endian 64-bit words at a vector of uint32 indices."""
    vector = Vector(types.uint32)
    halves_type = types.UniTuple(vector, 2)  # type: ignore[attr-defined] # missing from numba's stubs

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        words = ir.Constant(ir.VectorType(_INT64, N_LANES), ir.Undefined)
        for lane in map(_INT32, range(N_LANES)):
            index = builder.zext(builder.extract_element(values[1], lane), _INT64)
            word = builder.load(_emit_address(context, builder, array, (values[0], index), _INT64), align=1)
            words = builder.insert_element(words, word, lane)
        pairs = builder.bitcast(words, ir.VectorType(_INT32, 2 * N_LANES))
        halves = [emit_shuffle(builder, pairs, pairs, list(range(first, 2 * N_LANES, 2))) for first in (0, 1)]
        return context.make_tuple(builder, halves_type, [emit_byte_swap(builder, half, 4) for half in halves])

    return halves_type(array, vector), emit


@intrinsic
def _transpose_square(_typing: Any, source: Any, _first: Any, _step: Any, target: Any, _to: Any, _to_step: Any) -> Any:
    """Transpose a square of 4-byte values. For each array, it takes the index of the first row and the step between rows."""
    row_type = ir.VectorType(_INT32, SQUARE_SIDE)

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        def locate_rows(array_type: Any, array: Any, first: Any, step: Any) -> list[Any]:
            indices = [builder.add(first, builder.mul(step, _INT64(row))) for row in range(SQUARE_SIDE)]
            return [_emit_address(context, builder, array_type, (array, index), row_type) for index in indices]

        rows = [builder.load(address, align=1) for address in locate_rows(source, *values[:3])]
        # Each round pairs the rows at a distance. These patterns are single instructions of AVX.
        for distance, patterns in (
            (2, ([0, 8, 1, 9, 4, 12, 5, 13], [2, 10, 3, 11, 6, 14, 7, 15])),
            (1, ([0, 8, 1, 9, 4, 12, 5, 13], [2, 10, 3, 11, 6, 14, 7, 15])),
            (4, ([0, 1, 2, 3, 8, 9, 10, 11], [4, 5, 6, 7, 12, 13, 14, 15])),
        ):
            rows = [
                emit_shuffle(builder, rows[row & ~distance], rows[row | distance], patterns[bool(row & distance)])
                for row in range(SQUARE_SIDE)
            ]
        for row, address in zip(rows, locate_rows(target, *values[3:]), strict=True):
            builder.store(row, address, align=1)
        return context.get_dummy_value()

    return types.void(source, types.int64, types.int64, target, types.int64, types.int64), emit


@kernel(allocates=False)
def transpose(source: NDArray[np.int32], target: NDArray[np.int32]) -> None:
    """Fill ``target`` with the transpose of ``source``, which may be larger. Both have contiguous rows of int32."""
    n_rows, n_columns = target.shape
    source_step, target_step = source.strides[0] // 4, target.strides[0] // 4
    if min(n_rows, n_columns) < SQUARE_SIDE:
        for y in range(n_rows):
            for x in range(n_columns):
                target[y, x] = source[x, y]
        return
    # The last square in each direction may overlap the previous one.
    for row_start in range(0, n_rows, SQUARE_SIDE):
        y = min(row_start, n_rows - SQUARE_SIDE)
        for column_start in range(0, n_columns, SQUARE_SIDE):
            x = min(column_start, n_columns - SQUARE_SIDE)
            _transpose_square(source, x * source_step + y, source_step, target, y * target_step + x, target_step)
