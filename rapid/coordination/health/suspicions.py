"""Follow the outcomes of each worker, and say what speaks against it. Pure.

A worker becomes a suspect by a job that it has failed and another has finished with the same inputs, or by a slow job. It
then rests until it has passed a trial. It is named if it fails the trial, or a further job, before it has finished a job of that pipeline.
"""

import statistics
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from rapid.coordination.health.paces import Paces, describe_slowness
from rapid.job_queue.outcomes import AttemptOutcome, OutcomeKind
from rapid.job_queue.work import Work, find_pipeline

FAULTS_TO_BE_NAMED = 2
"""One fault can be the end of a common outage, or a crowded field."""

MAX_CREDIBLE_PASSES = 2
"""A worker that passes more trials without finishing a job has a fault that they miss."""

FIRST_REST_MS, MAX_REST_MS = 5000.0, 60_000.0
N_RECENT_JOBS, RECENT_MS = 20, 3_600_000
"""Number of a worker's last jobs, and their greatest age, by which it is compared with the others."""

MIN_RELAPSES, MIN_RELAPSE_RATIO = 3, 4.0
"""A worker that keeps failing between successes is named after this many times, if others do so this much less often."""


@dataclass
class Suspicion:
    """What speaks against a worker.

    Attributes
    ----------
    since_ms, last_ms
        The job queue's times at which its first faulty job began, and of its last fault or trial.
    place
        The number of outcomes when its last fault became known. Jobs that it had begun by then count with that fault.
    rests
        Whether it should take no job.
    """

    pipeline: str
    since_ms: float
    reason: str = ""
    last_ms: float = 0.0
    place: int = -1
    n_faults: int = 0
    n_passes: int = 0
    n_other_successes: int = 0
    has_failed: bool = False
    has_had_trial: bool = False
    is_named: bool = False
    rests: bool = True

    @property
    def rest_ms(self) -> float:
        """The time after its last fault or trial at which it gets a trial."""
        if self.n_faults < FAULTS_TO_BE_NAMED:
            return FIRST_REST_MS if self.has_had_trial else 0.0
        return min(FIRST_REST_MS * 2.0 ** min(self.n_faults - FAULTS_TO_BE_NAMED, 10), MAX_REST_MS)


def _select_last_series(failures: list[tuple[int, AttemptOutcome]]) -> list[tuple[int, AttemptOutcome]]:
    """Return the last failures of a job, which have had the same inputs. Anything may have been repaired before them."""
    start = 0
    for index, (_, failure) in enumerate(failures):
        start = index + 1 if failure.is_final else index if failure.is_first else start
    return failures[start:]


