"""The Redis user of each role has the permissions that it needs, and no others."""

import hashlib
import subprocess
from collections.abc import Callable, Iterator

import pytest
import redis
from redis.exceptions import AuthenticationError, NoPermissionError

from rapid.coordination.control.store import ControlStore
from rapid.coordination.requests.store import RequestQueue
from rapid.errors import ConfigurationError, NotFoundError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.library import function_name, library_source
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind, WorkerCommand, WorkerMode, WorkerSpec
from rapid.job_queue.rebuild import rebuild_if_outdated
from rapid.job_queue.restart import request_restart
from rapid.job_queue.users import ROLES, read_acl_rules, render_users, user_name
from rapid.job_queue.valkey import EmbeddedValkey, free_port, server_binary
from rapid.stores.results.models import DetectorState
from tests.support.paths import ROOT
from tests.support.users import PASSWORDS, add_users, remove_users, url_for_role
from tests.support.waiting import TIMEOUT_S

PERMISSION_ERROR_PATTERN = r"(?i)permission"
KEY = BatchKey(exposure_id=2026112000001, pipeline="quicklook")


def spec(n_detectors: int = 4, **fields: object) -> BatchSpec:
    detectors = range(n_detectors)
    return BatchSpec(
        key=KEY,
        camera="LSSTCam",
        image_type="science",
        expected=frozenset(detectors),
        raws={detector: f"/raws/{detector}.fits" for detector in detectors},
        **fields,
    )


@pytest.fixture
def make_role_job_queue(valkey: EmbeddedValkey, client: redis.Redis) -> Iterator[Callable[[str], JobQueue]]:
    add_users(valkey.url, "LSSTCam")
    job_queues: list[JobQueue] = []

    def make(role: str) -> JobQueue:
        job_queues.append(JobQueue(url_for_role(role, valkey.url), "LSSTCam", outage_s=2))
        return job_queues[-1]

    make("head").load_lua_functions()
    yield make
    for job_queue in job_queues:
        job_queue.close()
    remove_users(valkey.url)


@pytest.fixture
def make_role_client(
    valkey: EmbeddedValkey, make_role_job_queue: Callable[[str], JobQueue]
) -> Callable[[str], redis.Redis]:
    return lambda role: redis.Redis.from_url(url_for_role(role, valkey.url), decode_responses=True)


def test_each_role_can_do_its_part_of_an_exposure(make_role_job_queue, make_store):
    head, worker, gather, display = (make_role_job_queue(role) for role in ("head", "worker", "gather", "display"))
    token, _ = head.acquire_leadership("h", ttl_ms=60_000)
    for role in (worker, gather, display):
        role.load_lua_functions()
        role.ping()
    me = WorkerSpec(worker_id="w", pools=("science", "wavefront"))
    assert worker.claim(me) is None
    receipt = head.post(spec(), fencing_token=token)
    assert receipt.queued == 4
    head.expect(KEY, range(4))
    (job,) = [worker.claim(me, timeout_s=TIMEOUT_S)]
    assert worker.heartbeat("w", job).held
    job = worker.complete(job, {"sky_level_adu": 1.0}, claim_next=True)
    assert worker.release(job) == "queued"
    job = worker.claim(me, timeout_s=TIMEOUT_S)
    worker.fail(job, {"code": "payload_failed", "message": "no", "retry": "never"})
    while (job := worker.claim(me)) is not None:
        worker.complete(job, {})
    work = gather.next_gather("g", timeout_s=TIMEOUT_S)
    gather.renew_gather(work)
    assert gather.complete_gather(work, {"is_complete": False}) == 1
    gather.tick()
    assert display.state(KEY).finished == frozenset(work.finished)
    assert display.status().dead_letters == 1
    assert EventKind.SUMMARY_READY in {event.kind for event in display.events("0", timeout_s=TIMEOUT_S)}
    assert display.recent() == [KEY]
    assert display.dead_letters()[0].detector is not None
    assert make_store(display).change({"pattern": "minimal"}, by="ann", door="http").version == 1
    operator = make_role_job_queue("operator")
    operator.retry_dead_letter(display.dead_letters()[0].job_id)
    assert operator.connection.run(request_restart(operator.prefix, "wavefront")) == 1
    assert worker.wait_for_instruction("w", timeout_s=TIMEOUT_S).order is WorkerCommand.RESTART
    worker.leave("w")
    head.resign("h", token)


