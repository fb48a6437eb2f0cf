"""The encoding of the job queue's commands and the decoding of its replies."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from pydantic import ValidationError

from rapid.definitions.exposure.ids import chronological_key
from rapid.errors import LeaseLostError, NotFoundError, RefusedError, StoreError
from rapid.job_queue.commands import JobQueueCommands
from rapid.job_queue.library import function_name
from rapid.job_queue.models import BatchKey, BatchSpec, DeadLetter, Priority, WorkerMode, WorkerSpec
from rapid.job_queue.redis_operation import Command, to_json
from rapid.job_queue.replies import decode_jobs

KEY = BatchKey(exposure_id=2026112000012, pipeline="quicklook")


@pytest.fixture
def commands() -> JobQueueCommands:
    return JobQueueCommands("redis://nowhere", "LSSTCam")


def first_command(operation) -> Command:
    return next(operation)


def test_enqueuing_is_one_command_whatever_the_number_of_detectors(commands: JobQueueCommands) -> None:
    spec = BatchSpec(
        key=KEY, camera="c", image_type="science", expected=frozenset(range(205)), raws={i: f"/{i}" for i in range(205)}
    )
    operation = commands.post(spec)
    command = next(operation)
    assert command.args[0] == "FCALL"
    with pytest.raises(StopIteration) as stop:
        operation.send([1, 3, 202, [], b"current"])
    receipt = stop.value.value
    assert (receipt.started, receipt.queued, receipt.priority) == (3, 205, Priority.CURRENT)


def test_a_job_message_is_read_back() -> None:
    spec = {"camera": "LATISS", "image_type": "bias", "time_limit_ms": 9, "config": {"a": 1}, "inputs": [3]}
    head = {
        "batch": KEY.id,
        "jobs": [[7, "s3://b/k\n.fits", 2, "1795247705591123"], [8, "s3://b/l", 1, "1795247705591124"]],
        "priority": "backlog",
        "lease_ms": 10,
        "posted_ms": 1,
        "claimed_ms": 2,
    }
    job, other = decode_jobs(json.dumps(head).encode() + b"\n" + json.dumps(spec).encode())
    assert job.job_id == "prompt.2026112000012.quicklook.007"
    assert (job.raw_uri, job.token, job.config, job.inputs) == ("s3://b/k\n.fits", 1795247705591123, {"a": 1}, (3,))
    assert (other.detector, other.attempt, other.token) == (8, 1, 1795247705591124)


@given(st.dictionaries(st.text(), st.floats() | st.integers() | st.none() | st.text() | st.booleans()))
def test_what_goes_to_redis_is_valid_json_without_nan(metrics: dict[str, object]) -> None:
    def fail(constant: str) -> None:
        raise AssertionError(constant)

    back = json.loads(to_json(metrics), parse_constant=fail)
    assert set(back) == set(metrics)
    assert "\n" not in to_json(metrics)


@given(st.integers(20_000_101, 20_991_231), st.integers(0, 99_999), st.integers(0, 5))
def test_order_follows_day_and_sequence_whoever_took_the_exposure(day_obs: int, seq_num: int, controller: int) -> None:
    exposure_id = day_obs * 100_000 + seq_num
    simulated = (day_obs + controller * 10_000_000) * 100_000 + seq_num
    assert chronological_key(simulated) == chronological_key(exposure_id) < chronological_key(exposure_id + 1)
    # The score, 2 * order + 1, must be exact as a double, because Redis keeps it in a sorted set.
    assert float(2 * chronological_key(exposure_id) + 1) == 2 * chronological_key(exposure_id) + 1


def test_a_waiting_worker_blocks_on_its_own_list_until_the_timeout(commands: JobQueueCommands) -> None:
    operation = commands.claim(WorkerSpec(worker_id="w0"), timeout_s=2.0)
    assert next(operation).args[1] == function_name("claim")
    blocked = operation.send(5_000)
    assert blocked.args[:2] == ("BLPOP", "rapid:{LSSTCam}:wake:w0")
    assert 1.5 < float(blocked.args[2]) <= 2.0
    assert operation.send(None).args[1] == function_name("claim")


def test_a_waiting_gatherer_blocks_until_the_next_timer(commands: JobQueueCommands) -> None:
    operation = commands.next_gather("g0", timeout_s=60.0)
    next(operation)
    blocked = operation.send([1_234])
    assert blocked.args == ("BLPOP", "rapid:{LSSTCam}:gather_wake", "rapid:{LSSTCam}:keeper_wake", "1.234")


def test_the_dead_letter_of_a_gather_has_no_detector() -> None:
    letter = DeadLetter(job_id=f"{KEY.id}.gather", error={}, attempts=3, at_ms=1)
    assert (letter.batch, letter.detector) == (KEY, None)
    assert DeadLetter(job_id=KEY.job_id(94), error={}, attempts=3, at_ms=1).detector == 94


@pytest.mark.parametrize("name", ["murderous", "MURDEROUS", "preempting", "PREEMPTING"])
def test_the_old_name_of_the_preempting_mode_is_understood(name: str) -> None:
    assert WorkerMode(name) is WorkerMode.PREEMPTING


@pytest.mark.parametrize("worker_id", ["", "a b", "a|b", "a,b", "a:b"])
def test_a_worker_name_that_would_break_a_key_is_refused(worker_id: str) -> None:
    with pytest.raises(ValidationError):
        WorkerSpec(worker_id=worker_id)


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("RAPID lease_lost prompt.1.q.001", LeaseLostError),
        ("RAPID not_found x", NotFoundError),
        ("RAPID expired x", RefusedError),
        ("RAPID not_leader another head leads", RefusedError),
        ("OOM command not allowed", StoreError),
    ],
)
def test_a_redis_error_becomes_a_rapid_error(text: str, error: type[Exception]) -> None:
    from redis.exceptions import ResponseError

    from rapid.job_queue.connection import as_rapid_error

    assert type(as_rapid_error(ResponseError(text))) is error
