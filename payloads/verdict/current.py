"""The current verdict on an exposure: the grade that counts, what is to be done, and whether that is up to date.

A `payloads.verdict.verdict.Verdict` is what was computed. This record adds what has happened since: hindsight, the
observers' grades and flags, acknowledgements, newer exposures, and the state of the system. Every reader shows it.
"""

from enum import StrEnum

from pydantic import Field

from payloads.verdict.actions import Action
from payloads.verdict.grades import Judgement
from rapid.documents import FrozenModel


class GradeSource(StrEnum):
    """What has decided the grade that counts."""

    COMPUTED = "computed"
    OBSERVER = "observer"
    FLAG = "flag"
    EXCLUSION = "exclusion"


class ActionState(StrEnum):
    """Whether an action is to be carried out."""

    OPEN = "open"
    ACKNOWLEDGED = "acknowledged"
    """Somebody is dealing with it, so it must not be carried out a second time."""

    OUTDATED = "outdated"


class Currency(StrEnum):
    """Whether a verdict describes the telescope as it is now."""

    CURRENT = "current"
    WAITING = "waiting"
    """Newer exposures have waited for their verdicts for longer than usual."""

    STOPPED = "stopped"
    """A role or a store has stopped, so that newer exposures would get no verdict."""

    UNKNOWN = "unknown"
    """The head has not published the camera's situation, or it cannot be read, so there may be newer exposures."""

    LATE = "late"
    """The next image is overdue."""

    PAUSED = "paused"
    """The observers have paused the night."""

    QUIET = "quiet"
    """No further image is expected: the night has ended, or the exposure is from an archive."""

    EARLIER = "earlier"
    """A newer exposure has taken its place."""

    PENDING = "pending"
    """It is newer than the exposure whose verdict applies, and has no final verdict yet."""


class CurrentAction(Action):
    """An action with its state."""

    state: ActionState
    acknowledged_text: str = Field(
        default="", description="The sentence that was acknowledged, whose number may differ; empty unless it was."
    )
    is_in_alert: bool = Field(default=False, description="Whether a firing alert orders it too.")


class CurrentVerdict(FrozenModel):
    """What counts for an exposure now."""

    exposure_id: int
    grade: Judgement | None = Field(description="The grade that counts; None if there is none yet.")
    source: GradeSource = Field(default=GradeSource.COMPUTED, description="What has decided that grade.")
    graded_by: str = Field(default="", description="Who has decided it; empty for a computed grade.")
    note: str = Field(default="", description="A sentence on that decision; empty for a computed grade.")
    computed_grade: Judgement | None = Field(description="The grade with hindsight and the present limits.")
    reason: str = Field(default="", description="The reason for the computed grade.")
    observer_grade: Judgement | None = Field(default=None, description="An observer's grade, which a flag may lower.")
    flag: str | None = Field(default=None, description="`questionable` or `junk`; None without a flag.")
    actions: tuple[CurrentAction, ...] = ()
    currency: Currency
    currency_note: str = Field(default="", description="Why it is not current, in one sentence.")
    is_outdated: bool = Field(default=False, description="Whether no advice on this exposure should be followed.")

    @property
    def is_overridden(self) -> bool:
        """Whether the grade that counts is not the computed one."""
        return self.grade is not self.computed_grade

    @property
    def open_actions(self) -> tuple[CurrentAction, ...]:
        """The actions that are to be carried out."""
        return tuple(action for action in self.actions if action.state is ActionState.OPEN)
