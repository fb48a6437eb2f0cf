"""The outcome of comparing a new master with the calib in use, and with none."""

import math
from enum import StrEnum

from pydantic import ConfigDict, Field

from rapid.documents import Model

COMPARED_KINDS = ("bias", "dark", "flat")
"""The kinds of calib that are images of the detector's signature, in the order in which they are applied."""

HARMLESS_NOISE_FRACTION = 0.5
"""Offset, in units of a pixel's noise, that raises the error of even an unlit exposure by only about a tenth."""

OFFSET_WANDER_E = 10.0
"""Change of the offset between biases and darks that is usual for a camera without an overscan [electron]."""


class Standing(StrEnum):
    """How a master that has passed its verification is used."""

    ADMITTED = "admitted"
    """It replaces the calib in use."""

    SPARE = "spare"
    """It is sound, but its rival is better. It is used only for exposures that cannot get its rival."""

    UNCONFIRMED = "unconfirmed"
    """It disagrees with its rival. Each sky compares them; one that cannot tell gets a new flat, but an old bias or dark."""

    PROVISIONAL = "provisional"
    """It disagrees with its rival, but is more likely right. It is used unless the sky contradicts it."""

    DECIDED = "decided"
    """A person has set its state. Stored decisions of this kind may also be those of the sky."""

    def describe(self, state: str) -> str:
        """Return the word for people on a calib with this standing and a stored state."""
        return state if self in {Standing.ADMITTED, Standing.DECIDED} else self.value


class Admission(Model):
    """The decision on a new master."""

    model_config = ConfigDict(frozen=True)

    standing: Standing
    rival_id: str | None = Field(default=None, description="The calib with which it was compared.")
    comparison: str = Field(
        default="", description="A sentence on the errors that it, its rival and no calib leave in an exposure."
    )
    reason: str = Field(default="", description="A sentence on why it did not simply replace its rival.")
    series_scatter: float | None = Field(
        default=None, description="The scatter of its exposures' patterns, with which it can be compared again."
    )


def find_level_tolerance_e(kind: str, *, noise_e: float, has_overscan: bool) -> float:
    """Return the even change of a bias or dark that is no sign of stray light [electron]."""
    if has_overscan:
        return HARMLESS_NOISE_FRACTION * noise_e
    if kind == "bias":
        return math.inf  # Its level is the offset, which the temperature and the camera's settings change.
    return max(HARMLESS_NOISE_FRACTION * noise_e, OFFSET_WANDER_E)
