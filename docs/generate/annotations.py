"""Take type annotations apart."""

import enum
from collections.abc import Iterator
from typing import Any, Literal, get_args, get_origin


def list_types(annotation: Any) -> Iterator[type]:
    """Yield the classes that an annotation names."""
    if get_origin(annotation) is None and isinstance(annotation, type):
        yield annotation
    for argument in get_args(annotation):
        yield from list_types(argument)


def list_choices(annotation: Any) -> Iterator[str]:
    """Yield the values of the literals and enumerations in an annotation."""
    if get_origin(annotation) is Literal:
        yield from get_args(annotation)
    elif get_origin(annotation) is None and isinstance(annotation, enum.EnumType):
        yield from (member.value for member in annotation)
    else:
        for argument in get_args(annotation):
            yield from list_choices(argument)
