"""Make the headline of an exposure: its quality verdict or, until there is one, its progress or the reason for a delay.

Pages, the night's table and the event stream all show the same `Headline`. It describes missing CCDs in full sentences,
because a black area in the mosaic does not say why it is black.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import Field, model_validator

from payloads.focus.sweep_result import read_sweep_result
from payloads.measured import as_finite_float
from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import (
    Action,
    Check,
    Judgement,
    LimitedQuantity,
    NotMeasured,
    UnmeasuredCode,
    Verdict,
    capitalise,
    describe_unchecked,
)
from rapid.base.text.name_lists import join_first
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.expected_detectors import detectors_not_read_out
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.documents import FrozenModel
from rapid.stores.results.models import DetectorState

MAX_NAMES_SHOWN = 6
"""Maximum number of CCDs named in a sentence, so that it fits on the screen."""


class HeadlineStatus(StrEnum):
    """The status of a headline, which selects its colour and symbol. Only `GOOD` is green."""

    GOOD = "good"
    USABLE = "usable"
    BAD = "bad"
    CANNOT_TELL = "cannot_tell"
    NOT_JUDGED = "not_judged"
    """The summary has no verdict."""

    IN_WORK = "in_work"
    """The exposure is being processed, or its verdict is provisional."""

    NOT_PROCESSED = "not_processed"
    NO_IMAGE = "no_image"


class MissedRequirement(FrozenModel):
    """A requirement that an exposure does not meet."""

    requirement: str = Field(description='Name of the requirement: "image_quality".')
    mark: HeadlineStatus = Field(
        description="Status: `usable` if the limit is exceeded by at most 10%, otherwise `bad`."
    )
    text: str = Field(description="The limit as text, such as 'zenith 1.3″, limit 1.1″'.")


class Headline(FrozenModel):
    """The status line that pages show for an exposure: its grade, the reason for it, and the advised action."""

    @model_validator(mode="before")
    @classmethod
    def _default_grade_to_full_text(cls, fields: Any) -> Any:
        return {"grade": fields.get("word", "")} | fields if isinstance(fields, dict) else fields

    mark: HeadlineStatus = Field(description="The status, which selects the colour and symbol.")
    word: str = Field(description='The full text of the grade, with its qualifier: "Good (with notes)".')
    grade: str = Field(default="", description='The part of `word` that is shown large: "Good".')
    qualifier: str = Field(default="", description='The rest of `word`, without parentheses: "with notes".')
    reason: str = Field(default="", description="One sentence with the reason; empty for a good exposure.")
    advice: str = Field(default="", description="The advised action in one sentence; empty if there is none.")
    actions: tuple[Action, ...] = Field(default=(), description="All actions of the verdict, with codes and values.")
    cause: str | None = Field(default=None, description="Kind of the main cause, as in the verdict; null without one.")
    cause_title: str = Field(default="", description="Title of the main cause; empty without one.")
    since: datetime | None = Field(
        default=None, description="Start of the consecutive exposures that have this cause, UTC."
    )
    missing: list[str] = Field(default_factory=list, description="Missing parts of the exposure, one sentence each.")
    missed: list[MissedRequirement] = Field(
        default_factory=list, description="Requirements that are not met, worst first."
    )
    also: list[str] = Field(
        default_factory=list, description="Further actionable causes and other notes, one sentence each."
    )
    further_advice: list[str] = Field(default_factory=list, description="The actions with which lines of `also` end.")
    unchecked: list[str] = Field(
        default_factory=list, description="What could not be checked, and why; only for a Good or Usable grade."
    )
    is_plain: bool = Field(
        default=False, description="Whether the exposure is good without any notes. Only then is it solid green."
    )
    so_far: HeadlineStatus | None = Field(
        default=None, description="The provisional grade from the CCDs processed so far; null if there is none."
    )


class AvailableRoles(FrozenModel):
    """Which of the processes that handle new images (workers, head and gather) are running."""

    n_workers: int = Field(description="Number of workers that are ready for new images.")
    n_starting: int = Field(default=0, description="Number of workers that are still starting.")
    has_head: bool = Field(default=True, description="Whether a head, the process that enqueues jobs, is active.")
    has_gather: bool = Field(
        default=True,
        description="Whether a gather, the process that combines detector results into a summary, is responding.",
    )
    problem: str = Field(default="", description="Why the next image would not be processed; empty if it will be.")
    advice: str = Field(default="", description="What to do about the problem.")


def list_ccds_not_read_out(camera: Camera, control_settings: Mapping[str, Any], detectors: Iterable[int]) -> list[str]:
    """Return the names of science CCDs that the camera did not read out in an exposure.

    The parameters are those of `rapid.definitions.exposure.expected_detectors.detectors_not_read_out`.
    """
    return sorted(
        camera.by_id[detector_id].name for detector_id in detectors_not_read_out(camera, control_settings, detectors)
    )


_STATE_PHRASES = {
    DetectorState.FAILED: ("failed", "failed"),
    DetectorState.QUARANTINED: ("has a file that cannot be read", "have files that cannot be read"),
    DetectorState.WAITING: ("has not arrived", "have not arrived"),
}


def describe_missing_detectors(
    names_not_read_out: Sequence[str], missing_detectors: Iterable[tuple[str, DetectorState, str | None]]
) -> list[str]:
    """Return sentences about missing CCDs, one for each reason.

    Parameters
    ----------
    names_not_read_out
        Names of CCDs that were not read out.
    missing_detectors
        Name, state and reason of CCDs without a result.

    Examples
    --------
    >>> describe_missing_detectors(["R22_S11"], [("R01_S00", DetectorState.FAILED, "no stars")])
    ['1 CCD was not read out: R22_S11.', '1 CCD failed: R01_S00 (no stars).']
    >>> describe_missing_detectors([], [("R22_S22", DetectorState.WAITING, "its raw has not arrived")])
    ['1 CCD has not arrived: R22_S22.']
    """
    sentences = []
    if names_not_read_out:
        sentences.append(
            f"{pluralize(len(names_not_read_out), 'CCD')} {'was' if len(names_not_read_out) == 1 else 'were'} not read out: {join_first(names_not_read_out, MAX_NAMES_SHOWN)}."
        )
    detectors_by_phrase: dict[tuple[str, str], list[tuple[str, str | None]]] = defaultdict(list)
    for name, state, reason in missing_detectors:
        detectors_by_phrase[_STATE_PHRASES.get(state, ("is not processed yet", "are not processed yet"))].append(
            (name, None if state is DetectorState.WAITING else reason)
        )
    for (singular, plural), detectors in detectors_by_phrase.items():
        reasons = {reason for _, reason in detectors}
        suffix = f" ({reason})" if len(reasons) == 1 and (reason := reasons.pop()) else ""
        names = join_first((name for name, _ in detectors), MAX_NAMES_SHOWN)
        sentences.append(
            f"{pluralize(len(detectors), 'CCD')} {singular if len(detectors) == 1 else plural}: {names}{suffix}."
        )
    return sentences


def make_verdict_headline(verdict: Verdict | None, missing_detector_notes: Sequence[str] = ()) -> Headline:
    """Return the headline of an exposure with a summary."""
    if verdict is None:
        return Headline(
            mark=HeadlineStatus.NOT_JUDGED,
            word="Not judged",
            reason="Its summary has no verdict.",
            missing=list(missing_detector_notes),
        )
    verdict = verdict.withhold_early_advice()
    status = HeadlineStatus(verdict.judgement.value)
    is_provisional = verdict.is_provisional and status is not HeadlineStatus.CANNOT_TELL
    return Headline(
        mark=HeadlineStatus.IN_WORK if is_provisional else status,
        so_far=status if is_provisional else None,
        word=verdict.word,
        grade=verdict.grade_word,
        qualifier=verdict.qualifier,
        reason=_name_cause(capitalise(verdict.reason), verdict.main_cause_title),
        advice=verdict.advice,
        actions=verdict.actions,
        further_advice=[cause.advice for cause in verdict.further_causes if cause.advice],
        cause=verdict.main_cause,
        cause_title=verdict.main_cause_title,
        since=verdict.since,
        missing=list(missing_detector_notes),
        missed=[_describe_missed_requirement(check) for check in verdict.checks if check.judgement.is_miss],
        unchecked=_describe_missing_checks(verdict),
        is_plain=verdict.is_plain and not missing_detector_notes,
        also=[
            verdict.describe_further(cause)
            for cause in verdict.further_causes
            if cause.kind is not CauseKind.MISSING_DETECTORS or not missing_detector_notes
        ],
    )


def _name_cause(reason: str, title: str) -> str:
    """Return a reason that has the name which its cause has in the alerts and the timeline."""
    return reason if title.casefold() in reason.casefold() else f"{title}. {reason}"


def _describe_missing_checks(verdict: Verdict) -> list[str]:
    """Return a sentence for each check that was not made, and that might have lowered a Good or Usable grade.

    Under any other grade, or beside a cause of the same kind, it would read as a contradiction of the verdict.
    """
    if verdict.judgement not in {Judgement.GOOD, Judgement.USABLE}:
        return []
    return [
        f"{capitalise(describe_unchecked(unmeasured.unchecked))}: {unmeasured.why}."
        for unmeasured in verdict.not_measured
        if unmeasured.unchecked and not any(cause.explains(unmeasured.code) for cause in verdict.causes_to_correct)
    ]


_CONVERSIONS: dict[str, str] = {LimitedQuantity.IMAGE_QUALITY: "zenith {}", LimitedQuantity.SKY: "{} dark sky"}
"""How to name a checked value that differs from the measured one beside it. A tile has two short lines."""


def _describe_missed_requirement(check: Check) -> MissedRequirement:
    text = f"limit {check.format_number(check.limit)}"
    if check.value and check.requirement in _CONVERSIONS:
        value = _CONVERSIONS[check.requirement].format(check.format_number(check.value))
        text = f"{value}, {text}"
    return MissedRequirement(requirement=check.requirement, mark=HeadlineStatus(check.judgement.value), text=text)


def make_sweep_headline(
    headline: Headline,
    metrics: Mapping[str, Any],
    header_values: Mapping[str, Any] | None = None,
    *,
    size_unit: str = "″",
) -> Headline:
    """Return the headline of an exposure in a focus sweep. For the last exposure, it gives the best focus.

    Parameters
    ----------
    headline
        The headline of the exposure's verdict. A bad exposure keeps it, and the best focus is added as a note.
    metrics
        The summary's metrics, including those of `payloads.focus.exposures.SweepPoints.metrics`.
    header_values
        The exposure's metadata. If it says that more exposures of the sweep will follow, no result is given.
    size_unit
        The text after a FWHM.
    """
    header = StoredMetadata(header_values or {})
    if header.is_group_unfinished:
        progress = f"Focus sweep, exposure {header.group_index} of {header.group_size}."
        return headline.model_copy(update={"reason": headline.reason or progress})
    if (best := read_sweep_result(metrics)) is None:
        note = metrics.get("focus_note")
        return (
            headline.model_copy(update={"also": [*headline.also, f"No best focus yet: {note}."]}) if note else headline
        )
    fwhm, n_points = as_finite_float(metrics.get("best_fwhm_arcsec")), as_finite_float(metrics.get("n_sweep_points"))
    n_points_note = f" From {n_points:.0f} exposures." if n_points else ""
    if best.is_outside:
        title = "Focus not reached"
        reason = f"The minimum is at the end of or outside the sweep, near {best.position_text}.{n_points_note}"
    else:
        fwhm_note = f"; the FWHM there is {fwhm:.2f}{size_unit}" if fwhm else ""
        title = f"Best focus {best.position_text}"
        reason = f"The minimum is at {best.position_text} ± {best.error_text}{fwhm_note}.{n_points_note}"
    if HeadlineStatus.BAD in {headline.mark, headline.so_far}:
        return headline.model_copy(update={"also": [f"{title}: {reason}", *headline.also]})
    is_provisional = headline.so_far is not None
    return headline.model_copy(
        update={
            "word": f"{title} (provisional)" if is_provisional else title,
            "grade": title,
            "qualifier": "provisional" if is_provisional else "",
            "reason": reason,
            "is_plain": headline.mark is HeadlineStatus.GOOD and not best.is_outside,
            "unchecked": [],
        }
    )


def make_progress_headline(
    n_finished: int,
    n_expected: int,
    *,
    has_ended: bool,
    available_roles: AvailableRoles | None,
    missing_detector_notes: Sequence[str] = (),
    provisional_verdict: Verdict | None = None,
) -> Headline:
    """Return the headline of an exposure without a summary.

    Parameters
    ----------
    has_ended
        Whether its processing has ended.
    available_roles
        The roles that are running, or None if that is unknown.
    provisional_verdict
        The provisional verdict, or None if there is none yet.
    """
    reason, advice = (available_roles.problem, available_roles.advice) if available_roles else ("", "")
    # After processing has ended, or with a provisional verdict, a banner shows the problem instead.
    if has_ended:
        reason, advice = "" if n_finished else "No CCD produced a result.", ""
    if reason and (has_ended or provisional_verdict is None):
        return Headline(
            mark=HeadlineStatus.NOT_PROCESSED,
            word="Not processed",
            reason=reason,
            advice=advice,
            missing=list(missing_detector_notes),
        )
    progress = f"{n_finished} of {pluralize(n_expected, 'CCD')} so far." if n_finished else "Waiting for the first CCD."
    if provisional_verdict is None or provisional_verdict.judgement is Judgement.CANNOT_TELL:
        return Headline(
            mark=HeadlineStatus.IN_WORK, word="Processing", reason=progress, missing=list(missing_detector_notes)
        )
    # Even with all CCDs, the checks against earlier exposures are outstanding until there is a summary.
    pending = NotMeasured(
        code=UnmeasuredCode.PENDING_DETECTORS, what="The final verdict", why="there is no summary yet"
    )
    provisional_headline = make_verdict_headline(
        provisional_verdict.model_copy(update={"not_measured": (pending,)}), missing_detector_notes
    )
    return provisional_headline.model_copy(update={"reason": f"{provisional_headline.reason} {progress}".strip()})


def make_empty_headline(available_roles: AvailableRoles | None) -> Headline:
    """Return the headline of a page without an exposure."""
    reason, advice = "No exposures have been taken tonight.", ""
    if available_roles and available_roles.problem:
        reason, advice = available_roles.problem, available_roles.advice
    return Headline(mark=HeadlineStatus.NO_IMAGE, word="No image yet", reason=reason, advice=advice)
