"""The table of commands: their help and their lazy loading."""

import pytest
import typer
from typer.testing import CliRunner

from rapid.cli import app
from rapid.cli.commands import COMMANDS


@pytest.mark.parametrize("name", COMMANDS)
def test_a_command_that_is_listed_can_be_used(name: str) -> None:
    result = CliRunner().invoke(app, [name, "--help"])
    assert result.exit_code == 0, result.output
    assert f"{name} " in result.output


def test_each_command_is_listed_once_under_a_heading_and_each_line_fits_a_terminal() -> None:
    lines = [
        "Everyday commands:",
        *CliRunner().invoke(app, ["--help-all"]).output.partition("Everyday commands:\n")[2].splitlines(),
    ]
    headings = [line for line in lines if line[:1].isalpha()]
    assert headings == [
        "Everyday commands:",
        "Telescope and camera:",
        "Calibration:",
        "Processing:",
        "Operations:",
        "Roles:",
        "Other commands:",
    ]
    assert sorted(line.split()[0] for line in lines if line.startswith(" ")) == sorted([*COMMANDS, "ingest"])
    assert max(map(len, lines)) <= 80


def test_the_default_help_has_the_everyday_commands_and_says_where_the_others_are() -> None:
    listed = CliRunner().invoke(app, ["--help"]).output.partition("Everyday commands:\n")[2]
    assert ("judge" in listed, "worker" in listed, "rapid --help-all" in listed) == (True, False, True)


def test_an_unknown_command_is_refused_with_a_suggestion() -> None:
    result = CliRunner().invoke(app, ["statsu"])
    assert result.exit_code == 2
    assert "Did you mean 'status'" in result.output


def test_commands_can_be_added() -> None:
    added = typer.main.get_command(app)
    before = len(added.commands)
    added.commands["mine"] = added.commands["status"]
    assert list(added.commands)[-1] == "mine"
    del added.commands["mine"]
    assert len(added.commands) == before
