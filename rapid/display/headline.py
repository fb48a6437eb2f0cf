"""Make the headline of an exposure: its verdict, or before that its progress or the reason for a delay. Pure functions.

Pages, the list of a night and the event stream show the same `Headline`. Missing data are explained in full sentences,
because a black area in a picture does not show the reason.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import Field, model_validator

from payloads.measured import number_of
from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import UNCHECKED, Check, Judgement, Require, Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.read_out import detectors_not_read_out
from rapid.documents import FixedDocument
from rapid.stores.results.models import DetectorState

N_NAMED = 6
"""Most CCDs named in a sentence, so that it fits on a screen."""


class Mark(StrEnum):
    """The kind of a headline. Use green only for `GOOD`."""

    GOOD = "good"
    USABLE = "usable"
    BAD = "bad"
    CANNOT_TELL = "cannot_tell"
    NOT_JUDGED = "not_judged"
    """Its summary has no verdict."""

    IN_WORK = "in_work"
    NOT_PROCESSED = "not_processed"
    NO_IMAGE = "no_image"


class Missed(FixedDocument):
    """A requirement that an exposure does not meet."""

    requirement: str = Field(description='Name of the requirement: "image_quality".')
    mark: Mark = Field(description="`usable` if missed by a tenth at most, otherwise `bad`.")
    text: str = Field(description="The limit in words: at most 1.1″ at the zenith.")


class Headline(FixedDocument):
    """The headline of an exposure."""

    @model_validator(mode="before")
    @classmethod
    def _use_word_as_grade(cls, fields: Any) -> Any:
        return {"grade": fields.get("word", "")} | fields if isinstance(fields, dict) else fields

    mark: Mark
    word: str = Field(description='The grade with its qualifier: "Good (with notes)".')
    grade: str = Field(default="", description='The part of `word` that is shown large: "Good".')
    qualifier: str = Field(default="", description='The rest of `word`, without parentheses: "with notes".')
    reason: str = Field(default="", description="One sentence with the reason; empty for a good exposure.")
    advice: str = Field(default="", description="The next step, one sentence; empty if there is none.")
    cause: str | None = Field(default=None, description="Kind of the main cause, as in the verdict; null without one.")
    since: datetime | None = Field(
        default=None, description="Start of the first successive exposure with this cause, UTC."
    )
    missing: list[str] = Field(default_factory=list, description="Missing parts of the exposure, one sentence each.")
    missed: list[Missed] = Field(default_factory=list, description="Requirements that are not met, worst first.")
    also: list[str] = Field(default_factory=list, description="Further causes to correct, one sentence each.")
    unchecked: list[str] = Field(default_factory=list, description="What could not be checked, and why.")
    is_plain: bool = Field(
        default=False, description="Whether it is good with nothing to add. Plain green is for these exposures only."
    )
    so_far: Mark | None = Field(
        default=None, description="While it is in work: the judgement of the CCDs that have a result; null without one."
    )


class AvailableRoles(FixedDocument):
    """The roles available to process images."""

    n_workers: int = Field(description="Ready workers for new images.")
    n_starting: int = Field(default=0, description="Started workers that are not ready yet.")
    has_head: bool = Field(default=True, description="Whether a head posts jobs.")
    has_gather: bool = Field(default=True, description="False if summaries wait in vain for a gather.")

    @property
    def problem(self) -> tuple[str, str] | None:
        """Reason why the next image would not be processed, and the next step; None if it will be.

        Examples
        --------
        >>> AvailableRoles(n_workers=0).problem[0]
        'No worker is running: nothing will be processed.'
        >>> AvailableRoles(n_workers=0, n_starting=1).problem[0]
        'No worker is ready yet: 1 is starting.'
        """
        if self.n_workers == 0 and self.n_starting:
            verb = "is" if self.n_starting == 1 else "are"
            said = f"No worker is ready yet: {self.n_starting} {verb} starting."
            return said, "Wait: the first start on a machine compiles programs for some minutes."
        if self.n_workers == 0:
            return "No worker is running: nothing will be processed.", "Start workers, or call for help."
        if not self.has_head:
            return "No head is running: new images are not processed.", "Start a head, or call for help."
        if not self.has_gather:
            return "No gather answers: images get no final verdict.", "Restart the gather, or call for help."
        return None


def not_read_out(camera: Camera, control: Mapping[str, Any], known: Iterable[int]) -> list[str]:
    """Return the names of science CCDs that the camera did not read out in an exposure.

    Parameters as for `rapid.definitions.exposure.read_out.detectors_not_read_out`.
    """
    return sorted(camera.by_id[number].name for number in detectors_not_read_out(camera, control, known))


def name_some(names: Sequence[str]) -> str:
    """Return names for a sentence, limited in number.

    Examples
    --------
    >>> name_some(["R22_S11", "R22_S12"]), name_some([str(n) for n in range(9)])
    ('R22_S11, R22_S12', '0, 1, 2, 3, 4, 5 and 3 more')
    """
    more = f" and {len(names) - N_NAMED} more" if len(names) > N_NAMED else ""
    return ", ".join(names[:N_NAMED]) + more


_HAPPENED = {
    DetectorState.FAILED: ("failed", "failed"),
    DetectorState.QUARANTINED: ("has a file that cannot be read", "have files that cannot be read"),
    DetectorState.WAITING: ("has not arrived", "have not arrived"),
}


def missing_sentences(unread: Sequence[str], missing: Iterable[tuple[str, DetectorState, str | None]]) -> list[str]:
    """Return sentences about missing CCDs, one for each reason.

    Parameters
    ----------
    unread
        Names of CCDs that were not read out.
    missing
        Name, state and reason of CCDs without a result.

    Examples
    --------
    >>> missing_sentences(["R22_S11"], [("R01_S00", DetectorState.FAILED, "no stars")])
    ['1 CCD was not read out: R22_S11.', '1 CCD failed: R01_S00 (no stars).']
    """
    said = []
    if unread:
        said.append(f"{_ccds(len(unread))} {'was' if len(unread) == 1 else 'were'} not read out: {name_some(unread)}.")
    groups: dict[tuple[str, str], list[tuple[str, str | None]]] = defaultdict(list)
    for name, state, reason in missing:
        groups[_HAPPENED.get(state, ("is not processed yet", "are not processed yet"))].append((name, reason))
    for (one, many), of_group in groups.items():
        reasons = {reason for _, reason in of_group}
        why = f" ({reason})" if len(reasons) == 1 and (reason := reasons.pop()) else ""
        names = name_some([name for name, _ in of_group])
        said.append(f"{_ccds(len(of_group))} {one if len(of_group) == 1 else many}: {names}{why}.")
    return said


def _ccds(n: int) -> str:
    return f"{n} CCD{'' if n == 1 else 's'}"


def headline_of_verdict(verdict: Verdict | None, missing: Sequence[str] = ()) -> Headline:
    """Return the headline of an exposure with a summary."""
    if verdict is None:
        return Headline(
            mark=Mark.NOT_JUDGED, word="Not judged", reason="Its summary has no verdict.", missing=list(missing)
        )
    mark = Mark(verdict.judgement.value)
    is_so_far = verdict.is_provisional and mark is not Mark.CANNOT_TELL
    return Headline(
        mark=Mark.IN_WORK if is_so_far else mark,
        so_far=mark if is_so_far else None,
        word=verdict.word,
        grade=verdict.judgement.word,
        qualifier=verdict.qualifier,
        reason=_capital(verdict.reason),
        advice=verdict.advice,
        cause=verdict.main_cause,
        since=verdict.since,
        missing=list(missing),
        missed=[_missed(one) for one in verdict.checks if one.judgement in {Judgement.USABLE, Judgement.BAD}],
        unchecked=[
            f"{UNCHECKED[gap.code].capitalize()} not checked: {gap.why}."
            for gap in verdict.not_measured
            if gap.code in UNCHECKED
        ],
        is_plain=verdict.is_plain and not missing,
        also=[
            verdict.describe_further(cause)
            for cause in verdict.further_causes
            if cause.kind is not CauseKind.MISSING_DETECTORS or not missing
        ],
    )


_OF_WHAT = {Require.IMAGE_QUALITY: " at the zenith", Require.SKY: " a dark sky"}


def _missed(check: Check) -> Missed:
    limit = f"{'at most' if check.is_upper else 'at least'} {check.limit:.3g}{check.unit}"
    name = Require(check.requirement)
    return Missed(requirement=name.value, mark=Mark(check.judgement.value), text=limit + _OF_WHAT.get(name, ""))


def headline_of_sweep(said: Headline, metrics: Mapping[str, Any], info: Mapping[str, Any] | None = None) -> Headline:
    """Return the headline of an exposure that ends a focus sweep: best focus, which is what the sweep was taken for.

    Parameters
    ----------
    said
        The headline of its verdict. A bad exposure keeps it, with the answer behind.
    metrics
        The summary's numbers, with those of `payloads.focus.exposures.SweepPoints.metrics`.
    info
        Facts of the header. While they announce more exposures, nobody is told to change the focus.
    """
    index, size = (number_of((info or {}).get(name)) for name in ("group_index", "group_size"))
    if index and size and index < size:
        return said.model_copy(update={"reason": said.reason or f"Focus sweep, exposure {index:.0f} of {size:.0f}."})
    best, error = number_of(metrics.get("best_focus_mm")), number_of(metrics.get("best_focus_error_mm"))
    note, unit = metrics.get("focus_note"), metrics.get("focuser_unit")
    if best is None and not unit:
        return said.model_copy(update={"also": [*said.also, f"No best focus yet: {note}."]}) if note else said
    place, within = f"{best or 0.0:+.3f} mm", f"{error or 0.0:.3f} mm"
    if unit:
        place, within = (f"{metrics[name]:.0f} {unit}" for name in ("best_focus_position", "best_focus_position_error"))
    place = place.replace("-", "−")
    fwhm, n_points = number_of(metrics.get("best_fwhm_arcsec")), number_of(metrics.get("n_sweep_points"))
    from_ = f" From {n_points:.0f} exposures." if n_points else ""
    if metrics.get("best_focus_outside_sweep"):
        answer, reason = "Focus not reached", f"Best focus is outside the sweep, near {place}.{from_}"
        advice = f"Run another sweep, centred nearer to {place}."
    else:
        stars = f"; the FWHM there is {fwhm:.2f}″" if fwhm else ""
        answer, reason = f"Best focus {place}", f"± {within}{stars}.{from_}"
        advice = f"Set the focus to {place}."
    if Mark.BAD in {said.mark, said.so_far}:
        return said.model_copy(update={"also": [f"{answer}: {reason}", *said.also]})
    mark = Mark.USABLE if metrics.get("best_focus_outside_sweep") else Mark.GOOD
    return said.model_copy(
        update={
            "mark": mark,
            "word": answer,
            "grade": answer,
            "qualifier": "",
            "reason": reason,
            "advice": advice,
            "is_plain": mark is Mark.GOOD,
            "unchecked": [],
        }
    )


def headline_of_progress(
    n_finished: int,
    n_expected: int,
    *,
    is_over: bool,
    available_roles: AvailableRoles | None,
    missing: Sequence[str] = (),
    early: Verdict | None = None,
) -> Headline:
    """Return the headline of an exposure without a summary.

    Parameters
    ----------
    is_over
        Whether its processing has ended.
    available_roles
        Available roles; None if unknown.
    early
        Verdict on the CCDs that have a result; None if they do not tell.
    """
    problem = available_roles.problem if available_roles is not None else None
    if problem is not None and not is_over and early is None:  # else the page names the problem beside the first word
        return Headline(
            mark=Mark.NOT_PROCESSED, word="Not processed", reason=problem[0], advice=problem[1], missing=list(missing)
        )
    if is_over and not n_finished:
        return Headline(
            mark=Mark.NOT_PROCESSED, word="Not processed", reason="No CCD gave a result.", missing=list(missing)
        )
    done = f"{n_finished} of {_ccds(n_expected)} so far." if n_finished else "Waiting for the first CCD."
    if early is None or early.judgement is Judgement.CANNOT_TELL:
        return Headline(mark=Mark.IN_WORK, word="Processing", reason=done, missing=list(missing))
    provisional = headline_of_verdict(early, missing)
    # The mark stays, so that nobody takes a first word for the last one.
    return provisional.model_copy(
        update={
            "mark": Mark.IN_WORK,
            "so_far": Mark(early.judgement.value),
            "word": f"{early.judgement.word} (provisional)",
            "qualifier": "provisional",
            "reason": f"{provisional.reason} {done}".strip(),
            "unchecked": [],  # a first word does not look at earlier exposures; the last one may
        }
    )


def headline_without_exposure(available_roles: AvailableRoles | None) -> Headline:
    """Return the headline of a page without an exposure."""
    problem = available_roles.problem if available_roles is not None else None
    reason, advice = problem or ("Nothing has been taken tonight.", "")
    return Headline(mark=Mark.NO_IMAGE, word="No image yet", reason=reason, advice=advice)


def _capital(text: str) -> str:
    return text[:1].upper() + text[1:]
