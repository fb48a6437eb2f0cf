"""The totals of a night, computed once for all reports."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Generic, NamedTuple, TypeVar

from payloads.measured import get_number
from payloads.night.exposures import NightExposure, get_exposure_time, get_filter
from payloads.night.models import LostTime
from payloads.night.wording import join_with_and, uncapitalise
from payloads.verdict.verdict import Judgement, Verdict, capitalise
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.runtime.mappings import select_keys
from rapid.definitions.exposure.models import ImageType

DEFOCUSED_IMAGE_TYPES = frozenset({ImageType.FOCUS.value, ImageType.CWFS.value})
"""Image types that are out of focus on purpose (focus sweeps, donuts), so that their FWHM does not measure the seeing."""

DEGRADED_GRADES = frozenset({Judgement.BAD, Judgement.USABLE})
"""The grades that are worse than Good."""

OBSERVER_OVERRIDE = "observers"
"""The cause recorded for an exposure that is bad only because of an observer override."""


def is_for_focus(exposure: NightExposure) -> bool:
    """Whether an exposure is out of focus to measure the focus, by its type or as part of a sweep without a label."""
    return exposure.image_type in DEFOCUSED_IMAGE_TYPES or (
        exposure.verdict is not None and exposure.verdict.is_in_sweep
    )


def summarise_reason(verdict: Verdict, *, with_numbers: bool = True) -> str:
    """Return a verdict's reason for a list: without advice or start time, and with only the titles of further causes.

    Parameters
    ----------
    with_numbers
        Whether to keep the sentences after the first, which compare numbers with their limits.
    """
    is_short = not with_numbers and verdict.causes_to_correct
    reason = f"{verdict.causes_to_correct[0].text}." if is_short else verdict.undated_reason
    further = drop_repeats(uncapitalise(cause.title) for cause in verdict.further_causes)
    return capitalise(reason) + (f" Also {join_with_and(further)}." if further else "")


def get_computed_grade(exposure: NightExposure) -> Judgement | None:
    """Return the grade of an exposure's verdict, or None without one."""
    return exposure.verdict.counted_grade if exposure.verdict else None


class CauseLabel(NamedTuple):
    """A cause as the reports count it. Each of a site's limits has a title of its own, but all have one kind."""

    kind: str
    title: str


NO_CAUSE = CauseLabel("", "No cause found")
PENDING_CAUSE = CauseLabel("", "Cause not known yet")

ExposureT = TypeVar("ExposureT", bound=NightExposure, covariant=True)


