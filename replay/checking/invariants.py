"""Check after a night that every raw has exactly one final state, using the stores and the job queue.

These are the invariants of docs/explanation/architecture.md. The checks compare the delivered raws with the stores and
the job queue, which the display also reads. They never ask the processes under test.
"""

import math
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX, base_pipeline_name
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import STEP_KEY, BatchKey, BatchState
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.models import SETTLED, DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.checking.products import Interruption, ProductChecker
from replay.recording.delivered import DeliveryLog

INTACT_RAW_FINAL_STATES = frozenset({"finished", "failed", "superseded", "excluded"})
"""Possible final states of a raw that was delivered undamaged."""

PROMPT_RUN = "prompt"
MAX_BATCHES = 5000
"""Maximum number of recent batches that are read from the job queue."""

QUERY_LIMIT = 100_000


@dataclass
class ExposureStates:
    """The final states of one exposure's raws: detectors by pipeline and final state."""

    by_pipeline: dict[str, dict[str, set[int]]] = field(default_factory=dict)
    quarantined: set[int] = field(default_factory=set)

    def add(self, pipeline: str, final_state: str, detectors: Iterable[int]) -> None:
        """Record the final state of some detectors under a pipeline."""
        self.by_pipeline.setdefault(pipeline, {}).setdefault(final_state, set()).update(detectors)

    def has(self, pipeline: str, final_state: str, detector: int) -> bool:
        """Whether a detector has a final state."""
        return detector in self.by_pipeline.get(pipeline, {}).get(final_state, set())

    def list_states(self, detector: int) -> list[str]:
        """Return every final state of a detector's raw; there should be one for each pipeline that runs on it."""
        return [final_state for final_states in self.get_by_pipeline(detector).values() for final_state in final_states]

    def get_by_pipeline(self, detector: int) -> dict[str, list[str]]:
        """Return a detector's final states by pipeline; quarantined raws have no pipeline."""
        by_pipeline = {
            pipeline: [final_state for final_state, detectors in final_states.items() if detector in detectors]
            for pipeline, final_states in sorted(self.by_pipeline.items())
            if any(detector in detectors for detectors in final_states.values())
        }
        if detector in self.quarantined:
            by_pipeline.setdefault("", []).append("quarantined")
        return by_pipeline

    @property
    def finished(self) -> set[int]:
        """Detectors with a result."""
        return {detector for final_states in self.by_pipeline.values() for detector in final_states.get("finished", ())}


