"""The actions that verdicts advise: their codes, their values, and what a conditional one becomes when its fault recurs.

An action that is not listed in `Advice` has the code of its message, ``KIND.VARIANT``. List it here if several messages
advise it, if it has a value, or if it waits for the next exposures.
"""

import math
from enum import StrEnum
from typing import Literal, NamedTuple, Self

from pydantic import Field

from payloads.focus.points import FocuserUnit
from rapid.documents import FrozenModel

REPEATED_SUFFIX = "_again"
"""The end of the variant of a message whose condition has been met."""
N_REMEMBERED = 10
"""Number of earlier exposures within which a sporadic fault counts as happening again."""
FOCUS_UNITS = frozenset({"µm", "mm", "steps"})
"""The units of the evidence from which an action takes its value."""
SAME_VALUE_SIGMAS = 2.0
"""Difference of two values, in units of its error, within which they are one order. One sigma would split every third."""


class Advice(StrEnum):
    """The template of an action. Its code is its name in lower case, unless it shares the code that follows it."""

    _shared_code: str

    def __new__(cls, template: str, shared_code: str = "") -> Self:
        """Create a member from a row of the table."""
        member = str.__new__(cls, template)
        member._value_ = template
        member._shared_code = shared_code
        return member

    @property
    def code(self) -> str:
        """Its stable name, for programs."""
        return self._shared_code or self.name.lower()

    MOVE_HEXAPOD = "Move the camera hexapod by {move:+.0f} µm."
    SET_FOCUSER = "Set the focuser to {position}."
    RETURN_FOCUSER = "Return the focuser to {position}.", "set_focuser"
    SET_FOCUSER_UNLESS_DELIBERATE = "Set the focuser to {position}, unless the defocus is deliberate.", "set_focuser"
    SWEEP_FOCUS = "Run a focus sweep."
    SWEEP_FOCUS_UNLESS_DELIBERATE = "Run a focus sweep, unless the defocus is deliberate.", "sweep_focus"
    SWEEP_FOCUS_AT_BREAK = "Run a focus sweep at the next break.", "sweep_focus"
    MEASURE_TILT = "Run a focus sweep at the next break, which also measures the tilt.", "sweep_focus"
    TAKE_DONUT_PAIR = "Take a donut pair and let the active optics correct it."
    FIND_DIRECTION = "Take a donut pair to find the direction.", "take_donut_pair"
    MEASURE_OFFSET = "Take a donut pair to measure the offset.", "take_donut_pair"

    ACQUIRE_FIELD = "Check the pointing and acquire the field again."
    ACQUIRE_TARGET = "Take a direct image, and acquire the target again."
    CHANGE_FIELD = "Continue; move to a clearer field if possible."
    CHECK_CAMERA = "Have the camera checked."
    CHECK_DOME = "Check the position of the dome and the shutter."
    CHECK_FILTER = "Check which filter is in the beam."
    CHECK_GUIDING = "Check guiding and wind, or take shorter exposures."
    CHECK_HEXAPODS = "Have the hexapods checked."
    CHECK_MOUNT = "Check the mount and the guider."
    CHECK_ROTATOR = "Check that the rotator is tracking before the next exposure."
    CHECK_ROTATOR_AND_FOCUS = "Check the rotator and the focus."
    CHECK_TEMPERATURE = "Check the sensor temperature, and look for stripes in the image."
    CHECK_TRACKING_AND_FOCUS = "Check tracking and focus."
    CHECK_USUAL_WIDTH = "Check whether this is usual for the telescope; if not, run a focus sweep."
    FIND_CLOUD_OR_FROST = "Look for cloud, then for frost on the window."
    FIND_FROST = "Look for frost on the camera window."
    FIND_JUMP = "Find out why the telescope jumps."
    FIND_LIGHT = "Look for a light in the dome. Somebody may be working by it, so ask first."
    INSPECT_WINDOW = "Have the window and the filter inspected."
    REPORT_AMPLIFIERS = "Continue, and report {names:names} to camera support."
    SHORTEN_EXPOSURES = "Continue with shorter exposures or redder filters."

    # The next exposures tell whether these are met.
    IF_CAMERA_FAILS = "Repeat the exposure. If it fails again, have the camera checked."
    IF_DOME_SHADES = "If the next exposure is the same, check the position of the dome."
    IF_ELONGATED = "If the next exposures are elongated too, check guiding and wind."
    IF_FADED = "If the next exposure is the same, look for cloud, then for frost on the window."
    IF_FROSTED = "If the next exposure is the same, look for frost on the camera window."
    IF_HEXAPOD_MOVES = "Repeat the exposure. If it happens again, have the hexapods checked."
    IF_JUMPS = "Repeat the exposure. If it happens again, check {parts}."
    IF_LIT = "If it persists, look for a light in the dome."
    IF_MOUNT_FAILS = "Repeat the exposure. If it happens again, check the mount and the guider."
    IF_MOUNT_SLIPS = "If it happens again, check the mount and the guider."
    IF_NOISY = "If it persists, check the sensor temperature."
    IF_PARTLY_WIDE = "If the next exposure is the same, check the rotator and the focus."
    IF_SHAPELESS = "Repeat the exposure. If it is the same, check tracking and focus."
    IF_STARLESS = "Repeat the exposure. If it is the same, look for cloud, then for frost on the window."
    IF_TAILED = "If the next exposure has them too, check the mount and the guider."
    IF_WIDE = "If the next exposures are as wide, run a focus sweep."
    IF_WINDOW_SHADES = "If the next exposure is the same, have the window and the filter inspected."


