"""The totals of a night, computed once for all reports."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Generic, TypeVar

from payloads.measured import number_of
from payloads.night.exposures import NightExposure, filter_of, seconds_of
from payloads.night.models import LostTime
from payloads.verdict.causes import CauseKind
from payloads.verdict.verdict import Judgement, find_explanation
from rapid.definitions.exposure.models import ImageType

OUT_OF_FOCUS = frozenset({ImageType.FOCUS.value, ImageType.CWFS.value})
"""Exposures out of focus on purpose: their star sizes do not measure the seeing."""

WANTING = frozenset({Judgement.BAD, Judgement.USABLE})
"""Verdicts on exposures that are not good."""

OBSERVERS = "observers"
"""Stands for the cause of an exposure that only observers called bad."""


def cause_in_words(cause: str) -> str:
    """Return the title of a cause.

    Examples
    --------
    >>> cause_in_words("patchy_clouds"), cause_in_words("")
    ('Patchy cloud', 'No cause found')
    """
    if cause == OBSERVERS:
        return "Observer override"
    return CauseKind(cause).spec.title if cause else "No cause found"


One = TypeVar("One", bound=NightExposure, covariant=True)


@dataclass(frozen=True)
class Night(Generic[One]):
    """The exposures of a night.

    Attributes
    ----------
    exposures
        In the order in which they were taken.
    observed
        Verdicts of observers by exposure; they replace those of the system.
    """

    exposures: tuple[One, ...]
    observed: Mapping[int, Judgement] = field(default_factory=dict)

    @cached_property
    def sky(self) -> list[One]:
        """Exposures of the sky."""
        return [summary for summary in self.exposures if summary.is_sky]

    def judgement_of(self, exposure: NightExposure) -> Judgement | None:
        """Return the verdict that counts: an observer's, otherwise the system's; None without any."""
        own = None if exposure.verdict is None else exposure.verdict.judgement
        return self.observed.get(exposure.exposure, own)

    def cause_of(self, exposure: NightExposure) -> str:
        """Return the main cause of an exposure that is not good; `OBSERVERS` if only they found it wanting."""
        verdict = exposure.verdict
        if exposure.exposure in self.observed and (verdict is None or verdict.judgement is Judgement.GOOD):
            return OBSERVERS
        if verdict is None or verdict.main_cause is None:
            return ""
        # A verdict leads with the largest loss, which need not be the cause that has made the exposure bad.
        failed = (
            find_explanation(check, verdict.causes) for check in verdict.checks if check.judgement is Judgement.BAD
        )
        kinds = [cause.kind.value for cause in failed if cause is not None]
        is_failure = verdict.causes_to_correct[0].grade is Judgement.BAD
        return verdict.main_cause if is_failure or not kinds or verdict.main_cause in kinds else kinds[0]

    @property
    def verdicts(self) -> dict[str, int]:
        """Number of sky exposures with each verdict; exposures without a verdict are left out."""
        judgements = (self.judgement_of(one) for one in self.sky)
        return dict(Counter(judgement.value for judgement in judgements if judgement is not None))

    @property
    def lost(self) -> list[LostTime]:
        """Lost exposures and hours by main cause, the largest loss first."""
        by_cause: dict[str, list[One]] = {}
        for one in self.sky:
            if self.judgement_of(one) in WANTING:
                by_cause.setdefault(self.cause_of(one), []).append(one)
        lost = []
        for cause, of in by_cause.items():
            bad = [one for one in of if self.judgement_of(one) is Judgement.BAD]
            hours = sum(seconds_of(one) for one in bad) / 3600
            text = cause_in_words(cause)
            lost.append(LostTime(cause=cause, text=text, n_bad=len(bad), n_usable=len(of) - len(bad), hours=hours))
        return sorted(lost, key=lambda one: (-one.hours, -one.n_usable, one.cause))

    @property
    def n_complete(self) -> int:
        """Exposures with a result of every expected detector."""
        return sum(summary.is_complete and not _has_failed(summary) for summary in self.exposures)

    @property
    def n_failed(self) -> int:
        """Exposures without a single finished detector."""
        return sum(_has_failed(summary) for summary in self.exposures)

    @property
    def n_partial(self) -> int:
        """The others."""
        return len(self.exposures) - self.n_complete - self.n_failed

    def course_of(self, quantity: str) -> list[tuple[One, float]]:
        """Return the exposures with a value of a quantity, and the value."""
        return [
            (summary, value)
            for summary in self.exposures
            if (value := number_of(summary.metrics.get(quantity))) is not None
        ]

    def values_of(self, quantity: str) -> dict[str | None, list[float]]:
        """Return values by filter, of sky exposures in focus; of calibrations if only they have the quantity."""
        course = self.course_of(quantity)
        sky = [(one, value) for one, value in course if one.is_sky and one.image_type not in OUT_OF_FOCUS]
        by_filter: dict[str | None, list[float]] = {}
        for summary, value in sky or [(one, value) for one, value in course if not one.is_sky]:
            by_filter.setdefault(filter_of(summary), []).append(value)
        return dict(sorted(by_filter.items(), key=lambda item: str(item[0])))


def _has_failed(exposure: NightExposure) -> bool:
    return exposure.n_finished == 0 and exposure.n_expected > 0
