"""The job queue's operations for workers; see `rapid.job_queue.commands`."""

import time
from collections.abc import Iterable, Mapping
from typing import Any

from rapid.errors import Retry
from rapid.job_queue.models import Completion, Heartbeat, Job, WorkerCommand, WorkerInstruction, WorkerMode, WorkerSpec
from rapid.job_queue.operation import operation
from rapid.job_queue.redis_operation import RedisOperation, to_json
from rapid.job_queue.replies import decode_jobs, get_next_job
from rapid.job_queue.settings import JobQueueSettings
from rapid.stores.results.models import Scalar


class WorkerCommands(JobQueueSettings):
    """The operations of a worker."""

    @operation
    def claim(self, worker: WorkerSpec, *, timeout_s: float | None = None) -> RedisOperation[Job | None]:
        """Claim the newest job that the worker may take, and wait for one if necessary; None after the timeout.

        A worker that already has a job gets the same job again, because it may not have received the reply.

        Parameters
        ----------
        timeout_s
            By default, `JobQueue` does not wait, and `AsyncJobQueue` waits for 5 s.
        """
        jobs = yield from self._claim(worker, 1, timeout_s)
        return jobs[0] if jobs else None

    @operation
    def claim_many(
        self, worker: WorkerSpec, limit: int, *, timeout_s: float | None = None
    ) -> RedisOperation[tuple[Job, ...]]:
        """Claim up to ``limit`` current jobs of the newest exposure at once; none after the timeout.

        This is for jobs that run for less time than the round trip of a claim. A worker gets no more than its share of
        the pool's queue. It gets the jobs of older exposures (backlog) one at a time, so that they can be pre-empted.
        With a limit of 0, it only leaves the jobs of its pinned detectors to the other workers.
        """
        return self._claim(worker, limit, timeout_s)

    def _claim(self, worker: WorkerSpec, limit: int, timeout_s: float | None) -> RedisOperation[tuple[Job, ...]]:
        deadline = time.monotonic() + (self.idle_wait_s if timeout_s is None else timeout_s)
        while True:
            message = yield self._fcall(
                "claim",
                worker.worker_id,
                self._client_id,
                ",".join(worker.pools),
                ",".join(str(detector) for detector in sorted(worker.pinned)),
                worker.host,
                self.lease_ms,
                limit,
                int(worker.is_judged),
            )
            if isinstance(message, bytes):
                return decode_jobs(message)
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return ()
            # The reply is the maximum wait [ms]. An idle worker must claim again by then, as that is its heartbeat.
            wake_message = yield from self._wait(min(remaining, message / 1000), f"wake:{worker.worker_id}")
            if wake_message is not None and wake_message[1]:  # an empty message: the state has changed, claim again
                return decode_jobs(wake_message[1])

    @operation
    def wait_for_instruction(self, worker_id: str, *, timeout_s: float) -> RedisOperation[WorkerInstruction | None]:
        """Wait for a command to the worker (restart or preempt), also during a job; None after the timeout."""
        restart_list = f"restart:{worker_id}"
        pushed = yield from self._wait_until(timeout_s, restart_list, f"orders:{worker_id}")
        if pushed is None:
            return None
        if pushed[0] == restart_list:
            return WorkerInstruction(order=WorkerCommand.RESTART)
        return WorkerInstruction.model_validate_json(pushed[1])

    @operation
    def heartbeat(self, worker_id: str, *jobs: Job) -> RedisOperation[Heartbeat]:
        """Send a heartbeat, which renews the worker's leases (its temporary claims) on its jobs."""
        lease_args = [arg for job in jobs for arg in (job.job_id, job.token)]
        preempt, mode, lease_ms, *lost = yield self._fcall("heartbeat", worker_id, *lease_args)
        return Heartbeat(
            lost=frozenset(job_id.decode() for job_id in lost),
            preempt=bool(preempt),
            mode=WorkerMode(mode.decode()),
            lease_ms=lease_ms,
        )

    @operation
    def complete(
        self, job: Job, metrics: Mapping[str, Scalar], *, claim_next: bool = False
    ) -> RedisOperation[Job | None]:
        """End a job after its products and result were written; optionally claim the next one in the same call.

        Raises
        ------
        LeaseLostError
            Raised if another worker has the lease; this result does not count.
        """
        completion = yield from WorkerCommands.complete_many(self, [(job, metrics)], claim_limit=int(claim_next))
        return get_next_job(completion)

    @operation
    def complete_many(
        self, results: Iterable[tuple[Job, Mapping[str, Scalar]]], *, claim_limit: int = 0
    ) -> RedisOperation[Completion]:
        """End several jobs and claim up to ``claim_limit`` new ones in one call.

        The reply lists the refused results. All others count.
        """
        by_job = {job.job_id: (job.token, to_json(dict(metrics))) for job, metrics in results}
        args = [arg for job_id, outcome in by_job.items() for arg in (job_id, *outcome)]
        message, *refused = yield self._fcall("complete", claim_limit, *args)
        return Completion(
            following=decode_jobs(message) if message else (), refused=frozenset(job_id.decode() for job_id in refused)
        )

    @operation
    def fail(self, job: Job, error: Mapping[str, Any]) -> RedisOperation[str]:
        """End an attempt with an error; its field ``retry`` (see `rapid.errors.Retry`) decides about another attempt.

        While another worker could try the job, a failure is final only once a second one, and a working one, has seen it.
        Returns ``queued`` (it is retried), ``dead`` (it has failed permanently) or ``settled`` (the detector
        needs no result any more).
        """
        retry = Retry(error.get("retry", Retry.NEVER))
        outcome = yield self._fcall("fail", job.job_id, job.token, to_json(dict(error)), retry.value)
        return str(outcome.decode())

    @operation
    def end_trial(self, worker_id: str, *, error: str = "", duration_s: float | None = None) -> RedisOperation[None]:
        """Report the outcome of a trial. Without an error or a duration, its job has proved nothing."""
        yield self._fcall("end_trial", worker_id, error, "" if duration_s is None else round(1000 * duration_s))

    @operation
    def release(self, job: Job, *, count_attempt: bool = False, reason: str = "released") -> RedisOperation[str]:
        """Return a job to its queue at once."""
        outcome, _ = yield self._fcall("release", job.job_id, job.token, int(count_attempt), reason, 0)
        return str(outcome.decode())

    @operation
    def preempted(self, job: Job) -> RedisOperation[Job | None]:
        """Return a backlog job to its queue without counting the attempt, and claim the current job that waits."""
        reason = "its worker was needed for a newer exposure"
        _, message = yield self._fcall("release", job.job_id, job.token, 0, reason, 1)
        return decode_jobs(message)[0] if message else None

    @operation
    def leave(self, worker_id: str) -> RedisOperation[None]:
        """Deregister a stopping worker. Its jobs return to their queues, and their attempts are not counted."""
        yield self._fcall("leave", worker_id, self._client_id)
