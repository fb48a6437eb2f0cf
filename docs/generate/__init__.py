"""Generate the lists of the manual's reference from the code.

Each module in `SECTIONS` has a function ``render`` that returns plain Markdown. ``make reference`` puts it at the end of
the page in ``docs/reference`` that has the module's marker, and a test fails while a page is out of date. The text must
therefore not depend on the machine, the terminal, or the versions of Python and its libraries.
"""

from importlib import import_module
from pathlib import Path

REFERENCE = Path(__file__).parents[1] / "reference"
COMMAND = "make reference"

SECTIONS = {
    "alert_rules": "alert_rules.md",
    "causes": "causes.md",
    "commands": "commands.md",
    "files": "files.md",
    "metrics": "metrics.md",
    "monitoring": "monitoring.md",
    "python_api": "python_api.md",
    "redis_keys": "redis.md",
    "routes": "http.md",
    "settings": "settings.md",
}
"""The page of each module."""

MARKER = f"<!-- The rest of this page is generated from the code by `{COMMAND}`. Do not edit it. -->\n"


def render_page(section: str) -> str:
    """Return the text of a section's page: its hand-written beginning, and the current list."""
    beginning = (REFERENCE / SECTIONS[section]).read_text(encoding="utf-8").partition(MARKER)[0]
    return f"{beginning}{MARKER}\n{import_module(f'docs.generate.{section}').render().rstrip()}\n"
