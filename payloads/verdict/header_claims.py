"""Withhold a grade that would rest on a claim of the header: for tests without stars, and for contradicted cards."""

from datetime import timedelta

from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.models import Features
from payloads.verdict.verdict import Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.models import ImageType

MAX_OBSERVING_PAUSE = timedelta(minutes=10)
"""After a longer pause between two exposures, a closed dome was closed on purpose."""

FEIGNED_CAUSES = {
    "filter": {
        CauseKind.WRONG_FILTER,
        CauseKind.CLOUDS,
        CauseKind.PATCHY_CLOUDS,
        CauseKind.LIGHT_MISSING,
        CauseKind.BRIGHT_SKY,
    },
    "pointing": {CauseKind.WRONG_FIELD},
    "sky_angle": {CauseKind.WRONG_FIELD},
}
"""The causes that a stale card can feign, by the code of the contradiction that betrays it."""


def judge_experiment(what: str, finding: str = "") -> Verdict:
    """Return the verdict on an exposure of which nothing is expected. ``what`` is a phrase such as "a test".

    The ``finding`` says how it differs from an ordinary exposure.
    """
    not_measured = NotMeasured(code=UnmeasuredCode.EXPERIMENT.value, what="Grade", why=f"it is taken for {what}")
    reason = f"Not graded, because its header marks it as {what}." + (f" {finding}." if finding else "")
    return Verdict(judgement=Judgement.CANNOT_TELL, reason=reason, not_measured=(not_measured,))


def judge_test_without_stars(features: Features, history: ExposureHistory) -> Verdict | None:
    """Return the verdict on an exposure that was not meant to have stars, and has no ordinary ones; otherwise None."""
    if features.setup.image_type == ImageType.STUTTERED:
        return judge_experiment("a stuttered image")
    if features.has_certain_stars:
        return None
    if features.setup.purpose is Purpose.TEST:
        return judge_experiment("a test")
    if features.setup.is_said_closed and not _interrupts_observing(features, history):
        return judge_experiment("a test in a closed dome")

    sun_altitude_deg = features.background.sun_altitude_deg if features.background else None
    if features.setup.purpose is Purpose.ENGINEERING and (sun_altitude_deg or 0.0) > 0:
        return judge_experiment("a test", "The sun is up")
    return None


def _interrupts_observing(features: Features, history: ExposureHistory) -> bool:
    """Return whether exposures have followed each other without a pause since the dome was last open."""
    later = features.setup
    earlier_records = (record for record in history.tonight if record.position < features.position)
    for record in sorted(earlier_records, key=lambda record: record.position, reverse=True):
        earlier = record.setup
        if later.purpose is Purpose.ENGINEERING and later.program != earlier.program:
            return False
        if later.begin and earlier.begin:
            pause = later.begin - earlier.begin - timedelta(seconds=earlier.exposure_time_s or 0.0)
            if pause > MAX_OBSERVING_PAUSE:
                return False
        if record.has_certain_stars or not earlier.is_said_closed:
            return True
        later = earlier
    return False


def doubt_stale_card(verdict: Verdict, features: Features) -> Verdict:
    """Return "Cannot tell" if a stale card may have feigned the main cause, or has prevented the check for cloud."""
    main_cause = next(iter(verdict.causes_to_correct), None)
    for code, message in features.setup.header_conflicts.items():
        if code not in FEIGNED_CAUSES:
            continue
        if verdict.judgement.is_miss and main_cause and main_cause.kind in FEIGNED_CAUSES[code]:
            return _withhold_grade(verdict, f"{message} That may explain this finding: {main_cause.text}.")
        if verdict.judgement is Judgement.GOOD and features.photometry is None and not features.setup.is_defocused:
            return _withhold_grade(verdict, f"{message} Cloud could not be checked.")
    return verdict


def _withhold_grade(verdict: Verdict, explanation: str) -> Verdict:
    return Verdict(
        judgement=Judgement.CANNOT_TELL,
        reason=f"Inconsistent header: {explanation}",
        advice="Have the header corrected.",
        causes=tuple(cause for cause in verdict.causes if cause.kind is CauseKind.HEADER_CONFLICT),
        not_measured=verdict.not_measured,
    )
