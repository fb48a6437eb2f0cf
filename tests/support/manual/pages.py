"""Extract the commands, snippets and requests from the code blocks of the manual.

A block is run unchanged. A block that needs a cluster, another machine or an observer has the marker ``elsewhere`` after
its language, where readers do not see it::

    ```sh elsewhere

Only the names and options of its commands are checked (`tests.unit.docs.test_documented_commands`), and Python is compiled.

Nothing is run that could reach beyond the test: `leads_elsewhere` knows the programs and addresses that may be used.
"""

import glob
import re
import shlex
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

from tests.support.paths import ROOT

PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
SHELL = {"sh", "bash", "console"}
ELSEWHERE = "elsewhere"
_BLOCK = re.compile(
    r"^(?P<indent> *)```(?P<language>\w*)(?P<marks>[^\n]*)\n(?P<text>.*?)^ *```", re.DOTALL | re.MULTILINE
)


@dataclass(frozen=True)
class Block:
    """A code block of a page."""

    page: Path
    line: int
    language: str
    marks: frozenset[str]
    text: str

    @property
    def name(self) -> str:
        """The location of the block in the manual."""
        return f"{self.page.relative_to(ROOT)}:{self.line}"

    @property
    def runs(self) -> bool:
        """Whether it can be run as it stands."""
        return ELSEWHERE not in self.marks


PROGRAMS = {"rapid", "curl", "redis-cli", "echo", "export", "ls", "cat"}
"""What a page's line may start; all of it works on files of the test and on the servers that it started."""


def leads_elsewhere(line: str, *, servers: Collection[str]) -> str | None:
    """Return why a line must not be run: it starts another program, or names a server that is not the test's own.

    Parameters
    ----------
    line
        As it would be run.
    servers
        Beginnings of the addresses that belong to the test.

    Examples
    --------
    >>> leads_elsewhere("git clone https://example.org/x", servers=())
    'git is no program that is run here'
    >>> leads_elsewhere("rapid publish --rubintv s3://rubintv", servers=("redis://127.0.0.1:1/",))
    's3://rubintv is no server of the test'
    """
    bare = re.sub(r"'[^']*'|\"[^\"]*\"", "''", re.sub(r"\s#.*", "", line))
    for part in re.split(r"&&|\|\||[;|&]|\$\(", bare):
        words = [word for word in part.split() if not re.match(r"[A-Za-z_]\w*=", word)]
        if words and words[0] not in PROGRAMS:
            return f"{words[0]} is no program that is run here"
        if words[:2] == ["rapid", "cluster"]:
            return "there is no cluster"
    return names_other_server(line, servers=servers)


def names_other_server(text: str, *, servers: Collection[str]) -> str | None:
    """Return a clause if a command or a program names a server that is not the test's own."""
    for address in re.findall(r"[\w+.-]+://[^\s'\"]*", text):
        if not address.startswith(tuple(servers)):
            return f"{address} is no server of the test"
    return None


def read_blocks(page: Path) -> list[Block]:
    """Return the blocks of a page."""
    text = page.read_text(encoding="utf-8")
    return [
        Block(
            page,
            text.count("\n", 0, found.start()) + 2,
            found["language"],
            frozenset(found["marks"].split()),
            re.sub(rf"^{found['indent']}", "", found["text"], flags=re.MULTILINE),
        )
        for found in _BLOCK.finditer(text)
    ]


def split_commands(block: Block) -> list[tuple[int, str]]:
    """Return the commands of a shell block with their line numbers. Continuation lines are joined."""
    found: list[tuple[int, str]] = []
    text, begin = "", 0
    for number, line in enumerate(block.text.splitlines(), block.line):
        begin = begin if text else number
        text += line
        if text.endswith("\\"):
            text = text[:-1]
            continue
        if text.strip() and not text.lstrip().startswith("#"):
            found.append((begin, text.strip().removeprefix("$ ")))
        text = ""
    return found


def split_plain_command(line: str, folder: Path) -> list[str] | None:
    """Return the words of a call of `rapid` that needs no shell and so can come from the fork server, or else None."""
    bare = re.sub(r"'[^']*'|\"[^\"$]*\"|\s#.*", "", line)
    if not line.startswith("rapid ") or re.search(r"[?$|<>&;`(]", bare):
        return None
    words = shlex.split(line, comments=True)
    if "*" not in bare:
        return words
    if re.search(r"['\"]", line):  # Only the shell knows which stars are quoted.
        return None
    return [name for word in words for name in sorted(glob.glob(word, root_dir=folder)) or [word]]  # noqa: PTH207 - also absolute
