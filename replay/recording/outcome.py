"""Read the results of a night from the stores, in the form of a recording."""

import math
from collections.abc import Collection, Iterable, Iterator, Mapping

from rapid.base.runtime.iterables import group_by
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.results.models import UNSETTLED, DetectorResult, DetectorState, ExposureSummary, Scalar
from rapid.stores.results.store import ResultsStore
from replay.recording.models import RecordedSummary, ResultTable
from replay.stalls import with_progress

SIGNIFICANT_DIGITS = 7
"""Significant digits in a recording: more than any tolerance needs, and about half as many as a float64 has."""


QUERY_LIMIT = 100_000


def round_for_recording(value: Scalar) -> Scalar:
    """Round a number to the digits that a recording stores."""
    if isinstance(value, bool) or not isinstance(value, float):
        return value
    return float(f"{value:.{SIGNIFICANT_DIGITS}g}") if math.isfinite(value) else None


def result_tables(results: Iterable[DetectorResult]) -> Iterator[ResultTable]:
    """Yield the results of one exposure as a table for each pipeline and run."""
    by_batch = group_by(results, lambda result: (result.run, result.pipeline))
    for (run, pipeline), batch_results in sorted(by_batch.items()):
        rows = sorted(batch_results, key=lambda result: result.detector)
        names = sorted({name for row in rows for name in row.metrics})
        yield ResultTable(
            exposure=rows[0].exposure,
            pipeline=pipeline,
            run=run,
            detectors=tuple(row.detector for row in rows),
            metrics={name: tuple(round_for_recording(row.metrics.get(name)) for row in rows) for name in names},
        )


def condense_summaries(
    versions: Iterable[ExposureSummary],
    last_raw_s: float | None = None,
    *,
    failed: Collection[tuple[str, str, int]] = (),
) -> Iterator[RecordedSummary]:
    """Yield the newest summary of one exposure, for each pipeline and run.

    Parameters
    ----------
    versions
        All versions of its summaries.
    last_raw_s
        When its last raw arrived, seconds since the Unix epoch.
    failed
        Run, pipeline and detector of jobs that failed permanently.
    """
    by_batch = group_by(versions, lambda summary: (summary.run, summary.pipeline))
    for _, batch_versions in sorted(by_batch.items()):
        newest = max(batch_versions, key=lambda summary: summary.version)
        # The first version with as many detectors as the newest one; later versions do not count for the latency.
        equally_complete = [
            candidate
            for candidate in batch_versions
            if candidate.n_finished == newest.n_finished and candidate.gathered_at is not None
        ]
        first_complete = min(equally_complete, key=lambda summary: summary.version, default=None)
        latency_s = None
        if first_complete is not None and first_complete.gathered_at is not None and last_raw_s is not None:
            latency_s = round(first_complete.gathered_at.timestamp() - last_raw_s, 3)
        yield RecordedSummary(
            exposure=newest.exposure,
            pipeline=newest.pipeline,
            run=newest.run,
            image_type=newest.image_type,
            n_versions=newest.version,
            n_finished=newest.n_finished,
            n_expected=newest.n_expected,
            is_complete=newest.is_complete,
            not_finished=_group_unfinished_by_state(newest, failed),
            metrics={name: round_for_recording(value) for name, value in sorted(newest.metrics.items())},
            control=dict(newest.control),
            latency_s=latency_s,
            is_outdated=any(
                not status.state.is_without_result and status.state is not DetectorState.FINISHED
                for detector, status in newest.detectors.items()
                if (newest.run, newest.pipeline, detector) in failed
            ),
        )


def _group_unfinished_by_state(
    summary: ExposureSummary, failed: Collection[tuple[str, str, int]]
) -> dict[str, tuple[int, ...]]:
    by_state: dict[str, list[int]] = {}
    for detector, status in sorted(summary.detectors.items()):
        state = status.state
        # A job that fails after the last summary does not trigger a new one, so the summary still shows it unfinished.
        if state in UNSETTLED and (summary.run, summary.pipeline, detector) in failed:
            state = DetectorState.FAILED
        if state is not DetectorState.FINISHED:
            by_state.setdefault(state.value, []).append(detector)
    return {state: tuple(detectors) for state, detectors in by_state.items()}


def read_prompt_summaries(results: ResultsStore, camera: str, exposures: Collection[int]) -> list[ExposureSummary]:
    """Return the newest summaries of some exposures in the prompt run, oldest exposure first."""
    summaries = []
    for day_obs in {exposure_id_to_day_obs(exposure) for exposure in exposures}:
        night = results.summaries(camera, day_obs=day_obs, limit=None)
        summaries += [summary for summary in night if summary.exposure in exposures]
    return sorted(summaries, key=lambda summary: (summary.exposure, summary.pipeline))


def read_outcome(
    results: ResultsStore, camera: str, exposures: Iterable[int], *, last_raw_s: Mapping[int, float] | None = None
) -> tuple[list[ResultTable], list[RecordedSummary]]:
    """Return the results and summaries of some exposures, all runs."""
    tables: list[ResultTable] = []
    summaries: list[RecordedSummary] = []
    for exposure in with_progress(sorted(exposures)):
        tables += result_tables(results.results(exposure, camera=camera))
        failed = {
            (str(row["job_id"]).partition(".")[0], row["pipeline"], row["detector"])
            for row in results.failures(camera, exposure=exposure, limit=QUERY_LIMIT)
        }
        versions = results.summary_versions(camera, exposure)
        summaries += condense_summaries(versions, (last_raw_s or {}).get(exposure), failed=failed)
    return tables, summaries
