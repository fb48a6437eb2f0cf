"""Errors in pattern expressions (CCD selections), with their position in the text."""

from rapid.errors import ConfigurationError

EXCERPT_LENGTH = 60
"""Number of characters of a long expression that are shown around the error."""


class PatternError(ConfigurationError):
    """A pattern expression is malformed, or selects nothing that the camera has.

    Parameters
    ----------
    reason
        The mistake, as one sentence without a full stop.
    text
        The whole expression.
    column
        Position of the mistake; the first character is column 1.

    Attributes
    ----------
    reason, text, column
        As given.
    """

    code = "bad_pattern"

    def __init__(self, reason: str, text: str, column: int = 1) -> None:
        shown_excerpt, index = _excerpt(text, column)
        caret_lines = f"\n    {shown_excerpt}\n    {' ' * index}^" if shown_excerpt.strip() else ""
        # The expression may be very long, but a log line must be short.
        logged_text = text if len(text) <= 4 * EXCERPT_LENGTH else shown_excerpt
        super().__init__("pattern", reason, column=column, text=logged_text)
        # Replace the base class's message, which starts with the field "pattern": the caller adds its own field name.
        self.message = f"{reason}, at column {column}{caret_lines}"
        self.args = (self.message,)
        self.reason = reason
        self.text = text
        self.column = column


def _excerpt(text: str, column: int) -> tuple[str, int]:
    """Return the part of an expression around a column, safe for a terminal, and the column's index in it."""
    start = max(0, min(column - 1 - EXCERPT_LENGTH // 2, len(text) - EXCERPT_LENGTH))
    excerpt = text[start : start + EXCERPT_LENGTH]
    # Each character is replaced by exactly one, so that the caret stays aligned.
    printable = "".join(c if " " <= c <= "~" else " " if c.isspace() else "?" for c in excerpt)
    leading_ellipsis, trailing_ellipsis = "..." if start else "", "..." if start + EXCERPT_LENGTH < len(text) else ""
    return f"{leading_ellipsis}{printable}{trailing_ellipsis}", len(leading_ellipsis) + column - 1 - start
