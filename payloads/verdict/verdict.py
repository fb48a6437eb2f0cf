"""The verdict on an exposure: whether its images are good.

Every `rapid.stores.results.models.ExposureSummary` of a gather has one in its field ``verdict``. In summaries from before
verdicts existed, the field is None.

Texts to show, from short to long:

* ``word``: the large word: ``Good``, ``Bad``, ``Good as far as measured``.
* ``is_plain``: whether a good exposure has nothing to add. Show plain green only then.
* ``is_provisional``: whether more CCDs will follow; the word is then ``Good so far``, and a later summary has the last one.
* ``judgement``: one of four words that scripts compare.
* ``reason``: one short sentence with the reason, or with what costs a good exposure more than a tenth of its science;
  empty if there is nothing to say.
* ``advice``: one short sentence with the next step; empty if there is nothing to do.
* ``further_causes``: the other troubles that have to be said, each with its ``text`` and ``advice``.
* ``unchecked``: the missing checks, in a word each: ``clouds``.
* ``text``: all of this, for a log, a table or a message: ``Bad: 1.6″, of which focus 1.1″. Move the camera hexapod by
  -42 µm. Also: clouds take 0.8 mag. Go on where the sky is clear; ...``

Details, shown after a click on the reason: ``causes``, the first to repair first, each with its evidence, its cost, and the
part of the field where it is (``place``); ``checks``, each number with its limit and the source of the limit;
``not_measured``, the missing numbers with the reason. The reason names the first cause. A good exposure may have causes
too: they degrade it within the limits.
"""

from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import Field

from payloads.verdict.models import Cause, CauseKind
from rapid.documents import FixedDocument


class Judgement(StrEnum):
    """Whether an exposure can be used. The value is stored, and is what scripts compare."""

    GOOD = "good"
    """Within all requirements."""

    USABLE = "usable"
    """A requirement is missed, by a tenth at most."""

    BAD = "bad"
    """A requirement is missed by more: take it again."""

    CANNOT_TELL = "cannot_tell"
    """A number that is needed was not measured."""

    @property
    def word(self) -> str:
        """The word shown to users.

        Examples
        --------
        >>> Judgement.CANNOT_TELL.word
        'Cannot tell'
        """
        return self.value.replace("_", " ").capitalize()


class Require(StrEnum):
    """The quantities with a requirement."""

    IMAGE_QUALITY = "image_quality"
    ELLIPTICITY = "ellipticity"
    TRANSPARENCY = "transparency"
    SKY = "sky"
    USABLE = "usable"

    @property
    def is_fraction(self) -> bool:
        """Whether its values are between 0 and 1."""
        return self in {Require.ELLIPTICITY, Require.TRANSPARENCY, Require.USABLE}

    def check_limit(self, limit: float) -> float:
        """Return a limit if this quantity can have it.

        Raises
        ------
        ValueError
            Raised for a percentage in place of a fraction: every exposure would miss it, or none.

        Examples
        --------
        >>> Require.USABLE.check_limit(95)
        Traceback (most recent call last):
        ValueError: must be a fraction up to 1, not 95
        """
        if self.is_fraction and limit > 1.0:
            raise ValueError(f"must be a fraction up to 1, not {limit:g}")
        return limit


UNCHECKED = {"light that arrives": "clouds", "focus": "focus"}
"""Missing numbers without which an exposure is only good as far as measured, with the word for what they would tell."""

TO_COME = "CCDs still to come"
"""What a provisional verdict has not measured. It is no field, so that earlier releases can read a verdict."""

NOTABLE_COST = 0.07
"""Measured part of an exposure's science from which a cause is always said: a tenth, less the error of the measurement."""
TENTH, N_COST_ERRORS = 0.1, 3.0
"""A smaller cost is said too if it is within so many of its errors of a tenth: few stars outline a loss only roughly."""
ALWAYS_SAID = frozenset({CauseKind.STREAKS, CauseKind.STRAY_LIGHT, CauseKind.BRIGHT_SKY, CauseKind.READ_OUT_FAILED})
"""Causes that no normal exposure has, however little they cost."""

DEFOCUSED = frozenset({"focus", "cwfs"})
"""Image types that are out of focus on purpose: advice to correct the focus would spoil their sequence."""

