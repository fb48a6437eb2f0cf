"""Read files that the staff of an observatory write or save: YAML, JSON, tables and lists.

Editors and spreadsheets save the same text in many ways: with a byte-order mark, in UTF-16, with semicolons and decimal
commas, with a title above the columns' names and empty rows below. This module reads all of these forms. It refuses
ambiguous files, with file and line in the message: a repeated key, YAML aliases that expand without bound, a repeated column.

It returns texts, numbers, lists and mappings; callers interpret the values.
"""

import csv
import io
import json
import re
import unicodedata
import zlib
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

from rapid.base.text.json_text import reject_repeated_keys
from rapid.base.text.pasted_text import (
    CURLY_QUOTES,
    ZERO_WIDTH_CHARACTERS,
    decode,
    normalize_text,
    strip_code_fence,
    strip_quotes,
)
from rapid.base.text.table_numbers import has_decimal_comma, is_ambiguous, normalize_number
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.yaml_slips import describe_missing_space
from rapid.base.text.yaml_text import AmbiguousYamlError, compose_yaml, find_node_line
from rapid.errors import ConfigurationError

MAX_BYTES = 16 * 1024 * 1024
"""Maximum size of a file. The largest packaged one, with LSSTCam's amplifier parameters, is a hundredth of this."""

MAX_TITLE_LINES = 200
"""Number of lines in which a header with other names than the expected ones is looked for."""

MAX_CELL_LINES = 50
"""Maximum number of lines in a quoted cell. A quotation mark that is not closed by then is a stray one."""

_SEPARATORS = ",;\t|"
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


def list_yaml_files(folder: Path) -> list[Path]:
    """Return the YAML files (.yaml and .yml) of a folder, by name."""
    return sorted(path for path in folder.glob("*.*") if is_yaml_name(path.name))


def is_yaml_name(name: str) -> bool:
    """Return whether a file name has a YAML extension, ignoring case."""
    return name.lower().endswith((".yaml", ".yml"))


def read_text(path: Path, *, field: str | None = None, max_bytes: int = MAX_BYTES) -> str:
    """Return the text of a file, which may be gzipped.

    Parameters
    ----------
    field
        The setting or argument that named the file, for error messages. By default the path itself is used.

    Raises
    ------
    ConfigurationError
        Raised if the file is missing, too long or not a text.
    """
    try:
        with path.open("rb") as file:
            data = file.read(max_bytes + 1)
        if data.startswith(b"\x1f\x8b"):
            import gzip

            with gzip.open(path) as compressed:
                data = compressed.read(max_bytes + 1)
    except (OSError, EOFError, zlib.error) as error:
        raise _make_file_error(path, field, f"cannot be read: {getattr(error, 'strerror', None) or error}") from None
    if len(data) > max_bytes:
        raise _make_file_error(path, field, f"is too long: it has more than {max_bytes} bytes")
    try:
        return decode(data)
    except ValueError as error:
        raise _make_file_error(path, field, f"cannot be read: {error}") from None


def read_yaml(
    path: Path, *, model: Any = Any, field: str | None = None, max_bytes: int = MAX_BYTES, is_secret: bool = False
) -> Any:
    """Return the document of a YAML or JSON file; None if it has only comments.

    Parameters
    ----------
    model
        The type with which the caller will validate the document. Values that it would misread are refused here.
    is_secret
        Whether the file contains secrets. Error messages then quote only its keys.

    Raises
    ------
    ConfigurationError
        Raised if the file is empty, cannot be read, is not YAML or is ambiguous; the message names file and line.
    """
    text = read_text(path, field=field, max_bytes=max_bytes)
    if not text.strip():
        raise _make_file_error(path, field, "is empty")
    lines = text.splitlines()
    try:
        document, root = compose_yaml(text)
    except yaml.YAMLError as error:
        raise _make_file_error(path, field, _describe_yaml_error(error, lines, is_secret=is_secret)) from None
    if root is not None and isinstance(document, str) and (reason := describe_missing_space(document)):
        raise _make_file_error(path, field, f"line {root.start_mark.line + 1}: {reason}")
    if misreading := find_misreading(model, document, root):
        line = find_node_line(root, misreading.location) or 1
        raise _make_file_error(path, field, f"line {line}: {misreading.field}: {misreading.reason}")
    return document


