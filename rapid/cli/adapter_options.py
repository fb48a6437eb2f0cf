"""The options that adapters add to commands."""

from typing import Annotated, Any

import typer

from rapid.config import PREFIX
from rapid.system.adapters.adapter import Adapter, overrides
from rapid.system.adapters.registry import load_adapter_classes


def list_adapter_options(command: str) -> dict[str, Any]:
    """Return a command's options by the names of their settings, for `rapid.cli.shared_options.add_options`."""
    return {
        option.setting: _annotate(option.flag, option.placeholder, f"{option.help} [{PREFIX}{option.setting.upper()}].")
        for adapter in load_adapter_classes().values()
        for option in adapter.options
        if option.command == command
    }


def list_table_options() -> dict[str, Any]:
    """Return an option of `rapid import` for each adapter that can read past nights, by the adapter's name."""
    return {
        name: _annotate(f"--{name.replace('_', '-')}", "URL", "Read the tables from the server at this URL.")
        for name, adapter in load_adapter_classes().items()
        if overrides(adapter, Adapter.open_tables)
    }


def _annotate(flag: str, placeholder: str, help_text: str) -> Any:
    return Annotated[str | None, typer.Option(flag, metavar=placeholder, help=help_text)]
