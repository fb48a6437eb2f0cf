"""The worker: claim the newest job, run it in a child process, and report the outcome.

A *lease* is the worker's temporary claim on a job. The parent process renews it with heartbeats, however long the
payloads take, so a job is reassigned only if its worker has died. The parent also receives control
commands while the child works, and only the parent marks a job as complete. If the worker is asked to stop, it finishes
the job within ``drain_s`` or returns it to the job queue.
"""

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

import structlog

from rapid.base.runtime.backoff import backoff_delays
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.progress import Stage
from rapid.base.runtime.served_metrics import get_served_metrics
from rapid.base.runtime.store_probe import StoreProbe, find_unavailable
from rapid.base.runtime.tasks import background_tasks, cancel, run_unless_set, run_until_first_ends
from rapid.coordination.health.self_check import SelfCheck
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline_kinds import JobKind
from rapid.errors import LeaseLostError, RapidError, Retry, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.failed_jobs import report_failed_steps
from rapid.job_queue.models import PROMPT, STEP_KEY, Job, Priority, WorkerMode, WorkerSpec
from rapid.stores.results.afterburner import AfterburnerMergeError
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.worker.children import PayloadChildren
from rapid.worker.fitness import WorkerFitness
from rapid.worker.instructions import InstructionListener
from rapid.worker.memory import report_memory
from rapid.worker.messages import ChildReply, ChildSettings, serialise_error
from rapid.worker.metrics import WorkerMetrics
from rapid.worker.pace import CLAIM_WINDOW_S, ClaimSizer, JobTimer
from rapid.worker.preload import Preloader
from rapid.worker.process import ChildDiedError
from rapid.worker.raw_errors import RawGoneError, RawRemovedError
from rapid.worker.step_faults import StepFaults

log = structlog.get_logger()

T = TypeVar("T")

CLAIM_TIMEOUT_S = 30.0
"""Timeout of one claim [s]; then the worker claims again."""

SHORT_AFTERBURNER_S = 2.0
"""Duration up to which it is quicker to let an afterburner end than to replace its process [s]."""

CHILD_START_S = 600.0
"""Time that a job may wait for a new child, which may have to compile its kernels [s]."""


@dataclass
class _Outcome:
    """The outcome of running a job.

    Attributes
    ----------
    reply, error
        The child's reply, or the error that prevented a reply or the storing of its result.
    faulty_step
        The optional step in which the child has hung or ended, if that is the error.
    is_lease_lost
        Whether the job's lease went to another worker.
    is_preempted
        Whether this job of an older exposure was killed to make room for a newer exposure.
    is_drain_timed_out
        Whether the job was killed because the worker stops or restarts, and it did not finish in time.
    """

    reply: ChildReply | None = None
    error: dict[str, Any] | None = None
    faulty_step: str = ""
    is_lease_lost: bool = False
    is_preempted: bool = False
    is_drain_timed_out: bool = False

    @property
    def result(self) -> DetectorResult | None:
        """The result, if the job has one and still holds its lease."""
        return self.reply.result if self.reply and not self.is_lease_lost else None