class RawStateChecker:
    """Compares the delivered raws with the results of the system.

    Each method yields problems as sentences.

    Parameters
    ----------
    interruptions
        Interruptions of gathers, which can leave plots that no summary refers to. Read again at each check.
    memory_s
        How long the job queue keeps an exposure [s]; older ones are checked in the results store only.

    Attributes
    ----------
    products
        The checks of the product files.
    """

    def __init__(
        self,
        camera: str,
        delivered: DeliveryLog,
        results: ResultsStore,
        products: DirectoryStore,
        job_queue: JobQueue,
        *,
        interruptions: Sequence[Interruption] = (),
        memory_s: float = math.inf,
    ) -> None:
        self._camera = camera
        self._delivered = delivered
        self._results = results
        self._job_queue = job_queue
        self._memory_s = memory_s
        self.products = ProductChecker(camera, delivered, results, products, interruptions)

    def _find_possibly_expired(self) -> frozenset[int]:
        """Return the exposures that are old enough to have expired from the job queue."""
        since_s = datetime.now(UTC).timestamp() - self._memory_s
        return frozenset(exposure for exposure, last_s in self._delivered.last_raw_s.items() if last_s < since_s)

    def _read_batches(self) -> dict[int, list[BatchState]]:
        """Return the job queue's batches by exposure, without calib builds, which have several exposures."""
        states = [self._job_queue.state(key) for key in self._job_queue.recent(MAX_BATCHES)]
        batches: dict[int, list[BatchState]] = {}
        for state in states:
            if state is not None and not state.key.is_build:
                batches.setdefault(state.key.exposure_id, []).append(state)
        return batches

    def read_states(self) -> dict[int, ExposureStates]:
        """Return the final states of the raws by exposure."""
        final_states = {exposure_id: ExposureStates() for exposure_id in self._delivered.raws}
        for exposure_id, exposure_states in final_states.items():
            for pipeline, detectors in self._results.finished_detectors(self._camera, exposure_id).items():
                if not is_calib_build_pipeline(pipeline):
                    exposure_states.add(pipeline, "finished", detectors)
        for row in self._results.failures(self._camera, limit=QUERY_LIMIT):
            if not is_calib_build_pipeline(row["pipeline"]):
                final_states.setdefault(row["exposure"], ExposureStates()).add(
                    row["pipeline"], "failed", [row["detector"]]
                )
        for record in self._results.quarantined(self._camera, limit=QUERY_LIMIT):
            if record.exposure in final_states and record.detector is not None:
                final_states[record.exposure].quarantined.add(record.detector)
        for exposure_id, states in self._read_batches().items():
            for state in states:
                exposure_states = final_states.setdefault(exposure_id, ExposureStates())
                pipeline = state.key.pipeline
                for detector, status in state.detectors.items():
                    is_skipped = status.state in {DetectorState.SUPERSEDED, DetectorState.EXCLUDED}
                    if (
                        is_skipped
                        and state.key.run == PROMPT_RUN
                        and not exposure_states.has(pipeline, "finished", detector)
                    ):
                        exposure_states.add(pipeline, status.state.value, [detector])
        return final_states

    def find_unfinished(self) -> Iterator[str]:
        """Yield what is still unfinished. This check is quick and can be repeated."""
        final_states = self.read_states()
        for exposure_id, raws in self._delivered.raws.items():
            missing = sorted(detector for detector in raws if not final_states[exposure_id].list_states(detector))
            if missing:
                yield f"exposure {exposure_id}: no final state for detectors {missing}"
        batches = self._read_batches()
        for exposure_id in self._delivered.raws.keys() - self._find_possibly_expired():
            is_readable = any(delivery.is_whole for delivery in self._delivered.raws[exposure_id].values())
            if exposure_id not in batches and is_readable:
                yield f"exposure {exposure_id} is not in the job queue"
        for exposure_id, states in batches.items():
            for state in states:
                yield from find_unfinished_work(state, self._delivered.raws.get(exposure_id, {}))
        status = self._job_queue.status()
        for name in ("running", "delayed", "gathers_due", "gathers_running"):
            if getattr(status, name):
                yield f"the job queue has {getattr(status, name)} {name}"
        for queue in status.queues:
            if queue.current or queue.backlog:
                yield f"pool {queue.pool} has {queue.current} + {queue.backlog} queued"

    def find_state_violations(self) -> Iterator[str]:
        """Yield violations of the rule that every raw has exactly one final state, and the right one (I1, I3)."""
        final_states = self.read_states()
        for exposure_id, raws in self._delivered.raws.items():
            for detector, delivery in raws.items():
                detector_states = final_states[exposure_id].get_by_pipeline(detector)
                allowed = INTACT_RAW_FINAL_STATES if delivery.is_whole else {"quarantined"}
                if not detector_states or any(
                    len(final_state) != 1 or final_state[0] not in allowed for final_state in detector_states.values()
                ):
                    kind = "whole" if delivery.is_whole else "truncated"
                    actual = final_states[exposure_id].list_states(detector) or "lost"
                    yield f"{exposure_id} detector {detector}, delivered {kind}: {actual}"
            unexpected = final_states[exposure_id].finished - set(raws)
            if unexpected:
                yield f"{exposure_id}: results of raws that never came: {sorted(unexpected)}"
        failed_jobs = [  # The failure of an optional step is stored in its result.
            job
            for job in self._job_queue.dead_letters(QUERY_LIMIT)
            if job.detector is not None and STEP_KEY not in job.error
        ]
        if len(failed_jobs) != len(self._results.failures(self._camera, limit=QUERY_LIMIT)):
            yield f"{len(failed_jobs)} dead letters, but not as many failures in the results store"

    def find_batch_problems(self, *, may_have_lost_writes: bool = False) -> Iterator[str]:
        """Yield violations of I4: the job queue's finished detectors match the results store, and each is counted once.

        Parameters
        ----------
        may_have_lost_writes
            Whether the broker may have lost its last writes in a power cut. The counter of completions may then be too
            low, because the finished detectors are restored from the results store but the counter is not.
        """
        n_finished, queued = 0, set()
        for key in self._job_queue.recent(MAX_BATCHES):
            state = self._job_queue.state(key)
            if state is None:
                continue
            queued.add((key.exposure_id, key.pipeline))
            n_finished += len(state.finished)
            mismatched = sorted(state.finished ^ self._read_stored_detectors(key))
            if mismatched:
                yield f"{key.id}: job queue and results store differ about detectors {mismatched}"
        for exposure_id in sorted(self._find_possibly_expired()):
            for pipeline, stored_detectors in self._results.finished_detectors(self._camera, exposure_id).items():
                n_finished += len(stored_detectors) if (exposure_id, pipeline) not in queued else 0
                summary = self._results.latest_summary(self._camera, exposure_id, pipeline=pipeline)
                if summary is not None and (exposure_id, pipeline + AFTERBURNER_SUFFIX) not in queued:
                    n_finished += summary.n_afterburned
        counters = self._job_queue.status().counters
        counted = counters.get("finished", 0) - counters.get("results_replaced", 0)
        if counted > n_finished or (counted < n_finished and not may_have_lost_writes):
            yield f"{counted} completions were counted, {n_finished} detectors are finished"

    def _read_stored_detectors(self, key: BatchKey) -> frozenset[int]:
        """Return the detectors of a batch with a result; for an afterburner, those whose results it has extended."""
        base = base_pipeline_name(key.pipeline)
        if base is None:
            stored = self._results.finished_detectors(self._camera, key.exposure_id, run=key.run)
            return stored.get(key.pipeline, frozenset())
        results = self._results.results(key.exposure_id, camera=self._camera, run=key.run, pipeline=base)
        return frozenset(result.detector for result in results if result.provenance.afterburner is not None)

    def find_summary_problems(self) -> Iterator[str]:
        """Yield violations of I4 and I10: only retakes skip versions, and the last summary has all finished detectors.

        The batch of an afterburner has no summary: its metrics are added to the summary of the pipeline that it follows.
        """
        # A summary lacks the detectors that wait to be processed again, as after a late calib.
        may_shrink = self._job_queue.status().counters.get("results_replaced", 0) > 0
        for states in self._read_batches().values():
            for state in states:
                if (base := base_pipeline_name(state.key.pipeline)) is not None:
                    yield from self._find_afterburner_problems(state, base)
                    continue
                summaries = [
                    summary
                    for summary in self._results.summary_versions(self._camera, state.key.exposure_id)
                    if summary.pipeline == state.key.pipeline and summary.run == state.key.run
                ]
                summaries.sort(key=lambda summary: summary.version)
                yield from _find_version_problems(state, summaries, may_shrink=may_shrink)

    def _find_afterburner_problems(self, state: BatchState, base: str) -> Iterator[str]:
        key = state.key
        summary = self._results.latest_summary(self._camera, key.exposure_id, pipeline=base, run=key.run)
        n_reported = summary.n_afterburned if summary is not None else 0
        if n_reported != len(state.finished):
            yield f"{key.id} has finished {len(state.finished)} detectors, the summary of {base} reports {n_reported}"


