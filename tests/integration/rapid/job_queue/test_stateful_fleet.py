"""Whatever pinned, broken, slow and dying workers on shared nodes do, somebody may take every queued job."""

import os
from dataclasses import dataclass

import pytest
import redis
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Job, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.job_queue.invariants import check_job_queue
from tests.support.job_queue.jobs import make_key, make_spec
from tests.support.valkey import flush
from tests.support.worker_judge import judge

DETECTORS = range(4)
BROKEN = {"code": "payload_crashed", "message": "no such library", "retry": "never"}
STEP_MS, SLOW_MS = 100, 3000
MAX_ROUNDS = 80
WAYS = st.sampled_from(["works", "fails", "is slow", "dies"])
OTHERS = st.lists(
    st.tuples(st.sampled_from(["one", "two"]), st.sets(st.sampled_from(DETECTORS), max_size=2), WAYS), max_size=3
)


@dataclass
class Member:
    """A worker, the way in which it behaves, and its connection, which a restart replaces."""

    spec: WorkerSpec
    way: str
    job_queue: JobQueue
    job: Job | None = None


def make_machine(server: EmbeddedValkey) -> type[RuleBasedStateMachine]:
    class Fleet(RuleBasedStateMachine):
        @initialize(others=OTHERS, way=st.sampled_from(["works", "is slow"]), node=st.sampled_from(["one", "three"]))
        def begin(self, others: list[tuple[str, set[int], str]], way: str, node: str) -> None:
            """Start some workers. The first is not pinned, and never fails."""
            flush(server)
            self.client, self.head = redis.Redis.from_url(server.url), self.connect()
            self.head.freeze_clock()
            self.members = [
                Member(WorkerSpec(worker_id=f"w{index}", host=host, pinned=pins, is_judged=True), how, self.connect())
                for index, (host, pins, how) in enumerate([(node, set(), way), *others])
            ]
            self.n_exposures = 0
            self.pass_time(0)

        def connect(self) -> JobQueue:
            return JobQueue(server.url, "LSSTCam", grace_ms=0)

        def pass_time(self, duration_ms: int) -> None:
            """Let time pass, in which each worker holds on to its job or waits for one."""
            self.head.advance_clock(duration_ms)
            for member in self.members:
                if member.job is None:
                    member.job = member.job_queue.claim(member.spec)
                else:
                    member.job_queue.heartbeat(member.spec.worker_id, *([] if member.job.is_trial else [member.job]))
            self.head.tick()

        @rule()
        def expose(self) -> None:
            self.n_exposures += 1
            self.head.post(make_spec(self.n_exposures, DETECTORS))

        @rule()
        def judge_workers(self) -> None:
            judge(self.head)

        @rule(index=st.integers(1, 3), way=WAYS)
        def change(self, index: int, way: str) -> None:
            if index < len(self.members):
                self.members[index].way = way

        @rule(index=st.integers(0, 3))
        def work(self, index: int) -> None:
            member = self.members[index % len(self.members)]
            duration_ms = SLOW_MS if member.way == "is slow" else STEP_MS
            self.pass_time(duration_ms if member.job else 0)
            job, member.job = member.job, None
            if job is None:
                return

            if member.way == "dies":
                member.job_queue.close()
                member.job_queue = self.connect()
                member.job = member.job_queue.claim(member.spec)
            elif job.is_trial:
                error = BROKEN["message"] if member.way == "fails" else ""
                member.job_queue.end_trial(member.spec.worker_id, error=error, duration_s=duration_ms / 1000)
            elif member.way == "fails":
                member.job_queue.fail(job, BROKEN)
            else:
                member.job_queue.complete(job, {})

        @invariant()
        def keys_are_consistent(self) -> None:
            if hasattr(self, "client"):
                check_job_queue(self.client)

        def list_open_jobs(self) -> list[str]:
            states = (self.head.state(make_key(seq_num)) for seq_num in range(1, self.n_exposures + 1))
            return [
                state.key.job_id(detector)
                for state in states
                for detector, status in state.detectors.items()
                if status.state in {"queued", "running"}
            ]

        @rule()
        def every_queued_job_is_taken(self) -> None:
            """Let all go on as they are. No job may be left waiting while no worker gets one."""
            for _ in range(MAX_ROUNDS):
                judge(self.head)
                self.pass_time(0)
                if not (open_jobs := self.list_open_jobs()):
                    return
                busy = [index for index, member in enumerate(self.members) if member.job and not member.job.is_trial]
                for index in busy:
                    self.work(index)
                if not busy:
                    self.pass_time(5000)
            pytest.fail(f"nobody takes {open_jobs}")

        def teardown(self) -> None:
            if hasattr(self, "client"):
                for job_queue in (self.head, *(member.job_queue for member in self.members)):
                    job_queue.close()
                self.client.close()

    return Fleet


@pytest.mark.slow("forty stories of forty steps on a real server, every key looked at after each")
def test_somebody_takes_every_queued_job(valkey: EmbeddedValkey) -> None:
    examples = settings(
        max_examples=int(os.environ.get("RAPID_QUEUE_EXAMPLES", "40")),
        stateful_step_count=40,
        deadline=None,
        suppress_health_check=list(HealthCheck),
        derandomize="RAPID_QUEUE_EXAMPLES" not in os.environ,
        database=None,
    )
    run_state_machine_as_test(make_machine(valkey), settings=examples)
    flush(valkey)