@dataclass(frozen=True)
class NightOfExposures(Generic[ExposureT]):
    """The exposures of a night.

    Attributes
    ----------
    exposures
        In the order in which they were taken.
    observer_overrides
        The grades that observers have set, by exposure id. They replace the computed grades.
    override_reasons
        For these exposures, a sentence that says who has set the grade, and why.
    """

    exposures: tuple[ExposureT, ...]
    observer_overrides: Mapping[int, Judgement] = field(default_factory=dict)
    override_reasons: Mapping[int, str] = field(default_factory=dict)

    @cached_property
    def sky(self) -> list[ExposureT]:
        """Exposures of the sky."""
        return [summary for summary in self.exposures if summary.is_sky]

    @cached_property
    def in_focus(self) -> list[ExposureT]:
        """Exposures of the sky that are meant to be in focus. Only they can lose time."""
        return [summary for summary in self.sky if not is_for_focus(summary)]

    def select_one(self, exposure: ExposureT) -> "NightOfExposures[ExposureT]":  # type: ignore[misc]  # it is one of its own
        """Return a night of only one of the exposures."""
        ids = [exposure.exposure]
        return NightOfExposures(
            (exposure,), select_keys(self.observer_overrides, ids), select_keys(self.override_reasons, ids)
        )

    def get_grade(self, exposure: NightExposure) -> Judgement | None:
        """Return the effective grade: the observer override, else the computed grade, else None."""
        return self.observer_overrides.get(exposure.exposure, get_computed_grade(exposure))

    def explain_grade(self, exposure: NightExposure) -> str:
        """Return the reason for the effective grade. It has no advice, which is of no use after the night."""
        verdict = exposure.verdict
        observers_reason = self.override_reasons.get(exposure.exposure, "")
        if verdict and verdict.is_checking and exposure.exposure not in self.observer_overrides:
            return "Some of its CCDs are still awaited."
        if verdict is None or verdict.judgement is not self.get_grade(exposure):
            return observers_reason or ("" if exposure.exposure in self.observer_overrides else "It has no verdict.")
        return " ".join(filter(None, (summarise_reason(verdict), exposure.kept_note, observers_reason)))

    def find_main_cause(self, exposure: NightExposure) -> CauseLabel:
        """Return the main cause of an exposure that is not good, or `OBSERVER_OVERRIDE` if only an override downgraded it."""
        verdict = exposure.verdict
        if exposure.exposure in self.observer_overrides and (verdict is None or verdict.judgement is Judgement.GOOD):
            return CauseLabel(OBSERVER_OVERRIDE, "Observer override")
        if verdict is None or verdict.main_cause is None:
            return PENDING_CAUSE if verdict and verdict.is_provisional else NO_CAUSE
        return CauseLabel(verdict.main_cause, verdict.main_cause_title)

    @property
    def verdicts(self) -> dict[str, int]:
        """Number of sky exposures with each grade; exposures without a verdict are left out."""
        judgements = (self.get_grade(exposure) for exposure in self.sky)
        return dict(Counter(judgement.value for judgement in judgements if judgement is not None))

    @property
    def lost(self) -> list[LostTime]:
        """Lost exposures and hours by main cause, the largest loss first."""
        by_cause: dict[CauseLabel, list[ExposureT]] = {}
        for exposure in self.in_focus:
            if self.get_grade(exposure) in DEGRADED_GRADES:
                by_cause.setdefault(self.find_main_cause(exposure), []).append(exposure)
        lost = []
        for (cause, text), members in by_cause.items():
            bad = [exposure for exposure in members if self.get_grade(exposure) is Judgement.BAD]
            hours = sum(get_exposure_time(exposure) for exposure in bad) / 3600
            lost.append(LostTime(cause=cause, text=text, n_bad=len(bad), n_usable=len(members) - len(bad), hours=hours))
        return sorted(lost, key=lambda entry: (-entry.hours, -entry.n_bad, -entry.n_usable, entry.cause, entry.text))

    @property
    def n_complete(self) -> int:
        """Number of exposures with a result from every expected detector."""
        return sum(summary.is_complete and not _has_failed(summary) for summary in self.exposures)

    @property
    def n_failed(self) -> int:
        """Number of exposures without any finished detector."""
        return sum(_has_failed(summary) for summary in self.exposures)

    @property
    def n_partial(self) -> int:
        """Number of exposures that are neither complete nor failed."""
        return len(self.exposures) - self.n_complete - self.n_failed

    def get_time_series(self, quantity: str) -> list[tuple[ExposureT, float]]:
        """Return the time series of a quantity: each exposure that has a value, with that value."""
        return [
            (summary, value)
            for summary in self.exposures
            if (value := get_number(summary.metrics, quantity)) is not None
        ]

    def get_values_by_filter(self, quantity: str) -> dict[str | None, list[float]]:
        """Return a quantity's values by filter, from in-focus sky exposures or, failing that, from calibrations."""
        series = self.get_time_series(quantity)
        sky = [(exposure, value) for exposure, value in series if exposure.is_sky and not is_for_focus(exposure)]
        by_filter: dict[str | None, list[float]] = {}
        for summary, value in sky or [(exposure, value) for exposure, value in series if not exposure.is_sky]:
            by_filter.setdefault(get_filter(summary), []).append(value)
        return dict(sorted(by_filter.items(), key=lambda item: str(item[0])))


def _has_failed(exposure: NightExposure) -> bool:
    return exposure.n_finished == 0 and exposure.n_expected > 0
