"""Ask workers to restart the child processes that run their science code.

Workers receive the instruction with `JobQueue.wait_for_instruction`, also during a job.
"""

from rapid.job_queue.library import call_function
from rapid.job_queue.redis_operation import RedisOperation


def request_restart(prefix: str, pool: str = "", *, worker_id: str | None = None) -> RedisOperation[int]:
    """Send the instruction to one worker, to those of a pool, or to all; return the number of workers that got it.

    A worker with a job finishes it first, or returns it to the queue if that takes longer than its ``drain_s``.
    """
    worker_args = () if worker_id is None else (worker_id,)
    n_workers = yield call_function("restart_workers", prefix, pool, *worker_args)
    return int(n_workers)
