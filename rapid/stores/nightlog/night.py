"""Select one summary for each exposure, for the reports of a night.

Three reports use them: the HTML report (`rapid.reports.report`), the numbers for scripts
(`rapid.reports.rollup`) and RubinTV's (`rapid.rubin.rubintv.night_report`). `payloads.night` aggregates them.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from functools import lru_cache
from itertools import pairwise

from payloads.night import totals
from payloads.night.quality import get_reported_metrics
from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.ids import chronological_key
from rapid.definitions.exposure.names import short_name_exposure
from rapid.definitions.exposure.processed_files import repeats_light
from rapid.definitions.pipeline.store import main_pipeline
from rapid.stores.nightlog.models import LogEntry
from rapid.stores.nightlog.opinions import Opinions, decide_grades, read_opinions
from rapid.stores.results.models import DetectorState, DetectorStatus, ExposureSummary
from rapid.stores.results.newest import select_newest_summaries
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

NOT_MISSING = frozenset({DetectorState.FINISHED, DetectorState.EXCLUDED, DetectorState.SUPERSEDED})
"""States of detectors that have a result, or need none."""


class Night(totals.NightOfExposures[ExposureSummary]):
    """The exposures of a night, each represented by the summary of its main pipeline."""

    @classmethod
    def of(
        cls, summaries: Iterable[ExposureSummary], *, observer_overrides: Mapping[int, Judgement] | None = None
    ) -> "Night":
        """Build a night from the newest summaries of all pipelines. ``observer_overrides`` are keyed by exposure id."""
        return cls(tuple(select_main_pipeline_summaries(summaries)), observer_overrides or {})


def grade_night(results: ResultsStore, camera: str, day_obs: int, summaries: Iterable[ExposureSummary]) -> Night:
    """Return a night with the grades that observers have set, by an override or a flag, or by excluding an exposure."""
    return apply_opinions(summaries, read_opinions(results, camera, day_obs))


def apply_opinions(summaries: Iterable[ExposureSummary], opinions: Opinions) -> Night:
    """Return the night of some summaries with the grades that count."""
    exposures = tuple(select_main_pipeline_summaries(summaries))
    computed = {summary.exposure: summary.verdict.counted_grade for summary in exposures if summary.verdict}
    return Night(exposures, *decide_grades(opinions, computed))


def name_entries(results: ResultsStore, entries: Sequence[LogEntry]) -> list[LogEntry]:
    """Return the log entries of one camera with the names of their exposures, and say which exposures lack results."""
    previous_ids: dict[int, int] = {}
    for camera, day_obs in {(entry.camera, entry.day_obs) for entry in entries if entry.note}:
        taken = sorted(results.exposures_of_night(camera, day_obs))
        previous_ids |= {later: earlier for earlier, later in pairwise(taken) if later > earlier + 1}

    updates: dict[int | None, dict[str, object]] = {None: {}}
    for entry in entries:
        if entry.exposure_id is not None and entry.exposure_id not in updates:
            versions = results.summary_versions(entry.camera, entry.exposure_id)
            name = short_name_exposure(entry.exposure_id, versions[0].info if versions else {})
            updates[entry.exposure_id] = {
                "short_name": name,
                "lacks_results": not versions,
                "previous_exposure_id": previous_ids.get(entry.exposure_id),
            }
    return [entry.model_copy(update=updates[entry.exposure_id]) for entry in entries]


def select_last_exposures(summaries: Sequence[ExposureSummary], *, now: datetime) -> list[ExposureSummary]:
    """Return the main summary of the exposure that was taken last, and those of the earlier ones of its night."""
    if not summaries:
        return []
    last = select_newest_summaries(summaries, now=now)[0]
    place = chronological_key(last.exposure)
    of_night = (one for one in summaries if one.day_obs == last.day_obs and chronological_key(one.exposure) <= place)
    return select_main_pipeline_summaries(of_night)[::-1]


def select_main_pipeline_summaries(summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
    """Return the summary of each exposure's main pipeline (see `main_pipeline`), oldest first.

    Calib builds are left out, and so is a stack that was judged before its sub-frames or a longer version arrived.
    """
    by_exposure: dict[int, dict[str, ExposureSummary]] = {}
    for summary in summaries:
        if not summary.is_build:
            by_exposure.setdefault(summary.exposure, {})[summary.pipeline] = summary
    main_summaries = [
        summaries_by_pipeline[
            main_pipeline({name: candidate.n_expected for name, candidate in summaries_by_pipeline.items()})
        ]
        for summaries_by_pipeline in by_exposure.values()
    ]
    selected = (
        one
        for one in main_summaries
        if not one.metadata.n_stacked
        or not any(repeats_light(one.metadata, other.metadata) for other in main_summaries)
    )
    return sorted(selected, key=lambda candidate: (chronological_key(candidate.exposure), candidate.exposure))


@lru_cache(maxsize=1024)
def _intern_status(state: DetectorState, reason: str | None) -> DetectorStatus:
    """Return one shared object for equal statuses. Its fields are much quicker to hash and compare than a status."""
    return DetectorStatus(state=state, reason=reason)


def compact_summary(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary without its provenance and with shared status objects, so that a thousand fit in memory.

    Nearly all of the 205 detectors have the same status. Sharing one object between them takes a twentieth of the
    memory that separate objects would.
    """
    shared_statuses = {
        detector: _intern_status(status.state, status.reason) for detector, status in summary.detectors.items()
    }
    return summary.model_copy(update={"detectors": shared_statuses, "provenance": None})


def load_compact_exposure_summaries(
    results: ResultsStore, camera: str, day_obs: int, *, run: str
) -> list[ExposureSummary]:
    """Return the summaries of a night after `compact_summary`, newest first, without holding all full ones in memory."""
    return [compact_summary(summary) for summary in iter_summaries(results, camera, day_obs=day_obs, run=run)]


def keep_only_reported_metrics(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary with only the metrics that the reports of a night show."""
    metrics = {name: summary.metrics[name] for name in get_reported_metrics() if name in summary.metrics}
    return compact_summary(summary).model_copy(
        update={"metrics": metrics, "products": {}, "control": {}, "timings": {}}
    )
