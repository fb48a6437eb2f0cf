"""Show the values of options and arguments in ``--help`` as words such as FOLDER, and not as Python types."""

import re
from functools import partial
from typing import Any

_TYPE = re.compile(r" <(?:list\[)?(?P<name>.*?)\]?>(?:\.\.\.)?")

WORD_BY_PARAMETER = {
    "data": "FOLDER", "raws": "FOLDER", "redis": "URL", "redis_url": "URL", "consdb": "URL", "host": "ADDRESS", "port": "PORT",
    "metrics_port": "PORT", "timeout": "SECONDS", "timeout_s": "SECONDS", "requirements": "FILE", "rules": "FILE",
    "camera": "NAME", "reason": "TEXT", "ingest_rules": "FILE",
}  # fmt: skip
_WORD_BY_TYPE = {"int": "N", "float": "NUMBER", "path": "PATH", "datetime": "TIME"}


def use_plain_placeholders(command: Any) -> None:
    """Change the help of a click command and of its subcommands."""
    for parameter in command.params:
        if parameter.param_type_name == "argument":
            parameter.get_help_record = partial(_describe_argument, parameter)
            parameter.get_usage_pieces = partial(_list_usage_pieces, parameter)
        else:
            parameter.get_help_record = partial(_describe_option, parameter)
    for subcommand in getattr(command, "commands", {}).values():
        use_plain_placeholders(subcommand)


def _describe_option(option: Any, context: Any) -> tuple[str, str] | None:
    def choose_word(match: re.Match[str]) -> str:
        if "|" in match["name"]:
            return f" {match['name']}"  # the choices
        own_word = max(option.opts, key=len).rpartition("-")[2].upper()
        type_name = match["name"].lower().removesuffix(" range")
        return " " + (WORD_BY_PARAMETER.get(option.name) or _WORD_BY_TYPE.get(type_name, own_word))

    record = type(option).get_help_record(option, context)
    return record and (_TYPE.sub(choose_word, record[0]), _spell_range(record[1]))


def _spell_range(text: str) -> str:
    """Replace a range such as ``x>=1`` by words.

    Examples
    --------
    >>> _spell_range("Workers.  [x>=1]"), _spell_range("[default: 2; 1<=x<=9]")
    ('Workers.  [at least 1]', '[default: 2; 1 to 9]')
    """
    return re.sub(r"([-\d.]+)<=x<=", r"\1 to ", text).replace("x>=", "at least ").replace("x<=", "at most ")


def _describe_argument(argument: Any, context: Any) -> tuple[str, str] | None:
    record = type(argument).get_help_record(argument, context)
    if record is None:
        return None
    choices = match["name"] if (match := _TYPE.search(record[0])) and "|" in match["name"] else ""
    return f"{_name_argument(argument)} {choices}".rstrip(), record[1]


def _list_usage_pieces(argument: Any, _context: Any) -> list[str]:
    return [_name_argument(argument) if argument.required else f"[{_name_argument(argument)}]"]


def _name_argument(argument: Any) -> str:
    name = str(argument.metavar or argument.name.upper()).removesuffix("...")
    if name.startswith("[") and name.endswith("]"):
        name = name[1:-1].removesuffix("...")
    return name if argument.nargs == 1 else f"{name}..."
