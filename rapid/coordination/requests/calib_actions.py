"""The actions that requests take on calibs, and the resulting status.

This module imports little, so that the client loads quickly.
"""

from typing import Literal

from pydantic import Field

from rapid.documents import FrozenModel, from_attributes
from rapid.stores.results.models import CalibRecord, CalibState

MAX_CALIBS = 5000
"""Maximum number of calibs in one request: the detectors of the largest camera times its filters."""

CalibAction = Literal["verify", "certify", "reject", "withdraw"]

ACTION_BY_STATE: dict[CalibState, CalibAction] = {
    CalibState.CERTIFIED: "certify",
    CalibState.REJECTED: "reject",
    CalibState.WITHDRAWN: "withdraw",
}
"""The action that leads to each state."""


class CalibStatus(FrozenModel):
    """The state of a calib."""

    calib_id: str
    state: CalibState
    outcome: str | None = Field(default=None, description="Outcome of the verification; None without one.")
    failures: tuple[str, ...] = Field(
        default=(), description='Failed tests, each as amplifier and test name: "C00 NOISE".'
    )
    is_overridden: bool = Field(default=False, description="Whether it was certified although it did not pass.")

    @classmethod
    def of(cls, record: CalibRecord) -> "CalibStatus":
        """Return the status of a calib's record."""
        return from_attributes(cls, record)
