"""Read the failed jobs (dead letters) of an incident, and check whether a replay reproduces them."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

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
    rows = [
        row
        for row in results.failures(camera, exposure=subject.exposure, limit=QUERY_LIMIT)
        if subject.includes(row["pipeline"])
        and subject.detector in {None, row["detector"]}
        and str(row["job_id"]).startswith(f"{run or subject.run}.")
    ]
    return sorted(rows, key=lambda row: str(row["job_id"]))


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
