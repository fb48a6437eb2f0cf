"""Choose the settings file of a command: that of ``--config``, that of ``RAPID_CONFIG``, or the one in the current folder."""

import contextlib
import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from rapid.base.runtime.settings_file import (
    CONFIG_VARIABLE,
    FILE_NAMES,
    FOUND_VARIABLE,
    explain_distrust,
    find_settings_file,
)
from rapid.cli.output import print_note

OPTION = "--config"

SIMULATIONS = (("demo",), ("replay", "simulate"), ("replay", "play"))
"""Commands that ignore a file in the current folder, so that a simulation cannot reach a site's stores or phones."""


def list_command_words(arguments: Sequence[str]) -> list[str]:
    """Return the arguments from the command's name onwards, after `move_option_first` has ordered them."""
    return list(arguments[2:] if OPTION in arguments[:1] else arguments)


def move_option_first(arguments: Sequence[str]) -> list[str]:
    """Move ``--config FILE`` before the command, where it is defined. ``--config SETTING=VALUE`` belongs to the command.

    Examples
    --------
    >>> move_option_first(["up", "raws", "--config", "site.yaml"])
    ['--config', 'site.yaml', 'up', 'raws']
    >>> move_option_first(["request", "submit", "--config", "isr.flat=false"])
    ['request', 'submit', '--config', 'isr.flat=false']
    """
    moved: list[str] = []
    others: list[str] = []
    remaining = list(arguments)
    while remaining and remaining[0] != "--":
        argument = remaining.pop(0)
        name, equals, value = argument.partition("=")
        if name == OPTION and equals and "=" not in value:
            moved += [OPTION, value]
        elif argument == OPTION and remaining and "=" not in remaining[0]:
            moved += [OPTION, remaining.pop(0)]
        else:
            others.append(argument)
    return moved + others + remaining


@contextlib.contextmanager
def use_settings_file(named_file: Path | None, *, command: Sequence[str]) -> Iterator[None]:
    """Name the settings file in the environment during a ``with`` block, so that child processes use the same one."""
    previous = {name: os.environ.get(name) for name in (CONFIG_VARIABLE, FOUND_VARIABLE)}
    try:
        if named_file is not None:
            os.environ[CONFIG_VARIABLE] = str(named_file.expanduser().absolute())
            os.environ.pop(FOUND_VARIABLE, None)
        elif CONFIG_VARIABLE not in os.environ:
            is_simulation = any(tuple(command[: len(words)]) == words for words in SIMULATIONS)
            os.environ[CONFIG_VARIABLE] = os.environ[FOUND_VARIABLE] = "" if is_simulation else _find_trusted_file()
        # Read it now, because even commands without settings need the cameras that it defines.
        if (file := os.environ[CONFIG_VARIABLE]) and "--help" not in command:
            from rapid.config import read_config_file

            read_config_file(Path(file).expanduser())
        yield
    finally:
        for name, value in previous.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value


def _find_trusted_file() -> str:
    """Return the path of the settings file in the current folder, or an empty text. Tell the user about that file."""
    if (path := find_settings_file()) is None:
        return ""
    if reason := explain_distrust(path):
        notice = f"{path} is not loaded, because {reason}. If you trust it, give {OPTION} {path.name}."
    else:
        notice = f"settings from {path}"
    if ignored := [name for name in FILE_NAMES if name != path.name and os.path.lexists(name)]:
        notice += f"; {ignored[0]} beside it is ignored, so move its settings there"
    print_note(notice)
    return "" if reason else str(path)
