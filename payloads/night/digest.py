"""Say how a night went. The display, the report, the terminal and the morning's message all show this one digest."""

import statistics
from collections import Counter
from collections.abc import Sequence

from pydantic import Field

from payloads.focus.surface_models import TiltEffect
from payloads.focus.sweep import MIN_SWEEP_POINTS
from payloads.night.efficiency import list_gaps
from payloads.night.exposures import NightExposure
from payloads.night.graded import ReportedExposure, list_reported_exposures
from payloads.night.models import Gap, LostTime, ReportModel
from payloads.night.story import Chapter, make_chapters
from payloads.night.targets import FOCUS_ROW, UNNAMED_ROW, TargetTime, add_up_targets, is_survey
from payloads.night.totals import NightOfExposures
from payloads.night.wording import format_duration, format_fwhm, format_percent, join_with_and, uncapitalise
from payloads.verdict.verdict import CauseKind, Judgement
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera

MAX_BAD_OF_GOOD_NIGHT, MIN_GOOD_OF_GOOD_NIGHT, MIN_BAD_OF_POOR_NIGHT = 0.1, 2 / 3, 0.5
"""Fractions of the open-shutter time that make a night good or poor. Any other night is mixed."""

MAX_NAMED = 2
"""Number of targets, or of further causes, that a sentence names."""

MIN_VALUES_FOR_RANGE = 5

MIN_STOP_MINUTES = 30.0
"""Time without an exposure of the sky above which observing has stopped."""


class NightDigest(ReportModel):
    """How a night went."""

    sentences: list[str] = Field(description="The night in three sentences: its yield, its losses and its conditions.")
    is_survey: bool = Field(default=False, description="Whether `targets` has programs and bands.")
    fwhm_unit: str = Field(default="″", description="Unit of the FWHM: ″, or px if the pixel scale is unknown.")
    targets: list[TargetTime] = Field(default_factory=list, description="Time by target and filter.")
    lost: list[LostTime] = Field(default_factory=list, description="Lost time by cause, the largest first.")
    story: list[Chapter] = Field(
        default_factory=list, description="The timeline of the night: each period with its problem, in order of time."
    )
    exposures: list[ReportedExposure] = Field(default_factory=list, description="The exposures of the sky.")

    @property
    def rejects(self) -> list[ReportedExposure]:
        """The Bad exposures, without those that were out of focus on purpose."""
        return [one for one in self.exposures if one.grade is Judgement.BAD and not one.is_for_focus]


def digest_night(night: NightOfExposures[NightExposure], camera: Camera) -> NightDigest:
    """Return the digest of a night."""
    exposures = list_reported_exposures(night, has_pixel_scale=camera.has_pixel_scale)
    by_program = is_survey(exposures, is_mosaic=len(camera.detectors) > 1)
    digest = NightDigest(
        sentences=[],
        is_survey=by_program,
        fwhm_unit="″" if camera.has_pixel_scale else "px",
        targets=add_up_targets(exposures, by_program=by_program),
        lost=night.lost,
        story=make_chapters(night),
        exposures=exposures,
    )
    if exposures and all(exposure.is_for_focus for exposure in exposures):
        digest.sentences = _describe_focus_run(digest, night)
    elif exposures:
        stops = [gap for gap in list_gaps(night.sky) if gap.minutes > MIN_STOP_MINUTES]
        losses = (
            _describe_losses(digest, has_stops=bool(stops)),
            _describe_stops(stops),
            _suggest_setting(digest, night),
        )
        digest.sentences = [
            _describe_yield(digest),
            f"{'; '.join(filter(None, losses))}.",
            _describe_conditions(digest),
        ]
    elif night.exposures:
        digest.sentences = [f"The night has {pluralize(night.exposures, 'calibration exposure')}, and none of the sky."]
    else:
        digest.sentences = ["No exposures were taken this night."]
    digest.sentences += _describe_tilt(night, is_wanted=all(exposure.is_for_focus for exposure in exposures))
    return digest


def _describe_tilt(night: NightOfExposures[NightExposure], *, is_wanted: bool) -> list[str]:
    """Return the result of the night's last sweep on the focal plane, if its tilt matters or ``is_wanted``."""
    fitted = (exposure for exposure in night.sky if exposure.metrics.get("focus_surface_note"))
    last = max(fitted, key=lambda exposure: exposure.exposure, default=None)
    if last is None or not (is_wanted or last.metrics.get("focus_tilt_effect") == TiltEffect.MATTERS):
        return []
    return [str(last.metrics["focus_surface_note"])]


