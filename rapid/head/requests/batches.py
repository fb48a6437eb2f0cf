"""The batches for which a request waits, and the part of its answer that they give for each exposure."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from rapid.base.text.known_names import find_misspelled
from rapid.coordination.requests.answers import ExposureAnswer
from rapid.definitions.camera.models import Camera
from rapid.definitions.metrics import metric_catalogue
from rapid.head.batch_tracker import TrackedBatch
from rapid.head.requests.grades import Grades
from rapid.job_queue.models import BatchSpec
from rapid.stores.results.models import SETTLED, DetectorState, ExposureSummary, Scalar
from rapid.stores.results.store import ResultsStore

DetectorValues = dict[str, dict[str, Scalar]]

MAX_EXPOSURES_WITH_METRICS = 100
"""Maximum number of exposures for which an answer includes the metrics. The results store always has them."""


class BatchStage(StrEnum):
    """The purpose of a batch: to process an exposure, or to build a calib from processed exposures."""

    PROCESS = "process"
    BUILD = "build"


@dataclass
class RequestBatch(TrackedBatch):
    """One batch for which a request waits.

    Attributes
    ----------
    is_dedicated
        Whether the batch was enqueued for this request. Otherwise it belongs to the night's regular processing, and the
        request only tracks it.
    detectors_without_raw
        Requested detectors that have no raw, with the reason.
    spec
        The batch's specification; None if this request did not enqueue it.
    enqueued_detectors
        Detectors whose raw was enqueued.
    raws_deadline_ms
        Redis time at which the wait for missing raws ends; 0 for never.
    """

    stage: BatchStage
    is_dedicated: bool
    detectors_without_raw: dict[int, str] = field(default_factory=dict)
    spec: BatchSpec | None = None
    enqueued_detectors: frozenset[int] = frozenset()
    raws_deadline_ms: int = 0
    summary: ExposureSummary | None = None

    def is_final_in(self, summary: ExposureSummary) -> bool:
        """Return whether every requested detector has a final state in a summary."""
        return self.requested_detectors <= _find_detectors_in_final_state(summary)

    def update(self, summary: ExposureSummary) -> None:
        """Update the batch's state from a newer summary."""
        self.summary = summary
        self.done_detectors |= self.requested_detectors & _find_detectors_in_final_state(summary)
        self.has_ended = self.is_final_in(summary)

    @property
    def waits_for_raws_only(self) -> bool:
        """Whether every unfinished detector is still waiting for its raw, so that no job is queued or running."""
        return self.summary is not None and all(
            detector in self.summary.detectors
            and self.summary.detectors[detector].state in SETTLED | {DetectorState.WAITING}
            for detector in self.requested_detectors
        )

    @property
    def detectors_to_process(self) -> frozenset[int]:
        """The requested detectors that are not excluded."""
        return self.requested_detectors.difference(self.spec.excluded if self.spec else (), self.excluded)

    @property
    def n_finished(self) -> int:
        """Requested detectors with a result, as of the newest summary."""
        return len(self.requested_detectors) - len(self.excluded) - len(self.unfinished_reasons)

    @property
    def excluded(self) -> dict[int, str]:
        """Requested detectors that are excluded, with the reason. They do not count as missing."""
        reasons: dict[int, str] = {}
        for detector in self.requested_detectors:
            status = self.summary.detectors.get(detector) if self.summary else None
            # Unprocessed detectors of a cancelled request have the same state but were not excluded.
            was_excluded = self.spec is None or detector in self.spec.excluded
            if status is not None and status.state is DetectorState.EXCLUDED and was_excluded:
                reasons[detector] = status.reason or ""
        return reasons

    @property
    def unfinished_reasons(self) -> dict[int, str]:
        """Requested detectors without a result, with state and reason, except excluded ones."""
        reasons: dict[int, str] = {}
        for detector in self.requested_detectors - self.excluded.keys():
            status = self.summary.detectors.get(detector) if self.summary else None
            if status is None:
                reasons[detector] = "not processed"
            elif status.state is not DetectorState.FINISHED:
                reasons[detector] = f"{status.state.value}: {status.reason}" if status.reason else status.state.value
        return reasons


