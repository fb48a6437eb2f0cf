"""List the public interfaces of a source tree, and report those of earlier releases that it has lost.

::

    python -m tests.compatibility.offers write    # print the interfaces of this tree
    python -m tests.compatibility.offers check    # print the lost ones; exit with status 1 if there are any
"""

import argparse
import functools
import importlib
import re
import sys
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path

from tests.compatibility import external_interfaces, python_names
from tests.compatibility.offer import Offer, find_breaks, read_line, read_text, write_text

FOLDER = Path(__file__).parent
COMMITS = (
    "e761e73",
    "2e0fdabf",
    "2dc2454f",
    "b122d50d",
    "4b31ace8",
    "780951ec",
    "354c2a43",
    "1ca9a94a",
    "cb0f03b2",
    "f5ea1961",
)
"""The earlier releases, oldest first."""

PREVIOUS_COMMIT = COMMITS[-1]
"""The release whose roles must keep running beside those of this one."""

KEPT = tuple(FOLDER / f"{commit}.txt" for commit in COMMITS)
"""The files with the interfaces of these commits.

For Python, they cover the modules in the manual. Up to b122d50d, these had no ``__all__``, so the files list every name
that a module defined or imported from the project.
"""

MODULE = "module "
DOCUMENTED = "documented"


@functools.cache
def read_external_interfaces() -> dict[str, list[str]]:
    """Return the public interfaces outside Python."""
    with tempfile.TemporaryDirectory() as folder:
        return {
            "commands": list(external_interfaces.list_commands()),
            "routes": list(external_interfaces.list_routes(Path(folder))),
            "settings": list(external_interfaces.list_settings()),
            "entry points": list(external_interfaces.list_entry_points()),
            "Redis keys": list(external_interfaces.list_keys()),
        }


def read_modules() -> Iterator[tuple[str, list[str]]]:
    """Yield the modules of ``docs/python.md`` with what each offers."""
    for name in python_names.list_documented_modules((external_interfaces.ROOT / "docs/python.md").read_text()):
        yield f"{MODULE}{name}", list(python_names.describe_module(importlib.import_module(name)))


def documented_names() -> set[str]:
    """Return the Python names that the documentation shows."""
    found = set()
    for page in [
        external_interfaces.ROOT / "README.md",
        *(external_interfaces.ROOT / "docs").rglob("*.md"),
        *(external_interfaces.ROOT / "docs").rglob("*.py"),
    ]:
        text = page.read_text().partition("<!-- The rest of this page is generated")[0]  # docstrings promise nothing
        found |= set(re.findall(rf"\b(?:{'|'.join(python_names.PACKAGES)})(?:\.\w+)+", text))
        for module, names in re.findall(r"^\s*from ([\w.]+) import ([\w, ]+)", text, re.MULTILINE):
            if module.split(".")[0] in python_names.PACKAGES:
                found |= {f"{module}.{name.split(' as ')[0].strip()}" for name in names.split(",")}
    return {name for name in found if python_names.can_be_reached(name)}


def write() -> str:
    """Return the offers of this tree as text."""
    return write_text({DOCUMENTED: sorted(documented_names()), **read_external_interfaces(), **dict(read_modules())})


def today(kept: dict[str, list[str]]) -> Iterator[tuple[str, list[str] | str]]:
    """Yield this tree's interfaces for each recorded section, or the reason why a section is missing."""
    now = read_external_interfaces()
    for section, offers in kept.items():
        if section == DOCUMENTED:
            yield section, [name for name in offers if python_names.can_be_reached(name)]
            continue
        if not section.startswith(MODULE):
            yield section, now.get(section, [])
            continue
        try:
            module = importlib.import_module(section.removeprefix(MODULE))
        except Exception as error:  # noqa: BLE001 - a module may raise anything while it is imported
            yield section, f"cannot be imported: {type(error).__name__}: {error}"
            continue
        names = {re.split(r"\W", offer, maxsplit=1)[0] for offer in offers}
        yield section, [line for name in names for line in python_names.describe(module, name)]


def compare(section: str, kept: Iterable[str], found: Iterable[str]) -> Iterator[str]:
    """Yield the lost interfaces of a section, each with its full name."""
    there: dict[str, list[Offer]] = {}
    for name, offer in map(read_line, found):
        there.setdefault(name, []).append(offer)
    place = section.removeprefix(MODULE) + "." if section.startswith(MODULE) else ""
    for line in kept:
        name, old = read_line(line)
        if name not in there:
            yield f"{place}{name}: is gone"
        elif name != line:
            fewest_breaks = min((list(find_breaks(old, new)) for new in there[name]), key=len)
            yield from (f"{place}{name}: {why}" for why in fewest_breaks)


def check(kept: dict[str, list[str]]) -> Iterator[str]:
    """Yield what this tree has lost."""
    for section, found in today(kept):
        if isinstance(found, str):
            yield f"{section}: {found}"
            continue
        yield from compare(section, kept[section], found)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["write", "check"])
    if parser.parse_args().what == "write":
        print(write(), end="")
    else:
        lost = [f"{file.stem}: {line}" for file in KEPT for line in check(read_text(file.read_text()))]
        print("".join(f"{line}\n" for line in lost), end="")
        sys.exit(1 if lost else 0)
