"""Arbitrary interleavings of operations on a real Valkey agree with a plain model, and keep the queue's invariants."""

import json
import os
from collections.abc import Iterator

import pytest
import redis
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from rapid.errors import LeaseLostError, NotFoundError, RefusedError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import GatherJob, Job, Priority, WorkerMode
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.models import DetectorState
from tests.support.job_queue.invariants import check_job_queue
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.job_queue.model import (
    GATHER_LEASE_S,
    LEASE_S,
    NEWEST_EXPOSURE_TTL_S,
    Batch,
    Model,
    Progress,
    Slot,
)
from tests.support.valkey import flush

WORKERS = ("w0", "w1", "w2")
DETECTORS = st.sets(st.integers(0, 4), max_size=5)
SEQ_NUMS = st.integers(1, 4)


def locate_job(job: Job) -> tuple[int, int]:
    return job.batch.exposure_id % 100_000, job.detector


def make_machine(server: EmbeddedValkey) -> type[RuleBasedStateMachine]:
    class JobQueueMachine(RuleBasedStateMachine):
        @initialize()
        def begin(self) -> None:
            flush(server)
            self.client = redis.Redis.from_url(server.url)
            settings_of_all = {"lease_ms": LEASE_S * 1000, "grace_ms": 0}
            self.head = JobQueue(server.url, "LSSTCam", **settings_of_all)
            self.job_queues = {name: JobQueue(server.url, "LSSTCam", **settings_of_all) for name in WORKERS}
            self.head.freeze_clock()  # a slow machine must not be taken for time that passes
            self.model = Model()
            self.jobs: dict[str, list[Job]] = {}
            self.lost: list[Job] = []
            self.done: list[Job] = []
            self.gathers: list[GatherJob] = []

        def teardown(self) -> None:
            if hasattr(self, "head"):
                for job_queue in (self.head, *self.job_queues.values()):
                    job_queue.close()
                self.client.close()

        def run_timers(self) -> None:
            """Run the timers of the real queue and of the model, and check the jobs that waiting workers were assigned."""
            while self.head.tick() == 0:
                pass
            self.model.expire()
            self.read_deadlines()
            self.check_assigned_jobs()

        def read_deadlines(self) -> None:
            """Tell the model which failed jobs have waited long enough. That depends on the order of the timers."""
            for seq_num, detector in self.model.slots("queued"):
                record = self.client.hget(f"{self.head.prefix}attempts:{make_key(seq_num).id}", f"failed:{detector}")
                slot, failures = self.model.slot((seq_num, detector)), json.loads(record or "{}")
                slot.is_open, slot.is_overdue = failures.get("is_open", True), failures.get("is_overdue", False)

        def check_assigned_jobs(self) -> None:
            parked = set(self.model.parked)
            for state in self.head.workers() if parked else ():
                for job_id in state.jobs if state.worker_id in parked else ():
                    batch, _, detector = job_id.rpartition(".")
                    job_key = int(batch.split(".")[1]) % 100_000, int(detector)
                    self.model.take(job_key, state.worker_id, 0, is_delivered=False)
            for name in self.model.parked if self.model.mode != "waiting" else ():
                assert not self.model.eligible(name), "a job is queued while a worker waits"

        # Head

        @rule(seq_num=SEQ_NUMS, expected=DETECTORS, arrived=DETECTORS)
        def post(self, seq_num: int, expected: set[int], arrived: set[int]) -> None:
            self.run_timers()
            is_new = seq_num not in self.model.batches
            receipt = self.head.post(make_spec(seq_num, sorted(expected), arrived=sorted(arrived)))
            assert receipt.created == is_new
            self.model.post(seq_num, expected, arrived)
            self.check_assigned_jobs()

        @rule(seq_num=SEQ_NUMS, arrived=DETECTORS)
        def arrive(self, seq_num: int, arrived: set[int]) -> None:
            self.run_timers()
            queued = self.head.arrive(make_key(seq_num), {d: f"/raws/{d}" for d in arrived})
            if seq_num not in self.model.batches:
                assert queued == -1
                return
            before = len(self.model.slots("queued"))
            self.model.arrive(seq_num, arrived)
            assert queued == len(self.model.slots("queued")) - before
            self.check_assigned_jobs()

        @rule(seq_num=SEQ_NUMS, detectors=DETECTORS)
        def exclude(self, seq_num: int, detectors: set[int]) -> None:
            self.run_timers()
            reasons = dict.fromkeys(detectors, "off")
            settled = self.head.settle(make_key(seq_num), DetectorState.EXCLUDED, reasons)
            if seq_num not in self.model.batches:
                assert settled == -1
                return
            self.model.exclude(seq_num, detectors)

        # Workers

        @rule(name=st.sampled_from(WORKERS), limit=st.integers(1, 4))
        def claim(self, name: str, limit: int) -> None:
            self.run_timers()
            jobs = self.job_queues[name].claim_many(worker(name), limit)
            self.model.last_heartbeats[name] = self.model.now
            self.model.silent.discard(name)
            self.check_assignment(name, jobs, limit)
            if not jobs:
                self.model.parked.add(name)

        def check_assignment(self, name: str, jobs: tuple[Job, ...], limit: int) -> None:
            """Compare the jobs that a worker was given with those that the model would give."""
            held = self.model.held_by(name)
            if held:
                assert {locate_job(job) for job in jobs} == held, "not the jobs it holds"
                for job in jobs:
                    slot = self.model.slot(locate_job(job))
                    slot.token, slot.is_delivered, slot.until = job.token, True, self.model.now + LEASE_S
            elif not jobs:
                assert not self.model.eligible(name), "a job is queued and was not given"
                return
            else:
                newest = max(seq_num for seq_num, _ in self.model.eligible(name))
                assert len(jobs) <= limit
                for job in jobs:
                    assert job.batch == make_key(newest), "I5: not the newest"
                    assert len(jobs) == 1 or job.priority is Priority.CURRENT, "backlog is given singly"
                    self.model.take(locate_job(job), name, job.token, is_delivered=True)
            for job in jobs:
                assert job.attempt == self.model.slot(locate_job(job)).attempts
            self.jobs[name] = list(jobs)

        def running(self, name: str) -> list[Job]:
            """Return the jobs that a worker still holds; lost ones are dropped."""
            kept = []
            for job in self.jobs.pop(name, []):
                job_key = locate_job(job)
                batch = self.model.batches.get(job_key[0])
                slot = batch.slots.get(job_key[1], Slot()) if batch else Slot()
                if slot.state != "running" or slot.token != job.token:
                    self.lost.append(job)
                else:
                    kept.append(job)
            return kept

        def keep(self, name: str, jobs: list[Job]) -> None:
            if jobs:
                self.jobs[name] = jobs

        @rule(name=st.sampled_from(WORKERS), n=st.integers(1, 4), claim_limit=st.integers(0, 3), late=st.booleans())
        def complete(self, name: str, n: int, claim_limit: int, late: bool) -> None:
            self.run_timers()
            jobs = self.running(name)
            done, left = jobs[:n], jobs[n:]
            if not done:
                return
            refused = self.lost[-1:] if late else []
            results = [(job, {"n": 1.0}) for job in [*done, *refused]]
            answer = self.job_queues[name].complete_many(results, claim_limit=claim_limit)
            assert answer.refused == {job.job_id for job in refused} - {job.job_id for job in done}
            for job in done:
                self.model.finish(locate_job(job))
            self.model.last_heartbeats[name] = self.model.now
            self.done += done
            if claim_limit:
                self.check_assignment(name, answer.following, claim_limit)
            else:
                assert not answer.following
                self.keep(name, left)

        @precondition(lambda self: self.done)
        @rule(data=st.data())
        def complete_again(self, data: st.DataObject) -> None:
            self.run_timers()
            job = data.draw(st.sampled_from(self.done))
            slot = self.model.batches.get(locate_job(job)[0], Batch(0, 0, 0)).slots.get(job.detector)
            before = self.head.status().counters.get("finished", 0)
            if slot is not None and slot.token == job.token:
                assert self.head.complete(job, {"n": 2.0}) is None
            else:
                with pytest.raises(LeaseLostError):
                    self.head.complete(job, {"n": 2.0})
            assert self.head.status().counters.get("finished", 0) == before

        @precondition(lambda self: self.lost)
        @rule(data=st.data(), how=st.sampled_from(["complete", "fail", "release"]))
        def act_without_lease(self, data: st.DataObject, how: str) -> None:
            self.run_timers()
            job = data.draw(st.sampled_from(self.lost))
            act = {
                "complete": lambda: self.head.complete(job, {}),
                "fail": lambda: self.head.fail(job, {"code": "late", "retry": "later"}),
                "release": lambda: self.head.release(job),
            }[how]
            with pytest.raises(LeaseLostError):
                act()

        @rule(name=st.sampled_from(WORKERS), retry=st.sampled_from(["later", "never", "ignore"]))
        def fail(self, name: str, retry: str) -> None:
            self.run_timers()
            jobs = self.running(name)
            if not jobs:
                return
            job, *left = jobs
            self.keep(name, left)
            job_key = locate_job(job)
            outcome = self.job_queues[name].fail(job, {"code": "bad", "message": "bad", "retry": retry})
            self.model.last_heartbeats[name] = self.model.now
            if retry == "ignore":
                self.model.slot(job_key).state = "excluded"
                self.model.record_result(job_key[0])
                assert outcome == "settled"
            else:
                how = "counted" if retry == "later" else "last"
                wait = self.model.slot(job_key).attempts ** 2
                assert outcome == self.model.requeue_or_fail(job_key, how, retry_after=wait)
                self.check_assigned_jobs()

        @rule(name=st.sampled_from(WORKERS), counted=st.booleans())
        def release(self, name: str, counted: bool) -> None:
            self.run_timers()
            jobs = self.running(name)
            if not jobs:
                return
            job, *left = jobs
            self.keep(name, left)
            outcome = self.job_queues[name].release(job, count_attempt=counted)
            self.model.last_heartbeats[name] = self.model.now
            assert outcome == self.model.requeue_or_fail(locate_job(job), "counted" if counted else "free")
            self.check_assigned_jobs()

        @rule(name=st.sampled_from(WORKERS))
        def send_heartbeat(self, name: str) -> None:
            self.run_timers()
            jobs = self.running(name)
            if not jobs:
                return
            assert self.job_queues[name].heartbeat(name, *jobs).held == (name in self.model.last_heartbeats)
            if name in self.model.last_heartbeats:
                self.model.last_heartbeats[name] = self.model.now
                for job in jobs:
                    self.model.slot(locate_job(job)).until = self.model.now + LEASE_S
            self.jobs[name] = jobs

        @rule(data=st.data())
        def retry_failed_job(self, data: st.DataObject) -> None:
            self.run_timers()
            if not self.model.failed_jobs:
                with pytest.raises(NotFoundError):
                    self.head.retry_dead_letter(make_key(1).job_id(0))
                return
            job_key = data.draw(st.sampled_from(sorted(self.model.failed_jobs)))
            job_id = make_key(job_key[0]).job_id(job_key[1])
            if job_key[0] not in self.model.batches:
                with pytest.raises(RefusedError):
                    self.head.retry_dead_letter(job_id)
                return
            self.head.retry_dead_letter(job_id)
            self.model.failed_jobs.discard(job_key)
            batch = self.model.batches[job_key[0]]
            batch.touched_at = batch.last_queued_at = self.model.now
            slot = batch.slots[job_key[1]]
            assert slot.state == "failed"
            slot.state, slot.attempts = "queued", 0
            self.check_assigned_jobs()

        # Gathers

        @rule()
        def next_gather(self) -> None:
            self.run_timers()
            gather = self.head.next_gather("g0", timeout_s=0, lease_ms=GATHER_LEASE_S * 1000)
            due = self.model.due_gathers()
            if gather is None:
                assert not due, f"gathers of {due} are due"
                return
            seq_num = gather.batch.exposure_id % 100_000
            assert due, f"the gather of {seq_num} is not due"
            assert seq_num == due[-1], "not the newest"
            batch = self.model.batches[seq_num]
            assert gather.finished == batch.finished
            assert gather.expected == frozenset(batch.slots)
            assert gather.version == batch.version + 1
            until = self.model.now + GATHER_LEASE_S
            batch.gathering = (gather.token, until, batch.progress)
            self.gathers.append(gather)

        @precondition(lambda self: self.gathers)
        @rule(data=st.data())
        def complete_gather(self, data: st.DataObject) -> None:
            self.run_timers()
            gather = data.draw(st.sampled_from(self.gathers))
            self.gathers.remove(gather)
            batch = self.model.batches.get(gather.batch.exposure_id % 100_000)
            if batch is None or batch.gathering is None or batch.gathering[0] != gather.token:
                with pytest.raises(LeaseLostError):
                    self.head.complete_gather(gather)
                return
            assert self.head.complete_gather(gather) == gather.version
            batch.gathered, batch.version, batch.gathering = batch.gathering[2], gather.version, None
            batch.regather = None
            batch.touched_at = self.model.now
            self.model.count_change(batch)

        # Control

        @rule(mode=st.sampled_from(WorkerMode))
        def change_mode(self, mode: WorkerMode) -> None:
            self.run_timers()
            assert self.head.set_mode(mode) is mode
            self.model.mode = mode.value
            self.check_assigned_jobs()

        # Time and data loss

        @rule(seconds=st.sampled_from([1, 1, 6, 11, 50, 13 * 3600, 61 * 3600]))
        def pass_time(self, seconds: int) -> None:
            self.run_timers()
            self.head.advance_clock(seconds * 1000)
            self.model.now += seconds
            self.run_timers()

        @rule()
        def flush_and_repost(self) -> None:
            """Empty the server, and enqueue again from the raws and the results store, as the head does."""
            now_ms = self.head.now_ms()
            flush(server)
            self.head.freeze_clock()
            self.head.advance_clock(now_ms - self.head.now_ms())
            old = self.model
            self.model = Model()  # the mode is lost too, because restoring the control state is the head's task
            self.lost += [job for jobs in self.jobs.values() for job in jobs]
            self.jobs, self.gathers, self.done = {}, [], []
            for seq_num, batch in old.batches.items():
                finished = {d: {"n": 1.0} for d in batch.finished}
                arrived = {d for d, slot in batch.slots.items() if slot.state != "waiting"}
                self.head.post(
                    make_spec(
                        seq_num,
                        sorted(batch.slots),
                        arrived=sorted(arrived),
                        finished=finished,
                        version=batch.version,
                        summary_finished=len(batch.gathered.finished),
                    )
                )
                if seq_num >= self.model.newest[0]:
                    self.model.newest = (seq_num, NEWEST_EXPOSURE_TTL_S)
                is_made_again = bool(arrived - finished.keys()) and not batch.gathered.finished
                gathered = Progress(batch.gathered.finished, is_complete=not is_made_again)
                new = Batch(seq_num, 0, 0, version=batch.version, gathered=gathered)
                new.slots = {d: Slot("finished" if d in finished else "waiting") for d in batch.slots}
                new.first = 0 if finished else None
                self.model.batches[seq_num] = new
                self.model.arrive(seq_num, arrived)
                self.model.count_change(new)

        @invariant()
        def queue_agrees_with_model(self) -> None:
            if not hasattr(self, "model"):
                return
            check_job_queue(self.client)
            for seq_num, batch in self.model.batches.items():
                state = self.head.state(make_key(seq_num))
                assert state is not None
                for detector, slot in batch.slots.items():
                    expected = "queued" if slot.state == "retry" else slot.state
                    assert state.detectors[detector].state.value == expected, f"{seq_num}.{detector}"
                assert state.version == batch.version
                assert state.gathering == (batch.gathering is not None)

    return JobQueueMachine


@pytest.fixture
def machine(valkey: EmbeddedValkey) -> Iterator[type[RuleBasedStateMachine]]:
    yield make_machine(valkey)
    flush(valkey)


@pytest.mark.slow("sixty stories of forty steps on a real server, every key looked at after each")
def test_the_job_queue_agrees_with_the_model(machine: type[RuleBasedStateMachine]) -> None:
    run_state_machine_as_test(
        machine,
        settings=settings(
            max_examples=int(os.environ.get("RAPID_QUEUE_EXAMPLES", "60")),
            stateful_step_count=40,
            deadline=None,
            suppress_health_check=list(HealthCheck),
            derandomize="RAPID_QUEUE_EXAMPLES" not in os.environ,
            database=None,
        ),
    )
