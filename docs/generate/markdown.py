"""Turn help texts and docstrings into Markdown that renders whatever characters they contain."""

import re
from collections.abc import Iterable, Sequence

_CODE_SPAN = re.compile(r"``(.+?)``|`([^`]+)`")
_SPECIAL = re.compile(r"([\\`*<$~]|(?<!\w)_|_(?!\w)|\](?=[(\[:])|&(?=#?\w+;)|^[#>])")
"""What could be read as markup. Anything else is left alone, so that the pages are readable as text too."""


def format_code(text: object) -> str:
    """Return a value as a code span, or an empty string for an empty value."""
    text = " ".join(str(text).split())
    if "`" in text:
        return f"`` {text} ``"
    return f"`{text}`" if text else ""


def format_text(text: str | None) -> str:
    """Return prose as one line. Code between backticks stays code, and all other markup is escaped."""
    text = " ".join((text or "").split())
    parts, end = [], 0
    for match in _CODE_SPAN.finditer(text):
        parts += [_SPECIAL.sub(r"\\\1", text[end : match.start()]), format_code(match[1] or match[2])]
        end = match.end()
    return "".join([*parts, _SPECIAL.sub(r"\\\1", text[end:])])


def format_block(text: str, language: str = "text") -> str:
    """Return preformatted text as a fenced block."""
    return f"~~~~{language}\n{text}\n~~~~"


def format_paragraphs(text: str | None) -> list[str]:
    """Return the paragraphs of a text. Examples, lists and tables keep their lines."""
    paragraphs = []
    for paragraph in re.split(r"\n\s*\n", (text or "").replace("\b\n", "").strip("\n")):
        if re.search(r"^(\s|>>>|[*-] |===|---)", paragraph, re.MULTILINE):
            paragraphs.append(format_block(paragraph))
        elif paragraph:
            paragraphs.append(format_text(paragraph).replace("::", ":"))
    return paragraphs


def format_table(headings: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table of cells that are already Markdown, or an empty string if there are no rows."""
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in rows]
    return "\n".join([f"| {' | '.join(headings)} |", "|---" * len(headings) + "|", *lines]) if lines else ""


def join_blocks(blocks: Iterable[str]) -> str:
    """Return the blocks that are not empty, separated by blank lines."""
    return "\n\n".join(block for block in blocks if block) + "\n"