class Worker:
    """A worker, which runs one job at a time.

    Parameters
    ----------
    spec
        The worker's name, pools and other properties, for the job queue.
    job_queue, results
        The queue from which jobs are claimed, and the database in which results are stored.
    drain_s
        Timeout for the current job after the worker was asked to stop [s].
    camera
        If given, the worker preloads data for the upcoming visits that are announced for this camera.
    probes
        Checks of the stores that jobs use. If a job times out while one is unavailable, it is retried without using an attempt.
    self_check
        Reports its stores and definitions, by which the leading head judges it.
    """

    def __init__(
        self,
        spec: WorkerSpec,
        job_queue: AsyncJobQueue,
        results: ResultsStore,
        child_settings: ChildSettings,
        *,
        drain_s: float = 25.0,
        metrics: WorkerMetrics | None = None,
        camera: Camera | None = None,
        probes: Sequence[StoreProbe] = (),
        self_check: SelfCheck | None = None,
    ) -> None:
        self.spec = spec.model_copy(update={"is_judged": True})
        self._job_queue = job_queue
        self._results = results
        self._children = PayloadChildren(child_settings)
        self._instructions = InstructionListener(job_queue, spec.worker_id)
        self._drain_s = drain_s
        self._claim_sizer = ClaimSizer()
        self._metrics = metrics or get_served_metrics(WorkerMetrics)
        self._mode = WorkerMode.CONSUMING
        self._has_long_afterburners = False
        self._lease_renewed_s = 0.0
        self._job_timer = JobTimer()
        self._step_faults = StepFaults()
        self._camera = camera
        self._probes = probes
        self._self_check = self_check or SelfCheck()
        self._fitness = WorkerFitness(spec.worker_id, job_queue, self._children, self._self_check, probes)
        self._is_idle = asyncio.Event()
        self.ready = asyncio.Event()

    async def run(self, stop: asyncio.Event) -> None:
        """Work until ``stop`` is set; then finish the current job or return it to the job queue."""
        structlog.contextvars.bind_contextvars(role="worker", worker_id=self.spec.worker_id)
        instructions_task = asyncio.create_task(self._instructions.run())
        memory_task = asyncio.create_task(report_memory(self._job_queue, self.spec.worker_id, pools=self.spec.pools))
        preload_task = asyncio.create_task(self._preload_announced_visits())
        fitness_task = asyncio.create_task(self._fitness.follow_child())
        try:
            if not await self._warm_up(stop):
                return
            self._fitness.record_child()
            await self._self_check.refresh()
            self.ready.set()
            child = self._children.active
            log.info("worker ready", pools=self.spec.pools, child_pid=child.pid if child else None)
            outage = Outage("cannot claim jobs", stop=stop, stage=Stage.JOBS)
            while not stop.is_set():
                if self._instructions.restart.is_set():
                    await self._restart()
                jobs = await self._claim(stop, outage)
                if not jobs and not self._must_stop(stop):
                    await self._fitness.reload_if_resting()
                self._job_timer.begin()
                while jobs:
                    jobs = await self._run_jobs(jobs, stop)
        finally:
            await cancel(instructions_task, memory_task, preload_task, fitness_task)
            await self._shut_down()

    async def _warm_up(self, stop: asyncio.Event) -> bool:
        """Start the first child, which may take minutes; return `False` if asked to stop before it is ready."""
        return await run_unless_set(stop, work=self._children.get_ready_child()) is not None

    async def _preload_announced_visits(self) -> None:
        """Load data for announced visits while the worker is idle."""
        if self._camera is not None:
            await Preloader(
                self.spec, self._camera, self._job_queue, is_idle=self._is_idle, child=lambda: self._children.active
            ).run()

    def _must_stop(self, stop: asyncio.Event) -> bool:
        return stop.is_set() or self._instructions.restart.is_set()

    async def _restart(self) -> None:
        """Replace the payload processes by new ones."""
        self._instructions.restart.clear()
        await self._children.restart()

    async def _claim(self, stop: asyncio.Event, outage: Outage) -> tuple[Job, ...]:
        self._is_idle.set()
        try:
            async with outage:
                claim = self._job_queue.claim_many(self.spec, self._claim_sizer.limit, timeout_s=CLAIM_TIMEOUT_S)
                return await run_unless_set(stop, self._instructions.restart, work=claim) or ()
            return ()
        finally:
            self._is_idle.clear()

    async def _run_jobs(self, jobs: tuple[Job, ...], stop: asyncio.Event) -> tuple[Job, ...]:
        """Run jobs; return the next ones if the job queue assigned some in its reply to the completion.

        Several jobs are claimed only if they are short. If one turns out to be long, the others are returned for other
        workers.
        """
        self._mode = jobs[0].mode
        try:
            if not jobs[0].is_trial:
                return await self._run_in_turn(deque(jobs), stop)
            async with background_tasks(self._send_heartbeats(jobs[0].lease_ms)):
                await run_unless_set(
                    stop, self._instructions.restart, work=self._fitness.make_trial(self._step_faults.prepare(jobs[0]))
                )
        except LeaseLostError:
            self._metrics.leases_lost.inc()
            log.warning("lease lost, result dropped")
        except StoreError as error:
            log.error("cannot complete the job, its lease will expire", error=error.message)
        finally:
            # Not earlier: starting a spare would take CPU time from the current job.
            self._set_mode(self._mode)
        return ()

    async def _run_in_turn(self, waiting: deque[Job], stop: asyncio.Event) -> tuple[Job, ...]:
        done: list[tuple[Job, DetectorResult]] = []
        begin_s = self._lease_renewed_s = time.monotonic()
        while waiting:
            job = waiting.popleft()
            with structlog.contextvars.bound_contextvars(
                job_id=job.job_id, exposure_id=job.batch.exposure_id, detector=job.detector
            ):
                outcome = await self._run_and_store(job, (*waiting, *(finished for finished, _ in done)), stop)
                if outcome.result is None:
                    await self._release_jobs(waiting, "an earlier job of its worker failed")
                    await self._complete_and_claim(done, limit=0)
                    next_job = await self._report_unfinished(job, outcome)
                    return () if next_job is None else (next_job,)

                done.append((job, outcome.result))
                elapsed_s = time.monotonic() - begin_s
                self._claim_sizer.observe(elapsed_s, len(done))
                if self._must_stop(stop) or elapsed_s > CLAIM_WINDOW_S:
                    await self._release_jobs(waiting, "its worker was slower than expected")

        return await self._complete_and_claim(done, limit=0 if self._must_stop(stop) else self._claim_sizer.limit)

    async def _run_and_store(self, job: Job, other_jobs: tuple[Job, ...], stop: asyncio.Event) -> _Outcome:
        attempt, begin_s = self._step_faults.prepare(job), time.monotonic()
        outcome = await self._run_in_child(attempt, other_jobs, stop)
        while outcome.error is not None and outcome.faulty_step:
            lost_s, begin_s = time.monotonic() - begin_s, time.monotonic()
            attempt = self._step_faults.record_fault(attempt, outcome.faulty_step, outcome.error, lost_s=lost_s)
            outcome = await self._run_in_child(attempt, other_jobs, stop)
        self._step_faults.record_result(outcome.result.timings if outcome.result else {})
        if outcome.reply and job.batch.job_kind is JobKind.AFTERBURNER:
            self._has_long_afterburners = time.monotonic() - begin_s > SHORT_AFTERBURNER_S
        self._job_timer.end(outcome.reply)
        return outcome if outcome.is_lease_lost else await self._store_result(job, outcome, other_jobs)

    async def _report_unfinished(self, job: Job, outcome: _Outcome) -> Job | None:
        """Report a job that ended without a result. If it was preempted, return the job that takes its place."""
        if outcome.is_lease_lost:
            raise LeaseLostError("the lease was given to another worker")
        if outcome.is_preempted:
            log.info("job given back", reason="its worker is needed for a current job")
            return await self._job_queue.preempted(job)
        if outcome.is_drain_timed_out:
            reason = "its worker restarts" if self._instructions.restart.is_set() else "its worker stopped"
            await self._job_queue.release(job, count_attempt=False, reason=reason)
            log.info("job given back", reason=reason)
            return None
        child_error = outcome.reply.error if outcome.reply else None
        await self._report_failure(job, outcome.error or child_error or {"code": "no_answer", "retry": "later"})
        return None

    async def _store_result(self, job: Job, outcome: _Outcome, other_jobs: tuple[Job, ...]) -> _Outcome:
        """Store a result before the job is completed, so that it is there when the completion is announced.

        The job fails if its result cannot be merged into the earlier result that it extends, or if the database refuses a
        value. ``other_jobs`` are the other claimed jobs, whose leases are renewed too.

        Nothing is stored if the lease expired while this process was suspended. The job may have been recorded as failed
        meanwhile, and a job must never count as both failed and finished.
        """
        reply = outcome.reply
        if reply is None or (result := reply.result) is None:
            return outcome
        if time.monotonic() - self._lease_renewed_s > job.lease_ms / 1000:
            heartbeat = await self._job_queue.heartbeat(self.spec.worker_id, job)
            if job.job_id in heartbeat.lost:
                raise LeaseLostError(
                    "the lease was given to another worker while this one was suspended", what=job.job_id
                )
        # Other writers may lock the database for a while: keep the leases alive meanwhile.
        lease_task = asyncio.create_task(self._renew_leases(job, other_jobs))
        try:
            if reply.joins is None:
                await asyncio.to_thread(self._results.put_result, result)
            else:
                await asyncio.to_thread(self._results.join_result, result, pipeline=reply.joins)
        except (AfterburnerMergeError, StoreError) as error:
            return _Outcome(error=serialise_error(error))
        finally:
            await cancel(lease_task)
        if job.attempt > 1:
            with contextlib.suppress(StoreError):  # the head also deletes the failure record
                await asyncio.to_thread(self._results.forget_failure, job.job_id)
        if reply.step_errors:
            await self._report_failed_steps(job, reply.step_errors)
        return outcome

    async def _report_failed_steps(self, job: Job, errors: Sequence[dict[str, Any]]) -> None:
        """List a job among the failed ones, because its result lacks the output of some optional steps."""
        message = "; ".join(f"its step {error[STEP_KEY]} has failed: {error.get('message')}" for error in errors)
        traceback = "\n".join(error.get("traceback", "") for error in errors)
        error = errors[0] | {"message": message, "worker": self.spec.worker_id, "host": self.spec.host}
        self._metrics.failures.labels(pipeline=job.batch.pipeline, code=str(error.get("code"))).inc()
        log.warning("optional step failed", code=error.get("code"), message=message)
        with contextlib.suppress(StoreError):  # The result names them too.
            await self._job_queue.execute(
                report_failed_steps, job, error | ({"traceback": traceback} if traceback.strip() else {})
            )

    async def _complete_and_claim(self, done: list[tuple[Job, DetectorResult]], *, limit: int) -> tuple[Job, ...]:
        """Complete jobs in the job queue, and claim the next ones."""
        if not done:
            return ()
        metrics = [(job, result.metrics) for job, result in done]
        reply = await _retry_while_leased(done[0][0], lambda: self._job_queue.complete_many(metrics, claim_limit=limit))
        for job, result in done:
            log_fields = {"job_id": job.job_id, "exposure_id": job.batch.exposure_id, "detector": job.detector}
            if job.job_id in reply.refused:
                self._metrics.leases_lost.inc()
                log.warning("lease lost, result dropped", **log_fields)
                continue
            self._metrics.observe(job, result)
            log.info(
                "job finished",
                total_s=result.timings.get("total_s"),
                max_rss_mb=result.resources.get("max_rss_mb"),
                **log_fields,
            )
        return reply.following

    async def _release_jobs(self, waiting: deque[Job], reason: str) -> None:
        while waiting:
            job = waiting.popleft()
            with contextlib.suppress(LeaseLostError):
                await self._job_queue.release(job, count_attempt=False, reason=reason)

    async def _report_failure(self, job: Job, error: dict[str, Any]) -> None:
        error = error | {"worker": self.spec.worker_id, "host": self.spec.host}
        state = await _retry_while_leased(job, lambda: self._job_queue.fail(job, error))
        is_missed = error.get("code") in {RawGoneError.code, RawRemovedError.code} and "raw_uri" in error
        if is_missed and state != "queued" and job.batch.run == PROMPT:
            await asyncio.to_thread(
                DueJobStore(self._results.engine).put_missing_raw,
                job.camera,
                job.raw_uri,
                exposure=job.batch.exposure_id,
                run=job.batch.run,
                pipeline=job.batch.pipeline,
                detector=job.detector,
            )

        if error.get("retry") == Retry.IGNORE:
            log.info("job ended without a new result", message=error.get("message"))
            return
        if error.get("retry") == Retry.WAIT and state != "dead":  # "dead" means that no attempts are left
            log.warning(
                "a raw file or a store is unavailable; the job will be retried",
                code=error.get("code"),
                message=error.get("message"),
                end=state,
            )
            return
        self._metrics.failures.labels(pipeline=job.batch.pipeline, code=str(error.get("code"))).inc()
        log.warning("job failed", code=error.get("code"), message=error.get("message"), end=state)
        if state == "dead":
            await asyncio.to_thread(
                self._results.put_failure,
                job_id=job.job_id,
                camera=job.camera,
                exposure=job.batch.exposure_id,
                detector=job.detector,
                pipeline=job.batch.pipeline,
                attempts=job.attempt,
                error={**error, "raw_uri": job.raw_uri},
                failed_at=utc_now(),
            )

    async def _run_in_child(self, job: Job, other_jobs: tuple[Job, ...], stop: asyncio.Event) -> _Outcome:
        """Run a job in the child, and watch its lease, control commands and time limit."""
        # Renew from here on: on a busy machine, starting a child can take longer than a lease lasts.
        lease_task = asyncio.create_task(self._renew_leases(job, other_jobs))
        try:
            child = await self._children.get_ready_child()
        except ChildDiedError as error:
            await cancel(lease_task)
            # The job never started, so this does not count as an attempt.
            return _Outcome(error=error.to_dict() | {"retry": Retry.WAIT.value})
        except BaseException:
            lease_task.cancel()
            raise
        if lease_task.done():
            # The child has not started the job, so it can be kept for the next one.
            await cancel(lease_task)
            return _Outcome(is_lease_lost=True)
        job_task = asyncio.create_task(child.run(job))
        watchers: set[asyncio.Task[Any]] = {job_task, lease_task}
        preemption_task: asyncio.Task[None] | None = None
        if job.priority is Priority.BACKLOG:
            preemption_task = asyncio.create_task(self._wait_for_preemption(job))
            watchers.add(preemption_task)
        drain_task = asyncio.create_task(self._wait_for_drain_timeout(stop))
        watchers.add(drain_task)
        try:
            done, _ = await asyncio.wait(
                watchers, timeout=job.time_limit_ms / 1000, return_when=asyncio.FIRST_COMPLETED
            )
            if job_task in done:
                try:
                    return _Outcome(reply=job_task.result())
                except ChildDiedError as error:
                    await self._children.kill_active()
                    return _Outcome(error=error.to_dict(), faulty_step=child.running_step)
            if preemption_task is not None and preemption_task in done and lease_task not in done:
                # Killing is safe, because the child leaves no partial files. Do not wait for it to exit.
                self._children.kill_active_in_background()
                self._metrics.preemptions.inc()
                return _Outcome(is_preempted=True)
            # Probe the stores before the kill: a child that hangs on a disk may exit only once that disk responds again.
            store_error = None if done else await find_unavailable(self._probes)
            await self._children.kill_active()
            if store_error is not None:
                return _Outcome(error=serialise_error(store_error))
            if lease_task in done:
                return _Outcome(is_lease_lost=True)
            if drain_task in done:
                return _Outcome(is_drain_timed_out=True)
            message = f"stopped after its time limit of {job.time_limit_ms / 1000:.0f} s"
            overrun = {"code": "time_limit", "message": message, "retry": Retry.LATER.value}
            return _Outcome(error=overrun, faulty_step=child.running_step)
        finally:
            await cancel(*watchers)

    async def _wait_for_preemption(self, job: Job) -> None:
        """Wait until a job has to give way. Outside the preempting mode, a short afterburner may end first."""
        is_afterburner = job.batch.job_kind is JobKind.AFTERBURNER
        if is_afterburner and self._mode is not WorkerMode.PREEMPTING and not self._has_long_afterburners:
            await asyncio.sleep(SHORT_AFTERBURNER_S)
            self._has_long_afterburners = True
            self._set_mode(self._mode)
        await self._instructions.wait_for_preemption(job)

    async def _renew_leases(self, job: Job, other_jobs: tuple[Job, ...]) -> None:
        """Renew the leases until that of the running job is lost."""
        lease_ms = job.lease_ms
        while True:
            await asyncio.sleep(lease_ms / 3000)
            try:
                heartbeat = await self._job_queue.heartbeat(self.spec.worker_id, job, *other_jobs)
            except StoreError as error:
                log.warning("heartbeat cannot be sent", error=error.message)
                continue
            self._lease_renewed_s = time.monotonic()
            self._set_mode(heartbeat.mode)
            lease_ms = heartbeat.lease_ms or lease_ms  # a replay may have sped up the job queue's clock
            if job.job_id in heartbeat.lost:
                return
            if heartbeat.preempt:
                self._instructions.preempt(job)

    async def _send_heartbeats(self, lease_ms: int) -> None:
        """Stay registered while no job is leased."""
        while True:
            await asyncio.sleep(lease_ms / 3000)
            with contextlib.suppress(StoreError):
                await self._job_queue.heartbeat(self.spec.worker_id)

    async def _wait_for_drain_timeout(self, stop: asyncio.Event) -> None:
        await run_until_first_ends(stop.wait(), self._instructions.restart.wait())
        await asyncio.sleep(self._drain_s)

    def _set_mode(self, mode: WorkerMode) -> None:
        """Set the worker's mode. If its jobs are likely to be preempted, keep a spare child with its payloads loaded."""
        self._mode = mode
        self._children.keep_spare(is_wanted=mode is WorkerMode.PREEMPTING or self._has_long_afterburners)

    async def _shut_down(self) -> None:
        await self._children.stop_all()
        with contextlib.suppress(RapidError):
            await self._job_queue.leave(self.spec.worker_id)
        log.info("worker stopped")


async def _retry_while_leased(job: Job, report: Callable[[], Awaitable[T]]) -> T:
    """Call ``report``, and retry transient errors of the job queue until the job's lease would have expired.

    Raises
    ------
    StoreError
        Raised if the error is permanent, or lasts that long.
    """
    deadline_s = time.monotonic() + job.lease_ms / 1000
    for delay_s in backoff_delays(0.1, 1.0):
        try:
            return await report()
        except StoreError as error:
            if error.retry is Retry.NEVER or time.monotonic() + delay_s > deadline_s:
                raise
        await asyncio.sleep(delay_s)
    raise AssertionError("backoff_delays never ends")
