"""Format tables for a terminal."""

from collections.abc import Iterable, Sequence

from rapid.base.text.plain_text import one_line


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