class History:
    """The suspicions that follow from some outcomes, oldest first, and from the jobs that are running."""

    def __init__(self, outcomes: Sequence[AttemptOutcome], work: Work) -> None:
        self.suspicions: dict[str, Suspicion] = {}
        self.successes: dict[tuple[str, int], AttemptOutcome] = {}
        """The last success of each job, by batch and detector, oldest first."""
        self._now_ms = work.now_ms
        self._paces = Paces(outcomes, work.workers)
        self._jobs: defaultdict[str, list[AttemptOutcome]] = defaultdict(list)
        self._failures: defaultdict[tuple[str, int], list[tuple[int, AttemptOutcome]]] = defaultdict(list)
        self._refuted: set[AttemptOutcome] = set()
        self._success_places: dict[tuple[str, str], int] = {}
        self._last_places: dict[str, int] = {}

        for place, outcome in enumerate(outcomes):
            if outcome.is_success:
                self._add_success(outcome, place)
            elif outcome.is_failure:
                self._failures[outcome.batch, outcome.detector].append((place, outcome))
            elif outcome.kind is OutcomeKind.TRIAL:
                self._add_trial(outcome, place)
            if outcome.is_success or outcome.is_failure:
                self._jobs[outcome.worker].append(outcome)
            self._last_places[outcome.worker] = place

        for worker in work.workers:
            if job := worker.job:  # Its other jobs must not wait for one that hangs.
                duration_ms = job.elapsed_ms / max(worker.n_jobs, 1)
                self._check_pace(
                    AttemptOutcome(OutcomeKind.FINISHED, worker.id, work.now_ms, job.batch, job.detector, duration_ms),
                    len(outcomes),
                )

    def _add_success(self, job: AttemptOutcome, place: int) -> None:
        pipeline, key = find_pipeline(job.batch), (job.batch, job.detector)
        failures = self._failures.pop(key, [])
        for failed_place, failure in _select_last_series(failures) if job.kind is OutcomeKind.RESCUED else ():
            if failure.worker != job.worker:
                self._refuted.add(failure)
                if self._success_places.get((failure.worker, pipeline), -1) < failed_place:
                    reason = "it dies during its jobs" if failure.kind is OutcomeKind.DIED else failure.error
                    self._add_fault(failure, reason, began=failed_place, known=place).has_failed = True

        self.successes.pop(key, None)
        self.successes[key] = job
        self._success_places[job.worker, pipeline] = place
        if not self._check_pace(job, place) and (suspicion := self.suspicions.get(job.worker)):
            suspicion.n_other_successes += 1
            if suspicion.pipeline == pipeline or suspicion.n_other_successes >= N_RECENT_JOBS:
                del self.suspicions[job.worker]

    def _check_pace(self, job: AttemptOutcome, place: int) -> bool:
        """Count a job against its worker if it is slow, and return whether it is."""
        if reason := self._paces.explain(job, place):
            self._add_fault(job, reason, began=self._last_places.get(job.worker, 0), known=place)
        return bool(reason)

    def _add_fault(self, job: AttemptOutcome, reason: str, *, began: int, known: int) -> Suspicion:
        first = Suspicion(find_pipeline(job.batch), since_ms=job.at_ms - (job.duration_ms or 0.0))
        suspicion = self.suspicions.setdefault(job.worker, first)
        if began >= suspicion.place:
            suspicion.pipeline, suspicion.reason, suspicion.rests = first.pipeline, reason, True
            suspicion.place, suspicion.last_ms, suspicion.n_other_successes = known, job.at_ms, 0
            suspicion.n_faults += 1
            suspicion.is_named = suspicion.n_faults >= FAULTS_TO_BE_NAMED
        return suspicion

    def _add_trial(self, trial: AttemptOutcome, place: int) -> None:
        model = self.successes.get((trial.batch, trial.detector))
        reason = trial.error
        if model and model.duration_ms is not None and trial.duration_ms is not None:
            reason = reason or describe_slowness(trial.duration_ms, model.duration_ms)

        if (suspicion := self.suspicions.get(trial.worker)) is None:
            if reason:  # The outcomes that made it a suspect are no longer kept.
                self._add_fault(trial, reason, began=place, known=place).since_ms = 0.0
            return

        suspicion.last_ms, suspicion.has_had_trial = trial.at_ms, True
        if reason:
            # Unless the other worker has succeeded since the first fault, and has not failed since, the fault may be common.
            if model and model.at_ms >= suspicion.since_ms and self._jobs[model.worker][-1].is_success:
                self._add_fault(trial, reason, began=place, known=place)
            return

        # A trial stores nothing, so a worker that has failed stays a suspect until it has finished a real job.
        suspicion.rests = False
        if trial.duration_ms is not None:
            suspicion.n_passes += 1
            suspicion.is_named &= suspicion.n_passes > MAX_CREDIBLE_PASSES
        if not suspicion.has_failed:
            del self.suspicions[trial.worker]

    def describe_relapses(self) -> dict[str, str]:
        """Return the reason for each worker that keeps failing, between successes, jobs that others then finish."""
        recent = {
            worker: [job for job in jobs[-N_RECENT_JOBS:] if self._now_ms - job.at_ms < RECENT_MS]
            for worker, jobs in self._jobs.items()
        }
        relapses = {
            worker: [job for before, job in pairwise(jobs) if before.is_success and job.is_failure]
            for worker, jobs in recent.items()
            if len(jobs) >= MIN_RELAPSES
        }

        reasons = {}
        for worker, failures in relapses.items():
            own, n_jobs = [failure for failure in failures if failure in self._refuted], len(recent[worker])
            if len(own) < MIN_RELAPSES:
                continue
            rates = [len(others) / len(recent[peer]) for peer, others in relapses.items() if peer != worker]
            if rates and len(own) / n_jobs >= MIN_RELAPSE_RATIO * statistics.median_low(rates):
                reasons[worker] = f"it keeps failing jobs that others finish: {own[-1].error}"
        return reasons

    def list_given_up(self, workers: set[str]) -> list[str]:
        """Return the ids of the jobs that were given up once, after one of some workers had failed them."""
        return [
            failures[-1][1].job_id
            for failures in self._failures.values()
            if failures[-1][1].is_final
            and sum(failure.is_final for _, failure in failures) == 1
            and any(failure.worker in workers for _, failure in failures)
        ]
