"""Format tables for a terminal or a spreadsheet."""

import csv
import io
from collections.abc import Iterable, Mapping, Sequence

from rapid.base.text.plain_text import one_line, spreadsheet_safe_cell


def format_table(headings: Sequence[str], rows: Iterable[Sequence[object]], *, align: str = "") -> list[str]:
    """Return the lines of a table whose columns are as wide as their contents. Each cell becomes one line of plain text.

    Parameters
    ----------
    align
        For each column, ``<`` for the left or ``>`` for the right. Further columns are aligned to the left.

    Examples
    --------
    >>> format_table(("id", "reason"), [(7, "noisy"), (1200, "light leak")], align=">")
    ['  id  reason', '   7  noisy', '1200  light leak']
    """
    cells = [[one_line(str(cell)) for cell in row] for row in (headings, *rows)]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    formats = [f"{side}{width}" for side, width in zip(align.ljust(len(widths), "<"), widths, strict=True)]
    return ["  ".join(map(format, row, formats)).rstrip() for row in cells]


def format_csv(columns: Sequence[str], rows: Iterable[Mapping[str, object]]) -> str:
    """Return some columns of rows as CSV, below a header line. No cell can act as a formula in a spreadsheet."""
    buffer = io.StringIO()
    writer = csv.writer(buffer, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows([spreadsheet_safe_cell(row.get(column)) for column in columns] for row in rows)
    return buffer.getvalue()
