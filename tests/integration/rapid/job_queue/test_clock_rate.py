"""The job queue's clock runs at the rate of a replay, and all timers follow it."""

import threading

import pytest
import redis

from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.head.chooser import ProcessingChooser
from rapid.head.decide import GatherTimeouts
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.models import GatherReason
from tests.support.head.choice import LSSTCAM, Control, info
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, wait_until

pytestmark = pytest.mark.usefixtures("running_clock")
RATES = [pytest.param(1.0, id="at its own pace"), pytest.param(10.0, id="ten times as fast")]


def pass_time(seconds: float, job_queue: JobQueue) -> None:
    """Advance the job queue's clock by a number of seconds."""
    if rate := job_queue.time().rate:
        threading.Event().wait(seconds / rate)
    else:
        job_queue.advance_clock(round(1000 * seconds))


def server_ms(valkey) -> int:
    with redis.Redis.from_url(valkey.url) as client:
        seconds, microseconds = client.time()
    return seconds * 1000 + microseconds // 1000


@pytest.mark.parametrize("rate", [0.5, 10.0, 60.0])
def test_the_clock_runs_at_the_set_rate(job_queue, valkey, rate):
    job_queue.set_clock_rate(rate)
    assert job_queue.time().rate == rate
    outside = server_ms(valkey)
    begin = job_queue.now_ms()
    inside = server_ms(valkey)
    threading.Event().wait(0.1)
    shortest = server_ms(valkey) - inside
    end = job_queue.now_ms()
    longest = server_ms(valkey) - outside
    assert shortest * rate - 2 <= end - begin <= longest * rate + 2 * rate


def test_changing_the_rate_does_not_make_the_clock_jump(job_queue):
    job_queue.advance_clock(3_600_000)
    times = []
    for rate in (10.0, 1.0, 0.0, 5.0, 1.0):
        times += [job_queue.now_ms(), job_queue.set_clock_rate(rate)]
    times.append(job_queue.now_ms())
    assert times == sorted(times)
    assert times[-1] - times[0] < 3_600_000


def test_a_stopped_clock_resumes_from_the_same_time(job_queue):
    stood = job_queue.set_clock_rate(0)
    threading.Event().wait(0.05)
    assert job_queue.now_ms() == stood
    assert job_queue.time().rate == 0
    assert job_queue.advance_clock(5_000) == stood + 5_000
    assert job_queue.set_clock_rate(1) >= stood + 5_000
    assert job_queue.now_ms() - stood < 60_000


@pytest.mark.parametrize("rate", [-1.0, 1e9, float("nan")])
def test_an_invalid_rate_is_refused(job_queue, rate):
    with pytest.raises(ConfigurationError, match="rate"):
        job_queue.set_clock_rate(rate)


def test_a_lease_scales_with_the_rate_but_has_a_minimum_in_real_time(make_job_queue):
    job_queue = make_job_queue(lease_ms=40_000)
    job_queue.post(make_spec(1, range(2)))
    assert job_queue.claim(worker("w0"), timeout_s=TIMEOUT_S).lease_ms == 40_000
    job_queue.set_clock_rate(10)
    job = job_queue.claim(worker("w1"), timeout_s=TIMEOUT_S)
    assert job.lease_ms == 4_000
    job_queue.set_clock_rate(100)
    assert job_queue.heartbeat("w1", job).lease_ms == 1_500


def test_a_long_lease_that_was_granted_is_kept_when_the_clock_speeds_up(make_job_queue):
    job_queue = make_job_queue(lease_ms=30_000)
    token, _ = job_queue.acquire_leadership("h0", ttl_ms=30_000)
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker(), timeout_s=TIMEOUT_S)
    job_queue.set_clock_rate(100)  # on the new clock the old lease would be over after 300 ms
    threading.Event().wait(0.4)
    job_queue.tick()
    assert job_queue.heartbeat("w0", job).held
    assert job_queue.acquire_leadership("h0", ttl_ms=30_000)[0] == token


