"""The table of commands: their help, their lazy loading, and their former spellings."""

import re
from typing import Any

import pytest
import typer
from typer.testing import CliRunner

from rapid.cli import app
from rapid.cli.commands import COMMANDS
from rapid.cli.former_spellings import FORMER_COMMANDS, FORMER_OPTIONS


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
    ]
    assert sorted(line.split()[0] for line in lines if line.startswith(" ")) == sorted(COMMANDS)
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


def find_command(path: str) -> Any:
    command = typer.main.get_command(app)
    for name in path.split():
        command = command.commands[name]
    return command


def list_spellings(table: dict[str, dict[str, str]]) -> list[tuple[str, str, str]]:
    return [(path, former, standard) for path, names in table.items() for former, standard in names.items()]


@pytest.mark.parametrize(
    ("path", "former", "standard"), list_spellings(FORMER_COMMANDS) + list_spellings(FORMER_OPTIONS)
)
def test_help_shows_only_the_standard_spelling(path: str, former: str, standard: str) -> None:
    lines = CliRunner().invoke(app, [*path.split(), "--help"]).output.splitlines()
    listed = {line.split()[0] for line in lines if line.startswith("  ") and line[2:3].strip()}
    assert standard in listed
    assert former not in listed


@pytest.mark.parametrize(("path", "former", "standard"), list_spellings(FORMER_COMMANDS))
def test_a_former_command_runs_the_standard_one(path: str, former: str, standard: str) -> None:
    commands = find_command(path).commands
    assert commands[former].callback is commands[standard].callback
    assert CliRunner().invoke(app, [*path.split(), former, "--help"]).exit_code == 0


@pytest.mark.parametrize(("path", "former", "standard"), list_spellings(FORMER_OPTIONS))
def test_a_former_option_sets_the_same_parameter(path: str, former: str, standard: str) -> None:
    command = find_command(path)
    option = next(option for option in command.params if standard in option.opts)
    value = [] if option.is_flag else ["7"]

    def parse(*arguments: str) -> dict[str, Any]:
        return command.make_context(path, list(arguments), resilient_parsing=True).params

    assert parse(former, *value) == parse(standard, *value) != parse()


def test_every_option_and_argument_has_help() -> None:
    def find_undocumented(command: Any, path: str) -> list[str]:
        names = [f"{path} {option.name}" for option in command.params if not option.hidden and not option.help]
        for name, subcommand in getattr(command, "commands", {}).items():
            names += find_undocumented(subcommand, f"{path} {name}")
        return names

    assert find_undocumented(find_command(""), "rapid") == []


def test_help_shows_no_python_types() -> None:
    def list_terms(command: Any) -> list[str]:
        context = typer.Context(command)
        records = filter(None, (parameter.get_help_record(context) for parameter in command.params))
        terms = [*command.collect_usage_pieces(context), *(term for term, _ in records)]
        return terms + [term for each in getattr(command, "commands", {}).values() for term in list_terms(each)]

    terms = list_terms(find_command(""))
    assert "FILES_OR_FOLDERS..." in terms
    assert [term for term in terms if re.search(r"[<>{}]|list\[|\[\[|\.{4}", term)] == []
