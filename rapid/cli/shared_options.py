"""Give commands their stores, job queue or client, together with the options that locate them.

A command declares a parameter such as ``stores: DataStores``. It then has the options of the function that opens the
stores, and they are closed when it ends.
"""

import functools
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from inspect import Parameter, signature
from typing import Any, TypeVar

import typer

Command = TypeVar("Command", bound=Callable[..., Any])


@dataclass(frozen=True)
class OpenedBy:
    """The annotation of a parameter whose value a function opens. That function's parameters are options of the command."""

    open_value: Callable[..., AbstractContextManager[Any]]


def add_shared_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Return a command that takes options in place of its first parameter, if that is annotated with `OpenedBy`."""
    first, *others = signature(command).parameters.values() or [None]
    opened_by = getattr(getattr(first, "annotation", None), "__metadata__", [None])[0]
    if not isinstance(opened_by, OpenedBy):
        return command
    options = signature(opened_by.open_value).parameters

    @functools.wraps(command)
    def run(**values: Any) -> Any:
        with opened_by.open_value(**{name: values.pop(name) for name in options}) as value:
            return command(value, **values)

    parameters = [*others, *(option.replace(kind=Parameter.KEYWORD_ONLY) for option in options.values())]
    # Typer reads both the signature and the annotations.
    vars(run)["__signature__"] = signature(command).replace(parameters=parameters)
    run.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}
    return run


class CommandGroup(typer.Typer):
    """A group of commands that may use `OpenedBy`. Without arguments, it prints its help."""

    def __init__(self, help: str | None = None, *, no_args_is_help: bool = True) -> None:
        super().__init__(help=help, no_args_is_help=no_args_is_help, add_completion=False, rich_markup_mode=None)

    def command(self, *arguments: Any, **keywords: Any) -> Callable[[Command], Command]:
        """Return a decorator that adds a command, as `typer.Typer.command` does."""
        register = super().command(*arguments, **keywords)

        def add(command: Command) -> Command:
            register(add_shared_options(command))
            return command

        return add