@pytest.mark.parametrize("role", ["worker", "gather", "script"])
def test_roles_without_control_permission_cannot_change_the_control_state_or_worker_mode(
    make_role_job_queue, make_role_client, make_store, store, role
):
    store.change({"pattern": "minimal"}, by="ann", door="cli")
    job_queue = make_role_job_queue(role)
    intruder: ControlStore = make_store(job_queue)
    assert intruder.read().state.pattern == "minimal"
    with pytest.raises(StoreError, match=PERMISSION_ERROR_PATTERN):
        intruder.change({"pattern": "all"}, by=role, door="cli")
    with pytest.raises(StoreError, match=PERMISSION_ERROR_PATTERN):
        intruder.restore(-1, intruder.read(), [])
    with pytest.raises(StoreError, match=PERMISSION_ERROR_PATTERN):
        job_queue.set_mode(WorkerMode.WAITING)
    client = make_role_client(role)
    for command in (
        ("HSET", f"{job_queue.prefix}control_state", "version", "9"),
        ("DEL", f"{job_queue.prefix}control_state"),
        ("HSET", f"{job_queue.prefix}control", "mode", "waiting"),
        ("LPUSH", f"{job_queue.prefix}control_log", "{}"),
        ("SET", "RUBINTV_CONTROL_CHIP_SELECTION", "ALL"),
        ("RENAME", f"{job_queue.prefix}counters", f"{job_queue.prefix}control_state"),
        ("EVAL", "return redis.call('DEL', KEYS[1])", "1", f"{job_queue.prefix}control_state"),
        ("FUNCTION", "LOAD", "REPLACE", "#!lua name=other\nredis.register_function('x', function() return 1 end)"),
        ("CONFIG", "SET", "maxmemory", "1mb"),
        ("ACL", "SETUSER", user_name(role), "allkeys"),
        ("FLUSHALL",),
        ("KEYS", "*"),
    ):
        with pytest.raises(NoPermissionError):
            client.execute_command(*command)
    assert store.read().version == 1
    assert job_queue.status().mode is WorkerMode.CONSUMING if role != "script" else True
    client.close()


@pytest.mark.parametrize("role", ["display", "script", "rubintv"])
def test_roles_without_queue_permission_cannot_enqueue(make_role_job_queue, make_role_client, job_queue, role):
    job_queue.load_lua_functions()
    with pytest.raises(StoreError, match=PERMISSION_ERROR_PATTERN):
        make_role_job_queue(role).post(spec())
    client = make_role_client(role)
    for command in (
        ("ZADD", f"{job_queue.prefix}queue:science", "1", f"{KEY.id}.000"),
        ("HSET", f"{job_queue.prefix}batch:{KEY.id}", "spec", "{}"),
        ("LPUSH", f"{job_queue.prefix}wake:w", "{}"),
        ("LPUSH", f"{job_queue.prefix}orders:w", "{}"),
        ("FLUSHDB",),
    ):
        with pytest.raises(NoPermissionError):
            client.execute_command(*command)
    client.close()
    status = job_queue.status()
    assert not status.queues
    assert job_queue.state(KEY) is None


def test_a_display_that_changes_the_worker_mode_leaves_the_jobs_to_the_timers(make_role_job_queue, make_store):
    head, worker = make_role_job_queue("head"), make_role_job_queue("worker")
    store = make_store(make_role_job_queue("display"))
    store.change({"worker_mode": "waiting"}, by="ann", door="http")
    head.post(spec(1, priority="backlog"))
    me = WorkerSpec(worker_id="w")
    assert worker.claim(me) is None
    store.change({"worker_mode": "MURDEROUS"}, by="ann", door="http")
    head.run_timers(timeout_s=0.01)
    job = worker.claim(me, timeout_s=TIMEOUT_S)
    assert job is not None
    assert worker.heartbeat("w", job).mode is WorkerMode.PREEMPTING


def test_a_worker_starts_beside_a_head_with_another_image_of_the_same_format(make_role_job_queue, client):
    client.function_load(library_source().replace(function_name("is_"), function_name("is_other")), replace=True)
    worker = make_role_job_queue("worker")
    worker.wait_until_usable()
    assert worker.claim(WorkerSpec(worker_id="w")) is None


def test_the_head_may_rebuild_an_older_job_queue(make_role_job_queue, client):
    head = make_role_job_queue("head")
    head.post(spec(1))
    client.hset(f"{head.prefix}control", "format", 1)
    head.execute(rebuild_if_outdated)
    assert make_role_job_queue("worker").claim(WorkerSpec(worker_id="w")) is None