def _describe_yaml_error(error: yaml.YAMLError, lines: list[str], *, is_secret: bool) -> str:
    position, is_ambiguous_yaml = getattr(error, "problem_mark", None), isinstance(error, AmbiguousYamlError)
    reason = getattr(error, "problem", None) or str(error).partition("\n")[0]
    reason = reason if is_ambiguous_yaml or not is_secret else "cannot be understood"
    if position is None:
        return f"cannot be read: it is not YAML: {reason}"
    index = min(position.line, max(0, len(lines) - 1))  # libyaml may report the line after the last.
    if re.match(r" *\t", lines[index]):
        reason = "a tab indents it; use spaces"
    elif not is_ambiguous_yaml:
        # The parser notices a missing space only in the next line that is not empty or a comment.
        filled = [number for number in range(index + 1) if lines[number].strip()[:1] not in {"", "#"}]
        slips = ((number, describe_missing_space(lines[number])) for number in filled[-2:])
        index, reason = next(((number, slip) for number, slip in slips if slip), (index, reason))
    return f"cannot be read: it is not YAML in line {index + 1}: {reason}"


def read_json(path: Path, *, field: str | None = None) -> Any:
    """Return the document of a JSON file.

    Raises
    ------
    ConfigurationError
        Raised if the file cannot be read or is not JSON; the message names file and line.
    """
    text = read_text(path, field=field)
    if not text.strip():
        raise _make_file_error(path, field, "is empty")
    try:
        return parse_json(text)
    except ValueError as error:
        raise _make_file_error(path, field, f"is not JSON: {error}") from None


def parse_json(text: str) -> Any:
    """Return the document of a JSON text, read by the same rules as files.

    Raises
    ------
    ValueError
        Raised if the text is not JSON, or has a repeated key; the message names the line.

    Examples
    --------
    >>> parse_json('{"a": [1, 2,]}')
    Traceback (most recent call last):
    ValueError: line 1: a comma after the last item
    """
    text = normalize_text(text)
    try:
        return json.loads(text, object_pairs_hook=reject_repeated_keys)
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    except json.JSONDecodeError as error:
        before, after, reason = text[: error.pos].rstrip(), text[error.pos :].lstrip(), error.msg
        if re.match(r",\s*[]}]", before[-1:] + after) or re.match(r",\s*[]}]", after):
            reason = "a comma after the last item"
        elif after.startswith(("//", "/*", "#")):
            reason = "JSON has no comments"
        elif after.startswith((*CURLY_QUOTES, "'")):
            reason = f'{after[0]} is not a valid quote; use "'
        raise ValueError(f"line {error.lineno}: {reason}") from None


def read_word_list(path: Path, *, field: str | None = None) -> list[str]:
    """Return the words of a list, separated by commas, semicolons, spaces or lines; # starts a comment.

    Raises
    ------
    ConfigurationError
        Raised if the file cannot be read, or has no words.
    """
    lines = normalize_text(read_text(path, field=field)).splitlines()
    words = [word for line in lines for word in re.split(r"[,;\s]+", line.partition("#")[0]) if word]
    if not words:
        raise _make_file_error(path, field, "is empty")
    return words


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
        raise _make_file_error(path, field, "is empty")
    column_by_normalized_name = {normalize_column(name): name for name in columns}
    lines = io.StringIO(text, newline="").readlines()
    min_matches = min(2, len(column_by_normalized_name))
    for index, line in enumerate(lines):
        for separator in _SEPARATORS:
            cells = [cell.strip() for cell in _split_line(line, separator)]
            spellings = {normalize_column(name) for cell in cells for name in (cell, split_unit(cell)[0])}
            if len(column_by_normalized_name.keys() & spellings) >= min_matches:
                names = [_name_column(cell, column_by_normalized_name) for cell in cells]
                return _parse_rows(
                    path, field, lines[index + 1 :], names=names, separator=separator, first_line=index + 2
                )
    expected_header = expected_header or f"the column names: {', '.join(columns)}{_describe_header(lines)}"
    raise _make_file_error(path, field, f"has no header row with {expected_header}")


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


