"""Split a pattern expression (a CCD selection) into names, numbers and operators.

This step also finds the names of built-in patterns, because they may contain blanks and dashes (``5 on a die``,
``ultra-minimal``). Anywhere else, a blank separates tokens and a dash is an operator.
"""

import re
import unicodedata
from dataclasses import dataclass
from enum import Enum

from rapid.definitions.patterns.catalogue import find_built_in, get_built_in, list_name_words, normalise_name
from rapid.definitions.patterns.errors import PatternError

MAX_LENGTH = 4096
"""Maximum length of an expression. It allows a list of the names of all detectors of the largest camera."""

MAX_DIGITS = 9


class TokenKind(Enum):
    """Kinds of tokens."""

    NUMBER = "a number"
    DECIMAL = "a decimal number"
    RANGE = "a range"
    BUILT_IN = "a pattern"
    WORD = "a name"
    SIGN = "a sign"
    END = "the end"


@dataclass(frozen=True)
class Token:
    """A token of the expression; `column` counts from 1.

    `text` is as written, except that a built-in pattern has its canonical name.
    """

    kind: TokenKind
    text: str
    column: int


def _compile_built_in_names() -> re.Pattern[str]:
    # A "-" with spaces around it subtracts. Within a known name, a single "-" or spaces only separate its words.
    separator = r"(?:[-_]|\s*)"
    names = sorted((separator.join(map(re.escape, words)) for words in list_name_words()), key=len, reverse=True)
    return re.compile(rf"(?:{'|'.join(names)})(?![A-Za-z0-9_])", re.IGNORECASE | re.ASCII)


_BUILT_IN_NAMES = _compile_built_in_names()
_OTHER_TOKENS = re.compile(
    r"(?P<RANGE>[0-9]+-[0-9]+(?![A-Za-z0-9_]))"
    r"|(?P<DECIMAL>[0-9]+\.[0-9]+(?![A-Za-z0-9_.]))"
    r"|(?P<WORD>[A-Za-z0-9_]*[A-Za-z_][A-Za-z0-9_]*)"
    r"|(?P<NUMBER>[0-9]+)"
    r"|(?P<SIGN>\.\.|[|&~^,()\[\]@-])"
)
_HINT_BY_INVALID_CHARACTER = {
    "+": "for a union write |",
    "!": "use ~ to invert a selection",
    "/": "for a difference write -",
    "\\": "for a difference write -",
    "\N{EN DASH}": "use the ASCII hyphen, -",
    "\N{EM DASH}": "use the ASCII hyphen, -",
    "\N{MINUS SIGN}": "use the ASCII hyphen, -",
    "\N{UNION}": "for a union write |",
    "\N{INTERSECTION}": "use & for an intersection",
    ";": "lists take commas",
    ":": "ranges are written 0-9 or 0..9",
    ".": "ranges are written 0-9 or 0..9",
    "*": "use `everything` to select all detectors",
}


def tokenize(text: str) -> list[Token]:
    """Return the tokens of an expression, an END last.

    Raises
    ------
    PatternError
        Raised for text that is too long, an unknown sign, or a number that is too long.
    """
    if len(text) > MAX_LENGTH:
        raise PatternError(f"the expression has {len(text)} characters, {MAX_LENGTH} are allowed", text, MAX_LENGTH + 1)
    tokens: list[Token] = []
    position = 0
    while position < len(text):
        if text[position].isspace():
            position += 1
            continue
        if built_in_match := _BUILT_IN_NAMES.match(text, position):
            tokens.append(
                Token(
                    TokenKind.BUILT_IN,
                    _canonical_built_in_name(built_in_match.group(), text, position + 1),
                    position + 1,
                )
            )
            position = built_in_match.end()
            continue
        token_match = _OTHER_TOKENS.match(text, position)
        if token_match is None:
            raise PatternError(_describe_unexpected(text[position]), text, position + 1)
        kind = TokenKind[token_match.lastgroup or "SIGN"]
        if kind in {TokenKind.NUMBER, TokenKind.RANGE, TokenKind.DECIMAL}:
            _check_digits(token_match.group(), text, position + 1)
        tokens.append(Token(kind, token_match.group(), position + 1))
        position = token_match.end()
    tokens.append(Token(TokenKind.END, "", len(text) + 1))
    return tokens


def _canonical_built_in_name(phrase: str, text: str, column: int) -> str:
    """Return the canonical name of a built-in pattern. An ambiguous phrase such as ``all-unvignetted`` is refused."""
    for dash in (index for index, character in enumerate(phrase) if character == "-"):
        before, after = phrase[:dash], phrase[dash + 1 :]
        if find_built_in(before) is not None and find_built_in(after) is not None:
            raise PatternError(
                f"{phrase} can be a name or a difference: write {normalise_name(before)}_{normalise_name(after)} or "
                f"{before} - {after}",
                text,
                column + dash,
            )
    return get_built_in(phrase).name


def _check_digits(number: str, text: str, column: int) -> None:
    for digits in re.split(r"[-.]", number):
        if len(digits) > MAX_DIGITS:
            raise PatternError(f"a number of {len(digits)} digits is too large", text, column)


def _describe_unexpected(character: str) -> str:
    hint = f" ({_HINT_BY_INVALID_CHARACTER[character]})" if character in _HINT_BY_INVALID_CHARACTER else ""
    shown = (
        f"'{character}'"
        if "!" <= character <= "~"
        else f"U+{ord(character):04X} {unicodedata.name(character, 'without a name')}"
    )
    return f"{shown} is not allowed in a pattern{hint}"
