"""The table of `rapid` commands. A command's module is imported only when the command is used, for a quick start.

A new command needs a line in `COMMANDS`, and its name in `SECTIONS`. Another package registers a function or a
Typer group in the entry-point group ``rapid.commands``; the name ``calib.import`` adds a command to the group ``calib``.
"""

import sys
from collections import UserDict
from dataclasses import dataclass
from pkgutil import resolve_name
from typing import Any

import typer
from typer.core import TyperGroup

from rapid.base.runtime import plugins
from rapid.cli.config_option import list_command_words, move_option_first
from rapid.cli.placeholders import use_plain_placeholders
from rapid.cli.repeated_options import STRICT_COMMANDS, refuse_repeated_options
from rapid.cli.shared_options import add_shared_options
from rapid.errors import ConfigurationError

COMMAND_WORDS = "rapid.command_words"
"""The key in a context's ``meta`` of the arguments from the command's name onwards."""


@dataclass(frozen=True, slots=True)
class CommandEntry:
    """A command or a group of commands, as `rapid --help` lists it."""

    help: str
    target: str
    """The command's function or Typer group, as ``module:name``."""


COMMANDS = {
    "up": CommandEntry("Start the live analysis and its web pages on one machine.", "rapid.cli.up.command:up"),
    "judge": CommandEntry("Grade the exposures in files or folders.", "rapid.cli.judge.command:judge"),
    "demo": CommandEntry("Play a simulated night through the whole system and watch it.", "replay.commands.demo:demo"),
    "process": CommandEntry("Run a pipeline on raws and print the results.", "rapid.cli.process.command:process"),
    "status": CommandEntry("Show the newest verdict and what needs attention.", "rapid.cli.status.command:status"),
    "alerts": CommandEntry("Show, acknowledge and silence alerts; test rules.", "rapid.cli.alerts:alerts_app"),
    "jobs": CommandEntry("List and retry failed jobs.", "rapid.cli.jobs:jobs_app"),
    "night": CommandEntry(
        "Report on nights and targets; collect the files worth keeping.", "rapid.cli.night.command:night_app"
    ),
    "undo": CommandEntry("List the changes that people have made, or undo one.", "rapid.cli.undo:undo"),
    "focus": CommandEntry("Advise where to set the focuser.", "rapid.cli.focus:focus"),
    "export": CommandEntry("Write the calibrated image of an exposure as one FITS file.", "rapid.cli.export:export"),
    "baselines": CommandEntry(
        "Show what the verdict has learned; forget a part of it.", "rapid.cli.baselines:baselines_app"
    ),
    "control": CommandEntry("Show and change how the next exposures are processed.", "rapid.cli.control:control_app"),
    "exclude": CommandEntry(
        "Exclude bad detectors, amplifiers and exposures.", "rapid.cli.exclude.command:exclude_app"
    ),
    "request": CommandEntry("Request extra processing of chosen exposures.", "rapid.cli.request:request_app"),
    "campaign": CommandEntry("Reprocess whole nights.", "rapid.cli.campaign:campaign_app"),
    "import": CommandEntry(
        "Import and judge the measurements of past nights.", "rapid.cli.import_tables.command:import_tables"
    ),
    "visit": CommandEntry("Announce exposures, so that workers load calibs early.", "rapid.cli.visit:visit"),
    "calib": CommandEntry("Build, verify, certify and replace master calibs.", "rapid.cli.calib.command:calib_app"),
    "catalogue": CommandEntry("Make reference catalogues, for zero points.", "rapid.cli.catalogue:app"),
    "template": CommandEntry("Make sky templates, for difference images.", "rapid.cli.template:app"),
    "sinks": CommandEntry("Show and retry deliveries to other systems.", "rapid.cli.sinks.command:sinks_app"),
    "replay": CommandEntry("Simulate, record, play and compare nights.", "replay.cli:replay_app"),
    "camera": CommandEntry("Show a camera, or define a new one.", "rapid.cli.camera.command:camera"),
    "pipeline": CommandEntry("Show a pipeline, its payloads and their settings.", "rapid.cli.pipeline:pipeline"),
    "patterns": CommandEntry("Show which detectors a CCD selection pattern selects.", "rapid.cli.patterns:patterns"),
    "config": CommandEntry("Show the settings in effect, and where they came from.", "rapid.cli.config:config"),
    "cleanup": CommandEntry(
        "Show or delete expired pictures, star lists and calibs.", "rapid.cli.cleanup.command:cleanup"
    ),
    "migrate": CommandEntry("Migrate the results store of an older version.", "rapid.cli.migrate:migrate"),
    "acl": CommandEntry("Print an ACL file for Redis or Valkey.", "rapid.cli.acl:acl"),
    "warm-up": CommandEntry("Compile all numba kernels before the first use.", "rapid.cli.warm_up:warm_up"),
    "cluster": CommandEntry("Manage the roles as pods on Kubernetes.", "rapid.cli.cluster:cluster_app"),
    "head": CommandEntry("Run a head: find raws and enqueue their jobs.", "rapid.cli.roles:head"),
    "worker": CommandEntry("Run a worker: process jobs.", "rapid.cli.roles:worker"),
    "gather": CommandEntry("Run a gather: combine CCD results into verdicts.", "rapid.cli.roles:gather"),
    "display": CommandEntry("Run the display: the web pages.", "rapid.cli.roles:display"),
    "publish": CommandEntry("Publish results to RubinTV, ConsDB and others.", "rapid.cli.publish:publish"),
}

