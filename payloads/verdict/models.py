"""A cause as a verdict reports it, with the evidence that a user can check."""

from typing import Any

from pydantic import Field

from payloads.verdict.actions import FOCUS_UNITS, Action, Advice
from payloads.verdict.causes import CauseKind, CauseMessage, Role
from payloads.verdict.grades import Judgement
from rapid.documents import FrozenModel

__all__ = ["Cause", "CauseKind", "Evidence"]

OPEN_SIDE_LABEL = "Side of the best focus"
"""The evidence that says whether a sweep must be extended to higher or to lower positions."""

_UNLISTED_MESSAGE = CauseMessage("")


class Evidence(FrozenModel):
    """One number that supports a cause."""

    what: str = Field(description='Name of the quantity, for display: "Focus offset from donuts".')
    value: float | str
    error: float | None = Field(default=None, description="One standard deviation; None if unknown.")
    unit: str = Field(default="", description='Unit for display: "″", "mag", "µm"; empty for a plain number.')


class Cause(FrozenModel):
    """A diagnosed reason for a poorer image."""

    kind: CauseKind
    size: float | None = Field(
        default=None, description="Size of its effect on the image, in ``unit``. Blurs add in quadrature."
    )
    error: float | None = Field(default=None, description="One standard deviation of the size.")
    unit: str = ""
    text: str = Field(description='A sentence without its full stop: "Thin cloud: 0.1 mag extinction".')
    advice: str = Field(default="", description="The advised action; empty if there is none.")
    evidence: tuple[Evidence, ...] = Field(min_length=1)
    variant: str = Field(
        default="",
        description="Stable name of the message within its kind, such as `rings`; for `site_limit`, the metric.",
    )
    cost: float | None = Field(
        default=None,
        description="Its share of the graded loss of effective exposure time, as a fraction; None without one.",
    )
    cost_error: float = Field(default=0.0, description="One standard deviation of `cost`; 0 if unknown.")
    place: str = Field(default="", description='The affected part of the field: "on the left"; empty for all of it.')
    components: tuple[str, ...] = Field(
        default=(), description='Names of the affected CCDs or amplifiers: "R22_S11 C00".'
    )
    is_significant: bool = Field(
        default=True,
        description="Whether it stands out from the normal scatter. If not, it is only reported for a missed limit.",
    )
    grade: Judgement | None = Field(
        default=None,
        description="The best grade that an exposure with this cause can get; None if the requirements decide.",
    )

    def to_stored(self) -> dict[str, Any]:
        """Return the cause as JSON for stores and messages."""
        return self.model_dump(mode="json")

    def explains(self, requirement: str) -> bool:
        """Return whether an exposure can miss a requirement because of this cause."""
        if self.kind is CauseKind.SITE_LIMIT:
            return requirement == self.variant
        return requirement in self.kind.spec.explains or requirement in self.message.explains

    @property
    def message(self) -> CauseMessage:
        """Its row in the table of causes; an empty one if the table has none."""
        return self.kind.spec.messages.get(self.variant, _UNLISTED_MESSAGE)

    @property
    def action_code(self) -> str:
        """The code of the action that its message advises."""
        template = self.message.action
        return template.code if isinstance(template, Advice) else f"{self.kind}.{self.variant}"

    @property
    def action(self) -> Action | None:
        """The advice with its code and values; None without any. It is derived from the stored fields."""
        if not self.advice:
            return None

        code = self.action_code
        names = self.components if code == Advice.REPORT_AMPLIFIERS.code else ()
        focus = next((item for item in self.evidence if item.unit in FOCUS_UNITS), None)
        if focus is None or code not in {Advice.MOVE_HEXAPOD.code, Advice.SET_FOCUSER.code}:
            direction = next((item.value for item in self.evidence if item.what == OPEN_SIDE_LABEL), "")
            can_wait = self.message.action is Advice.SWEEP_FOCUS_AT_BREAK
            return Action(code=code, text=self.advice, names=names, direction=direction, can_wait=can_wait)

        # The evidence for a move is the offset that it removes.
        value = -float(focus.value) if code == Advice.MOVE_HEXAPOD.code else float(focus.value)
        return Action(code=code, text=self.advice, value=value, error=focus.error, unit=focus.unit)

    @property
    def title(self) -> str:
        """Its name in lists and reports."""
        return self.text if self.kind is CauseKind.SITE_LIMIT else self.message.title or self.kind.spec.title

    @property
    def name(self) -> str:
        """Its kind, or for a limit of the site the name of the metric."""
        return self.variant if self.kind is CauseKind.SITE_LIMIT else self.kind.value

    @property
    def is_focus_sweep(self) -> bool:
        """Whether it says that the exposure is a part of a focus sweep."""
        return self.message.role is Role.SWEEP

    @property
    def is_actionable(self) -> bool:
        """Whether the observer can correct it, so that the next exposure is better."""
        return self.kind.spec.is_actionable
