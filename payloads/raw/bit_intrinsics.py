"""Numba intrinsics for reading a bit stream. Numba does not provide them, and each is one or two processor instructions."""

from typing import Any

from llvmlite import ir
from numba import types

from payloads.vectors.memory import emit_word
from payloads.vectors.vector_type import intrinsic


@intrinsic
def load_window(_typing: Any, buffer: Any, _offset: Any) -> Any:
    """Load 8 bytes at any offset of a uint8 array as one big-endian uint64."""

    def emit(context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return builder.bswap(emit_word(context, builder, buffer, values))

    return types.uint64(buffer, types.int64), emit


@intrinsic
def leading_zeros(_typing: Any, _word: Any) -> Any:
    """Count the leading zero bits of a uint64; 64 for zero."""

    def emit(_context: Any, builder: Any, _signature: Any, values: Any) -> Any:
        return builder.ctlz(values[0], ir.Constant(ir.IntType(1), 0))

    return types.int64(types.uint64), emit
