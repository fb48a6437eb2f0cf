"""Refuse an option that takes one value and is given twice. Click would silently use the last one."""

from collections import Counter
from typing import Any

import typer

STRICT_COMMANDS = frozenset({"judge", "night"})
"""The commands that choose files. Scripts that start roles rely on a later option replacing an earlier one."""


def refuse_repeated_options(command: Any) -> None:
    """Change the parsing of a click command, or of the commands of a group."""
    if hasattr(command, "commands"):
        for subcommand in command.commands.values():
            refuse_repeated_options(subcommand)
        return

    def parse_args(context: Any, arguments: list[str]) -> Any:
        _, _, given = command.make_parser(context).parse_args(list(arguments))
        for option, count in Counter(given).items():
            if count > 1 and not (option.multiple or option.is_flag):
                raise typer.BadParameter("it takes one value, so give it only once", ctx=context, param=option)
        return type(command).parse_args(command, context, arguments)

    command.parse_args = parse_args
