"""Every command, option and setting that a page names is there."""

import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import typer

from rapid.cli import app
from rapid.display.settings import DisplaySettings
from rapid.system.role_settings import get_settings_class
from tests.support.paths import ROOT

PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
COMMAND_PATTERN = re.compile(r"(?:[A-Z_]+=\S+ +)*(?:\S*/)?rapid +(.*)")
SHELL_OPERATORS = {"|", "&&", "||", ">", "<", "&", ";"}


@pytest.fixture(scope="module")
def root() -> Any:
    """Return `rapid` with everything that `rapid.cli.main` gives it."""
    return typer.main.get_command(app)


def find_commands(text: str) -> Iterator[str]:
    """Yield what follows ``rapid`` in blocks of shell lines and in code between back ticks."""
    # Every block is matched: the end of one in another language would be taken for the begin of the next.
    blocks = re.findall(r"^```(\w*)[^\n]*\n(.*?)^```", text, re.DOTALL | re.MULTILINE)
    shell = [block for language, block in blocks if language in {"", "sh", "bash", "console"}]
    lines = [line for block in shell for line in block.replace("\\\n", " ").splitlines()]
    lines += [
        code.replace("\n", " ") for code in re.findall(r"`([^`]+)`", re.sub(r"```.*?```", "", text, flags=re.DOTALL))
    ]
    for line in lines:
        # Text after two spaces, like text after a #, is an explanation and not part of the command.
        for part in re.split(r"\s{2,}|\s#", line.strip().removeprefix("$ "))[0].split("; "):
            command_match = COMMAND_PATTERN.fullmatch(part.strip())
            if command_match is not None and not re.match(
                r"\w+\|", command_match[1]
            ):  # rapid head|worker: a list, not a line
                yield command_match[1]


def find_unknown_names(line: str, root: Any) -> Iterator[str]:
    """Yield the commands and options of a line that do not exist."""
    command, takes_value, is_value = root, {"--help": False, "--help-all": False, "--version": False}, False
    for word in shlex.split(line):
        if word in SHELL_OPERATORS:
            return
        if is_value:
            is_value = False
        elif re.match(r"--?[a-z]", word):
            name = re.split(r"[=|\]]", word)[0]
            if name not in takes_value:
                yield f"no option {name}"
            is_value = "=" not in word and takes_value.get(name, False)
        elif hasattr(command, "commands") and word != "COMMAND":
            if word not in command.commands:
                yield f"no command {word}"
                return
            command = command.commands[word]
            for parameter in command.params:
                takes_value |= dict.fromkeys(
                    (*parameter.opts, *parameter.secondary_opts), not getattr(parameter, "is_flag", False)
                )


@pytest.mark.parametrize("page", PAGES, ids=[page.name for page in PAGES])
def test_the_commands_of_a_page_exist_with_their_options(page: Path, root: Any) -> None:
    lines = list(find_commands(page.read_text(encoding="utf-8")))
    assert [f"rapid {line}: {fault}" for line in lines for fault in find_unknown_names(line, root)] == []


def test_the_pages_are_read_as_a_person_reads_them(root: Any) -> None:
    assert sum(len(list(find_commands(page.read_text(encoding="utf-8")))) for page in PAGES) > 100
    text = (
        "```sh\n.venv/bin/rapid up --ravs /data   starts\n```\n`rapid exclude exposure 1 --reason x; rapid calib undo`"
    )
    assert [(line, list(find_unknown_names(line, root))) for line in find_commands(text)] == [
        ("up --ravs /data", ["no option --ravs"]),
        ("exclude exposure 1 --reason x", []),
        ("calib undo", ["no command undo"]),
    ]
    assert list(find_unknown_names("upp --camera X", root)) == ["no command upp"]


def test_the_settings_that_pages_name_exist() -> None:
    known = {
        f"RAPID_{name.upper()}" for model in (get_settings_class(), DisplaySettings) for name in model.model_fields
    }
    for source in (
        *(path for folder in ("rapid", "payloads", "replay") for path in (ROOT / folder).rglob("*.py")),
        *(ROOT / "tests/support").glob("*.py"),
    ):
        known |= set(re.findall(r"\bRAPID_[A-Z_]*[A-Z]\b", source.read_text(encoding="utf-8")))
    unknown = {
        f"{page.name}: {name}"
        for page in PAGES
        for name in re.findall(r"\bRAPID_[A-Z_]*[A-Z]\b", page.read_text(encoding="utf-8"))
        if name not in known and f"{name}_FILE" not in known and name.removesuffix("_FILE") not in known
    }
    assert unknown == set()
