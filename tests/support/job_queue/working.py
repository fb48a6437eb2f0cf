"""Work off the job queue."""

from rapid.job_queue.client import JobQueue
from tests.support.job_queue.jobs import worker


def run_all(job_queue: JobQueue, name: str = "w0") -> list[str]:
    """Complete all jobs a worker gets; return their ids in order."""
    done = []
    job = job_queue.claim(worker(name))
    while job is not None:
        done.append(job.job_id)
        job = job_queue.complete(job, {"sky_level_adu": 812.5}, claim_next=True)
    return done
