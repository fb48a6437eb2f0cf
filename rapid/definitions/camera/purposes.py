"""The rows of the table that says what exposures are for. `rapid.definitions.exposure.purpose` applies it."""

from collections.abc import Iterable
from enum import StrEnum
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

from pydantic import Field, field_validator

from rapid.definitions.camera.headers import IMAGE_TYPES
from rapid.documents import FrozenModel


class Purpose(StrEnum):
    """What an exposure is for."""

    SCIENCE = "science"
    ENGINEERING = "engineering"
    """Like science, but it may be taken in a closed dome."""
    ALIGNMENT = "alignment"
    """A step of a loop that corrects the optics. It may be poor as long as the loop converges."""
    FOCUS = "focus"
    """Out of focus on purpose."""
    CALIBRATION = "calibration"
    """An input of a master."""
    TRANSFER_CURVE = "transfer_curve"
    """A flat of a series whose levels range from almost no light to beyond the full well."""
    TEST = "test"
    """Anything else, of which nothing is expected."""

    @property
    def is_routine(self) -> bool:
        """Whether such exposures show the instrument in its normal state, so that usual values are learned from them."""
        return self in {Purpose.SCIENCE, Purpose.ENGINEERING, Purpose.CALIBRATION}

    @property
    def is_experiment(self) -> bool:
        """Whether such exposures may miss any limit on purpose, so that they raise no alert."""
        return self in {Purpose.TRANSFER_CURVE, Purpose.TEST}


class Labels(NamedTuple):
    """The header values from which the purpose of an exposure follows."""

    camera: str | None
    image_type: str
    reason: str | None
    program: str | None
    group_id: str | None


class PurposeRule(FrozenModel):
    """The purpose of the exposures that match all given lists. In these, ``*`` and ``?`` are wildcards, and case is ignored."""

    purpose: Purpose = Field(description="What the exposures are for.")
    cameras: tuple[str, ...] = Field(default=(), description="Names of cameras.")
    image_types: tuple[str, ...] = Field(default=(), description="Image types, such as flat or acq.")
    reasons: tuple[str, ...] = Field(default=(), description="Values of REASON.")
    programs: tuple[str, ...] = Field(default=(), description="Values of PROGRAM.")
    groups: tuple[str, ...] = Field(default=(), description="Values of GROUPID.")

    @field_validator("cameras", "image_types", "reasons", "programs", "groups", mode="before")
    @classmethod
    def _allow_single_value(cls, value: Any) -> Any:
        return (value,) if isinstance(value, str) else value

    @field_validator("image_types")
    @classmethod
    def _check_image_types(cls, image_types: tuple[str, ...]) -> tuple[str, ...]:
        for image_type in image_types:
            if image_type.strip().lower() not in IMAGE_TYPES:
                raise ValueError(f"{image_type!r} is not one of {', '.join(IMAGE_TYPES)}")
        return image_types

    def matches(self, labels: Labels) -> bool:
        """Return whether the rule applies to an exposure."""
        patterns = self.cameras, self.image_types, self.reasons, self.programs, self.groups
        return all(map(_is_listed, labels, patterns))


def _is_listed(value: str | None, patterns: tuple[str, ...]) -> bool:
    return not patterns or any(fnmatchcase((value or "").lower(), pattern.strip().lower()) for pattern in patterns)


def match_purpose(rules: Iterable[PurposeRule], labels: Labels) -> Purpose | None:
    """Return the purpose that the first matching rule gives; None if none matches."""
    return next((rule.purpose for rule in rules if rule.matches(labels)), None)