def test_a_script_can_post_a_request_and_wait_for_the_answer(make_role_job_queue, make_role_client, client):
    script, prefix = make_role_client("script"), "rapid:{LSSTCam}:"
    script.xadd(f"{prefix}requests", {"request": "{}"})
    for spelled in ("LSSTCam", "lsstcam"):
        script.lpush(f"{spelled}-FROM-OCS_DONUTPAIR", "2026112000001,2026112000002")
    client.rpush(f"{prefix}answer:r1", "{}")
    assert script.blpop([f"{prefix}answer:r1"], timeout=TIMEOUT_S) == (f"{prefix}answer:r1", "{}")
    assert script.get(f"{prefix}request:r1") is None
    with pytest.raises(NoPermissionError):
        script.set(f"{prefix}request:r1", "{}")
    with pytest.raises(NoPermissionError):
        script.lpush("LATISS-FROM-OCS_DONUTPAIR", "1,2")
    script.close()


def test_what_a_script_posts_reaches_the_head(make_role_job_queue):
    script, head, display = make_role_job_queue("script"), make_role_job_queue("head"), make_role_job_queue("display")
    inbox = RequestQueue(head.connection, "LSSTCam")
    inbox.open_inbox()
    posts = []
    for job_queue in (script, display):
        requests = RequestQueue(job_queue.connection, "LSSTCam")
        requests.report_refused(b"{}", by="ocs", door="redis")
        posts += inbox.next_posts(timeout_s=TIMEOUT_S)
        assert requests.recent(10) == []
    assert len(posts) == 2


def test_rubintv_sets_its_controls_and_receives_readbacks(make_role_client, client):
    rubintv = make_role_client("rubintv")
    client.config_set("notify-keyspace-events", "K$")
    with rubintv.pubsub() as listener:
        listener.subscribe("__keyspace@0__:RUBINTV_CONTROL_CHIP_SELECTION_READBACK")
        assert listener.get_message(timeout=TIMEOUT_S)["type"] == "subscribe"
        rubintv.set("RUBINTV_CONTROL_CHIP_SELECTION", "ALL")
        client.set("RUBINTV_CONTROL_CHIP_SELECTION_READBACK", "ALL")
        assert listener.get_message(timeout=TIMEOUT_S)["data"] == "set"
    assert rubintv.get("RUBINTV_CONTROL_CHIP_SELECTION_READBACK") == "ALL"
    with pytest.raises(NoPermissionError):
        rubintv.get("rapid:{LSSTCam}:control_state")
    rubintv.close()


def test_a_worker_that_finds_no_functions_waits_for_the_head_to_load_them(valkey, make_role_job_queue, client):
    client.execute_command("FUNCTION", "FLUSH")
    worker = make_role_job_queue("worker")
    with pytest.raises(StoreError, match=PERMISSION_ERROR_PATTERN):
        worker.load_lua_functions()  # in vain, for as long as an outage may last

    make_role_job_queue("head").load_lua_functions()
    assert worker.claim(WorkerSpec(worker_id="w")) is None


def test_a_server_accepts_the_acl_file_and_refuses_other_users(tmp_path):
    (tmp_path / "users.acl").write_text(render_users(["LSSTCam", "LATISS"], PASSWORDS))
    port = free_port()
    server = subprocess.Popen(
        [str(server_binary()), "--port", str(port), "--bind", "127.0.0.1", "--dir", str(tmp_path), "--save", "",
         "--aclfile", str(tmp_path / "users.acl")],
        stdout=subprocess.PIPE, text=True,
    )  # fmt: skip
    try:
        assert any("Ready to accept" in line for line in server.stdout)
        url = f"redis://127.0.0.1:{port}"
        with redis.Redis.from_url(url) as stranger, pytest.raises(AuthenticationError):
            stranger.ping()
        wrong = url_for_role("worker", url).replace(PASSWORDS["worker"], "something-else-entirely")
        with redis.Redis.from_url(wrong) as stranger, pytest.raises(AuthenticationError):
            stranger.ping()
        with (
            JobQueue(url_for_role("head", url), "LATISS") as head,
            JobQueue(url_for_role("worker", url), "LATISS") as worker,
        ):
            head.load_lua_functions()
            assert worker.claim(WorkerSpec(worker_id="w")) is None
        with redis.Redis.from_url(url_for_role("admin", url)) as admin:
            assert len(admin.acl_users()) == len(ROLES) + 1
    finally:
        server.terminate()
        server.stdout.close()
        assert server.wait(TIMEOUT_S) == 0


