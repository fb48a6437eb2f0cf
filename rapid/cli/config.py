"""`rapid config`: show the settings in effect, and where each one came from."""

import sys
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson
from rapid.cli.output import print_json
from rapid.system.settings_in_effect import SettingInEffect, list_settings_in_effect

EVERYDAY_SETTINGS = ("raws", "data", "max_fwhm_arcsec", "notify", "host", "port", "workers", "keep_pictures_days")
"""The settings that a small telescope needs. They are shown even if they have their defaults."""


def config(
    word: Annotated[str, typer.Argument(help="Explain the settings whose name or description has this word.")] = "",
    explain_all: Annotated[bool, typer.Option("--all", help="Explain every setting.")] = False,
    as_json: AsJson = False,
) -> None:
    """Show the settings in effect, and where each one came from. Secrets are hidden.

    Example: rapid config fwhm

    An option of a command overrides the environment, which overrides the settings file. That file is rapid.yaml in the
    current folder, unless --config or RAPID_CONFIG names another.
    """
    settings = [
        setting
        for setting in list_settings_in_effect()
        if word.lower() in f"{setting.variable} {setting.description}".lower()
    ]
    if not settings:
        raise typer.BadParameter(f"no setting has the word {word[:40]!r}")
    if as_json:
        print_json([setting.to_json() for setting in settings])
    elif word:
        _explain(settings)
    else:
        shown = [setting for setting in settings if setting.is_set or setting.name in EVERYDAY_SETTINGS]
        _print_table(sorted(shown, key=lambda setting: not setting.is_set))
        if explain_all or not sys.stdout.isatty():
            print("\nAll settings:\n")
            _explain(settings)
        else:
            print("\nAll others have their defaults. `rapid config WORD` and `rapid config --all` explain them.")


def _print_table(settings: list[SettingInEffect]) -> None:
    rows = [("setting", "value", "from"), *((each.name, each.value or "-", each.origin) for each in settings)]
    name_width, value_width = (min(max(len(row[column]) for row in rows), 40) for column in (0, 1))
    for name, value, origin in rows:
        print(f"{name:{name_width}}  {one_line(value):{value_width}}  {one_line(origin)}")


def _explain(settings: list[SettingInEffect]) -> None:
    for setting in settings:
        print(f"{setting.variable}\n    {setting.description}\n    default: {setting.default or '(empty)'}")
        if setting.is_set:
            print(f"    in effect: {one_line(setting.value)}, from {one_line(setting.origin)}")
