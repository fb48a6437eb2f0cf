"""Compare two processing runs of the same exposures, such as a reprocessing campaign and the night's prompt run.

Both are read from the results store as recordings, and compared like a night and its replay.
"""

from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from typing import Any

from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.plurals import pluralize
from rapid.errors import ConfigurationError
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore
from replay.checking.check_report import CheckReport
from replay.checking.compare import compare_recordings
from replay.checking.tolerances import Tolerances
from replay.recording.models import Manifest, RecordedSummary, Recording, ResultTable
from replay.recording.outcome import read_outcome

COMMON_RUN_NAME = "prompt"
"""Run name that both runs get in the comparison, so that their batches are paired with each other."""


def compare_runs(
    results: ResultsStore,
    camera: str,
    *,
    before: str,
    after: str,
    nights: Iterable[int],
    tolerances: Tolerances | None = None,
) -> CheckReport:
    """Compare the results of the run named ``after`` with those of the run named ``before``.

    Raises
    ------
    ConfigurationError
        Raised if one of the runs has no results in these nights, or no exposure in common with the other.
    """
    sorted_nights = sorted(set(nights))
    before_exposures = _list_exposures_of_run(results, camera, before, sorted_nights)
    after_exposures = _list_exposures_of_run(results, camera, after, sorted_nights)
    for run, exposures in ((before, before_exposures), (after, after_exposures)):
        if not exposures:
            raise ConfigurationError(
                "run", f"there is no result of run {run} in {', '.join(map(str, sorted_nights)) or 'any night'}"
            )
    common = sorted(before_exposures & after_exposures)
    if not common:
        raise ConfigurationError("run", f"runs {before} and {after} have no exposure in common")
    tables, summaries = read_outcome(results, camera, common)
    # Compare only the pipelines of the later run, so that those it did not run are not reported as missing.
    pipelines = {(table.exposure, table.pipeline) for table in tables if table.run == after}
    pipelines |= {(summary.exposure, summary.pipeline) for summary in summaries if summary.run == after}
    effective_tolerances = tolerances or Tolerances()
    return compare_recordings(
        _as_recording(camera, before, tables, summaries, pipelines),
        _as_recording(camera, after, tables, summaries, pipelines),
        effective_tolerances.model_copy(update={"latency": None}),
    )


@dataclass(frozen=True)
class VerdictPair:
    """The verdict texts of two runs on one exposure. ``is_same_word`` says whether their grades are equal."""

    exposure_id: int
    before: str
    after: str
    is_same_word: bool


def compare_verdicts(
    results: ResultsStore, camera: str, *, before: str, after: str, nights: Iterable[int]
) -> list[VerdictPair]:
    """Return the verdicts on the exposures that both runs have judged."""
    pairs = []
    for day_obs in sorted(set(nights)):
        verdicts_before, verdicts_after = (
            {
                item.exposure: item.verdict
                for item in iter_summaries(results, camera, day_obs=day_obs, run=run)
                if item.verdict
            }
            for run in (before, after)
        )
        pairs += [
            VerdictPair(
                item,
                verdicts_before[item].text,
                verdicts_after[item].text,
                verdicts_before[item].judgement is verdicts_after[item].judgement,
            )
            for item in sorted(verdicts_before.keys() & verdicts_after.keys())
        ]
    return pairs


def describe_changed_grades(pairs: Sequence[VerdictPair], *, before: str, after: str) -> list[str]:
    """Return the lines with which a comparison begins: how many grades have changed, and each of them."""
    changed = [pair for pair in pairs if not pair.is_same_word]
    heading = f"verdicts: the same grade for {len(pairs) - len(changed)} of {pluralize(pairs, 'exposure')}"
    lines = [f"{pair.exposure_id}\n  {before}: {pair.before}\n  {after}: {pair.after}" for pair in changed]
    return [heading, *lines] if pairs else []


def serialize_verdicts(pairs: Sequence[VerdictPair]) -> dict[str, Any]:
    """Return the fields of a comparison's JSON that are about the grades."""
    return {"n_verdicts": len(pairs), "other_verdicts": [asdict(pair) for pair in pairs if not pair.is_same_word]}


def _list_exposures_of_run(results: ResultsStore, camera: str, run: str, nights: list[int]) -> set[int]:
    return {
        summary.exposure
        for day_obs in nights
        for summary in results.summaries(camera, day_obs=day_obs, limit=100_000, run=run)
    }


def _as_recording(
    camera: str, run: str, tables: list[ResultTable], summaries: list[RecordedSummary], pipelines: set[tuple[int, str]]
) -> Recording:
    return Recording(
        Manifest(camera=camera, title=run, began_at=datetime(2000, 1, 1, tzinfo=UTC), duration_s=0.0),
        [],
        results=[
            table.model_copy(update={"run": COMMON_RUN_NAME})
            for table in tables
            if table.run == run and (table.exposure, table.pipeline) in pipelines
        ],
        summaries=[
            summary.model_copy(
                update={"run": COMMON_RUN_NAME, "not_finished": drop_keys(summary.not_finished, {"excluded"})}
            )
            for summary in summaries
            if summary.run == run and (summary.exposure, summary.pipeline) in pipelines
        ],
    )
