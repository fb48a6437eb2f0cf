"""Find the jobs that have taken a worker much longer than their CCDs take others. Pure."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Sequence

from rapid.definitions.pipeline.models import CALIB_BUILD_PREFIX
from rapid.job_queue.outcomes import AttemptOutcome, OutcomeKind
from rapid.job_queue.work import WorkerFacts, find_pipeline

STRAGGLER_FACTOR = 4.0
MIN_DELAY_MS = 1000.0
"""A shorter delay harms no verdict, and may come from a page fault."""


def describe_slowness(duration_ms: float, usual_ms: float) -> str:
    """Return a clause on a job that has taken much longer than usual; empty if it has not."""
    if duration_ms <= max(STRAGGLER_FACTOR * usual_ms, usual_ms + MIN_DELAY_MS):
        return ""
    return f"a job takes it {duration_ms / 1000:.1f} s, and others {usual_ms / 1000:.1f} s"


class Paces:
    """The times that the present workers have needed for each exposure.

    A job is compared with those of the other workers on the same exposure, so that a slow exposure accuses nobody. That
    time is scaled by how much longer the job's CCD took before, so that a crowded CCD accuses nobody either.
    """

    def __init__(self, outcomes: Sequence[AttemptOutcome], workers: Sequence[WorkerFacts]) -> None:
        self._outcomes = outcomes
        self._places_by_ccd: defaultdict[tuple[str, int], list[int]] = defaultdict(list)
        self._passes: defaultdict[str, list[int]] = defaultdict(list)
        longest: defaultdict[str, dict[str, float]] = defaultdict(dict)
        present = {worker.id for worker in workers}
        for place, outcome in enumerate(outcomes):
            if outcome.is_success and outcome.duration_ms is not None:
                self._places_by_ccd[find_pipeline(outcome.batch), outcome.detector].append(place)
                if outcome.worker in present:
                    of_batch = longest[outcome.batch]
                    of_batch[outcome.worker] = max(of_batch.get(outcome.worker, 0.0), outcome.duration_ms)
            elif outcome.kind is OutcomeKind.TRIAL and outcome.duration_ms is not None:
                self._passes[outcome.worker].append(place)

        # A worker that is still busy with an exposure counts with the longer time.
        running: defaultdict[str, dict[str, float]] = defaultdict(dict)
        for worker in workers:
            if worker.job:
                running[worker.job.batch][worker.id] = worker.job.elapsed_ms / max(worker.n_jobs, 1)
        self._by_batch: dict[str, tuple[dict[str, float], list[float]]] = {}
        for batch, known in longest.items():
            paces = known | {name: ms for name, ms in running[batch].items() if ms > known.get(name, 0.0)}
            self._by_batch[batch] = paces, sorted(paces.values())

    def explain(self, job: AttemptOutcome, place: int) -> str:
        """Return a clause on why a job is slow; empty if it is not. ``place`` is its index among the outcomes."""
        duration_ms, usual_ms = job.duration_ms or 0.0, self._find_usual_ms(job)
        if usual_ms is None or not describe_slowness(duration_ms, usual_ms):
            return ""
        return describe_slowness(duration_ms, usual_ms * self._find_ccd_factor(job, place))

    def _find_usual_ms(self, job: AttemptOutcome) -> float | None:
        if (job.duration_ms or 0.0) <= MIN_DELAY_MS or find_pipeline(job.batch).startswith(CALIB_BUILD_PREFIX):
            return None
        paces, others = self._by_batch.get(job.batch, ({}, []))
        if job.worker in paces:
            own = bisect_left(others, paces[job.worker])
            others = others[:own] + others[own + 1 :]
        return max(others[len(others) // 2], 1.0) if others else None

    def _find_ccd_factor(self, job: AttemptOutcome, place: int) -> float:
        """Return how much longer than others a job's CCD took the last time that a sound worker had it."""
        places = self._places_by_ccd[find_pipeline(job.batch), job.detector]
        for earlier_place in reversed(places[: bisect_left(places, place)]):
            earlier = self._outcomes[earlier_place]
            duration_ms, usual_ms = earlier.duration_ms or 0.0, self._find_usual_ms(earlier)
            if usual_ms is None:
                return 1.0
            has_passed_since = any(earlier_place < one < place for one in self._passes[earlier.worker])
            if has_passed_since or not describe_slowness(duration_ms, usual_ms):
                return max(duration_ms / usual_ms, 1.0)
        return 1.0
