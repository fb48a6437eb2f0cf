"""Select the exposures that are worth keeping, by their verdicts with hindsight and the observers' overrides."""

from dataclasses import dataclass
from pathlib import Path

from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.names import name_exposure
from rapid.stores.nightlog.hindsight import judge_whole_night
from rapid.stores.nightlog.night import grade_night, load_compact_exposure_summaries, select_main_pipeline_summaries
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


@dataclass(frozen=True)
class GradedExposure:
    """An exposure with its grade.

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
    name: str
    grade: Judgement
    reason: str
    is_overridden: bool
    physical_filter: str | None
    object_name: str | None
    grade_at_the_time: Judgement
    is_regraded: bool


def graded_exposures(
    results: ResultsStore, camera: str, day_obs: int, *, requirements: Path | None = None, sky_only: bool = True
) -> list[GradedExposure]:
    """Return the exposures of a night, in the order in which they were taken.

    Raises
    ------
    ConfigurationError
        Raised if ``requirements``, the site's file, is not valid.
    """
    hindsight = judge_whole_night(results, camera, day_obs, requirements=requirements)
    stored = select_main_pipeline_summaries(load_compact_exposure_summaries(results, camera, day_obs, run="prompt"))
    night = grade_night(results, camera, day_obs, hindsight.revise(stored))
    graded = []
    for before, summary in sorted(
        zip(stored, night.exposures, strict=True), key=lambda pair: str(pair[0].info.get("begin") or "")
    ):
        computed_grade, grade = _read_grade(summary), night.get_grade(summary) or Judgement.CANNOT_TELL
        if summary.is_sky or not sky_only:
            graded.append(
                GradedExposure(
                    exposure_id=summary.exposure,
                    name=name_exposure(summary.exposure, summary.info),
                    grade=grade,
                    reason=night.explain_grade(summary),
                    is_overridden=grade is not computed_grade,
                    physical_filter=summary.metadata.physical_filter,
                    object_name=summary.metadata.object_name,
                    grade_at_the_time=_read_grade(before),
                    is_regraded=grade is computed_grade and grade is not _read_grade(before),
                )
            )
    return graded


def _read_grade(summary: ExposureSummary) -> Judgement:
    return summary.verdict.judgement if summary.verdict else Judgement.CANNOT_TELL