MOVES = (CauseKind.TRACKING, CauseKind.WIND_SHAKE, CauseKind.MOTION)
LONG = (
    *MOVES,
    CauseKind.FOCUS,
    CauseKind.TILT,
    CauseKind.ABERRATIONS,
    CauseKind.BLUR,
)
EXPLAINED_BY = {
    Require.IMAGE_QUALITY: frozenset({CauseKind.ATMOSPHERE, *LONG}),
    Require.ELLIPTICITY: frozenset(LONG),
    Require.TRANSPARENCY: frozenset(
        {
            CauseKind.CLOUDS,
            CauseKind.PATCHY_CLOUDS,
            CauseKind.LIGHT_MISSING,
            CauseKind.WRONG_FILTER,
            CauseKind.DARK_PART,
        }
    ),
    Require.SKY: frozenset({CauseKind.MOON, CauseKind.TWILIGHT, CauseKind.STRAY_LIGHT, CauseKind.BRIGHT_SKY}),
    Require.USABLE: frozenset(
        {
            CauseKind.DEAD_AMPS,
            CauseKind.NOISY_AMPS,
            CauseKind.UNSTABLE_BIAS,
            CauseKind.MISSING_DETECTORS,
            CauseKind.DARK_PART,
            CauseKind.STARS_MISSING,
            CauseKind.STREAKS,
            CauseKind.READ_OUT_FAILED,
            CauseKind.PATCHY_CLOUDS,
            CauseKind.STRAY_LIGHT,
            CauseKind.BLUR,
        }
    ),
}
"""Causes that can be the reason for missing a requirement."""


def is_notable(cause: Cause) -> bool:
    """Whether a cause is said whatever the verdict."""
    cost = cause.cost or 0.0
    return cause.kind in ALWAYS_SAID or cost >= NOTABLE_COST or cost + N_COST_ERRORS * cause.cost_error >= TENTH


def _may_be_air(cause: Cause) -> bool:
    return cause.kind in {CauseKind.ATMOSPHERE, CauseKind.BLUR} and bool(cause.unit)


class Check(FixedDocument):
    """One measured number and its requirement."""

    requirement: str = Field(description='Name of the requirement: "image_quality".')
    title: str = Field(description='The quantity in words: "image quality at the zenith".')
    value: float | None = Field(description="Measured value; None if missing.")
    limit: float
    is_upper: bool = Field(description="True: the value must not be above the limit. False: not below.")
    unit: str = Field(default="", description="Unit of value and limit, for display.")
    judgement: Judgement = Field(description="For this requirement alone.")
    source: str = Field(default="", description="Reason for this limit, and its author.")
    baseline: float | None = Field(default=None, description="Usual value for this camera and filter; None if unknown.")


class NotMeasured(FixedDocument):
    """A quantity that was not measured, and the reason."""

    what: str
    why: str


