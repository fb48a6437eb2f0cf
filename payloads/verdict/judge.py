"""Judge an exposure: run the four steps that `payloads.verdict` describes."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.calibrations import judge_unverified, judge_verification
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.decide import decide_verdict
from payloads.verdict.diagnose import diagnose, voids_measurements
from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.inputs import DetectorLike, SummaryLike
from payloads.verdict.features.models import Features
from payloads.verdict.limits import check_limits, list_unmeasured
from payloads.verdict.pixel_units import express_in_pixels
from payloads.verdict.requirements import Requirements, load_requirements
from payloads.verdict.verdict import UnmeasuredCode, Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import is_on_sky


def judge_features(features: Features, history: ExposureHistory, requirements: Requirements | None = None) -> Verdict:
    """Return the verdict on an exposure of the sky from its features and those of other exposures."""
    comparison = BaselineComparison(features, history, requirements or load_requirements())
    causes, checks, unmeasured = diagnose(comparison), check_limits(comparison), list_unmeasured(comparison)
    if any(map(voids_measurements, causes)):
        checks, unmeasured = [], [entry for entry in unmeasured if entry.code == UnmeasuredCode.PENDING_DETECTORS]
    fwhm = None if features.psf is None else features.psf.fwhm_arcsec.value
    verdict = decide_verdict(checks, causes, fwhm_arcsec=fwhm, not_measured=unmeasured)
    return verdict if features.setup.has_pixel_scale else express_in_pixels(verdict)


def judge_records(
    records: Sequence[Features], requirements: Requirements | None = None, *, with_hindsight: bool = False
) -> Iterator[Verdict]:
    """Judge stored features again. The records are of one camera, oldest first.

    Each is compared with those before it, and ``with_hindsight`` also with the rest of its night.
    """
    for index, features in enumerate(records):
        later = [record for record in records[index + 1 :] if with_hindsight and record.day_obs == features.day_obs]
        yield judge_features(features, ExposureHistory.from_records([*records[:index], *later], features), requirements)


def is_judged_by_features(summary: SummaryLike, camera: Camera) -> bool:
    """Return whether a summary has science images of the sky, which are judged by their features."""
    has_science = not summary.detectors or bool(camera.science_ids & summary.detectors.keys())
    return has_science and "verify_outcome" not in summary.metrics and is_on_sky(summary.image_type, summary.info)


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
    """Return the verdict on an exposure without any baselines. `rapid.stores.results.verdicts` adds the earlier exposures.

    The parameters are those of `payloads.verdict.features.extract.extract_features`.

    Returns
    -------
    Verdict or None
        None for a summary of wavefront sensors or guiders alone, because they are only a part of the exposure.
    """
    if is_judged_by_features(summary, camera):
        requirements = requirements or load_requirements()
        science_results = select_science(summary, camera, rows)
        features = extract_features(
            summary, camera, science_results, requirements, auxiliary=auxiliary, is_provisional=is_provisional
        )
        return judge_features(features, ExposureHistory(), requirements)
    if summary.detectors and not camera.science_ids & summary.detectors.keys():
        return None
    if "verify_outcome" in summary.metrics:
        return judge_verification(summary.metrics, image_type=summary.image_type)
    return judge_unverified()
