"""Load and store vectors. An index counts the elements of a contiguous array in memory, from its first one.

Like numba's own indices, it is checked only with ``NUMBA_BOUNDSCHECK=1`` or a kernel's option ``boundscheck``. An array with
gaps between its elements is always refused.
"""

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


def _emit_error(context: Any, builder: Any, condition: Any, error: type[Exception], message: str) -> None:
    with builder.if_then(condition, likely=False):
        context.call_conv.return_user_exc(builder, error, (message,))


def _emit_bounds_check(context: Any, builder: Any, start: Any, n_elements: int, size: Any) -> None:
    """Emit code that raises `IndexError` unless ``n_elements`` from ``start`` on lie within ``size``, if checks are on."""
    if context.enable_boundscheck:
        is_before = builder.icmp_signed("<", start, _INT64(0))
        is_beyond = builder.icmp_signed(">", start, builder.sub(size, _INT64(n_elements)))
        _emit_error(context, builder, builder.or_(is_before, is_beyond), IndexError, "vector is out of bounds")


def _emit_contiguous_rows(context: Any, builder: Any, array_type: Any, array: Any) -> Any:
    """Return the structure of an array. Emit code that raises `ValueError` if its rows are strided."""
    structure = context.make_array(array_type)(context, builder, value=array)
    if array_type.layout != "C":
        stride = builder.extract_value(structure.strides, array_type.ndim - 1)
        is_strided = builder.icmp_signed("!=", stride, _INT64(array_type.dtype.bitwidth // 8))
        _emit_error(context, builder, is_strided, ValueError, "a vector needs a contiguous row")
    return structure


def emit_address(context: Any, builder: Any, array_type: Any, location: Any, value_type: Any, n_elements: int) -> Any:
    """Emit code that returns a pointer to a value that covers ``n_elements``. ``location`` begins with array and index."""
    if array_type.ndim > 1 and array_type.layout != "C":
        raise TypeError(f"a vector needs a row or a C-contiguous array, not {array_type}")
    array, index, *_ = location
    structure = _emit_contiguous_rows(context, builder, array_type, array)
    _emit_bounds_check(context, builder, index, n_elements, structure.nitems)
    return builder.bitcast(builder.gep(structure.data, [index]), value_type.as_pointer())


def emit_word(context: Any, builder: Any, array_type: Any, location: Any) -> Any:
    """Emit code that loads the 64 bits at any index, in the processor's byte order."""
    n_elements = 64 // array_type.dtype.bitwidth
    return builder.load(emit_address(context, builder, array_type, location, _INT64, n_elements), align=1)


@intrinsic
def load(_typing: Any, array: Any, _index: Any) -> Any:
    """Return the `N_LANES` elements from an index on."""
    vector = Vector(array.dtype)

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        address = emit_address(context, builder, array, values, context.get_value_type(vector), N_LANES)
        return builder.load(address, align=1)

    return vector(array, types.int64), emit


@intrinsic
def store(_typing: Any, array: Any, _index: Any, _vector: Any) -> Any:
    """Write a vector of the array's type to the elements from an index on."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        builder.store(values[2], emit_address(context, builder, array, values, values[2].type, N_LANES), align=1)
        return context.get_dummy_value()

    return types.void(array, types.int64, Vector(array.dtype)), emit


@intrinsic
def stream(_typing: Any, array: Any, _index: Any, _vector: Any) -> Any:
    """Do the same as `store`, but bypass the cache. The address must be a multiple of the vector's size."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        address = emit_address(context, builder, array, values, values[2].type, N_LANES)
        instruction = builder.store(values[2], address, align=N_LANES * array.dtype.bitwidth // 8)
        instruction.set_metadata("nontemporal", builder.module.add_metadata([_INT32(1)]))
        return context.get_dummy_value()

    return types.void(array, types.int64, Vector(array.dtype)), emit


@intrinsic
def prefetch(_typing: Any, array: Any, _index: Any) -> Any:
    """Begin to load the cache line of an element. An index beyond the array does no harm."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        data = context.make_array(array)(context, builder, value=values[0]).data
        address = builder.bitcast(builder.gep(data, [values[1]]), ir.IntType(8).as_pointer())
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
            words = builder.insert_element(words, emit_word(context, builder, array, (values[0], index)), lane)
        pairs = builder.bitcast(words, ir.VectorType(_INT32, 2 * N_LANES))
        halves = [emit_shuffle(builder, pairs, pairs, list(range(first, 2 * N_LANES, 2))) for first in (0, 1)]
        return context.make_tuple(builder, halves_type, [emit_byte_swap(builder, half, 4) for half in halves])

    return halves_type(array, vector), emit


@intrinsic
def _transpose_square(_typing: Any, source: Any, target: Any, _y: Any, _x: Any) -> Any:
    """Fill the square of 4-byte values whose first one is ``target[y, x]`` with the transpose of that at ``source[x, y]``."""
    row_type = ir.VectorType(_INT32, SQUARE_SIDE)

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        def locate_rows(array_type: Any, array: Any, first_row: Any, column: Any) -> list[Any]:
            structure = _emit_contiguous_rows(context, builder, array_type, array)
            for axis, start in enumerate((first_row, column)):
                _emit_bounds_check(context, builder, start, SQUARE_SIDE, builder.extract_value(structure.shape, axis))
            first_byte = builder.bitcast(builder.gep(structure.data, [column]), ir.IntType(8).as_pointer())
            stride = builder.extract_value(structure.strides, 0)
            offsets = [builder.mul(builder.add(first_row, _INT64(row)), stride) for row in range(SQUARE_SIDE)]
            return [builder.bitcast(builder.gep(first_byte, [offset]), row_type.as_pointer()) for offset in offsets]

        source_array, target_array, y, x = values
        rows = [builder.load(address, align=1) for address in locate_rows(source, source_array, x, y)]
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
        for row, address in zip(rows, locate_rows(target, target_array, y, x), strict=True):
            builder.store(row, address, align=1)
        return context.get_dummy_value()

    return types.void(source, target, types.int64, types.int64), emit


@kernel(allocates=False)
def transpose(source: NDArray[np.int32], target: NDArray[np.int32]) -> None:
    """Fill ``target`` with the transpose of ``source``, which may be larger. Both have contiguous rows of int32."""
    n_rows, n_columns = target.shape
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
            _transpose_square(source, target, y, x)