def test_a_server_with_the_acl_file_keeps_its_transactions_across_a_restart(tmp_path):
    (tmp_path / "users.acl").write_text(render_users(["LSSTCam"], PASSWORDS))
    port, counts = free_port(), []
    options = ["--port", str(port), "--bind", "127.0.0.1", "--aclfile", "users.acl", "--appendonly", "yes"]
    for _ in range(2):
        with subprocess.Popen([server_binary(), *options], cwd=tmp_path, stdout=subprocess.PIPE, text=True) as server:
            try:
                assert any("Ready to accept" in line for line in server.stdout)
                with redis.Redis.from_url(url_for_role("admin", f"redis://127.0.0.1:{port}")) as admin:
                    counts.append(admin.pipeline().incr("first").incr("second").execute())
            finally:
                server.terminate()
                server.communicate(timeout=TIMEOUT_S)
    assert counts == [[1, 1], [2, 2]]


def test_the_users_of_one_camera_cannot_reach_the_keys_of_another(make_role_job_queue, make_role_client):
    client = make_role_client("head")
    with pytest.raises(NoPermissionError):
        client.execute_command("HSET", "rapid:{LATISS}:control_state", "version", "1")
    client.close()


def test_the_acl_file_contains_no_password():
    text = render_users(["LSSTCam"], PASSWORDS)
    assert not [password for password in PASSWORDS.values() if password in text]
    assert hashlib.sha256(PASSWORDS["worker"].encode()).hexdigest() in text


@pytest.mark.parametrize("password", ["short", "has a blank in the middle", ""])
def test_a_weak_password_is_refused(password):
    with pytest.raises(ConfigurationError, match="worker"):
        render_users(["LSSTCam"], {"worker": password})


def test_an_unknown_role_is_refused():
    with pytest.raises(NotFoundError, match="known: head"):
        read_acl_rules("wizard", "LSSTCam")
    with pytest.raises(ConfigurationError):
        read_acl_rules("worker", "LSSTCam *")


def test_excluded_detectors_are_settled_by_the_head_alone(make_role_job_queue):
    head = make_role_job_queue("head")
    head.post(spec(2, excluded={}))
    assert head.settle(KEY, DetectorState.EXCLUDED, {1: "off"}) == 1


KEY_PREFIX = "rapid:{LSSTCam}:"
PERMISSIONS = {
    "read jobs": [("HGETALL", f"{KEY_PREFIX}batch:b")],
    "change jobs": [("HSET", f"{KEY_PREFIX}batch:b", "x", 1), ("ZADD", f"{KEY_PREFIX}queue:science", 1, "j")],
    "steer": [("HSET", f"{KEY_PREFIX}control_state", "x", 1)],
    "post requests": [("XADD", f"{KEY_PREFIX}requests", "*", "x", 1)],
    "remove requests": [
        ("DEL", f"{KEY_PREFIX}requests"), ("XTRIM", f"{KEY_PREFIX}requests", "MAXLEN", 0), ("XDEL", f"{KEY_PREFIX}requests", "1-0"),
        ("SET", f"{KEY_PREFIX}requests", ""), ("EXPIRE", f"{KEY_PREFIX}requests", 0), ("XGROUP", "DESTROY", f"{KEY_PREFIX}requests", "head"),
    ],
    "report ingests": [("XADD", f"{KEY_PREFIX}ingested", "*", "x", 1)],
    "set RubinTV's controls": [("SET", "RUBINTV_CONTROL_X", 1)],
    "write RubinTV's status": [("XADD", "stream:CLUSTER_STATUS_X", "*", "x", 1)],
    "load functions": [("FUNCTION", "LOAD", "x")],
    "disconnect clients": [("CLIENT", "KILL", "TYPE", "normal")],
    "administer": [("FLUSHALL",), ("CLIENT", "PAUSE", 1), ("CONFIG", "SET", "a", 1)],
}  # fmt: skip
"""Commands that exercise each permission in the manual's table."""


@pytest.mark.parametrize("role", ROLES)
def test_a_user_has_the_permissions_in_the_manual_and_no_others(make_role_job_queue, client, role):
    manual = (ROOT / "docs/reference/redis.md").read_text()
    (row,) = [line for line in manual.splitlines() if line.startswith("| `") and f"`{user_name(role)}`" in line]
    named = set(row.split("|")[2].strip().split(", "))
    assert named <= {*PERMISSIONS, "everything"}
    for right, commands in PERMISSIONS.items():
        for command in commands:
            is_allowed = client.acl_dryrun(user_name(role), *command) in {"OK", b"OK"}
            assert is_allowed == bool(named & {right, "everything"}), command
