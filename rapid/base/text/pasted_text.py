"""Undo what editors, word processors and web pages do to text when it is saved or copied."""

import json
import re
import unicodedata

ZERO_WIDTH_CHARACTERS = dict.fromkeys(map(ord, "\u200b\u200c\u2060\ufeff"))
"""Translation table that deletes zero-width characters. A byte-order mark inside a text comes from concatenated files."""

_SPECIAL_SPACES = dict.fromkeys(map(ord, "\u00a0\u2007\u2009\u202f"), " ")
"""Translation table that replaces the no-break and thin spaces of web pages and word processors by ordinary ones."""

_CODE_FENCE = re.compile(r"\s*```\w*\s*")
CURLY_QUOTES = {
    "\u201c": "\u201d",
    "\u201e": "\u201c\u201d",
    "\u2018": "\u2019",
    "\u201a": "\u2018\u2019",
    "\u00ab": "\u00bb",
}
"""The typographic opening quotes, each with the quotes that can close it."""


def decode(data: bytes) -> str:
    """Return a text in UTF-8, UTF-16 or UTF-32, without its byte-order mark.

    Raises
    ------
    ValueError
        Raised for other bytes; the message names the line.
    """
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        raise ValueError(f"line {line} is not UTF-8 text; save the file as UTF-8") from None
    if "\0" in text:
        raise ValueError("is not UTF-8 text; save the file as UTF-8")
    return text


def normalize_text(text: str) -> str:
    r"""Remove invisible characters and a Markdown code fence, replace no-break spaces, and compose accents (NFC).

    Examples
    --------
    >>> normalize_text("```yaml\na:\u00a01\n```\n").split()
    ['a:', '1']
    """
    if not text.isascii():
        text = unicodedata.normalize("NFC", text.translate(ZERO_WIDTH_CHARACTERS).translate(_SPECIAL_SPACES))
    return strip_code_fence(text)


def strip_code_fence(text: str) -> str:
    """Return a text without an enclosing Markdown code fence."""
    if "```" not in text:
        return text
    lines = text.split("\n")
    fences = [index for index, line in enumerate(lines) if _CODE_FENCE.fullmatch(line)]
    if fences and not any(line.strip() for line in lines[: fences[0]]):
        lines = ["" if index in {fences[0], fences[-1]} else line for index, line in enumerate(lines)]
    return "\n".join(lines)


def strip_quotes(text: str) -> str:
    """Return a text without the curly quotes that a word processor put around it.

    Examples
    --------
    >>> strip_quotes("\u201cSmallCam\u201d")
    'SmallCam'
    """
    closing = CURLY_QUOTES.get(text[:1], "")
    return text[1:-1] if closing and len(text) > 1 and text[-1] in closing else text
