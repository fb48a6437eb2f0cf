"""Read numbers as spreadsheets of different languages write them: 1234.5, 1,234.5, 1.234,5 and 1 234,5."""

import re
from collections.abc import Iterable

_EXPONENT = r"([eE][-+]?\d+)?"
_SPACE_GROUPED_NUMBER = re.compile(r"[-+]?\d{1,3}([\u00a0\u2007\u2009\u202f'\u2019]\d{3})+([.,]\d+)?")
"""Thousands separated by no-break spaces or apostrophes. An ordinary space might separate two numbers instead."""

_DECIMAL_COMMA_NUMBER = re.compile(rf"[-+]?(\d+|\d{{1,3}}(\.\d{{3}})+),\d+{_EXPONENT}")
_DECIMAL_POINT_NUMBER = re.compile(rf"[-+]?(\d+|\d{{1,3}}(,\d{{3}})+)\.\d+{_EXPONENT}")
_AMBIGUOUS_NUMBER = re.compile(r"[-+]?[1-9]\d{0,2}([.,]\d{3})+")
"""An ambiguous number: either an integer with thousands separators, or a fraction with three decimals."""


def has_decimal_comma(cells: Iterable[str], *, separator: str) -> bool | None:
    r"""Return whether the numbers of a table use a decimal comma; None if that cannot be determined.

    Parameters
    ----------
    separator
        The column separator. Spreadsheets use a semicolon in locales with a decimal comma.

    Examples
    --------
    >>> has_decimal_comma(["1,47", "118.000"], separator=";"), has_decimal_comma(["118,000"], separator="\\t")
    (True, None)
    """
    numbers = [_remove_group_spaces(cell) for cell in cells if cell[-1:].isdigit()]
    unambiguous = [
        cell for cell in numbers if not _AMBIGUOUS_NUMBER.fullmatch(cell) or len(set(re.findall("[.,]", cell))) > 1
    ]
    has_decimal_points = any(_DECIMAL_POINT_NUMBER.fullmatch(cell) for cell in unambiguous)
    has_decimal_commas = any(_DECIMAL_COMMA_NUMBER.fullmatch(cell) for cell in unambiguous)
    if has_decimal_points != has_decimal_commas:
        return has_decimal_commas
    if has_decimal_points:  # both notations occur
        return None
    # No number decides it. Assume a decimal comma only if the separator is a semicolon and no ambiguous number has a point.
    return (separator == ";" and not any("." in cell for cell in numbers if _AMBIGUOUS_NUMBER.fullmatch(cell))) or None


def is_ambiguous(text: str, *, separator: str) -> bool:
    """Return whether a number has two possible values, in a table whose decimal separator is unknown.

    In a table with commas or tabs between the columns, a point is taken as the decimal separator.

    Examples
    --------
    >>> is_ambiguous("118.000", separator=";"), is_ambiguous("118.000", separator=",")
    (True, False)
    """
    return _AMBIGUOUS_NUMBER.fullmatch(_remove_group_spaces(text)) is not None and ("," in text or separator == ";")


def normalize_number(text: str, *, decimal_comma: bool | None) -> str:
    """Return a number in Python's notation. Other text and ambiguous numbers are returned unchanged.

    Examples
    --------
    >>> normalize_number("117.000,5", decimal_comma=True), normalize_number("117,000.5", decimal_comma=False)
    ('117000.5', '117000.5')
    """
    if not text[-1:].isdigit():
        return text
    without_group_spaces = _remove_group_spaces(text)
    if decimal_comma is True and (
        _DECIMAL_COMMA_NUMBER.fullmatch(without_group_spaces) or _AMBIGUOUS_NUMBER.fullmatch(without_group_spaces)
    ):
        return without_group_spaces.replace(".", "").replace(",", ".")
    if decimal_comma is False and (
        _DECIMAL_POINT_NUMBER.fullmatch(without_group_spaces) or _AMBIGUOUS_NUMBER.fullmatch(without_group_spaces)
    ):
        return without_group_spaces.replace(",", "")
    return without_group_spaces


def _remove_group_spaces(text: str) -> str:
    return re.sub(r"[^\d.,+-]", "", text) if _SPACE_GROUPED_NUMBER.fullmatch(text) else text
