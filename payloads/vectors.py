"""Emit vector instructions for groups of pixels, in the code generators of numba intrinsics.

Each function takes llvmlite's ``IRBuilder``. LLVM splits a vector into as many registers as the processor needs.
"""

from collections.abc import Callable
from typing import Any

from llvmlite import ir

GROUP_PX = 16
"""Number of pixels in a vector: one cache line of float32."""

_INT32 = ir.IntType(32)
FLOATS, INTEGERS = ir.VectorType(ir.FloatType(), GROUP_PX), ir.VectorType(_INT32, GROUP_PX)


def shuffle(builder: Any, vector: Any, lanes: list[int]) -> Any:
    """Return the selected lanes of a vector."""
    return builder.shuffle_vector(vector, vector, ir.Constant(ir.VectorType(_INT32, len(lanes)), lanes))


def broadcast(builder: Any, value: Any) -> Any:
    """Return a vector with the same value in all lanes."""
    empty = ir.Constant(ir.VectorType(value.type, GROUP_PX), ir.Undefined)
    return shuffle(builder, builder.insert_element(empty, value, _INT32(0)), [0] * GROUP_PX)


def load(builder: Any, address: Any, vector_type: Any) -> Any:
    """Load a vector from an address of any alignment."""
    return builder.load(builder.bitcast(address, vector_type.as_pointer()), align=1)


def store(builder: Any, vector: Any, address: Any) -> None:
    """Store a vector at an address of any alignment."""
    builder.store(vector, builder.bitcast(address, vector.type.as_pointer()), align=1)


def is_any(builder: Any, conditions: Any) -> Any:
    """Return whether any lane of a comparison is true."""
    bits = builder.bitcast(conditions, ir.IntType(GROUP_PX))
    return builder.icmp_unsigned("!=", bits, bits.type(0))


def reduce_lanes(builder: Any, vector: Any, combine: Callable[[Any, Any], Any]) -> Any:
    """Combine all lanes into one number, for example with ``builder.add``."""
    for step in (8, 4, 2, 1):
        vector = combine(vector, shuffle(builder, vector, [lane ^ step for lane in range(GROUP_PX)]))
    return builder.extract_element(vector, _INT32(0))
