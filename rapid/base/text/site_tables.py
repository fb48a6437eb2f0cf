"""Read tables as spreadsheets save them: with semicolons and decimal commas, a title above and empty rows below.

The cells are returned as text by column, and callers interpret them. An ambiguous table is refused with its line.
"""

import io
import re
import unicodedata
from collections.abc import Collection, Mapping
from pathlib import Path

from rapid.base.text.pasted_text import ZERO_WIDTH_CHARACTERS, strip_code_fence, strip_quotes
from rapid.base.text.site_files import MAX_BYTES, make_file_error, read_text
from rapid.base.text.table_cells import MAX_TITLE_LINES, SEPARATORS, FoundRow, find_row, split_rows
from rapid.base.text.table_numbers import has_decimal_comma, is_ambiguous, normalize_number

_NAME_AND_UNIT = re.compile(r"([^\[(]+)[\[(](.+)[\])]")


class TableRow(dict[str, str]):
    """A row of a table: the text of each cell by column name, and the row's line number."""

    line: int = 0
    has_extra_cells: bool = False
    """Whether the row has more cells than the table has columns, e.g. from decimal commas in a comma-separated file."""
    absent_columns: tuple[str, ...] = ()
    """The columns before which the row ends, if most rows of its table have a cell for every column."""
    has_stray_quote: bool = False
    """Whether a quotation mark would have swallowed further cells or rows, and was therefore read as text."""


def read_table(
    path: Path,
    *,
    columns: Collection[str],
    field: str | None = None,
    max_bytes: int = MAX_BYTES,
    expected_header: str = "",
) -> list[TableRow]:
    """Return the rows of a table as text by column; empty cells are left out.

    Parameters
    ----------
    columns
        Expected column names. The header is the first row that contains two of them (or the only one, if just one is
        expected). Case, spaces and underscores are ignored. Other columns keep their names, and so do those with a
        unit in brackets.
    expected_header
        What the message about a missing header asks for, if the list of columns is too long for it.

    Raises
    ------
    ConfigurationError
        Raised if the file cannot be read, or has no header or no rows; the message names file and line.
    """
    # No-break spaces are kept, because numbers may use them as thousands separators.
    text = read_text(path, field=field, max_bytes=max_bytes).translate(ZERO_WIDTH_CHARACTERS)
    text = strip_code_fence(unicodedata.normalize("NFC", text))
    if not text.strip():
        raise make_file_error(path, field, "is empty")
    column_by_normalized_name = {normalize_column(name): name for name in columns}
    lines = io.StringIO(text, newline="").readlines()
    min_matches = min(2, len(column_by_normalized_name))

    def is_header(cells: list[str]) -> bool:
        spellings = {normalize_column(name) for cell in cells for name in (cell, split_unit(cell)[0])}
        return len(column_by_normalized_name.keys() & spellings) >= min_matches

    if header := find_row(lines, is_header):
        names = [_name_column(cell, column_by_normalized_name) for cell in header.cells]
        return _parse_rows(path, field, lines, header._replace(cells=names))
    expected_header = expected_header or f"the column names: {', '.join(columns)}{_describe_header(lines)}"
    raise make_file_error(path, field, f"has no header row with {expected_header}")


def _name_column(cell: str, known_names: Mapping[str, str]) -> str:
    """Return the known name that a header cell spells. A cell with a unit such as % stays, or the unit would be lost."""
    unit, name = split_unit(cell)[1], cell.strip(' "')
    return name if unit and not normalize_column(unit) else known_names.get(normalize_column(cell), name)


def split_unit(name: str) -> tuple[str, str]:
    """Return the name of a column without the brackets at its end, and what is in them.

    Examples
    --------
    >>> split_unit("Exposure [ms]"), split_unit("airmass")
    (('Exposure', 'ms'), ('airmass', ''))
    """
    match = _NAME_AND_UNIT.fullmatch(name) if name.endswith((")", "]")) and len(name) < 200 else None
    return (match[1].strip(), match[2].strip()) if match else (name, "")


def _describe_header(lines: list[str]) -> str:
    """Return a clause that lists the columns in the line that is probably the header; empty if there is no such line."""
    rows = (
        (number, [cell.strip(' "\r\n') for cell in re.split(f"[{SEPARATORS}]", line) if cell.strip()])
        for number, line in enumerate(lines[:MAX_TITLE_LINES], 1)
        if not line.startswith("#")
    )
    number, names = max(rows, key=lambda row: len(row[1]), default=(0, []))
    return f"; line {number} has {', '.join(names)[:1000]}" if len(names) > 1 else ""


def _parse_rows(path: Path, field: str | None, lines: list[str], header: FoundRow) -> list[TableRow]:
    header_index, separator, names = header
    duplicate = next((name for name in names if name and names.count(name) > 1), None)
    if duplicate is not None:
        raise make_file_error(path, field, f"line {header_index + 1}: column {duplicate} appears twice")
    rows: list[TableRow] = []
    for index, cells, has_stray_quote in split_rows(lines, separator, n_columns=len(names), start=header_index + 1):
        if any(cell.strip() for cell in cells) and not _is_comment(cells):
            # A surplus cell has no column; it gets a name for the error message.
            named_cells = zip([*names, *(["extra"] * (len(cells) - len(names)))], cells, strict=False)
            row = TableRow({name or "extra": _clean_cell(cell) for name, cell in named_cells if cell.strip()})
            row.line, row.has_stray_quote = index + 1, has_stray_quote
            row.has_extra_cells = any(cell.strip() for cell in cells[len(names) :])
            row.absent_columns = tuple(names[len(cells) :])
            rows.append(row)
    if not rows:
        raise make_file_error(path, field, "has no data rows below the header row")
    if 2 * sum(bool(row.absent_columns) for row in rows) >= len(rows):  # Its writer leaves out empty cells at the end.
        for row in rows:
            row.absent_columns = ()
    uses_decimal_comma = has_decimal_comma([cell for row in rows for cell in row.values()], separator=separator)
    for row in rows:
        for name, cell in row.items():
            if uses_decimal_comma is None and is_ambiguous(cell, separator=separator):
                reason = f"{cell} is ambiguous; write it without thousands separators"
                raise make_file_error(path, field, f"line {row.line}: {name}: {reason}")
            row[name] = normalize_number(cell, decimal_comma=uses_decimal_comma)
    return rows


def _is_comment(cells: list[str]) -> bool:
    """Return whether a row is a comment such as ``# new since May``, and not a spreadsheet error like ``#N/A``."""
    first = cells[0].strip()
    return first.startswith("# ") or (first.startswith("#") and "/" not in first and not any(map(str.strip, cells[1:])))


def normalize_column(name: str) -> str:
    """Normalize a column name for comparison, so that "Read Noise" matches read_noise."""
    return re.sub(r"[\W_]+", "", name).lower()


def _clean_cell(text: str) -> str:
    """Return the text of a cell, with a typographic minus sign converted to ASCII."""
    text = strip_quotes(text.strip())
    return f"-{text[1:]}" if text[:1] in {"\u2212", "\u2013"} and text[1:2].isdigit() else text
