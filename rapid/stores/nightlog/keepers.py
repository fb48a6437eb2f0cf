"""Select the exposures that are worth keeping, by their verdicts with hindsight and the observers' overrides."""

from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.models import is_on_sky
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.nightlog.hindsight import judge_whole_night
from rapid.stores.nightlog.models import collect_overrides
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


@dataclass(frozen=True)
class GradedExposure:
    """An exposure of the sky with its grade.

    Attributes
    ----------
    grade
        The observer's override or flag if there is one; Bad for an excluded exposure; otherwise the grade of the
        verdict with hindsight.
    grade_at_the_time
        The grade of the stored verdict, which the observers saw.
    is_regraded
        Whether hindsight has changed the grade, and no observer has overridden it.
    """

    exposure_id: int
    grade: Judgement
    is_overridden: bool
    physical_filter: str | None
    object_name: str | None
    grade_at_the_time: Judgement
    is_regraded: bool


def graded_exposures(
    results: ResultsStore, camera: str, day_obs: int, *, requirements: Path | None = None
) -> list[GradedExposure]:
    """Return the exposures of the sky in a night, in the order in which they were taken.

    Raises
    ------
    ConfigurationError
        Raised if ``requirements``, the site's file, is not valid.
    """
    overrides = collect_overrides(NightLog(results.engine).entries(camera, day_obs=day_obs))
    exclusions = BadExposureStore(results.engine)
    hindsight = judge_whole_night(results, camera, day_obs, requirements=requirements)
    summaries = select_main_pipeline_summaries(results.summaries(camera, day_obs=day_obs, limit=None, run="prompt"))
    summaries.sort(key=lambda summary: str(summary.info.get("begin") or ""))
    graded = []
    for stored, summary in zip(summaries, hindsight.revise(summaries), strict=True):
        if not is_on_sky(summary.image_type, summary.info):
            continue
        computed_grade = _read_grade(summary)
        grade = overrides.get(summary.exposure, computed_grade)
        if any(
            exclusion.detector is None for exclusion in exclusions.list_exclusions(camera, exposure=summary.exposure)
        ):
            grade = Judgement.BAD
        graded.append(
            GradedExposure(
                exposure_id=summary.exposure,
                grade=grade,
                is_overridden=grade is not computed_grade,
                physical_filter=summary.metadata.physical_filter,
                object_name=summary.metadata.object_name,
                grade_at_the_time=_read_grade(stored),
                is_regraded=grade is computed_grade and grade is not _read_grade(stored),
            )
        )
    return graded


def _read_grade(summary: ExposureSummary) -> Judgement:
    return summary.verdict.judgement if summary.verdict else Judgement.CANNOT_TELL


def list_raw_files(results: ResultsStore, camera: str, exposure_id: int) -> Collection[str]:
    """Return the paths or URIs of the raws from which an exposure was processed."""
    detector_results = results.results(exposure_id, camera=camera, run="prompt")
    return sorted({split_uri(result.provenance.raw)[0] for result in detector_results})
