"""Read the formulas and conditions that users write with Python's parser. Nothing is executed."""

import ast


class ExpressionError(ValueError):
    """An expression cannot be parsed. The message gives the reason, and the column if that is known."""

    def __init__(self, reason: str, column: int | None = None) -> None:
        super().__init__(f"{reason} (column {column})" if column else reason)


def parse_syntax_tree(text: str, *, hint: str) -> ast.expr:
    """Return the syntax tree of one line. Raise `ExpressionError`, with a hint at the syntax, if it has none."""
    try:
        return ast.parse(text, mode="eval").body
    except SyntaxError as error:
        column = error.offset or len(text) + 1
        reason = "it ends too soon" if column > len(text) else f"cannot be read: {hint}"
        raise ExpressionError(reason, column) from None
