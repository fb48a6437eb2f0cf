"""Name the field whose value a function has rejected."""

from collections.abc import Iterator
from contextlib import contextmanager

from rapid.errors import FieldError


@contextmanager
def attribute_to_field(field: str, error_type: type[FieldError]) -> Iterator[None]:
    """Raise a `ValueError` of the block as an error of this type, with the same reason and the name of the field."""
    try:
        yield
    except ValueError as error:
        raise error_type(field, str(error)) from error
