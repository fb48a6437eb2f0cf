"""Former spellings of commands and options. They keep working, but `--help` and the manual do not show them."""

import copy
from typing import Any

FORMER_COMMANDS = {
    "alerts": {"seen": "acknowledge"},
    "campaign": {"holes": "missing"},
    "ingest": {"aside": "failed"},
    "night": {"verdicts": "overrides"},
    "sinks": {"dead": "failed"},
}
"""For each group of commands, a mapping from each former subcommand to its current name."""

FORMER_OPTIONS = {
    "campaign compare": {"--rel": "--rtol"},
    "campaign start": {"--holes": "--missing", "--of": "--source-run"},
    "cluster plan": {"--measured": "--costs-from"},
    "cluster rollout": {"--watch": "--compare-timeout"},
    "ingest wait": {"--timeout-s": "--timeout"},
    "publish": {"--timeout-s": "--timeout"},
    "replay play": {"--straight": "--direct", "--plain": "--uncompressed"},
    "replay simulate": {"--plain": "--uncompressed"},
    "request submit": {"--anew": "--reprocess", "--when-whole": "--when-complete"},
}
"""For each command, a mapping from each former flag to its current one."""


def add_former_spellings(command: Any, command_path: str) -> None:
    """Add the former spellings to a click command and to its subcommands, as hidden aliases.

    Parameters
    ----------
    path
        The words that follow ``rapid`` to run the command, such as ``campaign start``.
    """
    for former, current in FORMER_OPTIONS.get(command_path, {}).items():
        # The copy keeps the parameter name of the current option, so its value reaches the same function argument.
        alias = copy.copy(next(option for option in command.params if current in option.opts))
        alias.opts, alias.hidden, alias.expose_value = [former], True, False
        command.params.append(alias)
    for name, subcommand in getattr(command, "commands", {}).items():
        add_former_spellings(subcommand, f"{command_path} {name}")
    for former, current in FORMER_COMMANDS.get(command_path, {}).items():
        alias = copy.copy(command.commands[current])
        alias.name, alias.hidden = former, True
        command.commands[former] = alias
