"""Parse and evaluate boolean expressions on measured values.

From lowest to highest precedence::

    a or b
    a and b
    not a
    metric > 5      also < <= >= == !=, both sides a name, a number or a 'text'
    metric is null  it could not be measured; also: is not null
    detector in R22, detector in (R22, R01_S00, 94)
    (a)

Names are metrics, and ``detector``, ``raft``, ``amp``, ``image_type``, ``pipeline``, ``exposure``, ``day_obs``,
``seq_num``. A comparison with a missing metric is false.
"""

import ast
import operator
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, NoReturn, TypeVar

from payloads.measured import Metric
from rapid.base.text.syntax_trees import ExpressionError, parse_syntax_tree

MAX_EXPRESSION_LENGTH = 1000
"""Maximum number of characters of an expression."""
MAX_DEPTH = 20
"""Maximum nesting of ``and``, ``or`` and ``not``."""

_SYNTAX_HINT = "write comparisons such as `level > 5` or `detector in (R22, 94)`, joined by and, or and not"
_TOKEN = re.compile(
    r"(?P<number>-?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?(?![A-Za-z_]))"
    r"|(?P<name>[A-Za-z_][A-Za-z0-9_]*)"
    r"|(?P<text>'[^']*'|\"[^\"]*\")"
    r"|(?P<sign><=|>=|==|!=|[<>(),])"
    r"|(?P<space>\s)"
    r"|."
)
_COMPARE: dict[type[ast.AST], Callable[[Any, Any], bool]] = {
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
}
_KEYWORDS = frozenset({"and", "or", "not", "in", "is", "null"})
_LISTED_NAMES = ("detector", "raft", "amp", "image_type", "pipeline")

Values = Mapping[str, Metric]
_Predicate = Callable[[Values], bool]

METADATA_NAMES = frozenset({"detector", "raft", "amp", "image_type", "pipeline", "exposure", "day_obs", "seq_num"})
"""Names that refer to an image's metadata rather than to metrics."""


@dataclass(frozen=True)
class Expression:
    """A parsed expression."""

    text: str
    names: tuple[str, ...]
    _predicate: _Predicate

    @property
    def metrics(self) -> tuple[str, ...]:
        """The metrics that the expression names."""
        return tuple(name for name in self.names if name not in METADATA_NAMES and name != "detector_number")

    def matches(self, values: Values) -> bool:
        """Return whether the values, for example those of an exposure, match the expression."""
        return self._predicate(values)


ExpressionT = TypeVar("ExpressionT", bound=Expression)


def parse_expression(text: str, kind: type[ExpressionT]) -> ExpressionT:
    """Parse a text into an instance of the class ``kind``; raise `ExpressionError`, with the column, if it is invalid."""
    if len(text) > MAX_EXPRESSION_LENGTH:
        raise ExpressionError(f"has {len(text)} characters; {MAX_EXPRESSION_LENGTH} at most")
    if not (text := text.strip()):
        raise ExpressionError("is empty")
    compiler = _Compiler(text)
    predicate = compiler.compile(parse_syntax_tree(_TOKEN.sub(_mask_token, text), hint=_SYNTAX_HINT), depth=0)
    return kind(text, tuple(compiler.names), predicate)


def _mask_token(match: re.Match[str]) -> str:
    """Return a token of the same length that Python reads as we do, also for ``AND``, ``007`` or a metric ``class``."""
    token = match.group()
    match match.lastgroup:
        case "name":
            return token.lower() if token.lower() in _KEYWORDS else "x" * len(token)
        case "number":
            return ("1" if token[0].isdigit() else ".") + "1" * (len(token) - 1)
        case "text":
            return repr("x" * (len(token) - 2))
        case "sign":
            return token
        case "space":
            return " "
    raise ExpressionError("to compare write ==" if token == "=" else f"{token!r} means nothing here", match.end())  # noqa: S105 - not a password


