"""Judge the workers: which rest, which get a trial, which are named, and which of their jobs run again. Pure.

Only the leading head calls this, and the job queue carries out its decision. All that it needs is stored, so that a new
leader, or a worker's restart, changes nothing.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from rapid.base.runtime.progress import Stage
from rapid.coordination.health.oddities import find_reason_to_step_back, list_oddities
from rapid.coordination.health.reports import ProcessReport
from rapid.coordination.health.suspicions import History, Suspicion
from rapid.job_queue.outcomes import AttemptOutcome, Ruling
from rapid.job_queue.work import OddWorker, Work, WorkerFacts, find_pipeline

MAX_RESTING_FRACTION = 0.25
"""The part of a pool that may rest on suspicion, or one worker. A fault that more workers share is probably nobody's."""

MAX_ABSENCE_MS = 60_000
"""Time for which an odd worker stays named after it has left, so that its restart does not resolve the warning."""


@dataclass(frozen=True)
class WorkerDecision:
    """What is to be done about the workers.

    Attributes
    ----------
    rulings
        Those that change something.
    odd_workers
        All workers that are named.
    repeated_jobs
        Ids of the jobs that were given up, and are to run again.
    """

    rulings: tuple[Ruling, ...] = ()
    odd_workers: tuple[OddWorker, ...] = ()
    repeated_jobs: tuple[str, ...] = ()


def judge_workers(
    work: Work, outcomes: Sequence[AttemptOutcome], reports: Sequence[ProcessReport], leader: str
) -> WorkerDecision:
    """Return the decision on all workers.

    Parameters
    ----------
    outcomes
        Those that the job queue has stored, oldest first.
    reports
        What all processes say of their stores and definitions.
    """
    history = History(outcomes, work)
    unfit = {
        report.process
        for report in reports
        if report.role == "worker" and find_reason_to_step_back(report, reports, leader)
    }
    suspects = _choose_resting(work.workers, history)
    sound = [
        one
        for one in work.workers
        if (one.is_active or one.is_new or one.is_resting) and one.id not in unfit | suspects
    ]

    rulings = []
    for worker in work.workers:
        ruling = Ruling(worker.id, rests=False)
        if worker.is_judged and worker.id in unfit | suspects and _has_substitutes(worker, sound):
            suspicion = None if worker.id in unfit else history.suspicions[worker.id]
            ruling = _rule_on_suspect(worker, suspicion, history, work) if suspicion else Ruling(worker.id, rests=True)
        if ruling.rests != worker.is_resting or ruling.trial or worker.is_new:
            rulings.append(ruling)

    odd_workers = _name_workers(work, history, reports, leader)
    return WorkerDecision(
        tuple(rulings), odd_workers, tuple(history.list_given_up({worker.id for worker in odd_workers}))
    )


def _choose_resting(workers: Sequence[WorkerFacts], history: History) -> set[str]:
    """Return the suspects that should rest: those with the most faults, up to a part of each pool."""
    sizes = Counter(pool for worker in workers for pool in worker.pools)
    places = Counter({pool: max(int(MAX_RESTING_FRACTION * size), 1) for pool, size in sizes.items()})
    suspects = [worker for worker in workers if (suspicion := history.suspicions.get(worker.id)) and suspicion.rests]
    chosen = set()
    for worker in sorted(suspects, key=lambda one: (not one.is_resting, -history.suspicions[one.id].n_faults, one.id)):
        if all(places[pool] > 0 for pool in worker.pools):
            places.subtract(worker.pools)
            chosen.add(worker.id)
    return chosen


def _has_substitutes(worker: WorkerFacts, sound: Sequence[WorkerFacts]) -> bool:
    """Return whether sound workers may take all jobs of a worker. A pinned worker stands in only for another such."""
    substitutes = [peer for peer in sound if worker.is_pinned or not peer.is_pinned]
    return all(any(pool in peer.pools for peer in substitutes) for pool in worker.pools)


def _rule_on_suspect(worker: WorkerFacts, suspicion: Suspicion, history: History, work: Work) -> Ruling:
    """Let a suspect rest, and give it the newest job of a peer as a trial when that is due."""
    models = (
        job
        for job in reversed(history.successes.values())
        if job.worker != worker.id and find_pipeline(job.batch) == suspicion.pipeline
    )
    if (model := next(models, None)) is None:
        return Ruling(worker.id, rests=False)  # Only a real job can show whether it works.

    is_due = not 0 <= work.now_ms - suspicion.last_ms < suspicion.rest_ms
    return Ruling(worker.id, rests=True, trial=model.job_id if is_due and not (worker.has_trial or worker.job) else "")


def _name_workers(work: Work, history: History, reports: Sequence[ProcessReport], leader: str) -> tuple[OddWorker, ...]:
    """Return the odd workers. One that was named before keeps the time since which it is odd."""
    earlier = {worker.id: worker for worker in work.odd_workers}
    named: dict[str, OddWorker] = {}
    for worker in _list_odd_workers(work, history, reports, leader):
        since_ms = earlier.get(worker.id, worker).since_ms
        named.setdefault(worker.id, worker.model_copy(update={"since_ms": since_ms}))

    present = {worker.id for worker in work.workers}
    for worker in work.odd_workers:
        left_ms = worker.left_ms or work.server_ms
        if worker.id not in present and 0 <= work.server_ms - left_ms < MAX_ABSENCE_MS:
            named.setdefault(worker.id, worker.model_copy(update={"left_ms": left_ms}))
    return tuple(worker for _, worker in sorted(named.items()))


def _list_odd_workers(
    work: Work, history: History, reports: Sequence[ProcessReport], leader: str
) -> Iterator[OddWorker]:
    for report, source, reason, waited_s in list_oddities(reports, leader):
        if report.role == "worker":
            since_ms = work.server_ms - 1000 * waited_s
            yield OddWorker(id=report.process, host=report.host, source=source, reason=reason, since_ms=since_ms)

    reasons = history.describe_relapses()
    reasons |= {name: suspicion.reason for name, suspicion in history.suspicions.items() if suspicion.is_named}
    for worker in work.workers:
        if reason := reasons.get(worker.id, ""):
            yield OddWorker(id=worker.id, host=worker.host, source=Stage.JOBS, reason=reason, since_ms=work.server_ms)
