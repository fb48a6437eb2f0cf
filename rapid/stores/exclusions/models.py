"""Exclusions: a user excludes a detector or an amp for a period and gives a reason.

An exclusion is never deleted. It ends at a given time, or is undone for all exposures. The history keeps it with the
names of those who set and ended it, so that old summaries can still be understood.
"""

import re
from datetime import datetime

from pydantic import Field

from rapid.documents import FrozenModel
from rapid.errors import FieldError, RefusedError

MAX_REASON_LENGTH = 500
MAX_NAME_LENGTH = 200

GROUP_FIELDS = ("camera", "author", "reason", "created_at", "valid_from", "valid_to", "ended_at")
"""The fields that exclusions share if they were made in one step, and none has been ended alone."""

UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f]")


class ExclusionError(FieldError):
    """A value of the request is not valid; ``field`` names it."""

    code = "bad_exclusion"


class ExcludedAlreadyError(RefusedError):
    """The detector or amp is already excluded for a part of that period."""

    code = "excluded_already"


class EndedAlreadyError(RefusedError):
    """The exclusion was ended already."""

    code = "ended_already"


class ExclusionTarget(FrozenModel):
    """A detector or one of its amps, to be excluded."""

    detector: int = Field(ge=0)
    detector_name: str
    amp: str | None = Field(default=None, description="Name of the amp; none for the whole detector.")

    @property
    def name(self) -> str:
        """``R22_S11``, or ``R22_S11/C00`` for an amp."""
        return self.detector_name if self.amp is None else f"{self.detector_name}/{self.amp}"


class Exclusion(ExclusionTarget):
    """A past, present or future exclusion of a detector or an amp."""

    id: int
    camera: str
    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH)
    author: str = Field(description="User who excluded it.")
    created_at: datetime = Field(description="Time at which the exclusion was made, UTC.")
    valid_from: datetime = Field(description="Start of the first excluded exposure, UTC.")
    valid_to: datetime | None = Field(
        default=None, description="Start of the first exposure included again, UTC; None means no end."
    )
    ended_by: str | None = Field(default=None, description="User who ended it early or undid it.")
    ended_at: datetime | None = Field(default=None, description="Time at which it was ended early or undone, UTC.")
    end_reason: str | None = None

    @property
    def is_undone(self) -> bool:
        """Whether it was undone: its period is empty."""
        return self.valid_to is not None and self.valid_to <= self.valid_from

    @property
    def description(self) -> str:
        """The reason as displays and summaries show it, with author and start."""
        return f"{self.reason} ({self.author}, since {self.valid_from:%Y-%m-%d %H:%M} UTC)"

    def covers(self, moment: datetime) -> bool:
        """Whether it applies to an exposure that starts at a given time [UTC, with zone]."""
        return self.valid_from <= moment and (self.valid_to is None or moment < self.valid_to)
