"""The verdict on an exposure, as it is stored and shown.

The field ``verdict`` of every `rapid.stores.results.models.ExposureSummary` holds one. It is None in summaries that were
written before verdicts existed.

Scripts compare ``judgement``, the ``kind`` of the causes, and the ``code`` and ``value`` of the ``actions``.
The sentences are for people and may be reworded:

* ``word`` is the grade with its qualifier: ``Good``, ``Good (with notes)``, ``Bad``, ``Checking (provisional)``.
* ``reason`` names the cause of the grade and its numbers. It is empty for a normal exposure.
* ``advice`` is the advised action, and is empty if there is nothing to do, or if the verdict is provisional.
* ``text`` has all of these and the further causes in one line, for a log or a message.

A display may show plain green only if ``is_plain`` is true. ``causes``, ``checks`` and ``not_measured`` hold the details.
"""

from collections.abc import Iterable
from datetime import datetime
from enum import StrEnum
from operator import not_
from typing import Any

from pydantic import Field

from payloads.verdict.actions import Action
from payloads.verdict.current import ActionState, Currency, CurrentAction, CurrentVerdict, GradeSource
from payloads.verdict.features.groups.photometry import Placement
from payloads.verdict.grades import Judgement, LimitedQuantity
from payloads.verdict.models import Cause, CauseKind, Evidence
from rapid.documents import FrozenModel

__all__ = [
    "Action",
    "ActionState",
    "Cause",
    "CauseKind",
    "Check",
    "Currency",
    "CurrentAction",
    "CurrentVerdict",
    "Evidence",
    "ExposureVerdict",
    "GradeSource",
    "Judgement",
    "LimitedQuantity",
    "NotMeasured",
    "UnmeasuredCode",
    "Verdict",
    "find_explanation",
]


class UnmeasuredCode(StrEnum):
    """The codes in `NotMeasured` that programs act on. Any other code is the name of a requirement, or empty."""

    PENDING_DETECTORS = "pending_detectors"
    """More CCDs will follow, so that the verdict is provisional."""

    TRANSPARENCY = "transparency"
    FOCUS = "focus"
    BASELINE = "baseline"
    """There is neither a limit on the FWHM nor another exposure to compare it with."""

    RECURRENCE = "recurrence"
    PIXEL_VALUES = "pixel_values"
    """The scale of the pixels or the level of the sky is a guess."""

    PLANES = "planes"
    """The raw is a cube, for which a sample of its planes stands."""

    PIXEL_SCALE = "pixel_scale"
    """The camera has none, so that all sizes are in pixels."""

    SPECTRUM = "spectrum"
    """The image is dispersed, but its pipeline measures stars."""

    EXPERIMENT = "experiment"
    """The exposure is a test, and needs no grade."""

    METRIC = "metric"
    """A metric that the site limits. Its check has no value."""


UNCHECKED: dict[str, str] = {
    UnmeasuredCode.TRANSPARENCY: "clouds",
    UnmeasuredCode.BASELINE: "sharpness",
    UnmeasuredCode.FOCUS: "focus",
}
"""The unmeasured quantities that add a note such as "cloud not checked" to a good grade, with the name of each check."""

FAILED_VERDICT = "verdict"
"""What is not measured if judging has failed."""


def describe_unchecked(*names: str) -> str:
    """Return the words for checks of `UNCHECKED` that were not made.

    Examples
    --------
    >>> describe_unchecked("clouds", "focus")
    'cloud and focus not checked'
    """
    return f"{' and '.join('cloud' if name == 'clouds' else name for name in names)} not checked"


def describe_since(since: datetime) -> str:
    """Return the sentence that ends the reason of a lasting cause, with a space before it."""
    return f" Since {since:%H:%M} UTC."


def recall_advice(description: str, advice: str) -> str:
    """Return a description with advice that must no longer be followed.

    Examples
    --------
    >>> recall_advice("Bad.", "Run a focus sweep.")
    'Bad. The advice at the time was “Run a focus sweep.”'
    """
    return f"{description} The advice at the time was “{advice}”" if advice else description