def test_a_silent_worker_loses_its_job_sooner_on_a_faster_clock(make_job_queue):
    job_queue = make_job_queue(lease_ms=int(1000 * BEYOND_TIMEOUT_S))
    job_queue.set_clock_rate(100)
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("w0"), timeout_s=TIMEOUT_S)
    last = job_queue.last_event_id()

    def is_job_returned() -> bool:
        job_queue.tick()
        return EventKind.JOB_RETURNED in {event.kind for event in job_queue.events(last, timeout_s=0.01)}

    wait_until(is_job_returned, "the end of the lease")


def decisions(job_queue: JobQueue, rate: float) -> list[tuple]:
    """Return the job queue's decisions about an exposure whose detectors arrive late."""
    job_queue.set_clock_rate(rate)
    job_queue.post(make_spec(1, range(3), arrived=[0, 1], gather_timeout_ms=1_500, regather_timeout_ms=3_000))
    jobs = [job_queue.claim(worker(f"w{n}"), timeout_s=TIMEOUT_S) for n in range(2)]
    job_queue.complete(jobs[0], {})
    made = []
    while len(made) < 2:
        gather = job_queue.next_gather("g0", timeout_s=TIMEOUT_S)
        assert gather is not None
        job_queue.complete_gather(gather, {})
        made.append((gather.reason, gather.version, len(gather.finished)))
        if gather.reason is GatherReason.TIMEOUT:
            assert gather.due_ms - gather.first_result_ms == 1_500
            job_queue.complete(jobs[1], {})
    return made


@pytest.mark.parametrize("rate", RATES)
def test_gathers_are_decided_alike_at_every_rate(make_job_queue, rate):
    job_queue = make_job_queue(lease_ms=300_000)
    assert decisions(job_queue, rate) == [(GatherReason.TIMEOUT, 1, 1), (GatherReason.REGATHER, 2, 2)]


async def shed_levels(
    job_queue: JobQueue, valkey, *, rate: float, job_s: float, expected: frozenset[int] | None = None
) -> list[int]:
    """Return the shedding levels of exposures 0.8 s apart, with one worker and a given job duration."""
    job_queue.set_clock_rate(rate)
    control = Control(shedding={"ladder": ["ccd_checkerboard"]})
    async with AsyncJobQueue(valkey.url, "LSSTCam") as other:
        chooser = ProcessingChooser(LSSTCAM, other, default_pipeline_registry(), control, GatherTimeouts())
        levels = []
        for seq_num in range(1, 5):
            choice = await chooser.choose(info(seq_num), {}, excluded={}, expected=expected)
            levels.append(choice.control["shed_level"])
            job_queue.post(make_spec(seq_num, [0]))
            job = job_queue.claim(worker(), timeout_s=TIMEOUT_S)
            pass_time(job_s, job_queue)
            job_queue.complete(job, {}, claim_next=False)
            pass_time(0.8 - job_s, job_queue)
    return levels


@pytest.mark.parametrize("rate", [*RATES, pytest.param(0.0, id="advanced by hand")])
async def test_load_is_shed_alike_at_every_rate(job_queue, valkey, rate):
    # One worker cannot process 189 detectors of 0.5 s each in 0.8 s at any clock rate. The cadence is unknown before
    # the third exposure. Level 1, which measures only a part of the rows, is not enough either.
    assert await shed_levels(job_queue, valkey, rate=rate, job_s=0.5) == [0, 0, 2, 2]


async def test_detectors_that_are_not_read_out_cause_no_shedding(job_queue, valkey):
    few = frozenset({0, 1})  # as the camera said before the first raw
    assert await shed_levels(job_queue, valkey, rate=0.0, job_s=0.2, expected=few) == [0, 0, 0, 0]


def test_posting_a_job_keeps_the_clock_rate(job_queue):
    job_queue.set_clock_rate(10)
    job_queue.post(make_spec(1, [0]))
    assert job_queue.state(make_key(1)).posted_ms <= job_queue.now_ms()
    assert job_queue.time().rate == 10