SHOWS_ALL_COMMANDS = "rapid.shows_all_commands"
"""The key in a context's ``meta`` that makes the help list the sections after the first as well."""

SECTIONS = {
    "Everyday commands": ("up", "judge", "status", "night", "alerts", "config", "demo"),
    "Telescope and camera": ("focus", "camera", "baselines"),
    "Calibration": ("calib", "export", "exclude", "catalogue", "template"),
    "Processing": ("process", "request", "campaign", "import", "control", "jobs", "pipeline", "patterns", "visit"),
    "Operations": ("undo", "cleanup", "cluster", "migrate", "sinks", "replay", "acl", "warm-up"),
    "Roles": ("head", "worker", "gather", "display", "publish"),
}
"""The commands under each heading of `rapid --help-all`. A role is a long-running process with one task."""


class FullSummaryGroup(TyperGroup):
    """A group whose help lists the whole first sentence of each command. Click would truncate it."""

    def get_summary(self, name: str) -> str:
        """Return the first sentence of a command's help."""
        return self.commands[name].get_short_help_str(sys.maxsize)

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write the list of commands that ``--help`` shows."""
        sections = {heading: names for heading, names in self.list_sections(ctx).items() if names}
        width = max((len(name) for names in sections.values() for name in names), default=0)
        for heading, names in sections.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), self.get_summary(name)) for name in names])

    def list_sections(self, ctx: Any) -> dict[str, list[str]]:
        """Return the names of the commands under each heading."""
        del ctx
        return {"Commands": [name for name, command in self.commands.items() if not command.hidden]}


def list_plugin_commands() -> list[str]:
    """Return the names of the top-level commands that packages register."""
    return [name for name in plugins.list_entry_points(plugins.COMMANDS) if "." not in name and name not in COMMANDS]


def add_command(app: typer.Typer, name: str) -> None:
    """Load a command or a group, and add it to an app."""
    command = resolve_name(COMMANDS[name].target) if name in COMMANDS else _load_plugin(name)
    if not isinstance(command, typer.Typer):
        app.command(name)(add_shared_options(command))
        return

    taken = {registered.name for registered in command.registered_commands}
    for full_name in plugins.list_entry_points(plugins.COMMANDS):
        group, _, subcommand = full_name.partition(".")
        if group == name and subcommand and subcommand not in taken:
            typer.Typer.command(command, subcommand)(add_shared_options(_load_plugin(full_name)))
    app.add_typer(command, name=name, cls=FullSummaryGroup)


def _load_plugin(name: str) -> Any:
    """Return a package's command. One that cannot be imported says so when it is run, so that the others still work."""
    try:
        return plugins.load_entry(plugins.COMMANDS, name)
    except ConfigurationError as error:
        reason = error

    def refuse() -> None:
        """Report why this command cannot be loaded."""
        raise reason

    return refuse


class LazyCommands(UserDict[str, Any]):
    """The commands of `rapid` by name. One that is None is imported when it is looked up, but not when names are listed."""

    def __getitem__(self, name: str) -> Any:
        if self.data[name] is None:
            parent = typer.Typer(rich_markup_mode=None)
            add_command(parent, name)
            command = self.data[name] = typer.main.get_group(parent).commands[name]
            use_plain_placeholders(command)
            if name in STRICT_COMMANDS:
                refuse_repeated_options(command)
        return self.data[name]


class RapidGroup(FullSummaryGroup):
    """The top-level group, which lists its commands without importing them."""

    def __init__(self, *, commands: Any = None, **kwargs: Any) -> None:
        super().__init__(commands={}, **kwargs)
        self.commands = LazyCommands(dict.fromkeys([*COMMANDS, *list_plugin_commands()]) | (commands or {}))

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the command line, in which ``--config`` may also follow the command."""
        args = move_option_first(args)
        ctx.meta[COMMAND_WORDS] = list_command_words(args)
        return super().parse_args(ctx, args)

    def list_sections(self, ctx: Any) -> dict[str, list[str]]:
        """Return the names of the commands under each heading; those that other programs add come last."""
        shown = list(SECTIONS.items())[: None if ctx.meta.get(SHOWS_ALL_COMMANDS) else 1]
        sections = {heading: [name for name in names if name in self.commands] for heading, names in shown}
        listed = {name for names in SECTIONS.values() for name in names}
        listed.update(() if ctx.meta.get(SHOWS_ALL_COMMANDS) else list_plugin_commands())
        return sections | {"Other commands": [name for name in self.commands if name not in listed]}

    def get_summary(self, name: str) -> str:
        """Return a command's summary from `COMMANDS`."""
        return COMMANDS[name].help if name in COMMANDS else super().get_summary(name)
