"""The `rapid` command line."""

import contextlib
import sys
from pathlib import Path
from typing import Annotated, TextIO, cast

import typer

from rapid.base.runtime.offline import keep_astropy_offline
from rapid.base.runtime.process_start import as_short_command
from rapid.base.text.plain_text import PlainOutput, format_error_message
from rapid.cli.commands import COMMAND_WORDS, SHOWS_ALL_COMMANDS, RapidGroup
from rapid.cli.config_option import list_command_words, move_option_first, use_settings_file
from rapid.cli.options import parse_path
from rapid.cli.timeouts import exit_if_abandoned
from rapid.errors import RapidError
from rapid.redaction import RedactedOutput
from rapid.system.default_camera import report_default_camera

REDIS_PROBLEMS = {
    "ConnectionError": "The system is not running, or its Redis server is not reachable. Start it with `rapid up FOLDER`. "
    "If it runs elsewhere, name its data folder with --data, or its server with --redis.",
    "TimeoutError": "The system's Redis server does not respond. Check that it is running, and that --redis or "
    "RAPID_REDIS_URL points to it.",
}
"""What a failed connection to Redis means for the user, by the class name of the error."""

SHORT_COMMANDS = frozenset(
    {
        "alerts",
        "baselines",
        "config",
        "control",
        "exclude",
        "export",
        "focus",
        "jobs",
        "night",
        "process",
        "status",
        "undo",
    }
)
"""The commands that spend most of their time starting. None of them serves HTTP or starts roles."""

app = typer.Typer(
    name="rapid",
    cls=RapidGroup,
    no_args_is_help=True,
    epilog="`rapid --help-all` also lists the commands for focus, calibration, reprocessing and operations.",
    add_completion=False,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
)


def _print_version(is_requested: bool) -> None:
    if is_requested:
        from rapid import __version__

        print(f"rapid {__version__}")
        raise typer.Exit


def _print_all_commands(context: typer.Context, is_requested: bool) -> None:
    if is_requested:
        context.meta[SHOWS_ALL_COMMANDS], context.command.epilog = True, None
        print(context.get_help())
        raise typer.Exit


@app.callback()
def rapid(
    context: typer.Context,
    config: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            parser=parse_path,
            help="Settings file for any command, in place of rapid.yaml in the current folder [RAPID_CONFIG].",
        ),
    ] = None,
    version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
    help_all: Annotated[
        bool,
        typer.Option("--help-all", callback=_print_all_commands, is_eager=True, help="List all commands and exit."),
    ] = False,
) -> None:
    """Quick-look analysis for telescopes: whether an exposure is good, seconds after the shutter closes.

    To begin, run `rapid up FOLDER` during the night, or `rapid judge FOLDER` after it. `rapid COMMAND --help` explains a
    command.
    """
    del version, help_all
    context.with_resource(use_settings_file(config, command=context.meta.get(COMMAND_WORDS, ())))


def main() -> None:
    """Run `rapid`. An error prints one sentence on standard error; the exit status is 2 for wrong usage, otherwise 1."""
    sys.stdout = cast(TextIO, PlainOutput(sys.stdout))
    sys.stderr = cast(TextIO, RedactedOutput(sys.stderr))
    keep_astropy_offline()
    try:
        with _speed_up(sys.argv[1:]):
            _run_command()
    except SystemExit as end:
        if not isinstance(end.code, str):
            exit_if_abandoned(end.code or 0)
        raise


def _speed_up(arguments: list[str]) -> contextlib.AbstractContextManager[None]:
    name = next(iter(list_command_words(move_option_first(arguments))), "")
    return as_short_command(will_log=name != "status") if name in SHORT_COMMANDS else contextlib.nullcontext()


def _run_command() -> None:
    try:
        app()
    except SystemExit as end:
        if end.code in {0, None}:  # an error stays one sentence
            report_default_camera()
        raise
    except RapidError as error:
        message = format_error_message(error.message)
        # Errors of the job queue's Redis server carry the store name "board".
        if error.facts.get("store") == "board" and (problem := REDIS_PROBLEMS.get(str(error.facts.get("error")))):
            message = f"{problem}\n       ({message})"
        print(f"rapid: {message}", file=sys.stderr)
        sys.exit(1)
    except OSError as error:  # a full or read-only disk, missing permissions, a port in use
        file_suffix = f": {error.filename}" if error.filename else ""
        print(f"rapid: {format_error_message(f'{error.strerror or error}{file_suffix}')}", file=sys.stderr)
        sys.exit(1)