def _describe_focus_run(digest: NightDigest, night: NightOfExposures[NightExposure]) -> list[str]:
    """Describe a night whose exposures all measured the focus. Their grades say nothing about the night."""
    sentences = [f"A focus run: {pluralize(digest.exposures, 'exposure')} measured the focus."]
    causes = (cause for exposure in night.sky if exposure.verdict is not None for cause in exposure.verdict.causes)
    sentences += [f"{cause.text}." for cause in causes if cause.is_focus_sweep][-1:]
    if fwhms := [exposure.fwhm for exposure in digest.exposures if exposure.fwhm]:
        sentences.append(f"The smallest FWHM was {format_fwhm(min(fwhms), digest.fwhm_unit)}.")
    return sentences


def _describe_yield(digest: NightDigest) -> str:
    exposures = [exposure for exposure in digest.exposures if not exposure.is_for_focus]
    n_for_focus = len(digest.exposures) - len(exposures)
    counts = Counter(exposure.grade or Judgement.CANNOT_TELL for exposure in exposures)
    n_good, total = counts[Judgement.GOOD], pluralize(exposures, "exposure")
    if len(exposures) == 1:
        (only,) = counts
        grades = "its one exposure " + ("could not be judged" if only is Judgement.CANNOT_TELL else f"was {only.word}")
    elif n_good == len(exposures):
        grades = f"all {total} were Good"
    else:
        words = {Judgement.USABLE: "Usable", Judgement.BAD: "Bad", Judgement.CANNOT_TELL: "could not be judged"}
        others = [f"{counts[grade]} {word}" for grade, word in words.items() if counts[grade]]
        grades = join_with_and([f"{n_good} of {total} {'was' if n_good == 1 else 'were'} Good", *others])
    fruitful = [row for row in digest.targets if row.good_minutes and row.target != FOCUS_ROW]
    good_time = ""
    if fruitful:
        names = drop_repeats(row.target for row in fruitful)
        subject = pluralize(names, "program" if digest.is_survey else "target")
        if len(names) <= MAX_NAMED:
            subject = join_with_and([name for name in names if name != UNNAMED_ROW]) if UNNAMED_ROW not in names else ""
        good_time = f", which gives {format_duration(sum(row.good_minutes for row in fruitful) / 60)} of good time"
        good_time += f" {'for' if digest.is_survey else 'on'} {subject}" if subject else ""
    return f"{_rate(exposures)}: {grades}{good_time}" + (
        f"; {n_for_focus} more measured the focus." if n_for_focus else "."
    )


def _rate(exposures: Sequence[ReportedExposure]) -> str:
    """Return a night's quality in a few words. Exposures count by their length, if all have one."""
    is_timed = all(exposure.exposure_time_s for exposure in exposures)
    weights = [exposure.exposure_time_s if is_timed else 1.0 for exposure in exposures]

    def fraction(*grades: Judgement | None) -> float:
        return sum(
            weight for exposure, weight in zip(exposures, weights, strict=True) if exposure.grade in grades
        ) / sum(weights)

    if fraction(Judgement.BAD) >= MIN_BAD_OF_POOR_NIGHT:
        return "A poor night"
    if fraction(Judgement.CANNOT_TELL, None) > 0.5:
        return "A night that is hard to judge"
    is_good = fraction(Judgement.BAD) <= MAX_BAD_OF_GOOD_NIGHT and fraction(Judgement.GOOD) >= MIN_GOOD_OF_GOOD_NIGHT
    return "A good night" if is_good else "A mixed night"