def find_due_jobs(results: ResultsStore, camera: Camera) -> Iterator[str]:
    """Yield the marks that the head has not cleared yet. The job queue shows their work only once it is enqueued."""
    for mark in DueJobStore(results.engine).list_due(camera.name):
        subject = f"{mark.run}.{mark.exposure}.{mark.pipeline}" if mark.exposure else f"the night {mark.day_obs}"
        yield f"{subject} has yet to be compared with its inputs"


def find_unfinished_work(state: BatchState, delivered: Container[int]) -> Iterator[str]:
    """Yield what is still unfinished in a batch.

    Parameters
    ----------
    delivered
        Detectors whose raws were delivered. A detector whose raw never arrives stays in the state WAITING. That does
        not count as unfinished once the batch has been gathered without it.
    """
    was_gathered = state.version > 0 and not state.gathering
    waiting = sorted(
        number
        for number, status in state.detectors.items()
        if status.state not in SETTLED
        and not (was_gathered and status.state is DetectorState.WAITING and number not in delivered)
    )
    if waiting:
        yield f"{state.key.id} waits for detectors {waiting}"
    if state.gathering or state.changed or state.version == 0:
        yield f"{state.key.id} has a pending gather"


def _find_version_problems(state: BatchState, summaries: list[ExposureSummary], *, may_shrink: bool) -> Iterator[str]:
    versions = [summary.version for summary in summaries]
    # The version that a gather has begun when a raw is replaced is never used again, so each revision may skip one.
    if not summaries or versions[-1] - len(versions) > summaries[-1].decisions.raw_revision:
        yield f"{state.key.id} has summaries of versions {versions}"
        return
    last = summaries[-1]
    if last.version != state.version:
        yield f"{state.key.id}: the job queue has version {state.version}, the results store {last.version}"
    finished_counts = [summary.n_finished for summary in summaries]
    if finished_counts != sorted(finished_counts) and not may_shrink:
        yield f"{state.key.id}: detectors vanished between versions: {finished_counts}"
    listed_detectors = frozenset(n for n, status in last.detectors.items() if status.state is DetectorState.FINISHED)
    if listed_detectors != state.finished:
        yield f"{state.key.id}: the last summary lacks detectors {sorted(state.finished - listed_detectors)}"


def truncate_problems(problems: Iterable[str], limit: int = 20) -> list[str]:
    """Return the first problems, followed by the number of the remaining ones."""
    listed = list(problems)
    return listed[:limit] + ([f"and {len(listed) - limit} more"] if len(listed) > limit else [])
