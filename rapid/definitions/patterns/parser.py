"""Parse pattern expressions, which select the CCDs to process.

The operators, from lowest to highest precedence::

    a | b        union
    a ^ b        in one of them, not in both
    a & b        intersection
    a - b        difference
    ~a           all science detectors that are not in a
    a, b, c      a list, as 1,2,5-9
    a[1] or a@1  one phase of a: one of the sets that consecutive exposures use in turn
    (a)

The operators are those of Python's sets. A list is one operand, so ``all - 1,2`` removes both.
"""

import re
from functools import lru_cache
from typing import NoReturn

from rapid.definitions.patterns.catalogue import BuiltIn, get_built_in
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.lexer import Token, TokenKind, tokenize
from rapid.definitions.patterns.tree import (
    BuiltInCall,
    Complement,
    DetectorRange,
    FixedPhase,
    NameNode,
    Node,
    Operator,
    SetOperation,
)

MAX_DEPTH = 20
"""Maximum depth of nested parentheses and inversions, far below Python's recursion limit."""

_OPERATORS_BY_PRECEDENCE = (Operator.UNION, Operator.EXCLUSIVE, Operator.INTERSECTION, Operator.DIFFERENCE)
_PHASE_ARGUMENT = re.compile(r"phase([0-9]+)", re.IGNORECASE | re.ASCII)
_ARGUMENT_TOKEN_KINDS = {TokenKind.NUMBER, TokenKind.DECIMAL, TokenKind.BUILT_IN, TokenKind.WORD}
_OPERAND_TOKEN_KINDS = _ARGUMENT_TOKEN_KINDS | {TokenKind.RANGE}
_PARAMETER_KINDS = {
    "whole": ("a whole number", {TokenKind.NUMBER}),
    "number": ("a number", {TokenKind.NUMBER, TokenKind.DECIMAL}),
    "name": ("a name", {TokenKind.WORD, TokenKind.BUILT_IN, TokenKind.NUMBER}),
}
"""For each kind of parameter, its description in messages and the kinds of token that it accepts."""


@lru_cache(maxsize=512)
def parse(text: str) -> Node:
    """Return the syntax tree of an expression.

    Raises
    ------
    PatternError
        Raised, with the column, for an expression that is not valid.
    """
    return _Parser(text).parse_expression()


