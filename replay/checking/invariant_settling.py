"""Check invariant I11: once nothing is due, the stored hindsight equals that of a single ordered run."""

import threading
import time
from collections.abc import Collection, Iterator
from pathlib import Path

import sqlalchemy as sa

from payloads.verdict.requirements import load_requirements
from rapid.definitions.exposure.arrival_stamp import get_clock_epoch
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.judging.dependencies import Comparisons
from rapid.judging.hindsight import judge_whole_night, read_stored_hindsight
from rapid.judging.verdicts import judge_summary
from rapid.stores.results import schema
from rapid.stores.results.due import DueStage, DueStore, NightKey
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.feature_schema import exposure_features, night_baselines
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.log_schema import night_log
from rapid.stores.results.store import ResultsStore, open_results
from replay.checking.invariants import PROMPT_RUN
from replay.stalls import note_progress, with_progress

STALL_S = 120.0
"""Time without a finished pass after which a night counts as abandoned. It outlasts the lease of a frozen gather."""
POLL_S = 0.1

INPUT_TABLES = (
    schema.exposure_summary,
    schema.detector_result,
    schema.exposure_exclusion,
    schema.forgetting,
    schema.observer_limit,
    night_log,
    night_baselines,
)


def hasten_due_nights(results: ResultsStore, camera: str) -> list[DueStage]:
    """Return the work that is due, and tell the gathers that it is awaited, so that they do not pause before it."""
    store = DueStore(results.engine)
    due = store.list_due(camera)
    for marks in due:
        if not (marks.is_awaited or marks.error):
            store.set_awaited(marks.stage)
    return due


def wait_until_nothing_is_due(results: ResultsStore, camera: str, stall_s: float = STALL_S) -> list[str]:
    """Wait until the gathers have settled all nights. If they fail or stall, return the problems."""
    known, progress_s = None, 0.0
    while due := hasten_due_nights(results, camera):
        note_progress()
        if due != known:
            known, progress_s = due, time.monotonic()
        if all(marks.error for marks in due) or time.monotonic() - progress_s > stall_s:
            return [f"night {marks.stage.night.day_obs} is still due: {marks.error or 'no progress'}" for marks in due]
        threading.Event().wait(POLL_S)
    return []


def find_unsettled_results(
    results: ResultsStore,
    camera: str,
    exposures: Collection[int],
    *,
    requirements: Path | None = None,
    stall_s: float = STALL_S,
) -> Iterator[str]:
    """Yield the nights that stay due, or else the given exposures whose hindsight depends on the order of processing."""
    days = sorted(set(map(exposure_id_to_day_obs, exposures)))
    if not (problems := wait_until_nothing_is_due(results, camera, stall_s)):
        _mark_as_a_reader(results, camera, days, requirements)
        problems = wait_until_nothing_is_due(results, camera, stall_s)
    if problems:
        yield from problems
        return

    with open_results(":memory:") as ordered:
        _copy_inputs(results, ordered, exposures)
        features = FeatureStore(results.engine)
        summaries = ordered.summaries(camera, limit=None)
        for summary in with_progress(
            sorted(summaries, key=lambda summary: (get_clock_epoch(summary.info), summary.exposure))
        ):
            if summary.exposure in exposures and features.get(summary) is not None:
                found = [result for result in ordered.results_of(summary) if result.detector in summary.finished]
                judge_summary(summary, ordered, found=found, requirements=requirements)

        for day_obs in days:
            stored = read_stored_hindsight(results, NightKey(camera, PROMPT_RUN, day_obs))
            expected = judge_whole_night(ordered, camera, day_obs, requirements=requirements)
            for name, (_, verdict) in expected.revisions.items():
                if stored is None or name not in stored.revisions:
                    yield f"summary {name} has no hindsight"
                elif (settled := stored.revisions[name][1]) != verdict:
                    yield f"summary {name} is settled as {settled.text!r}; an ordered run gives {verdict.text!r}"


def _mark_as_a_reader(results: ResultsStore, camera: str, days: Collection[int], requirements: Path | None) -> None:
    """Mark the nights that other nights have outdated. A gather would do that only well after the observing."""
    store, comparisons = DueStore(results.engine), Comparisons(results, load_requirements(requirements))
    nights = [NightKey(camera, PROMPT_RUN, day_obs) for day_obs in days]
    outdated = [night for night in nights if store.read_stamp(night) and comparisons.is_outdated(night)]
    store.mark(outdated, DueWork.HINDSIGHT)


def _copy_inputs(results: ResultsStore, copy: ResultsStore, exposures: Collection[int]) -> None:
    """Copy the measurements, the observers' input, and what was learned from all but some exposures."""
    queries = {table: sa.select(table) for table in INPUT_TABLES}
    queries[exposure_features] = sa.select(exposure_features).where(
        exposure_features.c.exposure.not_in(list(exposures))
    )
    with results.engine.connect() as source, copy.engine.begin() as target:
        for table, query in queries.items():
            for rows in with_progress(source.execute(query).partitions(500)):
                target.execute(table.insert(), [row._asdict() for row in rows])