class Check(FrozenModel):
    """One measured quantity and its requirement."""

    requirement: str = Field(description='Name of the requirement, such as "image_quality", or of a metric.')
    title: str = Field(description='Name of the quantity, for display: "FWHM at the zenith".')
    value: float | None = Field(description="Measured value; None if missing.")
    limit: float
    is_upper: bool = Field(description="Whether the limit is a maximum. If not, it is a minimum.")
    unit: str = Field(default="", description="Unit of the value and the limit, for display.")
    decimals: int | None = Field(
        default=None,
        exclude_if=lambda decimals: decimals is None,
        description="For a metric: the number of decimals to show.",
    )
    judgement: Judgement = Field(description="The grade for this requirement alone.")
    source: str = Field(default="", description="Reason for this limit, and its author.")
    baseline: float | None = Field(default=None, description="Usual value for this camera and filter; None if unknown.")
    is_learned: bool = Field(default=False, description="Whether no limit is set, so that it follows the baseline.")
    has_few_peers: bool = Field(
        default=False, exclude_if=not_, description="Whether the baseline rests on one or two exposures."
    )
    factors: dict[str, float] = Field(
        default_factory=dict,
        exclude_if=lambda factors: not factors,
        description="For a missed effective exposure time: the fraction that remains after each kind of loss.",
    )

    @property
    def is_on_metric(self) -> bool:
        """Whether it is a site's limit on a metric, and not on a `LimitedQuantity`."""
        return self.requirement not in set(LimitedQuantity)

    def format_number(self, number: float) -> str:
        """Return a value or a limit with its unit."""
        if self.decimals is None:
            return f"{number:.3g}{self.unit}"
        space = "" if self.unit in {"", "″", "°"} else " "
        return f"{number:.{self.decimals}f}{space}{self.unit}".replace("-", "−")


class NotMeasured(FrozenModel):
    """A quantity that was not measured, and the reason."""

    what: str
    why: str
    code: str = Field(default="", description="Stable name of the quantity, for programs.")

    @property
    def unchecked(self) -> str:
        """The name of the missing check if it qualifies a good grade, such as ``clouds``; otherwise empty."""
        return self.what if self.code == UnmeasuredCode.METRIC else UNCHECKED.get(self.code, "")


def find_explanation(check: Check, causes: Iterable[Cause]) -> Cause | None:
    """Return the first cause that can explain a check, or for the effective exposure time the costliest; None if none can."""
    candidates = [cause for cause in causes if cause.explains(check.requirement)]
    if check.requirement == LimitedQuantity.EFFECTIVE_TIME:
        candidates.sort(key=lambda cause: -(cause.cost or 0.0))
    return next(iter(candidates), None)


