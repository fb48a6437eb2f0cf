"""Find the header row of a table in a text, and read the cells of its rows with `csv`."""

import csv
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

SEPARATORS = ",;\t|"

MAX_TITLE_LINES = 200
"""Number of lines that may precede a header whose names are not known in advance."""

MAX_CELL_LINES = 50
"""Maximum number of lines in a quoted cell. A quotation mark that is not closed by then is a stray one."""


class FoundRow(NamedTuple):
    """A row that was looked for: the index of its line, the separator with which it is recognised, and its cells."""

    line_index: int
    separator: str
    cells: list[str]


class SplitRow(NamedTuple):
    """The index of a row's first line, its cells, and whether a quotation mark in it was read as text."""

    line_index: int
    cells: list[str]
    has_stray_quote: bool


def find_row(
    lines: Iterable[str], is_wanted: Callable[[list[str]], bool], separators: str = SEPARATORS
) -> FoundRow | None:
    r"""Return the first line whose cells are the wanted ones with one of the separators.

    Examples
    --------
    >>> find_row(["Stars, bright", "ra; dec"], lambda cells: "ra" in cells)
    FoundRow(line_index=1, separator=';', cells=['ra', 'dec'])
    """
    for index, line in enumerate(lines):
        for separator in separators:
            cells = [cell.strip() for cell in _read_row([line], separator)[0]]
            if is_wanted(cells):
                return FoundRow(index, separator, cells)
    return None


def split_rows(lines: Sequence[str], separator: str, *, n_columns: int, start: int = 0) -> Iterator[SplitRow]:
    r"""Yield the rows from a line on. A stray quotation mark, such as a ditto mark, affects only its own row.

    Examples
    --------
    >>> [row.cells for row in split_rows(['1,"a\n', 'b"\n', '2,"\n', "3,c\n"], ",", n_columns=2)]
    [['1', 'a\nb'], ['2', '"'], ['3', 'c']]
    """
    index = start
    while index < len(lines):
        cells, n_lines = _read_row([*lines[index : index + MAX_CELL_LINES], "\n"], separator)
        is_stray = False
        if '"' in lines[index]:
            plain_cells, _ = _read_row([lines[index]], separator, has_quotes=False)
            # A remark may have several lines, but not the separators of a whole row.
            has_swallowed_rows = any(cell.count(separator) >= n_columns - 1 for cell in cells if {*cell} & {"\n", "\r"})
            is_unclosed = n_lines > min(MAX_CELL_LINES, len(lines) - index)
            # Two ditto marks in a line look like a quoted cell.
            has_swallowed_cells = len(cells) < len(plain_cells) == n_columns and '"' in plain_cells
            if is_stray := has_swallowed_rows or has_swallowed_cells or is_unclosed:
                cells, n_lines = plain_cells, 1
        yield SplitRow(index, cells, is_stray)
        index += n_lines


def _read_row(lines: Sequence[str], separator: str, *, has_quotes: bool = True) -> tuple[list[str], int]:
    """Return the cells of the first row, and the number of its lines."""
    reader = csv.reader(
        lines, delimiter=separator, skipinitialspace=True, quoting=csv.QUOTE_MINIMAL if has_quotes else csv.QUOTE_NONE
    )
    try:
        return next(reader), reader.line_num
    except csv.Error:  # A cell is too long.
        return [lines[0]], 1