class _Parser:
    """A recursive-descent parser for one expression."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._tokens = tokenize(text)
        self._position = 0
        self._depth = 0

    @property
    def _lookahead(self) -> Token:
        return self._tokens[self._position]

    def _consume_token(self) -> Token:
        token = self._lookahead
        if token.kind is not TokenKind.END:
            self._position += 1
        return token

    def _is_at_symbol(self, *symbols: str) -> bool:
        return self._lookahead.kind is TokenKind.SIGN and self._lookahead.text in symbols

    def _fail(self, reason: str, column: int | None = None) -> NoReturn:
        raise PatternError(reason, self._text, self._lookahead.column if column is None else column)

    def _expect(self, closing_bracket: str, opening_bracket: Token) -> None:
        if not self._is_at_symbol(closing_bracket):
            self._fail(
                f"expected {closing_bracket!r} to close the {opening_bracket.text!r} of column {opening_bracket.column}{self._describe_lookahead()}"
            )
        self._consume_token()

    def _describe_lookahead(self) -> str:
        return (
            ", not the end" if self._lookahead.kind is TokenKind.END else f", not {_truncate(self._lookahead.text)!r}"
        )

    def _enter_nesting_level(self, column: int) -> None:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            self._fail(f"more than {MAX_DEPTH} nested parentheses and inversions", column)

    def parse_expression(self) -> Node:
        if len(self._tokens) == 1:
            self._fail("the expression is empty", 1)
        node = self._parse_binary_operation(0)
        if self._lookahead.kind is TokenKind.END:
            return node
        if self._is_at_symbol(")", "]"):
            self._fail(f"{self._lookahead.text!r} closes nothing")
        if self._lookahead.kind in _OPERAND_TOKEN_KINDS or self._is_at_symbol("(", "~"):
            self._fail(f"expected | & ^ - or a comma before {_truncate(self._lookahead.text)!r}")
        return self._fail(f"expected | & ^ - or a comma{self._describe_lookahead()}")

    def _parse_binary_operation(self, level: int) -> Node:
        """Parse operands joined by the operator of a precedence level; a single operand is returned as it is."""
        if level == len(_OPERATORS_BY_PRECEDENCE):
            return self._parse_complement()
        operator, start = _OPERATORS_BY_PRECEDENCE[level], self._lookahead.column
        operands = [self._parse_binary_operation(level + 1)]
        while self._is_at_symbol(operator.value):
            operator_token = self._consume_token()
            operands.append(self._parse_binary_operation(level + 1))
            if operator is Operator.DIFFERENCE and len(operands) == 2:
                self._refuse_spaced_range(operands, start, operator_token)
        return operands[0] if len(operands) == 1 else SetOperation(operator, tuple(operands), start)

    def _refuse_spaced_range(self, operands: list[Node], start: int, operator_token: Token) -> None:
        """Reject ``0 - 9``, which is a difference of two detectors but was probably meant as the range ``0-9``."""
        match operands:
            # (0) - 9 is allowed. It is recognised by its first operand, which starts after the parenthesis.
            case [DetectorRange(column=column) as low, DetectorRange() as high] if (
                low.is_single and high.is_single and column == start
            ):
                self._fail(
                    f"{low} - {high} subtracts one detector from another: write {low}-{high} or {low}..{high} for the range",
                    operator_token.column,
                )

    def _parse_complement(self) -> Node:
        if not self._is_at_symbol("~"):
            return self._parse_list()
        operator_token = self._consume_token()
        self._enter_nesting_level(operator_token.column)
        node = Complement(self._parse_complement(), operator_token.column)
        self._depth -= 1
        return node

    def _parse_list(self) -> Node:
        start = self._lookahead.column
        items = [self._parse_phase_suffix()]
        while self._is_at_symbol(","):
            self._consume_token()
            if self._is_at_symbol("~"):
                self._fail("inside a list, put an inverted expression in parentheses")
            items.append(self._parse_phase_suffix())
        return items[0] if len(items) == 1 else SetOperation(Operator.LISTING, tuple(items), start)

    def _parse_phase_suffix(self) -> Node:
        start = self._lookahead.column
        node = self._parse_atom()
        if not self._is_at_symbol("[", "@"):
            return node
        operator_token = self._consume_token()
        if self._lookahead.kind is not TokenKind.NUMBER:
            self._fail(f"expected the number of a phase{self._describe_lookahead()}")
        node = FixedPhase(node, int(self._consume_token().text), start)
        if operator_token.text == "[":
            self._expect("]", operator_token)
        if self._is_at_symbol("[", "@"):
            self._fail("a phase is already chosen")
        return node

    def _parse_atom(self) -> Node:
        token = self._consume_token()
        match token.kind:
            case TokenKind.SIGN if token.text in {"(", "["}:
                self._enter_nesting_level(token.column)
                node = self._parse_binary_operation(0)
                self._expect(")" if token.text == "(" else "]", token)
                self._depth -= 1
                return node
            case TokenKind.NUMBER:
                return self._parse_number(token)
            case TokenKind.RANGE:
                first, last = token.text.split("-")
                return self._make_range(int(first), int(last), token.column)
            case TokenKind.BUILT_IN:
                return self._parse_built_in(token)
            case TokenKind.WORD:
                if self._is_at_symbol("("):
                    self._fail(f"no pattern {_truncate(token.text)!r} takes arguments", token.column)
                return NameNode(token.text, token.column)
            case TokenKind.DECIMAL:
                return self._fail(f"{token.text} is not a detector number", token.column)
            case TokenKind.END:
                return self._fail("expected a pattern, a detector or '(', not the end", token.column)
            case _:
                return self._fail(f"expected a pattern, a detector or '(', not {token.text!r}", token.column)

    def _parse_number(self, token: Token) -> Node:
        first = int(token.text)
        if not self._is_at_symbol(".."):
            return DetectorRange(first, first, token.column)
        self._consume_token()
        if self._lookahead.kind is not TokenKind.NUMBER:
            self._fail(f"expected the last number of the range{self._describe_lookahead()}")
        return self._make_range(first, int(self._consume_token().text), token.column)

    def _make_range(self, first: int, last: int, column: int) -> Node:
        if last < first:
            self._fail(f"the range {first}-{last} runs backwards", column)
        return DetectorRange(first, last, column)

    def _parse_built_in(self, token: Token) -> Node:
        built_in = get_built_in(token.text)
        arguments: list[Token] = []
        if self._is_at_symbol("("):
            opening_bracket = self._consume_token()
            while not self._is_at_symbol(")"):
                if arguments and not self._is_at_symbol(","):
                    self._expect(")", opening_bracket)
                if arguments:
                    self._consume_token()
                if self._lookahead.kind not in _ARGUMENT_TOKEN_KINDS:
                    self._fail(f"expected an argument of {built_in.name}{self._describe_lookahead()}")
                arguments.append(self._consume_token())
            self._consume_token()
            if not arguments:
                self._fail(f"{built_in.name} has empty parentheses: write {built_in.usage}", opening_bracket.column)
            if len(arguments) == 1 and (phase := _PHASE_ARGUMENT.fullmatch(arguments[0].text)):
                # The notation of the Rubin Observatory's own software: ccd_checkerboard(phase1).
                if len(phase[1]) > 9:
                    self._fail("the phase number is too large", arguments[0].column)
                return FixedPhase(BuiltInCall(built_in.name, (), token.column), int(phase[1]), token.column)
        self._check_arguments(built_in, arguments, token)
        return BuiltInCall(built_in.name, tuple(argument.text for argument in arguments), token.column)

    def _check_arguments(self, built_in: BuiltIn, arguments: list[Token], token: Token) -> None:
        if not arguments and built_in.needs_arguments:
            self._fail(f"{built_in.name} needs a name: write {built_in.usage}", token.column)
        if len(arguments) > len(built_in.parameters) and not (built_in.many and built_in.parameters):
            extra = arguments[len(built_in.parameters)]
            allowed = f"at most {len(built_in.parameters)}" if built_in.parameters else "none"
            self._fail(f"{built_in.name} takes no such argument ({allowed}): write {built_in.usage}", extra.column)
        for index, argument in enumerate(arguments):
            parameter = built_in.parameters[min(index, len(built_in.parameters) - 1)]
            expected, accepted_kinds = _PARAMETER_KINDS[parameter.kind]
            if argument.kind not in accepted_kinds:
                shown = _truncate(argument.text)
                self._fail(f"{parameter.name} of {built_in.name} must be {expected}, not {shown}", argument.column)


def _truncate(text: str) -> str:
    return text if len(text) <= 40 else f"{text[:40]}..."