class Verdict(FrozenModel):
    """The verdict on one exposure. The module's docstring explains how to show it."""

    judgement: Judgement
    reason: str = Field(default="", description="The main cause and its numbers; empty for a normal exposure.")
    advice: str = Field(default="", description="The advised action; empty if there is nothing to do.")
    since: datetime | None = Field(
        default=None,
        description="UTC start of the first successive exposure with the same main cause; None for a single one.",
    )
    causes: tuple[Cause, ...] = Field(default=(), description="The reason for the grade first, then the largest loss.")
    checks: tuple[Check, ...] = ()
    not_measured: tuple[NotMeasured, ...] = ()
    placement: Placement | None = Field(
        default=None,
        exclude_if=not_,
        description="Without a catalogue: where its stars place it among the exposures of its field.",
    )

    def to_stored(self) -> dict[str, Any]:
        """Return the verdict as JSON for stores and messages."""
        return self.model_dump(mode="json")

    def withhold_early_advice(self) -> "Verdict":
        """Return a provisional verdict without its actions, which the remaining CCDs may change; a final one as it is."""
        if not self.is_provisional:
            return self
        causes = tuple(cause.model_copy(update={"advice": ""}) for cause in self.causes)
        return self.model_copy(update={"advice": "", "causes": causes})

    @property
    def unchecked(self) -> tuple[str, ...]:
        """The names of the missing checks that qualify a good grade, such as ``clouds``."""
        return tuple(unmeasured.unchecked for unmeasured in self.not_measured if unmeasured.unchecked)

    @property
    def unchecked_notes(self) -> list[str]:
        """A sentence for each of `unchecked`, such as ``Cloud not checked.``. For a metric, it has the reason."""
        notes = []
        for entry in self.not_measured:
            why = f": {entry.why}" if entry.code == UnmeasuredCode.METRIC else ""
            if entry.unchecked:
                notes.append(f"{capitalise(describe_unchecked(entry.unchecked))}{why}.")
        return notes

    @property
    def lacks_fwhm(self) -> bool:
        """Whether it has no FWHM. The metrics may still have the shapes of sources that it does not take for stars."""
        return any(entry.code == LimitedQuantity.IMAGE_QUALITY for entry in self.not_measured)

    @property
    def is_provisional(self) -> bool:
        """Whether some CCDs are late or still being processed, so that a later summary will judge again."""
        return any(unmeasured.code == UnmeasuredCode.PENDING_DETECTORS for unmeasured in self.not_measured)

    @property
    def is_checking(self) -> bool:
        """Whether it is Good so far, but a CCD that is still awaited may change that."""
        return self.is_provisional and self.judgement is Judgement.GOOD

    @property
    def counted_grade(self) -> Judgement:
        """The grade to count and to act on. It is not Good while CCDs are awaited."""
        return Judgement.CANNOT_TELL if self.is_checking else self.judgement

    @property
    def has_failed(self) -> bool:
        """Whether it only says that an error has prevented a verdict."""
        return any(unmeasured.what == FAILED_VERDICT for unmeasured in self.not_measured)

    @property
    def size_unit(self) -> str:
        """The unit of the exposure's sizes on the sky: ``″``, or ``px`` without a pixel scale."""
        return "px" if any(unmeasured.code == UnmeasuredCode.PIXEL_SCALE for unmeasured in self.not_measured) else "″"

    @property
    def is_in_sweep(self) -> bool:
        """Whether the exposure was recognised as a part of a focus sweep."""
        return any(cause.is_focus_sweep for cause in self.causes)

    @property
    def qualifier(self) -> str:
        """The note in parentheses after the grade, such as ``provisional``; empty if there is none."""
        if self.is_provisional and self.judgement is not Judgement.CANNOT_TELL:
            return "provisional"
        if self.judgement is not Judgement.GOOD:
            return ""
        if self.reason:
            return "with notes"
        return describe_unchecked(*self.unchecked) if self.unchecked else ""

    @property
    def grade_word(self) -> str:
        """The grade as it is shown. A provisional Good reads ``Checking``, because an outstanding check may yet fail."""
        return "Checking" if self.is_checking else self.judgement.word

    @property
    def word(self) -> str:
        """The grade with its qualifier.

        Examples
        --------
        >>> unmeasured = NotMeasured(code="transparency", what="Transparency", why="there is no reference catalogue")
        >>> Verdict(judgement=Judgement.GOOD, not_measured=(unmeasured,)).word
        'Good (cloud not checked)'
        """
        return f"{self.grade_word} ({self.qualifier})" if self.qualifier else self.grade_word

    @property
    def is_plain(self) -> bool:
        """Whether the exposure is good, every check was made, and there is nothing to report."""
        return self.judgement is Judgement.GOOD and not self.qualifier

    @property
    def main_cause(self) -> str | None:
        """The kind of the cause in the reason; None for a good exposure or an unknown cause."""
        reported = self.causes_to_correct
        return reported[0].kind.value if reported and self.judgement is not Judgement.GOOD else None

    @property
    def main_cause_title(self) -> str:
        """The title of `main_cause`; empty without one."""
        return self.causes_to_correct[0].title if self.main_cause else ""

    @property
    def causes_to_correct(self) -> tuple[Cause, ...]:
        """The reported causes: those that are significant, and those that explain a missed requirement."""
        if all(cause.is_significant for cause in self.causes):
            return self.causes
        explanations = [find_explanation(check, self.causes) for check in self.checks if check.judgement.is_miss]
        return tuple(cause for cause in self.causes if cause.is_significant or cause in explanations)

    @property
    def undated_reason(self) -> str:
        """The reason without the time since which it has lasted, for a list that gives the times itself."""
        return self.reason.removesuffix(describe_since(self.since)) if self.since else self.reason

    @property
    def further_causes(self) -> tuple[Cause, ...]:
        """The reported causes that the reason does not name."""
        return self.causes_to_correct[1:]

    def describe_further(self, cause: Cause) -> str:
        """Return the line for one of `further_causes`, with its action unless the verdict already gives that."""
        return f"Also: {capitalise(cause.text)}. {'' if cause.advice == self.advice else cause.advice}".strip()

    @property
    def actions(self) -> tuple[Action, ...]:
        """The actions for all reported causes with their codes and values, each of them once."""
        reported = list(map(self._find_action, self.causes_to_correct))
        if self.advice and not any(reported[:1]):  # The advice is about the header or a limit.
            reported.insert(0, Action(code=self.main_cause or "other", text=self.advice))

        actions: list[Action] = []
        for action in reported:
            if action and not any(map(action.repeats, actions)):
                actions.append(action)
        return tuple(actions)

    def _find_action(self, cause: Cause) -> Action | None:
        """Return the action of a cause. That for a site's limit says at which end of its range the metric is."""
        missed = [check for check in self.checks if check.requirement == cause.variant and check.judgement.is_miss]
        if cause.action is None or cause.kind is not CauseKind.SITE_LIMIT or not missed:
            return cause.action
        return cause.action.model_copy(update={"direction": "lower" if missed[0].is_upper else "higher"})

    @property
    def graded_statistics(self) -> dict[str, float]:
        """The statistics over the CCDs that a site's limits have graded, and that a summary lacks, by their names."""
        checks = (check for check in self.checks if check.requirement.endswith(("_min", "_max", "_mean", "_total")))
        return {check.requirement: check.value for check in checks if check.value is not None}

    @property
    def all_advice(self) -> str:
        """The actions for all reported causes, each of them once."""
        return " ".join(action.text for action in self.actions)

    @property
    def description(self) -> str:
        """The verdict in one line without any action, which stays true after the next exposure."""
        further = (f"Also: {capitalise(cause.text)}." for cause in self.further_causes)
        return " ".join(filter(None, (f"{self.word}.", capitalise(self.reason), *further)))

    @property
    def text(self) -> str:
        """The whole verdict in one line.

        Examples
        --------
        >>> Verdict(judgement=Judgement.GOOD).text
        'Good.'
        >>> Verdict(judgement=Judgement.BAD, reason="Defocus.", advice="Run a focus sweep.").text
        'Bad. Defocus. Action: Run a focus sweep.'
        """
        action = f"Action: {self.advice}" if self.advice else ""
        parts = (f"{self.word}.", capitalise(self.reason), action, *map(self.describe_further, self.further_causes))
        return " ".join(filter(None, parts))


class ExposureVerdict(Verdict):
    """A verdict with its exposure, as in the event of a new summary."""

    exposure_id: int
    image_type: str
    version: int = Field(description="Version of the summary, from 1; later ones have more results.")
    kept_note: str = Field(default="", description="Why it rests on an earlier result; usually empty.")
    current_grade: Judgement | None = Field(
        default=None,
        description="The grade that counts now: an observer's, or that with hindsight and the present limits.",
    )
    current: CurrentVerdict | None = Field(
        default=None, description="All that counts now, with the state of each action, and whether it is up to date."
    )


def capitalise(text: str) -> str:
    """Return a text with a capital letter at its start, and the rest unchanged."""
    return text[:1].upper() + text[1:]
