"""Describe the faults of an exposure in plain text, for a message to an engineer."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import takewhile

from payloads.night.exposures import begin_utc
from payloads.verdict.formatting import format_names
from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Verdict
from rapid.definitions.exposure.names import name_exposure
from rapid.display.models import ExposureRow
from rapid.stores.results.models import ExposureSummary

DRIFTS = frozenset({CauseKind.FOCUS_DRIFT, CauseKind.THROUGHPUT_DRIFT})
"""The causes that name their own start, which is before they were first reported."""


def write_fault_report(camera: str, row: ExposureRow, night: Sequence[ExposureSummary], grade: str | None) -> str:
    """Return the report on an exposure.

    ``night`` has the main summary of each exposure of its night, oldest first. ``grade`` is the sentence about an
    observer's grade, if there is one.
    """
    setup = (row.image_type, row.physical_filter, row.object_name, row.exposure_time_s and f"{row.exposure_time_s:g} s")
    position = next((index for index, summary in enumerate(night) if summary.exposure == row.exposure_id), None)
    verdict = None if position is None else night[position].verdict
    reason = "" if verdict and verdict.causes_to_correct else row.headline.reason  # Faults have their own lines.
    lines = [
        f"{camera}, exposure {row.exposure_id}: {', '.join(str(part) for part in setup if part)}",
        *([f"File: {row.file_name}"] if row.file_name else []),
        *([f"Taken: {_describe_exposure(night[position])}"] if position is not None else []),
        *([grade] if grade else []),
        f"{'Computed verdict' if grade else 'Verdict'}: {row.headline.word}. {reason}".strip(),
        *(
            f"CCD {detector.name}: {detector.state.value}, {detector.reason or 'no reason given'}"
            for detector in row.missing
        ),
    ]
    if position is not None and verdict is not None:
        # Calibrations between exposures of the sky do not interrupt a fault that only the sky shows.
        earlier = [
            summary for summary in night[position::-1] if summary.verdict and summary.is_sky == night[position].is_sky
        ]
        lines += _describe_verdict(verdict, earlier)
    return "\n".join(lines)


def _describe_verdict(verdict: Verdict, earlier: Sequence[ExposureSummary]) -> Iterator[str]:
    """Yield the lines about causes and missed limits. ``earlier`` goes back from the verdict's own exposure."""
    for cause in verdict.causes_to_correct:
        affected = list(takewhile(partial(_has_fault, cause=cause), earlier))
        last_without = (
            f"; the last without it was {_describe_exposure(earlier[len(affected)])}"
            if len(affected) < len(earlier)
            else ", the first of the night"
        )
        yield f"Fault: {cause.text}"
        yield f"  Place: {format_names(cause.components, limit=None) or cause.place or 'the whole field'}"
        if cause.kind not in DRIFTS:
            yield f"  Since: {_describe_exposure(affected[-1])}{last_without}"
        yield from (f"  {evidence.what}: {_format_evidence(evidence)}" for evidence in cause.evidence)
    for check in verdict.checks:
        if check.judgement.is_miss:
            style = ".3g" if check.decimals is None else f".{check.decimals}f"
            limit = f"{'at most' if check.is_upper else 'at least'} {check.limit:{style}} {check.unit}".strip()
            yield f"Missed limit: {check.title} {check.value:{style}} ({limit})"


def _has_fault(summary: ExposureSummary, cause: Cause) -> bool:
    return summary.verdict is not None and any(
        other.title == cause.title and set(other.components) >= set(cause.components)
        for other in summary.verdict.causes_to_correct
    )


def _describe_exposure(summary: ExposureSummary) -> str:
    begin, name = begin_utc(summary), name_exposure(summary.exposure, summary.info)
    return f"{begin:%Y-%m-%d %H:%M:%S} UTC ({name})" if begin else name


def _format_evidence(evidence: Evidence) -> str:
    value = evidence.value if isinstance(evidence.value, str) else f"{evidence.value:.4g}"
    return " ".join(filter(None, (value, f"± {evidence.error:.2g}" if evidence.error else "", evidence.unit)))
