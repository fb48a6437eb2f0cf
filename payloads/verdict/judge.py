"""Judge an exposure: run the steps that `payloads.verdict` describes."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from payloads.measured import as_finite_float
from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.calibrations import judge_unverified, judge_verification
from payloads.verdict.decide import decide_verdict
from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.inputs import DetectorLike, SummaryLike
from payloads.verdict.features.models import Features
from payloads.verdict.features.spectrum import extract_spectrum_features
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.header_claims import doubt_stale_card, judge_experiment, judge_test_without_stars
from payloads.verdict.limits import (
    check_limits,
    describe_sampled_planes,
    find_nearest_limits,
    list_guesses,
    list_unmeasured,
    read_limitable_values,
)
from payloads.verdict.precedence import diagnose
from payloads.verdict.requirements import Requirements, load_requirements
from payloads.verdict.sentences import describe_cause, describe_site_cause
from payloads.verdict.signals import Signals
from payloads.verdict.verdict import NotMeasured, UnmeasuredCode, Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.models import may_be_on_sky
from rapid.definitions.exposure.purpose import find_purpose
from rapid.definitions.pipeline_kinds import PipelineKind

NO_PIXEL_SCALE = NotMeasured(
    code=UnmeasuredCode.PIXEL_SCALE.value,
    what="Sizes in arcsec",
    why="the camera's definition has no pixel scale, so sizes are in pixels",
)


class Assessment(NamedTuple):
    """A verdict, and the values of the quantities that an observer can limit, whether they have a limit or not.

    Attributes
    ----------
    is_flux_uncertain
        Whether it has no transparency because the fluxes scatter too much, and not for lack of a comparison.
    """

    verdict: Verdict
    values: Mapping[LimitedQuantity, float]
    is_flux_uncertain: bool = False


class Judge(NamedTuple):
    """How one kind of exposure gets its verdict: from features, which `judge_features` compares, or else directly."""

    extract: Callable[..., Features] | None = None
    grade: Callable[[SummaryLike], Verdict | None] = lambda _summary: None


def _is_verified(summary: SummaryLike) -> bool:
    return "verify_outcome" in summary.metrics


def _judge_calibration(summary: SummaryLike) -> Verdict:
    purpose = Purpose.CALIBRATION if summary.is_build else find_purpose(summary.image_type, summary.info)
    if _is_verified(summary):
        return judge_verification(summary.metrics, image_type=summary.image_type, purpose=purpose)
    return judge_experiment("a test") if purpose.is_experiment else judge_unverified()


NO_JUDGE = Judge()
"""For wavefront sensors and guiders, which are only a part of an exposure, and for supplements."""

JUDGES = {
    PipelineKind.STARS: Judge(extract=extract_features),
    PipelineKind.SPECTRUM: Judge(extract=extract_spectrum_features),
    PipelineKind.CALIBRATION: Judge(grade=_judge_calibration),
    PipelineKind.GUIDER: NO_JUDGE,
    PipelineKind.SUPPLEMENT: NO_JUDGE,
}


def judge_features(
    features: Features,
    history: ExposureHistory,
    requirements: Requirements | None = None,
    metrics: Mapping[str, Any] | None = None,
    *,
    is_provisional: bool = False,
) -> Verdict:
    """Return the verdict on an exposure of the sky from its features and those of other exposures.

    The exposure's ``metrics`` are needed only for the requirements that name one. Pending CCDs make it provisional
    in any case.
    """
    return assess_features(features, history, requirements, metrics, is_provisional=is_provisional).verdict


def assess_features(
    features: Features,
    history: ExposureHistory,
    requirements: Requirements | None = None,
    metrics: Mapping[str, Any] | None = None,
    *,
    is_provisional: bool = False,
) -> Assessment:
    """Return the verdict of `judge_features` with the values that limits are compared with."""
    if ungraded := judge_test_without_stars(features, history):
        return Assessment(ungraded, {})
    signals = Signals(features, history, requirements or load_requirements(), metrics)
    checks, unmeasured = check_limits(signals), list_unmeasured(signals)
    diagnoses = diagnose(signals, checks, is_provisional=is_provisional or features.electronics.n_pending > 0)
    values = read_limitable_values(signals)
    if any(diagnosis.voids_measurements for diagnosis in diagnoses):
        values = {}
        checks, unmeasured = [], [entry for entry in unmeasured if entry.code == UnmeasuredCode.PENDING_DETECTORS]
    unmeasured += [] if features.setup.has_pixel_scale else [NO_PIXEL_SCALE]
    unmeasured += list_guesses(features) + describe_sampled_planes(features)
    causes = [describe_cause(diagnosis, features) for diagnosis in diagnoses]
    on_metrics = find_nearest_limits(signals)
    missed_metrics = (check for check in checks if check.is_on_metric and check.judgement.is_miss)
    causes += [describe_site_cause(check, on_metrics[check.requirement]) for check in missed_metrics]
    declared = [*on_metrics, *(name for name, entry in signals.requirements.items() if entry.is_declared)]
    fwhm = as_finite_float(signals.blur.fwhm * features.setup.size_factor)
    verdict = decide_verdict(checks, causes, fwhm_arcsec=fwhm, not_measured=unmeasured, declared=declared)
    verdict = doubt_stale_card(verdict, features).withhold_early_advice()
    return Assessment(verdict, values, is_flux_uncertain=signals.light.is_too_uncertain)


def choose_judge(summary: SummaryLike, camera: Camera) -> Judge:
    """Return the judge of a summary. Its pipeline's kind decides, unless it has no science image of the sky."""
    if summary.detectors and camera.science_ids.isdisjoint(summary.detectors):
        return NO_JUDGE

    kind = getattr(summary, "pipeline_kind", PipelineKind.STARS)
    if kind is PipelineKind.SUPPLEMENT:
        return NO_JUDGE

    # A stored verification counts even if its pipeline has been redefined since.
    if _is_verified(summary) or not may_be_on_sky(summary.image_type, summary.info):
        return JUDGES[PipelineKind.CALIBRATION]
    return JUDGES[kind]


def is_judged_by_features(summary: SummaryLike, camera: Camera) -> bool:
    """Return whether a summary has science images of the sky, which are judged by their features."""
    return choose_judge(summary, camera).extract is not None


def select_science(summary: SummaryLike, camera: Camera, rows: Iterable[DetectorLike]) -> list[DetectorLike]:
    """Return the results of the science detectors that a summary includes."""
    return [row for row in rows if row.detector in camera.science_ids and row.detector in summary.detectors]


def judge(
    summary: SummaryLike,
    camera: Camera,
    rows: Iterable[DetectorLike] = (),
    *,
    requirements: Requirements | None = None,
    auxiliary: Mapping[str, Any] | None = None,
    is_provisional: bool = False,
) -> Verdict | None:
    """Return the verdict on an exposure without any baselines. `rapid.judging.verdicts` adds the earlier exposures.

    The parameters are those of `payloads.verdict.features.extract.extract_features`.

    Returns
    -------
    Verdict or None
        None for a summary of wavefront sensors or guiders alone, because they are only a part of the exposure.
    """
    chosen = choose_judge(summary, camera)
    if chosen.extract is None:
        return chosen.grade(summary)

    requirements = requirements or load_requirements()
    science_results = select_science(summary, camera, rows)
    features = chosen.extract(
        summary, camera, science_results, requirements, auxiliary=auxiliary, is_provisional=is_provisional
    )
    metrics = summary.info | summary.metrics
    return judge_features(features, ExposureHistory(), requirements, metrics, is_provisional=is_provisional)
