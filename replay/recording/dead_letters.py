"""Read the failed jobs (dead letters) of an incident, and check whether a replay reproduces them."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from rapid.job_queue.models import BatchKey
from rapid.stores.results.store import ResultsStore
from replay.recording.incident_subject import IncidentSubject

QUERY_LIMIT = 100_000
MAX_ERRORS = 20
MAX_TEXT_LENGTH = 4000
"""Maximum number of characters of a message or traceback, to keep the recording small."""


def dead_letters(
    results: ResultsStore, camera: str, subject: IncidentSubject, *, run: str = ""
) -> list[dict[str, Any]]:
    """Return the failed jobs of an incident from the results store, by id.

    Parameters
    ----------
    run
        The name of the run in a replay, if it differs from the run of the incident.
    """
    failed_jobs = results.failures(camera, exposure=subject.exposure, limit=QUERY_LIMIT)
    rows = [
        row
        for row in (*failed_jobs, *list_failed_steps(results, camera, subject.exposure, run=run or subject.run))
        if subject.includes(row["pipeline"])
        and subject.detector in {None, row["detector"]}
        and str(row["job_id"]).startswith(f"{run or subject.run}.")
    ]
    return sorted(rows, key=lambda row: str(row["job_id"]))


def list_failed_steps(results: ResultsStore, camera: str, exposure: int, *, run: str) -> Iterator[dict[str, Any]]:
    """Yield the jobs of an exposure whose optional steps have failed, in the form of those that have failed as a whole."""
    for result in results.results(exposure, camera=camera, run=run):
        for stage in filter(None, (result.provenance, result.provenance.afterburner)):
            if stage.failed_steps:
                yield {
                    "job_id": BatchKey(run=run, exposure_id=exposure, pipeline=stage.pipeline).job_id(result.detector),
                    "exposure": exposure,
                    "detector": result.detector,
                    "pipeline": stage.pipeline,
                    "attempts": 1,
                    "code": "step_failed",
                    "message": "; ".join(f"{step}: {message}" for step, message in stage.failed_steps.items()),
                    "document": {},
                }


def serialize_errors(rows: Iterable[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert failed jobs to the form that a recording stores."""
    return [
        {
            "job_id": row["job_id"],
            "attempts": row["attempts"],
            "code": row["code"],
            "message": row["message"][:MAX_TEXT_LENGTH],
            "traceback": str(row["document"].get("traceback", ""))[-MAX_TEXT_LENGTH:],
        }
        for row in list(rows)[:MAX_ERRORS]
    ]


def find_unreproduced_errors(
    recorded: Iterable[Mapping[str, Any]], replayed: Iterable[Mapping[str, Any]]
) -> Iterator[tuple[str, str]]:
    """Yield each job that succeeds or fails differently in a replay, with the difference. Run names may differ.

    Examples
    --------
    >>> list(find_unreproduced_errors([{"job_id": "prompt.7.quicklook.094", "code": "raw_truncated"}], []))
    [('7.quicklook.094', 'did not fail; then: raw_truncated')]
    """
    codes = {_job_without_run(error): str(error["code"]) for error in replayed}
    for error in recorded:
        job, code = _job_without_run(error), str(error["code"])
        if job not in codes:
            yield job, f"did not fail; then: {code}"
        elif codes[job] != code:
            yield job, f"failed with {codes[job]} instead of {code}"


def _job_without_run(error: Mapping[str, Any]) -> str:
    return str(error["job_id"]).partition(".")[2]
