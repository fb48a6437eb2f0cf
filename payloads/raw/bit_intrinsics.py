"""Numba intrinsics for reading a bit stream. Numba does not provide them, and each is one or two processor instructions."""

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic


@intrinsic
def load_window(typingctx, buffer, offset):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Load 8 bytes at any offset of a uint8 array as one big-endian uint64."""
    signature = types.uint64(buffer, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        array = context.make_array(signature.args[0])(context, builder, value=arguments[0])
        address = builder.gep(array.data, [arguments[1]])
        word = builder.load(builder.bitcast(address, cgutils.intp_t.as_pointer()))
        word.align = 1
        return builder.bswap(word)

    return signature, codegen


@intrinsic
def leading_zeros(typingctx, word):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201, ARG001
    """Count the leading zero bits of a uint64; 64 for zero."""
    signature = types.int64(types.uint64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
        return builder.ctlz(arguments[0], ir.Constant(ir.IntType(1), 0))

    return signature, codegen