class Verdict(FixedDocument):
    """The verdict on one exposure. The module's docstring says how to show it."""

    judgement: Judgement
    reason: str = Field(
        default="", description="One short sentence; empty if the exposure is good and nothing costs much."
    )
    advice: str = Field(default="", description="What to do, one short sentence; empty if there is nothing to do.")
    since: datetime | None = Field(
        default=None,
        description="UTC start of the first successive exposure with the same main cause; None for a single one.",
    )
    causes: tuple[Cause, ...] = Field(default=(), description="What people can mend first, then the worst first.")
    checks: tuple[Check, ...] = ()
    not_measured: tuple[NotMeasured, ...] = ()

    @property
    def unchecked(self) -> tuple[str, ...]:
        """The missing checks, as shown beside the word: ``clouds``; empty if there are none."""
        return tuple(UNCHECKED[gap.what] for gap in self.not_measured if gap.what in UNCHECKED)

    @property
    def is_provisional(self) -> bool:
        """Whether some CCDs are late or in work, so that a later summary will judge again."""
        return any(gap.what == TO_COME for gap in self.not_measured)

    @property
    def qualifier(self) -> str:
        """The words that limit the grade, such as ``provisional``; empty if there are none."""
        if self.is_provisional and self.judgement is not Judgement.CANNOT_TELL:
            return "provisional"
        if self.judgement is not Judgement.GOOD:
            return ""
        if self.reason:
            return "with notes"
        return "cloud not checked" if self.unchecked else ""

    @property
    def word(self) -> str:
        """The word shown large.

        Examples
        --------
        >>> gap = NotMeasured(what="light that arrives", why="no reference catalogue")
        >>> Verdict(judgement=Judgement.GOOD, not_measured=(gap,)).word
        'Good as far as measured'
        """
        if self.is_provisional and self.judgement is not Judgement.CANNOT_TELL:
            return f"{self.judgement.word} so far"
        is_open = self.judgement is Judgement.GOOD and self.unchecked
        return "Good as far as measured" if is_open else self.judgement.word

    @property
    def is_plain(self) -> bool:
        """Whether the exposure is good and there is nothing to add: every check was made, and nothing costs a tenth."""
        return self.judgement is Judgement.GOOD and not (self.reason or self.unchecked or self.is_provisional)

    def to_stored(self) -> dict[str, Any]:
        """Return it as JSON for stores and messages, which earlier releases may read too."""
        document = self.model_dump(mode="json", exclude={"checks": {"__all__": {"baseline"}}})
        return document | {"causes": [cause.to_stored() for cause in self.causes]}

    @property
    def main_cause(self) -> str | None:
        """Kind of the cause in the reason; None for a good exposure or an unknown cause."""
        return self.causes[0].kind.value if self.causes and self.judgement is not Judgement.GOOD else None

    @property
    def causes_to_correct(self) -> tuple[Cause, ...]:
        """The cause in the reason, then those of other missed requirements, and all that cost more than a tenth."""
        missed = {Judgement.USABLE, Judgement.BAD}
        by_kind = {cause.kind: cause for cause in self.causes[:1] if self.judgement in missed or self.reason}
        for check in self.checks:
            if self.causes and check.judgement in missed:
                kinds = EXPLAINED_BY[Require(check.requirement)]
                cause = next((one for one in self.causes if one.kind in kinds), self.causes[0])
                by_kind.setdefault(cause.kind, cause)
        for cause in self.causes:
            if is_notable(cause):
                by_kind.setdefault(cause.kind, cause)
        if any(cause.kind in LONG and cause.is_mendable for cause in by_kind.values()):
            by_kind.pop(
                CauseKind.ATMOSPHERE, None
            )  # nobody should wait for better air while the telescope can be corrected
        return tuple(by_kind.values())

    @property
    def further_causes(self) -> tuple[Cause, ...]:
        """The causes to correct that the reason does not name."""
        further = [cause for cause in self.causes_to_correct if cause is not self.causes[0]]
        is_said = bool(self.causes) and _may_be_air(self.causes[0])
        return tuple(cause for cause in further if not (is_said and _may_be_air(cause)))

    @property
    def text(self) -> str:
        """All that has to be said, in one line.

        Examples
        --------
        >>> Verdict(judgement=Judgement.GOOD).text
        'Good.'
        >>> Verdict(judgement=Judgement.BAD, reason="1.6″, of which focus 1.1″.", advice="Take a donut pair.").text
        'Bad: 1.6″, of which focus 1.1″. Take a donut pair.'
        >>> Verdict(judgement=Judgement.GOOD, reason="focus costs a third.", advice="Take a focus sweep.").text
        'Good, but focus costs a third. Take a focus sweep.'
        >>> gap = NotMeasured(what="light that arrives", why="no reference catalogue")
        >>> Verdict(judgement=Judgement.GOOD, not_measured=(gap,)).text
        'Good as far as measured: clouds not checked.'
        """
        is_good = self.judgement is Judgement.GOOD
        gaps = f"{' and '.join(self.unchecked)} not checked." if is_good and self.unchecked else ""
        if self.reason:
            said = [f"{self.word}{', but ' if is_good else ': '}{self.reason}", self.advice, gaps.capitalize()]
        else:
            said = [f"{self.word}: {gaps}" if gaps else f"{self.word}.", self.advice]
        also = (f"Also: {cause.text}. {cause.advice}".strip() for cause in self.further_causes)
        return " ".join(part for part in (*said, *also) if part)


class ExposureVerdict(Verdict):
    """A verdict with its exposure, as in the event of a new summary."""

    exposure_id: int
    image_type: str
    version: int = Field(description="Version of the summary, from 1; later ones have more results.")
