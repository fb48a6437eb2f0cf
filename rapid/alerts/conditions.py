"""Validate the conditions of alert rules, and refuse those that no value can meet."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from types import NoneType
from typing import Any, get_args

from rapid.base.runtime.numbers import is_number
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.pipeline.models import ValueCondition, is_met

GRADES = ("good", "usable", "bad")
NUMERIC_FORM = "a number without quotes or unit, such as 2, or limits like {min: 12} or {min: 2, max: 3}"

_NUMBER = r"[-+−]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?"
_COMPARISON = re.compile(rf"\s*([<>=≤≥≠]|!=).*|\s*{_NUMBER}\s*(%|(\.\.+|…|–|,|to)\s*{_NUMBER}\s*)")
"""Texts that people write for a comparison, a range, a percentage or a number with a decimal comma."""


@dataclass(frozen=True)
class ValueDomain:
    """The possible values of the quantity that a rule watches.

    Attributes
    ----------
    types
        Some of `float`, `str` and `bool`.
    choices
        All possible strings, if there are only a few, as for the image type.
    """

    types: tuple[type, ...] = (float, str, bool)
    choices: tuple[str, ...] = ()
    minimum: float = -math.inf
    maximum: float = math.inf

    @classmethod
    def from_header_field(cls, name: str) -> "ValueDomain":
        """Return the domain of a field of `ExposureInfo`."""
        field = ExposureInfo.model_fields[name]
        field_types = set(get_args(field.annotation) or [field.annotation]) - {NoneType}
        if field_types == {ImageType}:
            return cls((str,), choices=tuple(image_type.value for image_type in ImageType))
        if field_types <= {int, float}:
            lower_bounds = [bound.ge for bound in field.metadata if hasattr(bound, "ge")]
            upper_bounds = [bound.le for bound in field.metadata if hasattr(bound, "le")]
            return cls(
                (float,), minimum=max(lower_bounds, default=-math.inf), maximum=min(upper_bounds, default=math.inf)
            )
        return cls((bool,)) if field_types == {bool} else cls((str,))

    @property
    def allowed_form(self) -> str:
        """What a condition may be, for an error message."""
        if self.choices:
            return f"one of {', '.join(self.choices)}, or a list of them"
        if self.types == (bool,):
            return "true or false"
        if self.types == (str,):
            return 'a text in quotes, a list of texts, or a pattern like {like: "r_*"}'
        bounds = [f"at least {self.minimum:g}"] * math.isfinite(self.minimum)
        bounds += [f"at most {self.maximum:g}"] * math.isfinite(self.maximum)
        text = "a text, " if str in self.types else ""
        return text + NUMERIC_FORM + (f"; the value is {' and '.join(bounds)}" if bounds else "")

    def list_test_values(self, *conditions: Any) -> list[Any]:
        """Return values to test conditions with: those that they mention, the adjacent floats, and None (not measured)."""
        mentioned = [
            value
            for condition in conditions
            for alternative in list_alternatives(condition)
            for value in _iter_mentioned_values(alternative)
        ]
        examples: list[Any] = [None]
        if float in self.types:
            numbers = [value for value in mentioned if is_number(value)]
            numbers += [0.0, self.minimum, self.maximum]
            neighbours = (
                neighbour
                for mentioned_number in numbers
                if math.isfinite(mentioned_number)
                for neighbour in (
                    mentioned_number,
                    *(math.nextafter(mentioned_number, direction) for direction in _INFINITIES),
                )
            )
            examples += [number for number in neighbours if self.minimum <= number <= self.maximum]
        if str in self.types:
            texts = [value for value in mentioned if isinstance(value, str) and not _COMPARISON.fullmatch(value)]
            examples += self.choices or [*texts, "\0"]  # "\0" stands for any string that no condition mentions
        return examples + [True, False] * (bool in self.types)

    def check(self, condition: Any) -> Any:
        """Validate a condition and return it; values that must be one of `choices` are converted to lower case.

        Raises
        ------
        ValueError
            Raised, with the allowed form, if no value meets the condition or one of its alternatives.
        """
        alternatives = [
            alternative.lower() if self.choices and isinstance(alternative, str) else alternative
            for alternative in list_alternatives(condition)
        ]
        if self.choices == GRADES and len(alternatives) > 1:
            alternatives = [
                alternative for alternative in alternatives if alternative != "cannot_tell"
            ]  # rules never see this grade
        if not alternatives:
            raise ValueError(f"an empty list can never match; write {self.allowed_form}")
        for alternative in alternatives:
            is_pattern = isinstance(alternative, ValueCondition) and alternative.like is not None and not self.choices
            if not is_pattern and not any(is_met(alternative, value) for value in self.list_test_values(alternative)):
                displayed_value = (
                    alternative.model_dump(exclude_none=True)
                    if isinstance(alternative, ValueCondition)
                    else alternative
                )
                raise ValueError(f"{displayed_value!r} is never met; write {self.allowed_form}")
        return alternatives if isinstance(condition, list) else alternatives[0]


_INFINITIES = (-math.inf, math.inf)


def list_alternatives(condition: Any) -> list[Any]:
    """Return the alternatives of a condition, which is a list of them, a single one, or None."""
    return [] if condition is None else condition if isinstance(condition, list) else [condition]


def _iter_mentioned_values(alternative: Any) -> Iterator[Any]:
    if not isinstance(alternative, ValueCondition):
        yield alternative
        return
    yield from (limit for limit in (alternative.min, alternative.max) if limit is not None)
    if alternative.like is not None:
        yield re.sub(r"\[(.)[^\]]*\]", r"\1", alternative.like)  # a text that the pattern matches