class _Compiler:
    """Turns the syntax tree of a masked expression into a function. It takes the names and the values from the text."""

    def __init__(self, text: str) -> None:
        self._text = text
        self.names: dict[str, None] = {}

    def compile(self, node: ast.expr, *, depth: int) -> _Predicate:
        if depth > MAX_DEPTH:
            self._fail(f"more than {MAX_DEPTH} conditions are nested", node)
        match node:
            case ast.BoolOp(boolean_operator, operands):
                parts = [self.compile(operand, depth=depth + 1) for operand in operands]
                combine = any if isinstance(boolean_operator, ast.Or) else all
                return lambda values: combine(part(values) for part in parts)
            case ast.UnaryOp(ast.Not(), operand):
                negated = self.compile(operand, depth=depth + 1)
                return lambda values: not negated(values)
            case ast.Compare(left, [ast.Is() | ast.IsNot() as test], [ast.Name("null")]):
                read = self._compile_operand(left)
                return lambda values: (read(values) is None) is isinstance(test, ast.Is)
            case ast.Compare(left, [ast.In() | ast.NotIn() as test], [items]):
                return self._compile_membership(left, items, is_wanted=isinstance(test, ast.In))
            case ast.Compare(left, [comparison], [right]) if type(comparison) in _COMPARE:
                return self._compile_comparison(left, _COMPARE[type(comparison)], right)
        return self._fail(f"expected a comparison, not {self._read(node)[:40]!r}", node)

    def _compile_comparison(self, left: ast.expr, compare: Callable[[Any, Any], bool], right: ast.expr) -> _Predicate:
        read_left = self._compile_operand(left)
        # In `image_type == bias`, a bare word is a string, because the left side names metadata.
        if self._read(left) in METADATA_NAMES and isinstance(right, ast.Name) and right.id != "null":
            word = self._read(right)
            return lambda values: _compare(compare, read_left(values), word)
        read_right = self._compile_operand(right)
        return lambda values: _compare(compare, read_left(values), read_right(values))

    def _compile_membership(self, left: ast.expr, items: ast.expr, *, is_wanted: bool) -> _Predicate:
        if (name := self._read(left)) not in _LISTED_NAMES:
            self._fail(f"in is for {', '.join(_LISTED_NAMES)}, not {name[:40]!r}", left)
        self.names[name] = None
        nodes = items.elts if isinstance(items, ast.Tuple) and items.elts else [items]
        listed = frozenset(self._read_word(node).strip("'\"").upper() for node in nodes)
        return lambda values: bool(_list_aliases(name, values) & listed) is is_wanted

    def _compile_operand(self, node: ast.expr) -> Callable[[Values], Metric]:
        word = self._read_word(node)
        if isinstance(node, ast.Constant):
            constant = word[1:-1] if isinstance(node.value, str) else float(word)
            return lambda _values: constant
        self.names[word] = None
        return lambda values: values.get(word)

    def _read_word(self, node: ast.expr) -> str:
        """Return the text of a single name, number or quoted string."""
        word = self._read(node)
        if not (isinstance(node, ast.Name | ast.Constant) and _TOKEN.fullmatch(word)) or word.lower() in _KEYWORDS:
            self._fail(f"expected a name or a number, not {word[:40]!r}", node)
        return word

    def _read(self, node: ast.expr) -> str:
        return self._text[node.col_offset : node.end_col_offset]

    def _fail(self, reason: str, node: ast.expr) -> NoReturn:
        raise ExpressionError(reason, node.col_offset + 1)


def _list_aliases(name: str, values: Values) -> frozenset[str]:
    """Return the values that match a name in a list: for a detector, its name, number and raft."""
    if name == "detector":
        return frozenset(str(values.get(key)).upper() for key in ("detector", "detector_number", "raft"))
    return frozenset({str(values.get(name)).upper()})


def _compare(compare: Callable[[Any, Any], bool], left: Metric, right: Metric) -> bool:
    if left is None or right is None:
        return False
    if isinstance(left, str) != isinstance(right, str):
        return False  # a text cannot be compared with a number
    return bool(compare(left, right))
