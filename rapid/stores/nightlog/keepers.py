"""Select the exposures that are worth keeping, by their verdicts and the observers' overrides."""

from collections.abc import Collection
from dataclasses import dataclass

from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.models import is_on_sky
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.nightlog.models import collect_overrides
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import ResultsStore


@dataclass(frozen=True)
class GradedExposure:
    """An exposure of the sky with its grade.

    Attributes
    ----------
    grade
        The observer's override or flag if there is one; Bad for an excluded exposure; otherwise the verdict's grade.
    """

    exposure_id: int
    grade: Judgement
    is_overridden: bool
    physical_filter: str | None
    object_name: str | None


def graded_exposures(results: ResultsStore, camera: str, day_obs: int) -> list[GradedExposure]:
    """Return the exposures of the sky in a night, in the order in which they were taken."""
    overrides = collect_overrides(NightLog(results.engine).entries(camera, day_obs=day_obs))
    exclusions = BadExposureStore(results.engine)
    summaries = select_main_pipeline_summaries(results.summaries(camera, day_obs=day_obs, limit=None, run="prompt"))
    graded = []
    for summary in sorted(summaries, key=lambda summary: str(summary.info.get("begin") or "")):
        if not is_on_sky(summary.image_type, summary.info):
            continue
        computed_grade = summary.verdict.judgement if summary.verdict else Judgement.CANNOT_TELL
        grade = overrides.get(summary.exposure, computed_grade)
        if any(
            exclusion.detector is None for exclusion in exclusions.list_exclusions(camera, exposure=summary.exposure)
        ):
            grade = Judgement.BAD
        metadata = summary.metadata
        graded.append(
            GradedExposure(
                summary.exposure, grade, grade is not computed_grade, metadata.physical_filter, metadata.object_name
            )
        )
    return graded


def list_raw_files(results: ResultsStore, camera: str, exposure_id: int) -> Collection[str]:
    """Return the paths or URIs of the raws from which an exposure was processed."""
    detector_results = results.results(exposure_id, camera=camera, run="prompt")
    return sorted({split_uri(result.provenance.raw)[0] for result in detector_results})
