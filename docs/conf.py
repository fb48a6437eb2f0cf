"""Configuration of Sphinx. Build the manual with ``make docs``."""

import re
import tomllib
from pathlib import Path

from sphinx.application import Sphinx

ROOT = Path(__file__).parents[1]

project = "Rapid Analysis"
author = "the Rapid Analysis developers"
project_copyright = f"2026, {author}"
release = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]

extensions = ["myst_parser"]
exclude_patterns = ["examples", "generate"]
myst_heading_anchors = 3
highlight_language = "text"
smartquotes = False  # It would turn the dashes of an option into one long dash.

html_theme = "furo"
html_title = f"{project} {release}"
html_static_path = ["static"]
html_css_files = ["tables.css"]
html_copy_source = False

PAGES_IN_ROOT = {"changelog": "CHANGELOG.md", "contributing": "CONTRIBUTING.md"}
"""Pages whose text is kept in the root of the repository."""


def expand_page(app: Sphinx, name: str, source: list[str]) -> None:
    """Expand the comments with which a page stays readable as plain Markdown.

    ``<!-- toctree: CAPTION -->`` adds the pages that are linked in the following list or table to the navigation.
    """
    del app
    text = source[0]
    if name in PAGES_IN_ROOT:
        text = (ROOT / PAGES_IN_ROOT[name]).read_text(encoding="utf-8")
        text = re.sub(r"\]\((?!#|\w+://)(docs/)?", lambda link: "](" if link[1] else "](../", text)
    for page, file in PAGES_IN_ROOT.items():
        text = re.sub(rf"\]\((\.\./)+{re.escape(file)}", f"](/{page}.md", text)
    source[0] = re.sub(r"<!-- toctree: (.*) -->\n\n((?:.+\n)+)", _add_toctree, text)


def _add_toctree(match: re.Match[str]) -> str:
    caption, listing = match.groups()
    pages = "\n".join(re.findall(r"\]\(([\w/]+)\.md\)", listing))
    return f"{listing}\n```{{toctree}}\n:hidden:\n:caption: {caption}\n\n{pages}\n```\n"


def setup(app: Sphinx) -> None:
    """Register the expansion of pages."""
    app.connect("source-read", expand_page)
