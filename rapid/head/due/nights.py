"""Decide which nights a change of calibs or exclusions reaches. This module has no I/O."""

from collections.abc import Sequence

from rapid.stores.results.due_jobs import DueMark, DueReason

MAX_NIGHTS = 30
"""Maximum number of nights that a calib has processed again. Older ones need a campaign."""

MAX_EARLIER_NIGHTS = 7
"""Number of nights before that of a new calib which are compared. They get it if they have none that is closer in time."""


def select_earlier_nights(days: Sequence[int], day_obs: int) -> list[int]:
    """Return the nights before a calib's own that may need it, from all nights (the newest first)."""
    return [night for night in days if night < day_obs][:MAX_EARLIER_NIGHTS]


def select_affected_nights(days: Sequence[int], mark: DueMark) -> list[int]:
    """Return the nights that a mark for several nights reaches, from all nights (the newest first)."""
    if mark.reason is DueReason.EXCLUSIONS:
        return [night for night in days if night >= mark.day_obs]
    recent = days[:MAX_NIGHTS]
    return [night for night in recent if night >= mark.day_obs] + select_earlier_nights(recent, mark.day_obs)
