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

import operator
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Generic, NoReturn, TypeVar

from payloads.measured import Metric

MAX_EXPRESSION_LENGTH = 1000
"""Maximum number of characters of an expression."""
MAX_DEPTH = 20
"""Maximum nesting of parentheses and negations."""
MAX_LIST_ITEMS = 300
"""Maximum number of names in the list after ``in``."""

_TOKEN = re.compile(
    r"(?P<NUMBER>-?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?(?![A-Za-z_]))"
    r"|(?P<NAME>[A-Za-z_][A-Za-z0-9_]*)"
    r"|(?P<TEXT>'[^']*'|\"[^\"]*\")"
    r"|(?P<SIGN><=|>=|==|!=|<|>|=|\(|\)|,)"
)
_COMPARE: dict[str, Callable[[Any, Any], bool]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "==": operator.eq,
    "!=": operator.ne,
}
_KEYWORDS = frozenset({"and", "or", "not", "in", "is", "null"})

Values = Mapping[str, Metric]
_Predicate = Callable[[Values], bool]

METADATA_NAMES = frozenset({"detector", "raft", "amp", "image_type", "pipeline", "exposure", "day_obs", "seq_num"})
"""Names that refer to an image's metadata rather than to metrics."""


class ExpressionError(ValueError):
    """An expression cannot be parsed. The message gives the reason and the column."""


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
    return _Parser(text, kind).parse()


class _Parser(Generic[ExpressionT]):
    """A single-pass recursive descent parser for one expression."""

    def __init__(self, text: str, kind: type[ExpressionT]) -> None:
        self._expression_class = kind
        self._text = text
        if len(text) > MAX_EXPRESSION_LENGTH:
            raise ExpressionError(f"has {len(text)} characters; {MAX_EXPRESSION_LENGTH} at most")
        self._tokens = list(self._tokenize())
        self._position = 0
        self._depth = 0
        self._names: dict[str, None] = {}

    def _tokenize(self) -> Iterator[tuple[str, str, int]]:
        position = 0
        while position < len(self._text):
            if self._text[position].isspace():
                position += 1
                continue
            match = _TOKEN.match(self._text, position)
            if match is None:
                self._fail(f"{self._text[position]!r} means nothing here", position + 1)
            kind, text = match.lastgroup or "", match.group()
            if kind == "NAME" and text.lower() in _KEYWORDS:
                kind, text = "WORD", text.lower()
            yield kind, text, position + 1
            position = match.end()
        yield "END", "", len(self._text) + 1

    def _fail(self, reason: str, column: int) -> NoReturn:
        raise ExpressionError(f"{reason} (column {column})")

    @property
    def _lookahead(self) -> tuple[str, str, int]:
        return self._tokens[self._position]

    def _consume_token(self) -> tuple[str, str, int]:
        token = self._lookahead
        self._position += token[0] != "END"
        return token

    def _accept(self, text: str) -> bool:
        """Consume the next token if it is this word or sign, and return whether it was."""
        if is_next := self._lookahead_is(text):
            self._consume_token()
        return is_next

    def _expect(self, text: str, expected: str) -> None:
        if not self._accept(text):
            self._fail(f"expected {expected}", self._lookahead[2])

    def _lookahead_is(self, *texts: str) -> bool:
        return self._lookahead[0] in {"WORD", "SIGN"} and self._lookahead[1] in texts

    def parse(self) -> ExpressionT:
        if self._lookahead[0] == "END":
            self._fail("is empty", 1)
        predicate = self._parse_or()
        kind, text, column = self._lookahead
        if kind != "END":
            self._fail(f"expected and, or, or the end, not {text[:40]!r}", column)
        return self._expression_class(self._text.strip(), tuple(self._names), predicate)

    def _parse_or(self) -> _Predicate:
        predicates = [self._parse_and()]
        while self._accept("or"):
            predicates.append(self._parse_and())
        return (
            predicates[0] if len(predicates) == 1 else lambda values: any(predicate(values) for predicate in predicates)
        )

    def _parse_and(self) -> _Predicate:
        predicates = [self._parse_not()]
        while self._accept("and"):
            predicates.append(self._parse_not())
        return (
            predicates[0] if len(predicates) == 1 else lambda values: all(predicate(values) for predicate in predicates)
        )

    def _parse_not(self) -> _Predicate:
        if not self._lookahead_is("not", "("):
            return self._parse_comparison()
        _, symbol, column = self._consume_token()
        self._depth += 1
        if self._depth > MAX_DEPTH:
            self._fail(f"more than {MAX_DEPTH} parentheses and negations are nested", column)
        predicate = self._parse_not() if symbol == "not" else self._parse_or()
        self._depth -= 1
        if symbol == "not":
            return lambda values: not predicate(values)
        self._expect(")", f") to close the ( of column {column}")
        return predicate

    def _parse_operand(self) -> Callable[[Values], Metric]:
        kind, text, column = self._consume_token()
        if kind == "NUMBER":
            number = float(text)
            return lambda values: number  # noqa: ARG005 - a constant does not depend on the values
        if kind == "TEXT":
            return lambda values: text[1:-1]  # noqa: ARG005 - a constant does not depend on the values
        if kind == "NAME":
            self._names[text] = None
            return lambda values: values.get(text)
        return self._fail(f"expected a metric or a number, not {text[:40]!r}" if text else "it ends too soon", column)

    def _parse_comparison(self) -> _Predicate:
        name = self._lookahead[1]
        left = self._parse_operand()
        kind, symbol, column = self._consume_token()
        if symbol == "is" and kind == "WORD":
            return self._parse_null(left)
        if kind == "WORD" and symbol in {"in", "not"}:
            if symbol == "not":
                self._expect("in", "in")
            if name not in {"detector", "raft", "image_type", "pipeline", "amp"}:
                self._fail(f"in is for detector, raft, amp, image_type and pipeline, not {name[:40]!r}", column)
            listed_names = self._parse_list()

            def matches_list(values: Values) -> bool:
                return bool(_list_aliases(name, values) & listed_names) is (symbol == "in")

            return matches_list
        if symbol == "=":
            self._fail("to compare write ==", column)
        compare = _COMPARE.get(symbol)
        if compare is None:
            self._fail(f"expected a comparison after {name[:40]!r}", column)
        # In `image_type == bias`, a bare word is a string, because the left side names metadata.
        if name in METADATA_NAMES and self._lookahead[0] == "NAME":
            word = self._consume_token()[1]
            return lambda values: _compare(compare, left(values), word)
        right = self._parse_operand()
        return lambda values: _compare(compare, left(values), right(values))

    def _parse_null(self, left: Callable[[Values], Metric]) -> _Predicate:
        negated = self._accept("not")
        self._expect("null", "null")
        return lambda values: (left(values) is None) is not negated

    def _parse_list(self) -> frozenset[str]:
        if not self._accept("("):
            return frozenset({self._parse_item()})
        items = [self._parse_item()]
        while self._accept(","):
            items.append(self._parse_item())
            if len(items) > MAX_LIST_ITEMS:
                self._fail(f"more than {MAX_LIST_ITEMS} names", self._lookahead[2])
        self._expect(")", ", or ) in the list")
        return frozenset(items)

    def _parse_item(self) -> str:
        kind, text, column = self._consume_token()
        if kind not in {"NAME", "NUMBER", "TEXT"}:
            self._fail(f"expected a name, not {text[:40]!r}", column)
        return text.strip("'\"").upper()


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
