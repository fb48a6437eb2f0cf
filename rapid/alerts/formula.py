"""Evaluate the formulas of alert rules: names, numbers, ``+ - * /``, ``abs()`` and ``or``.

``a or b`` is ``a`` if that was measured, and ``b`` otherwise. Python's parser reads a formula; nothing is executed.
"""

import ast
import operator
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any

from payloads.measured import as_finite_float, find_metric
from rapid.base.text.plain_text import collapse_whitespace
from rapid.base.text.syntax_trees import parse_syntax_tree

_OPERATORS: dict[type[ast.AST], Callable[..., float]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
}
_SYNTAX_HINT = "a formula may contain only names, numbers, + - * /, abs() and `or`; the limit belongs in `when`"


@lru_cache(maxsize=1024)
def _parse(formula: str) -> ast.expr:
    return parse_syntax_tree(collapse_whitespace(formula.replace("−", "-").replace("–", "-")), hint=_SYNTAX_HINT)


def list_names_in_formula(formula: str) -> list[str]:
    """Return the names in a formula; raises `ValueError` if it is not valid."""
    names: list[str] = []
    _evaluate(_parse(formula), names.append)
    return names


def evaluate(formula: str, values: Mapping[str, Any]) -> Any:
    """Return a formula's value; None if a number is missing. A name that is not in ``values`` stands for ``NAME_median``.

    Examples
    --------
    >>> evaluate("abs(a - 2 * b)", {"a": 1.0, "b_median": 2.0}), evaluate("c or a", {"a": 0}), evaluate("1 / a", {"a": 0})
    (3.0, 0, None)
    """
    return _evaluate(_parse(formula), lambda name: find_metric(values, name))


def _evaluate(node: ast.expr, look_up: Callable[[str], Any]) -> Any:
    def apply(function: Callable[..., Any], *operands: ast.expr) -> float | None:
        numbers = [as_finite_float(_evaluate(operand, look_up)) for operand in operands]
        try:
            # Rounded, so that 1.2 - 0.8 meets a limit of 0.4.
            return None if None in numbers else as_finite_float(float(f"{function(*numbers):.14g}"))
        except ZeroDivisionError:
            return None

    match node:
        case ast.Name(name):
            return look_up(name)
        case ast.Constant(int() | float() as number):
            return number
        case ast.BinOp(left, binary_operator, right) if type(binary_operator) in _OPERATORS:
            return apply(_OPERATORS[type(binary_operator)], left, right)
        case ast.UnaryOp(ast.USub(), operand):
            return apply(operator.neg, operand)
        case ast.Call(ast.Name("abs"), [operand], []):
            return apply(abs, operand)
        case ast.BoolOp(ast.Or(), choices):
            return next((value for choice in choices if (value := _evaluate(choice, look_up)) is not None), None)
    raise ValueError(f"cannot use {ast.unparse(node)[:60]!r}: {_SYNTAX_HINT}")
