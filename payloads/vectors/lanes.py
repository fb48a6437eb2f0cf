"""Functions of vectors. Each is a numba intrinsic: it returns its signature and a generator of its code."""

from collections.abc import Callable
from typing import Any

from llvmlite import ir
from numba import types

from payloads.vectors.vector_type import (
    N_LANES,
    Vector,
    emit_broadcast,
    emit_comparison,
    emit_operands,
    emit_shuffle,
    find_common_type,
    intrinsic,
)


@intrinsic
def broadcast(_typing: Any, value: Any) -> Any:
    """Return a vector with the same value in all lanes, and of that value's type."""
    value = getattr(value, "literal_type", value)
    return Vector(value)(value), lambda _context, builder, _signature, values: emit_broadcast(builder, *values)


@intrinsic
def where(_typing: Any, conditions: Any, if_true: Any, if_false: Any) -> Any:
    """Choose between two values in each lane. One of them may be a number."""

    def emit(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        return builder.select(values[0], *emit_operands(context, builder, signature.args[1:], values[1:]))

    vector = find_common_type(if_true, if_false)
    return vector and (vector(conditions, if_true, if_false), emit)


def _emit_choice(builder: Any, vector: Vector, symbol: str, first: Any, second: Any) -> Any:
    return builder.select(emit_comparison(builder, vector, symbol, first, second), first, second)


def _define_choice(symbol: str, first: Any, second: Any) -> Any:
    def emit(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        operands = emit_operands(context, builder, signature.args, values)
        return _emit_choice(builder, signature.return_type, symbol, *operands)

    vector = find_common_type(first, second)
    return vector and (vector(first, second), emit)


@intrinsic
def minimum(_typing: Any, first: Any, second: Any) -> Any:
    """Return the smaller value in each lane; the second one if either is NaN."""
    return _define_choice("<", first, second)


@intrinsic
def maximum(_typing: Any, first: Any, second: Any) -> Any:
    """Return the larger value in each lane; the second one if either is NaN."""
    return _define_choice(">", first, second)


@intrinsic
def convert(_typing: Any, vector: Any, dtype: Any) -> Any:
    """Convert the values to a numpy type. Floats are truncated to integers, and must be within their range."""
    target = Vector(dtype.instance_type)
    is_wider = target.dtype.bitwidth > getattr(vector.dtype, "bitwidth", 1)
    if vector.is_float and target.is_float:
        method = "fpext" if is_wider else "fptrunc"
    elif vector.is_float:
        method = "fptosi" if target.is_signed else "fptoui"
    elif target.is_float:
        method = "sitofp" if vector.is_signed else "uitofp"
    else:
        method = ("sext" if vector.is_signed else "zext") if is_wider else "trunc"

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return getattr(builder, method)(values[0], context.get_value_type(target))

    return target(vector, dtype), emit


@intrinsic
def reinterpret(_typing: Any, vector: Any, dtype: Any) -> Any:
    """Return the same bits as another numpy type of the same size, like ``ndarray.view``."""
    target = Vector(dtype.instance_type)

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return builder.bitcast(values[0], context.get_value_type(target))

    return target(vector, dtype), emit


def emit_byte_swap(builder: Any, vector: Any, n_bytes: int) -> Any:
    """Emit code that reverses the bytes of each value."""
    size = vector.type.count * n_bytes
    as_bytes = builder.bitcast(vector, ir.VectorType(ir.IntType(8), size))
    swapped = emit_shuffle(builder, as_bytes, as_bytes, [index ^ (n_bytes - 1) for index in range(size)])
    return builder.bitcast(swapped, vector.type)


@intrinsic
def swap_bytes(_typing: Any, vector: Any) -> Any:
    """Reverse the bytes of each value, for example to read the big-endian numbers of a FITS file."""
    n_bytes = vector.dtype.bitwidth // 8
    return vector(vector), lambda _context, builder, _signature, values: emit_byte_swap(builder, values[0], n_bytes)


@intrinsic
def reverse(_typing: Any, vector: Any) -> Any:
    """Return the lanes in reverse order."""

    def emit(_context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return emit_shuffle(builder, values[0], values[0], list(reversed(range(N_LANES))))

    return vector(vector), emit


@intrinsic
def pack_bits(_typing: Any, conditions: Any) -> Any:
    """Return the results of a comparison as a uint16, whose lowest bit is the first lane."""

    def emit(_context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return builder.bitcast(values[0], ir.IntType(N_LANES))

    return types.uint16(conditions), emit


@intrinsic
def is_any(_typing: Any, conditions: Any) -> Any:
    """Return whether a comparison is true in any lane."""

    def emit(_context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        bits = builder.bitcast(values[0], ir.IntType(N_LANES))
        return builder.icmp_unsigned("!=", bits, bits.type(0))

    return types.boolean(conditions), emit


def _define_reduction(vector: Vector, combine: Callable[[Any, Any, Any], Any]) -> Any:
    def emit(_context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        lanes = values[0]
        for step in (8, 4, 2, 1):
            lanes = combine(builder, lanes, emit_shuffle(builder, lanes, lanes, [i ^ step for i in range(N_LANES)]))
        return builder.extract_element(lanes, ir.IntType(32)(0))

    return vector.dtype(vector), emit


@intrinsic
def add_lanes(_typing: Any, vector: Any) -> Any:
    """Return the sum of all lanes."""
    method = "fadd" if vector.is_float else "add"
    return _define_reduction(vector, lambda builder, first, second: getattr(builder, method)(first, second))


@intrinsic
def maximum_lane(_typing: Any, vector: Any) -> Any:
    """Return the largest value of all lanes."""
    return _define_reduction(vector, lambda builder, first, second: _emit_choice(builder, vector, ">", first, second))
