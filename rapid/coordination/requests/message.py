"""The base class and field types that the models of requests share."""

from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from rapid.coordination.requests.spellings import read_exposure_name, read_image_type
from rapid.definitions.exposure.identifier_parsing import parse_range
from rapid.definitions.exposure.ids import MAX_EXPOSURE_ID
from rapid.definitions.exposure.models import ImageType
from rapid.documents import FrozenModel

FIRST_EXPOSURE_ID = 10**12
"""Numbers below this one are sequence numbers, because an id begins with its night."""

ExposureId = Annotated[int, Field(gt=0, le=MAX_EXPOSURE_ID), BeforeValidator(read_exposure_name)]
ImageTypeName = Annotated[ImageType, BeforeValidator(read_image_type)]


class RequestModel(FrozenModel):
    """A part of a request or of its record; unknown fields are refused."""


def optional_field(description: str) -> Any:
    """Return an optional field that is serialized only if it is set."""
    return Field(default=None, description=description, exclude_if=lambda value: value is None)


def read_range(value: Any) -> Any:
    """Parse ``first-last`` and ``first..last`` as a range, and digits or a name as an id; leave anything else unchanged.

    Examples
    --------
    >>> read_range("2026112000012-20")
    {'first': 2026112000012, 'last': 2026112000020}
    >>> read_range("12"), read_range("newest")
    (12, 'newest')
    """
    if isinstance(value, str):
        bounds = parse_range(value)
        if bounds is not None:
            return {"first": bounds[0], "last": bounds[1]}
        text = value.strip()
        if text.isascii() and text.isdigit() and len(text) < 20:
            return int(text)
    return read_exposure_name(value)


def is_exposure_name(value: Any) -> bool:
    """Return whether a value must be looked up among the processed exposures, because it is no id or range of ids.

    Examples
    --------
    >>> is_exposure_name("21:04"), is_exposure_name("12-14"), is_exposure_name("2026112000012-20")
    (True, True, False)
    """
    if type(value) not in {int, str}:
        return False
    read = read_range(value)
    first = read["first"] if isinstance(read, dict) else read
    return isinstance(first, str) or 0 <= first < FIRST_EXPOSURE_ID
