"""List the commands of ``rapid`` with their arguments and options.

The text is made from the declarations of the parameters, because each version of Typer formats its help differently.
"""

import inspect
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any, get_args

import typer
from typer.models import ParameterInfo

from docs.generate.annotations import list_choices, list_types
from docs.generate.markdown import format_block, format_code, format_paragraphs, format_table, format_text, join_blocks
from rapid.cli import app
from rapid.cli.placeholders import WORD_BY_PARAMETER

WORD_BY_TYPE: dict[type, str] = {int: "N", float: "NUMBER", Path: "PATH", datetime: "TIME"}
"""The placeholder of an option's value."""

LARGEST_SHOWN_BOUND = 1e9
"""Larger ones only keep a number within what can be stored."""


def render() -> str:
    """Return a section for each command, in alphabetical order."""
    return join_blocks(_describe(typer.main.get_command(app), ["rapid"]))


def _describe(command: Any, words: list[str]) -> Iterator[str]:
    # Typer may bring its own copy of click, so a group is recognised by its attributes and not by its class.
    subcommands = {name: one for name, one in sorted(getattr(command, "commands", {}).items()) if not one.hidden}
    parameters = [parameter for parameter in command.params if not parameter.hidden]
    arguments = [parameter for parameter in parameters if parameter.param_type_name == "argument"]
    options = [parameter for parameter in parameters if parameter not in arguments]
    usage = [*words, *["[OPTIONS]"] * bool(options), *["COMMAND"] * bool(subcommands)]
    usage += [_name_argument(one) if one.required else f"[{_name_argument(one)}]" for one in arguments]
    declared = inspect.signature(command.callback, eval_str=True).parameters if parameters else {}
    rows = [(format_code(_name_argument(one)), _explain(one, declared[one.name])) for one in arguments]
    rows += [(format_code(_name_option(one, declared[one.name])), _explain(one, declared[one.name])) for one in options]
    yield f"{'#' * max(len(words), 2)} {' '.join(words)}"
    yield format_block(" ".join(usage))
    for paragraph in inspect.cleandoc(command.help or "").partition("\f")[0].split("\n\n"):
        if paragraph.startswith("Example: ") and "\n" not in paragraph:
            yield f"Example: {format_code(paragraph.removeprefix('Example: '))}"
        else:
            yield from format_paragraphs(paragraph)
    yield format_table(("Argument or option", "Description"), rows)
    for name, subcommand in subcommands.items():
        yield from _describe(subcommand, [*words, name])


def _name_argument(argument: Any) -> str:
    name = str(argument.metavar or argument.name.upper()).strip("[].")
    return name if argument.nargs == 1 else f"{name}..."


def _name_option(option: Any, declaration: inspect.Parameter) -> str:
    names = " / ".join(", ".join(sorted(opts, key=len)) for opts in (option.opts, option.secondary_opts) if opts)
    if option.is_flag or option.count:
        return names
    choices = "|".join(list_choices(declaration.annotation))
    word = next(filter(None, map(WORD_BY_TYPE.get, list_types(declaration.annotation))), "TEXT")
    return f"{names} {option.metavar or choices or WORD_BY_PARAMETER.get(option.name, word)}"


def _explain(parameter: Any, declaration: inspect.Parameter) -> str:
    candidates = (*get_args(declaration.annotation), declaration.default)
    info = next((one for one in candidates if isinstance(one, ParameterInfo)), typer.Option())
    sentences = [format_text(info.help)]
    low, high = info.min, None if (info.max or 0) > LARGEST_SHOWN_BOUND else info.max
    if low is not None and high is not None:
        sentences.append(f"From {low:.10g} to {high:.10g}.")
    elif low is not None or high is not None:
        sentences.append(f"At least {low:.10g}." if high is None else f"At most {high:.10g}.")
    default = parameter.show_default if isinstance(parameter.show_default, str) else parameter.default
    if parameter.required:
        sentences.append("Required.")
    elif isinstance(default, bool):
        if parameter.secondary_opts:
            sentences.append(f"Default: `{(parameter.opts if default else parameter.secondary_opts)[0]}`.")
    elif parameter.show_default and default not in (None, "", (), []) and not callable(default):
        sentences.append(f"Default: {format_code(getattr(default, 'value', default))}.")
    return " ".join(filter(None, sentences))