class Escalation(NamedTuple):
    """What a conditional action becomes if ``n_needed`` of the last ``n_earlier`` exposures called for it too."""

    advice: Advice
    n_needed: int = 1
    n_earlier: int = 1


DECISIONS: dict[str, Escalation] = {
    Advice.IF_CAMERA_FAILS: Escalation(Advice.CHECK_CAMERA, n_earlier=N_REMEMBERED),
    Advice.IF_DOME_SHADES: Escalation(Advice.CHECK_DOME),
    Advice.IF_ELONGATED: Escalation(Advice.CHECK_GUIDING, n_needed=2, n_earlier=3),
    Advice.IF_FADED: Escalation(Advice.FIND_CLOUD_OR_FROST),
    Advice.IF_FROSTED: Escalation(Advice.FIND_FROST),
    Advice.IF_HEXAPOD_MOVES: Escalation(Advice.CHECK_HEXAPODS, n_earlier=N_REMEMBERED),
    Advice.IF_JUMPS: Escalation(Advice.FIND_JUMP, n_earlier=N_REMEMBERED),
    Advice.IF_LIT: Escalation(Advice.FIND_LIGHT, n_needed=2, n_earlier=3),
    Advice.IF_MOUNT_FAILS: Escalation(Advice.CHECK_MOUNT, n_earlier=N_REMEMBERED),
    Advice.IF_MOUNT_SLIPS: Escalation(Advice.CHECK_MOUNT, n_earlier=N_REMEMBERED),
    Advice.IF_NOISY: Escalation(Advice.CHECK_TEMPERATURE, n_needed=2, n_earlier=3),
    Advice.IF_PARTLY_WIDE: Escalation(Advice.CHECK_ROTATOR_AND_FOCUS),
    Advice.IF_SHAPELESS: Escalation(Advice.CHECK_TRACKING_AND_FOCUS),
    Advice.IF_STARLESS: Escalation(Advice.FIND_CLOUD_OR_FROST),
    Advice.IF_TAILED: Escalation(Advice.CHECK_MOUNT),
    Advice.IF_WIDE: Escalation(Advice.SWEEP_FOCUS, n_needed=2, n_earlier=3),
    Advice.IF_WINDOW_SHADES: Escalation(Advice.INSPECT_WINDOW),
}
"""A fault that has to last may pause for one exposure, because one near the limit of detection comes and goes."""


class Action(FrozenModel):
    """What an observer is advised to do. Programs read its code and values, because the sentence may be reworded."""

    code: str = Field(description="Its stable name, such as `move_hexapod`, `set_focuser` or `sweep_focus`.")
    text: str = Field(description="The sentence for people.")
    value: float | None = Field(default=None, description="The move of the hexapod, or the position of the focuser.")
    error: float | None = Field(default=None, description="One standard deviation of the value; null if unknown.")
    unit: str = ""
    names: tuple[str, ...] = Field(default=(), description="The amplifiers or tests that it is about.")
    direction: Literal["", "higher", "lower"] = Field(
        default="", description="The side to which a sweep must be extended, or to which a site's metric must return."
    )
    can_wait: bool = Field(default=False, description="Whether it is for the next break, and not for now.")

    def repeats(self, earlier: "Action") -> bool:
        """Return whether an earlier action can replace it: it advises the same within their errors, and no later.

        Examples
        --------
        >>> first = Action(code="move_hexapod", text="", value=60, error=4, unit="µm")
        >>> [first.model_copy(update={"value": value}).repeats(first) for value in (61, 90, -60)]
        [True, False, False]
        """
        if self.code != earlier.code or not set(self.names).issubset(earlier.names):
            return False
        if self.direction != earlier.direction or (earlier.can_wait and not self.can_wait):
            return False
        if self.value is None or earlier.value is None:
            return True

        error = math.hypot(self.error or 0.0, earlier.error or 0.0, FocuserUnit(self.unit).resolution)
        return abs(self.value - earlier.value) <= SAME_VALUE_SIGMAS * error
