"""The numba type of a vector, and its operators."""

import operator
from collections.abc import Callable
from typing import Any, cast

from llvmlite import ir
from numba import extending, types
from numba.extending import lower_builtin, models, register_model, type_callable

N_LANES = 16
"""Number of values in a vector: one cache line of float32."""

ARITHMETIC = {
    (operator.add, operator.iadd): ("add", "fadd"),
    (operator.sub, operator.isub): ("sub", "fsub"),
    (operator.mul, operator.imul): ("mul", "fmul"),
    (operator.truediv, operator.itruediv): (None, "fdiv"),
    (operator.and_, operator.iand): ("and_", None),
    (operator.or_, operator.ior): ("or_", None),
    (operator.xor, operator.ixor): ("xor", None),
}
"""The methods of llvmlite's ``IRBuilder`` for integers and for floats, by operator."""

COMPARISONS = {
    operator.lt: "<",
    operator.le: "<=",
    operator.gt: ">",
    operator.ge: ">=",
    operator.eq: "==",
    operator.ne: "!=",
}


class Vector(types.Type):
    """`N_LANES` numbers or booleans of the numba type ``dtype``."""

    def __init__(self, dtype: Any) -> None:
        self.dtype = dtype
        self.is_float = isinstance(dtype, types.Float)
        self.is_signed = getattr(dtype, "signed", False)
        super().__init__(f"Vector({dtype})")


@register_model(Vector)
class _VectorModel(models.PrimitiveModel):  # type: ignore[misc] # numba has no types
    def __init__(self, manager: Any, vector_type: Vector) -> None:
        element = manager.lookup(vector_type.dtype).get_value_type()
        super().__init__(manager, vector_type, ir.VectorType(element, N_LANES))


def intrinsic(function: Callable[..., Any]) -> Callable[..., Any]:
    """Define a numba intrinsic. Numba supplies its first argument, so callers' arguments are not checked by mypy."""
    return cast("Callable[..., Any]", extending.intrinsic(function))


def emit_shuffle(builder: Any, first: Any, second: Any, lanes: list[int]) -> Any:
    """Emit code that selects lanes of two vectors. The lanes of the second are numbered after those of the first."""
    return builder.shuffle_vector(first, second, ir.Constant(ir.VectorType(ir.IntType(32), len(lanes)), lanes))


def emit_broadcast(builder: Any, value: Any) -> Any:
    """Emit code that returns a vector with the same value in all lanes."""
    empty = ir.Constant(ir.VectorType(value.type, N_LANES), ir.Undefined)
    return emit_shuffle(builder, builder.insert_element(empty, value, ir.IntType(32)(0)), empty, [0] * N_LANES)


def emit_comparison(builder: Any, vector_type: Vector, symbol: str, first: Any, second: Any) -> Any:
    """Emit a comparison. As in Python, NaN is unequal to everything, and neither less nor greater."""
    if vector_type.is_float:
        return (builder.fcmp_unordered if symbol == "!=" else builder.fcmp_ordered)(symbol, first, second)
    return (builder.icmp_signed if vector_type.is_signed else builder.icmp_unsigned)(symbol, first, second)


def find_common_type(first: Any, second: Any) -> Vector | None:
    """Return the type of two equal vectors, or of a vector and a number; None for other operands."""
    vector, other = (first, second) if isinstance(first, Vector) else (second, first)
    return vector if isinstance(vector, Vector) and (other == vector or isinstance(other, types.Number)) else None


def emit_operands(context: Any, builder: Any, operand_types: Any, operands: Any) -> list[Any]:
    """Emit code that returns two operands as vectors of their common type."""
    vector = next(operand_type for operand_type in operand_types if isinstance(operand_type, Vector))
    return [
        value
        if value_type == vector
        else emit_broadcast(builder, context.cast(builder, value, value_type, vector.dtype))
        for value_type, value in zip(operand_types, operands, strict=True)
    ]


def _define_operator(function: Any, emit: Callable[..., Any], result_type: Callable[[Vector], Vector | None]) -> None:
    """Define a binary operator, whose code is ``emit(builder, vector type, first operand, second operand)``."""

    @type_callable(function)
    def find_type(_context: Any) -> Any:
        def typer(first: Any, second: Any) -> Vector | None:
            vector = find_common_type(first, second)
            return None if vector is None else result_type(vector)

        return typer

    def lower(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        operands = emit_operands(context, builder, signature.args, arguments)
        return emit(builder, find_common_type(*signature.args), *operands)

    for operand_types in ((Vector, Vector), (Vector, types.Number), (types.Number, Vector)):
        lower_builtin(function, *operand_types)(lower)


def _define_arithmetic(function: Any, methods: tuple[str | None, str | None]) -> None:
    _define_operator(
        function,
        lambda builder, vector, first, second: getattr(builder, str(methods[vector.is_float]))(first, second),
        lambda vector: vector if methods[vector.is_float] else None,
    )


def _define_comparison(function: Any, symbol: str) -> None:
    _define_operator(
        function,
        lambda builder, vector, first, second: emit_comparison(builder, vector, symbol, first, second),
        lambda _vector: Vector(types.boolean),
    )


def _define_shift(function: Any, method: str) -> None:
    """Define a shift of unsigned integers. The result is undefined unless the number of bits is less than their width."""
    _define_operator(
        function,
        lambda builder, _vector, values, n_bits: getattr(builder, method)(values, n_bits),
        lambda vector: None if vector.is_float or vector.is_signed else vector,
    )


for _functions, _methods in ARITHMETIC.items():
    for _function in _functions:
        _define_arithmetic(_function, _methods)
for _function, _symbol in COMPARISONS.items():
    _define_comparison(_function, _symbol)
_define_shift(operator.lshift, "shl")
_define_shift(operator.rshift, "lshr")
