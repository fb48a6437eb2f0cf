"""Make text from users, scripts and headers safe for terminals, logs and tables.

An escape sequence could colour, move or clear a reader's terminal, and a line break could turn one entry into two.
"""

import re
import sys
import unicodedata
from typing import Any, TextIO

_CONTROL_REPLACEMENTS = {
    code: chr(0xFFFD)
    for code in (*range(32), *range(127, 160), 0x061C, 0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A))
}
"""Control characters, and characters that reverse the direction of writing."""

_NON_WHITESPACE_CONTROL_REPLACEMENTS = {
    code: replacement for code, replacement in _CONTROL_REPLACEMENTS.items() if chr(code) not in "\t\n"
}

_WHITESPACE = re.compile(r"\s+")
_LINE_BREAKS_AND_TABS = re.compile(r"[\r\n\t]")
_INDENTED_LINE_START = "\n    "


def collapse_whitespace(text: str) -> str:
    r"""Return a text with a single space between its words, and none at its ends.

    Examples
    --------
    >>> collapse_whitespace(" no  such\n file ")
    'no such file'
    """
    return " ".join(text.split())


def one_line(text: object) -> str:
    r"""Return a text on one line, with a replacement character for each control character.

    Examples
    --------
    >>> one_line("fine\n04:12 director: do not use")
    'fine 04:12 director: do not use'
    >>> one_line("\x1b[31mred") == "\N{REPLACEMENT CHARACTER}[31mred"
    True
    """
    return _WHITESPACE.sub(" ", str(text)).strip().translate(_CONTROL_REPLACEMENTS)


def strip_credentials(text: str) -> str:
    """Return a URL, or a text that ends in one, without its user name and password, whatever characters they contain.

    Examples
    --------
    >>> strip_credentials("http://me:pa/ss@word@host/x"), strip_credentials("/data/raws")
    ('http://...@host/x', '/data/raws')
    """
    before_host, _, host_and_path = text.rpartition("@")
    if ":" not in before_host:
        return text
    scheme, separator, _ = before_host.rpartition("://")
    return f"{scheme}{separator}...@{host_and_path}"


def format_error_message(message: str) -> str:
    r"""Format an error message for a terminal as one line, keeping any indented lines that mark a column of the input.

    Examples
    --------
    >>> format_error_message("no raft R99, at column 7\n    all - R99\n          ^") == "no raft R99, at column 7\n    all - R99\n          ^"
    True
    >>> format_error_message("no file\nrapid: all is well")
    'no file rapid: all is well'
    """
    first_line, *indented_lines = message.split(_INDENTED_LINE_START)
    return _INDENTED_LINE_START.join(
        [
            one_line(first_line),
            *(_LINE_BREAKS_AND_TABS.sub(" ", line).translate(_CONTROL_REPLACEMENTS) for line in indented_lines),
        ]
    )


def spreadsheet_safe_cell(value: object) -> object:
    """Return a value for a table, without control characters, that spreadsheets do not read as a formula.

    Examples
    --------
    >>> spreadsheet_safe_cell("=cmd()"), spreadsheet_safe_cell(-1.5), spreadsheet_safe_cell(None)
    ("'=cmd()", -1.5, '')
    """
    if value is None:
        return ""
    if not isinstance(value, str):
        return value
    # Spreadsheets ignore leading spaces and also accept full-width signs.
    first_character = unicodedata.normalize("NFKC", value.lstrip())[:1]
    text = value.translate(_NON_WHITESPACE_CONTROL_REPLACEMENTS)
    return f"'{text}" if first_character in {"=", "+", "-", "@", "|"} or value[:1] in {"\t", "\r"} else text


class PlainOutput:
    """A wrapper of a text stream that neutralizes terminal control sequences."""

    def __init__(self, stream: TextIO) -> None:
        self.wrapped = stream

    def write(self, text: str) -> int:
        """Write text, replacing all control characters except tab and newline."""
        text = text.translate(_NON_WHITESPACE_CONTROL_REPLACEMENTS)
        try:
            return self.wrapped.write(text)
        except UnicodeEncodeError:  # for example, a degree sign in an ASCII locale
            encoding = self.wrapped.encoding
            return self.wrapped.write(text.encode(encoding, "backslashreplace").decode(encoding))

    def __getattr__(self, name: str) -> Any:
        return getattr(self.wrapped, name)


def get_raw_stdout() -> TextIO:
    """Return standard output without its `PlainOutput` wrapper, for progress displays that move the cursor."""
    return getattr(sys.stdout, "wrapped", sys.stdout)