def _split_line(line: str, separator: str) -> list[str]:
    """Return the cells of one line. If a quotation mark is not closed, the last one ends with a line break."""
    try:
        return next(csv.reader([line.rstrip("\r\n") + "\n"], delimiter=separator, skipinitialspace=True))
    except csv.Error:  # a cell is too long
        return [line]


def _split_rows(lines: list[str], separator: str, n_columns: int) -> Iterator[tuple[int, list[str], bool]]:
    """Yield the index of each row's first line, its cells, and whether it has a stray quotation mark."""
    index = 0
    while index < len(lines):
        plain_cells = lines[index].rstrip("\r\n").split(separator)
        cells = _split_line(lines[index], separator) if '"' in lines[index] else plain_cells
        # Two ditto marks in a line look like a quoted cell.
        n_lines, is_stray = 1, len(cells) < len(plain_cells) == n_columns and '"' in plain_cells
        if cells[-1].endswith("\n"):
            reader = csv.reader(
                lines[index : index + MAX_CELL_LINES], delimiter=separator, skipinitialspace=True, strict=True
            )
            try:
                cells = next(reader)
                # A remark may have several lines, but not the separators of a whole row.
                is_stray = any(cell.count(separator) >= n_columns - 1 for cell in cells if {*cell} & {"\n", "\r"})
            except csv.Error:
                is_stray = True
            n_lines = 1 if is_stray else reader.line_num
        yield index, plain_cells if is_stray else cells, is_stray
        index += n_lines


def _describe_header(lines: list[str]) -> str:
    """Return a clause that lists the columns in the line that is probably the header; empty if there is no such line."""
    rows = (
        (number, [cell.strip(' "\r\n') for cell in re.split(f"[{_SEPARATORS}]", line) if cell.strip()])
        for number, line in enumerate(lines[:MAX_TITLE_LINES], 1)
        if not line.startswith("#")
    )
    number, names = max(rows, key=lambda row: len(row[1]), default=(0, []))
    return f"; line {number} has {', '.join(names)[:1000]}" if len(names) > 1 else ""


def _parse_rows(
    path: Path, field: str | None, lines: list[str], *, names: list[str], separator: str, first_line: int
) -> list[TableRow]:
    duplicate = next((name for name in names if name and names.count(name) > 1), None)
    if duplicate is not None:
        raise _make_file_error(path, field, f"line {first_line - 1}: column {duplicate} appears twice")
    rows: list[TableRow] = []
    for index, cells, has_stray_quote in _split_rows(lines, separator, len(names)):
        if any(cell.strip() for cell in cells) and not _is_comment(cells):
            # A surplus cell has no column; it gets a name for the error message.
            named_cells = zip([*names, *(["extra"] * (len(cells) - len(names)))], cells, strict=False)
            row = TableRow({name or "extra": _clean_cell(cell) for name, cell in named_cells if cell.strip()})
            row.line, row.has_stray_quote = first_line + index, has_stray_quote
            row.has_extra_cells = any(cell.strip() for cell in cells[len(names) :])
            row.absent_columns = tuple(names[len(cells) :])
            rows.append(row)
    if not rows:
        raise _make_file_error(path, field, "has no data rows below the header row")
    if 2 * sum(bool(row.absent_columns) for row in rows) >= len(rows):  # Its writer leaves out empty cells at the end.
        for row in rows:
            row.absent_columns = ()
    uses_decimal_comma = has_decimal_comma([cell for row in rows for cell in row.values()], separator=separator)
    for row in rows:
        for name, cell in row.items():
            if uses_decimal_comma is None and is_ambiguous(cell, separator=separator):
                reason = f"{cell} is ambiguous; write it without thousands separators"
                raise _make_file_error(path, field, f"line {row.line}: {name}: {reason}")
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


def _make_file_error(path: Path, field: str | None, reason: str) -> ConfigurationError:
    if field is None:
        return ConfigurationError(str(path), reason)
    return ConfigurationError(field, f"{path} {reason}", file=str(path))
