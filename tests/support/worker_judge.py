"""Judge the workers of a job queue once, as the leading head does."""

from collections.abc import Sequence

from rapid.coordination.health.reports import ProcessReport
from rapid.coordination.health.worker_judge import WorkerDecision, judge_workers
from rapid.job_queue.client import JobQueue
from rapid.job_queue.outcomes import apply_rulings, read_outcomes
from rapid.job_queue.work import read_snapshot

LATEST_TERM = 2**53


def judge(job_queue: JobQueue, reports: Sequence[ProcessReport] = ()) -> WorkerDecision:
    """Make a decision, and carry it out."""
    _, outcomes = job_queue.execute(read_outcomes, after="0", wait_s=0)
    decision = judge_workers(job_queue.execute(read_snapshot), outcomes, reports, "")
    job_queue.execute(apply_rulings, decision.rulings, decision.odd_workers, fencing_token=LATEST_TERM)
    for job_id in set(decision.repeated_jobs) & {letter.job_id for letter in job_queue.dead_letters()}:
        job_queue.retry_dead_letter(job_id)
    return decision
