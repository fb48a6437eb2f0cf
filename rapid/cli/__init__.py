"""The `rapid` command line."""

import os
import sys
from pathlib import Path
from typing import Annotated, TextIO, cast

import typer

from rapid.base.text.plain_text import PlainOutput, format_error_message
from rapid.cli.commands import RapidGroup
from rapid.errors import RapidError
from rapid.redaction import RedactedOutput
from rapid.system.default_camera import report_default_camera

REDIS_ADVICE = {
    "ConnectionError": "Redis is not reachable at that address. If the system is not running, start `rapid up`. It prints the URL for --redis or RAPID_REDIS_URL",
    "TimeoutError": "Redis does not respond: check that the server is running, and that --redis or RAPID_REDIS_URL points to it",
}
"""Advice for a failed connection to Redis, by the class name of the error."""

app = typer.Typer(
    name="rapid",
    cls=RapidGroup,
    no_args_is_help=True,
    add_completion=False,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
)


def _print_version(is_requested: bool) -> None:
    if is_requested:
        from rapid import __version__

        print(f"rapid {__version__}")
        raise typer.Exit


@app.callback()
def rapid(
    version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Quick-look analysis for telescopes: whether an exposure is good, seconds after the shutter closes."""
    del version
    # Read the settings file here, because even commands without settings need the cameras that it defines.
    if config_file := os.environ.get("RAPID_CONFIG"):
        from rapid.config import read_config_file

        read_config_file(Path(config_file))


def main() -> None:
    """Run `rapid`. An error prints one sentence on standard error; the exit status is 2 for wrong usage, otherwise 1."""
    sys.stdout = cast(TextIO, PlainOutput(sys.stdout))
    sys.stderr = cast(TextIO, RedactedOutput(sys.stderr))
    try:
        app()
    except SystemExit as end:
        if end.code in {0, None}:  # an error stays one sentence
            report_default_camera()
        raise
    except RapidError as error:
        print(f"rapid: {format_error_message(error.message)}", file=sys.stderr)
        # Errors of the job queue's Redis server carry the store name "board".
        if error.facts.get("store") == "board" and (advice := REDIS_ADVICE.get(str(error.facts.get("error")))):
            print(f"       {advice}", file=sys.stderr)
        sys.exit(1)
    except OSError as error:  # a full or read-only disk, missing permissions, a port in use
        file_suffix = f": {error.filename}" if error.filename else ""
        print(f"rapid: {format_error_message(f'{error.strerror or error}{file_suffix}')}", file=sys.stderr)
        sys.exit(1)
