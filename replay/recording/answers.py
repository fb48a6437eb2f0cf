"""Reduce the answer to a request to the values that a replay must repeat."""

from collections.abc import Iterator, Mapping
from typing import Any

from payloads.verdict.verdict import Verdict
from rapid.coordination.requests.answers import ExposureAnswer
from rapid.coordination.requests.models import RequestRecord, RequestState
from rapid.stores.results.models import Scalar
from rapid.stores.results.store import ResultsStore
from replay.recording.models import RecordedVerdict
from replay.recording.outcome import round_for_recording

NOT_COMPARED = frozenset({"run", "products", "plots", "tables", "notes", "text", "message", "not_redone"})
"""The fields that have sentences, or names which differ in each replay."""

REASON_FIELDS = frozenset({"excluded", "not_finished", "not_tested"})
"""The fields that give a sentence for each of some detectors. Only the detectors are compared."""


def condense_answer(record: RequestRecord, *, results: ResultsStore | None = None) -> dict[str, Scalar]:
    """Return the values of a request's answer, by paths such as ``calib/passed``.

    Parameters
    ----------
    results
        If given, the measurements and verdicts that have changed in this store since the answer are left out. They
        were those of a moment, such as before a calib was ready.
    """
    if record.state is not RequestState.DONE or record.answer is None:
        return {"error": record.error.code} if record.error else {}

    document = record.answer.model_dump(mode="json", exclude={"exposures"})
    document["n_exposures"] = len(record.answer.exposures)
    for exposure in record.answer.exposures:
        values = exposure.model_dump(mode="json", exclude={"verdict", "metrics"})
        if results is None or _is_current(exposure, record.camera, results):
            values |= exposure.metrics
            values["verdict"] = _describe_verdict(exposure.verdict)
        document[f"{exposure.exposure_id} {exposure.pipeline}"] = values
    return dict(_flatten(document, ""))


def _describe_verdict(verdict: Verdict | None) -> str | None:
    return None if verdict is None else RecordedVerdict.of(verdict).headline


def _is_current(answer: ExposureAnswer, camera: str, results: ResultsStore) -> bool:
    summary = results.latest_summary(camera, answer.exposure_id, pipeline=answer.pipeline, run=answer.run)
    if summary is None or _describe_verdict(summary.verdict) != _describe_verdict(answer.verdict):
        return False
    return answer.metrics.items() <= summary.metrics.items()


def _flatten(document: Mapping[Any, Any], prefix: str) -> Iterator[tuple[str, Scalar]]:
    for name, value in document.items():
        path = f"{prefix}{name}"
        if name in NOT_COMPARED:
            continue
        if name in REASON_FIELDS:
            yield path, " ".join(sorted(value))
        elif isinstance(value, dict):
            yield from _flatten(value, f"{path}/")
        elif isinstance(value, list) and any(isinstance(item, dict) for item in value):
            yield from _flatten({"n": len(value), **dict(enumerate(value))}, f"{path}/")
        elif isinstance(value, list):  # As text, because a relative tolerance would accept another exposure id.
            yield path, " ".join(map(str, value))
        else:
            yield path, round_for_recording(value)