def _find_detectors_in_final_state(summary: ExposureSummary) -> set[int]:
    return {detector for detector, status in summary.detectors.items() if status.state in SETTLED}


def read_detector_values(
    batches: Collection[RequestBatch], results: ResultsStore, metrics: Collection[str]
) -> dict[tuple[int, str], DetectorValues]:
    """Return some metrics of the requested detectors, by exposure and pipeline; nothing for too many exposures."""
    values = {}
    for batch in batches if metrics and len(batches) <= MAX_EXPOSURES_WITH_METRICS else ():
        if batch.summary is not None:
            by_metric = {metric: results.read_metric(batch.summary, metric) for metric in metrics}
            values[batch.key.exposure_id, batch.key.pipeline] = {
                name: {metric: column.get(detector) for metric, column in by_metric.items()}
                for detector, name in results.read_detector_names(batch.summary).items()
                if detector in batch.requested_detectors
            }
    return values


def make_exposure_answers(
    batches: Iterable[RequestBatch],
    camera: Camera,
    *,
    grades: Mapping[tuple[int, str], Grades],
    detector_values: Mapping[tuple[int, str], DetectorValues],
) -> tuple[tuple[ExposureAnswer, ...], tuple[str, ...]]:
    """Return the outcome of every exposure, and notes on results that are kept and metrics that are omitted.

    Parameters
    ----------
    grades
        By exposure and pipeline. An exposure without an entry keeps the verdict of its summary.
    detector_values
        By exposure and pipeline, from `read_detector_values`.
    """
    sorted_batches = sorted(batches, key=lambda batch: (batch.key.exposure_id, batch.key.pipeline))
    omit_metrics = len(sorted_batches) > MAX_EXPOSURES_WITH_METRICS
    answers = []
    for batch in sorted_batches:
        summary, n_finished = batch.summary, batch.n_finished
        reasons = {**batch.detectors_without_raw, **batch.unfinished_reasons}
        excluded = batch.excluded
        n_requested = len(batch.requested_detectors) - len(excluded)
        stored = summary.verdict if summary else None
        graded = grades.get((batch.key.exposure_id, batch.key.pipeline))
        verdict, current = (
            (graded.verdict, graded.current) if graded else (stored, stored.counted_grade if stored else None)
        )
        statistics = verdict.graded_statistics if verdict else {}
        answers.append(
            ExposureAnswer(
                exposure_id=batch.key.exposure_id,
                pipeline=batch.key.pipeline,
                run=batch.key.run,
                n_finished=n_finished,
                n_expected=n_requested + len(batch.detectors_without_raw),
                is_complete=batch.has_ended and n_finished == n_requested and not batch.detectors_without_raw,
                metrics={**statistics, **summary.metrics} if summary and not omit_metrics else {},
                detectors=detector_values.get((batch.key.exposure_id, batch.key.pipeline)),
                verdict=verdict,
                actions=verdict.actions if verdict else (),
                current_grade=current,
                products=dict(summary.products) if summary else {},
                excluded={camera.by_id[detector].name: reason for detector, reason in sorted(excluded.items())},
                not_finished={camera.by_id[detector].name: reason for detector, reason in sorted(reasons.items())},
            )
        )

    summaries = [batch.summary for batch in sorted_batches if batch.summary]
    notes = [f"exposure {summary.exposure}: {summary.kept_note}" for summary in summaries if summary.kept_note]
    notes += dict.fromkeys(note for summary in summaries for note in summary.failure_notes)
    notes += _describe_absent_metrics(detector_values.values())
    if omit_metrics:
        notes.append(
            f"metrics are omitted for more than {MAX_EXPOSURES_WITH_METRICS} exposures: read them from the results store"
        )
    return tuple(answers), tuple(notes)


def _describe_absent_metrics(of_exposures: Iterable[DetectorValues]) -> list[str]:
    """Return a note for each requested metric without any value. It is not refused, because a site may add any metric."""
    rows = [row for of_exposure in of_exposures for row in of_exposure.values()]
    notes = []
    for metric in rows[0] if rows else ():
        if all(row[metric] is None for row in rows):
            meant = find_misspelled(metric, metric_catalogue())
            notes.append(f"no detector has a value of {metric}" + (f"; did you mean {meant}?" if meant else ""))
    return notes
