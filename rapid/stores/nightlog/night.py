"""Choose the summaries that count in reports of a night.

Three reports use them: the HTML report (`rapid.stores.nightlog.report`), the numbers for scripts
(`rapid.stores.nightlog.rollup`) and RubinTV's (`rapid.publish.rubintv.night_report`). `payloads.night` aggregates them.
"""

from collections.abc import Iterable, Mapping
from functools import lru_cache

from payloads.night import totals
from payloads.night.quality import get_reported_metrics
from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.times import chronological_key
from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.definitions.pipeline.store import main_pipeline
from rapid.stores.results.models import DetectorState, DetectorStatus, ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

NOT_MISSING = frozenset({DetectorState.FINISHED, DetectorState.EXCLUDED, DetectorState.SUPERSEDED})
"""States of detectors that have a result, or need none."""


class Night(totals.Night[ExposureSummary]):
    """The main summaries of a night."""

    @classmethod
    def of(cls, summaries: Iterable[ExposureSummary], *, observed: Mapping[int, Judgement] | None = None) -> "Night":
        """Return the night of the newest summaries of all pipelines, with observers' verdicts by exposure."""
        return cls(tuple(main_summaries(summaries)), observed or {})


def main_summaries(summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
    """Return the main summary of each exposure, in order; summaries of several exposures are left out."""
    by_exposure: dict[int, dict[str, ExposureSummary]] = {}
    for summary in summaries:
        if not is_calib_build_pipeline(summary.pipeline):
            by_exposure.setdefault(summary.exposure, {})[summary.pipeline] = summary
    main = (
        pipelines[main_pipeline({name: candidate.n_expected for name, candidate in pipelines.items()})]
        for pipelines in by_exposure.values()
    )
    return sorted(main, key=lambda candidate: (chronological_key(candidate.exposure), candidate.exposure))


@lru_cache(maxsize=1024)
def _intern_status(status: DetectorStatus) -> DetectorStatus:
    """Return one shared object for equal statuses."""
    return status


def strip_details(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary without the parts that pages read from the store when needed, so that a thousand fit in memory.

    Nearly all of the 205 detectors have the same status. Sharing one object between them takes a twentieth of the
    memory that separate objects would.
    """
    shared = {detector: _intern_status(status) for detector, status in summary.detectors.items()}
    return summary.model_copy(update={"detectors": shared, "provenance": None})


def load_stripped_summaries(results: ResultsStore, camera: str, day_obs: int, *, run: str) -> list[ExposureSummary]:
    """Return the summaries of a night after `strip_details`, newest first, without holding all full ones in memory."""
    return [strip_details(summary) for summary in iter_summaries(results, camera, day_obs=day_obs, run=run)]


def keep_night_metrics(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary with only the numbers that reports of a night show."""
    metrics = {name: summary.metrics[name] for name in get_reported_metrics() if name in summary.metrics}
    return strip_details(summary).model_copy(update={"metrics": metrics, "products": {}, "control": {}, "timings": {}})