def _describe_losses(digest: NightDigest, *, has_stops: bool) -> str:
    losses = [loss for loss in digest.lost if loss.n_bad]
    if not losses:
        if main_loss := max(digest.lost, key=lambda loss: loss.n_usable, default=None):
            return f"No exposure was Bad, and the main problem of the Usable ones was {_name_cause(main_loss)}"
        if longest := max(digest.story, key=lambda chapter: len(chapter.exposures), default=None):
            affected = f"{pluralize(longest.exposures, 'exposure')}{_describe_time(longest)}"
            return f"No exposure was Bad, although {uncapitalise(longest.text)} affected {affected}"
        is_all_good = all(exposure.grade is Judgement.GOOD or exposure.is_for_focus for exposure in digest.exposures)
        return "No time was lost" if is_all_good and not has_stops else "No exposure was found to be Bad"
    main_loss, *others = losses
    periods = [
        chapter
        for chapter in digest.story
        if chapter.text == main_loss.text and chapter.n_bad and not chapter.is_secondary
    ]
    worst = max(periods, key=lambda chapter: (chapter.hours, chapter.n_bad), default=None)
    when = _describe_time(worst)
    if worst is not None and len(periods) > 1:
        when = f" in {len(periods)} periods" + (f", the worst{when}" if when and worst.n_bad > 1 else "")
    further = [f"{_name_cause(loss)} ({_describe_amount(loss)})" for loss in others[:MAX_NAMED]]
    further += [pluralize(len(others) - MAX_NAMED, "smaller one")] if len(others) > MAX_NAMED else []
    ending = f"; next came {join_with_and(further)}" if further else ""
    return f"The main problem was {_name_cause(main_loss)}, which cost {_describe_amount(main_loss)}{when}{ending}"


def _describe_stops(stops: Sequence[Gap]) -> str:
    if not stops:
        return ""
    longest = max(stops, key=lambda stop: stop.minutes)
    when = f"for {format_duration(longest.minutes / 60)} from {longest.begin:%H:%M} UTC"
    return (
        f"observing stopped {when}" if len(stops) == 1 else f"observing stopped {len(stops)} times, the longest {when}"
    )


def _suggest_setting(digest: NightDigest, night: NightOfExposures[NightExposure]) -> str:
    """Return how to say that a defocus, which has degraded exposures, was intended; empty without one."""
    defocused = [exposure for exposure in night.in_focus if night.find_main_cause(exposure).kind == CauseKind.FOCUS]
    if not any(loss.cause == CauseKind.FOCUS for loss in digest.lost):
        return ""
    if any(
        cause.variant == "steady"
        for exposure in defocused
        if exposure.verdict
        for cause in exposure.verdict.causes_to_correct
    ):
        return "if the steady defocus is deliberate, grade one of its exposures Good, or set a limit on the FWHM that allows it"
    if len(defocused) >= MIN_SWEEP_POINTS and all(exposure.metadata.focus_z_mm is None for exposure in defocused):
        return "if that was a focus sweep, name the focuser's keyword under `headers.focus` in the camera's definition"
    return ""


def _describe_time(period: Chapter | None) -> str:
    if period is None or period.begin is None or period.end is None:
        return ""
    first, last = f"{period.begin:%H:%M}", f"{period.end:%H:%M}"
    return f" at {first} UTC" if first == last else f" from {first} to {last} UTC"


def _name_cause(loss: LostTime) -> str:
    return uncapitalise(loss.text) if loss.cause else "something unexplained"


def _describe_amount(loss: LostTime) -> str:
    return format_duration(loss.hours) if loss.hours else pluralize(loss.n_bad, "exposure")


def _describe_conditions(digest: NightDigest) -> str:
    exposures = [exposure for exposure in digest.exposures if not exposure.is_for_focus]
    fwhms = [exposure.fwhm for exposure in exposures if exposure.fwhm]
    sharpness = "The FWHM was not measured"
    if fwhms:
        sharpness = f"The median FWHM was {format_fwhm(statistics.median(fwhms), digest.fwhm_unit)}"
    if len(fwhms) >= MIN_VALUES_FOR_RANGE:
        low, *_, high = (
            format_fwhm(f, digest.fwhm_unit) for f in statistics.quantiles(fwhms, n=10, method="inclusive")
        )
        sharpness += f" (mostly {low} to {high})" if low != high else ""
    transparencies = [exposure.transparency for exposure in exposures if exposure.transparency is not None]
    if not transparencies:
        return f"{sharpness}, and cloud was not checked."
    median, lowest = format_percent(statistics.median(transparencies)), format_percent(min(transparencies))
    details = [f"lowest {lowest}"] if lowest != median else []
    if 2 * len(transparencies) < len(exposures):
        details.append(f"measured in only {pluralize(transparencies, 'exposure')}")
    return f"{sharpness}, and the median transparency was {median}" + (f" ({'; '.join(details)})." if details else ".")
