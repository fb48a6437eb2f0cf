"""Arguments that several commands take."""

import typer

from rapid.definitions.exposure.identifier_parsing import parse_day


def read_day(text: int | str) -> int:
    """Return the observing day that an argument names; anything else is a usage error."""
    try:
        return parse_day(text)
    except ValueError as error:
        raise typer.BadParameter(str(error)) from None
