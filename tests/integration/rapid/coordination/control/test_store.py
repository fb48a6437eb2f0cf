"""Changes of the control state on a real server are atomic, audited and announced."""

import json
import threading

import pytest
import redis
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from rapid.coordination.control.models import ControlState
from rapid.coordination.control.store import BetweenPairError, ControlCommands, VersionChangedError
from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind, Priority, WorkerMode, WorkerSpec
from tests.support.valkey import calls_between
from tests.support.waiting import TIMEOUT_S

STATE_KEY = "rapid:{LSSTCam}:control_state"
LOG_KEY = "rapid:{LSSTCam}:control_log"


def post(
    job_queue: JobQueue, seq_num: int, *, image_type: str = "cwfs", priority=Priority.CURRENT, **info: object
) -> None:
    job_queue.post(
        BatchSpec(
            key=BatchKey(exposure_id=2026112000000 + seq_num, pipeline="donut"),
            camera="LSSTCam",
            image_type=image_type,
            expected=frozenset({1}),
            info=info,
            priority=priority,
        )
    )


def test_a_state_never_changed_is_the_defaults(store):
    document = store.read()
    assert (document.version, document.state) == (0, ControlState())
    assert store.history() == []


def test_a_change_is_read_back_counted_audited_and_announced(store, job_queue):
    document = store.change(
        {"pattern": "minimal", "timeouts": {"gather_s": 8}}, by="ann@summit", door="cli", reason="clouds"
    )
    assert store.read() == document
    (entry,) = store.history()
    assert entry.before == {"pattern": "all", "timeouts.gather_s": None}
    assert entry.after == {"pattern": "minimal", "timeouts.gather_s": 8.0}
    assert (entry.version, entry.changed_by, entry.door, entry.reason) == (1, "ann@summit", "cli", "clouds")
    assert abs(entry.changed_ms - job_queue.now_ms()) < 60_000
    (event,) = [e for e in job_queue.events("0", timeout_s=TIMEOUT_S) if e.kind is EventKind.CONTROL_CHANGED]
    assert event.data["version"] == 1
    assert event.data["fields"] == ["pattern", "timeouts.gather_s"]
    assert job_queue.status().counters["control_changes"] == 1


def test_reading_is_one_round_trip(store, valkey):
    store.read()
    assert [call.split()[0] for call in calls_between(valkey, store.read)] == ["HGETALL"]


def test_a_change_that_changes_nothing_leaves_no_trace(store):
    store.change({"pattern": "minimal"}, by="ann", door="cli")
    assert store.change({"pattern": "minimal"}, by="bob", door="cli").version == 1
    assert len(store.history()) == 1


def test_an_invalid_change_changes_nothing_and_is_counted(store, job_queue, client):
    with pytest.raises(ConfigurationError) as refused:
        store.change({"pattern": "R99"}, by="ann", door="cli")
    assert refused.value.field == "pattern"
    assert not client.exists(STATE_KEY)
    assert job_queue.status().counters["control_refused"] == 1


def test_a_change_based_on_an_older_version_is_refused(store):
    store.change({"pattern": "minimal"}, by="ann", door="cli", expected_version=0)
    with pytest.raises(VersionChangedError) as refused:
        store.change({"visit_mode": "alternating"}, by="bob", door="http", expected_version=0)
    assert refused.value.facts["version"] == 1
    assert store.read().version == 1


def test_changes_made_at_the_same_time_all_take_effect(valkey, camera, make_store, store):
    names = [f"p{n}" for n in range(8)]
    start = threading.Barrier(len(names))
    failed: list[BaseException] = []

    def save(name: str) -> None:
        try:
            with JobQueue(valkey.url, "LSSTCam") as job_queue:
                mine = make_store(job_queue)
                start.wait(TIMEOUT_S)
                for n in range(5):
                    mine.change({"patterns": {f"{name}_{n}": "R22"}}, by=name, door="cli")
        except BaseException as error:  # noqa: BLE001 - shown below, in the test's own thread
            failed.append(error)

    threads = [threading.Thread(target=save, args=(name,)) for name in names]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(TIMEOUT_S)
    assert not failed
    document = store.read()
    assert len(document.state.patterns) == 40
    assert document.version == 40
    assert [entry.version for entry in store.history(100)] == list(range(40, 0, -1))


def test_a_change_whose_reply_was_lost_is_not_made_twice(store, job_queue):
    operation = ControlCommands.change(store, {"pattern": "minimal"}, by="ann", door="cli", expected_version=0)

    def send(command):
        def conversation():
            return (yield command)

        return job_queue.connection.run(conversation())

    command = next(operation)
    command = operation.send(send(command))
    send(command)  # the server executes it, but the reply is lost and the connection sends it again
    command = operation.send(send(command))
    answer = send(command)
    with pytest.raises(StopIteration) as end:
        operation.send(answer)
    assert end.value.value.version == 1
    assert store.read().version == 1


def test_the_worker_mode_takes_effect_with_the_change(store, job_queue):
    store.change({"worker_mode": "waiting"}, by="ann", door="cli")
    post(job_queue, 1, image_type="science", priority=Priority.BACKLOG)
    job_queue.arrive(BatchKey(exposure_id=2026112000001, pipeline="donut"), {1: "/raws/1.fits"})
    me = WorkerSpec(worker_id="w")
    assert job_queue.claim(me) is None
    with_keeper = threading.Thread(target=job_queue.run_timers, kwargs={"timeout_s": 1})
    with_keeper.start()
    store.change({"worker_mode": "MURDEROUS"}, by="ann", door="cli")
    assert job_queue.claim(me, timeout_s=TIMEOUT_S) is not None
    with_keeper.join(TIMEOUT_S)
    assert job_queue.status().mode is WorkerMode.PREEMPTING


def test_a_waiter_is_woken_by_the_change_and_by_nothing_else(valkey, make_store, store, job_queue):
    assert store.wait(after_version=0, timeout_s=0.05) is None
    woken = []
    with JobQueue(valkey.url, "LSSTCam") as other:
        waiter = threading.Thread(target=lambda: woken.append(make_store(other).wait(0, TIMEOUT_S)))
        waiter.start()
        job_queue.publish(EventKind.WORKER_JOINED)
        store.change({"pattern": "minimal"}, by="ann", door="cli")
        waiter.join(TIMEOUT_S)
    assert woken[0].version == 1
    assert store.wait(after_version=0, timeout_s=0).version == 1


def test_the_log_on_the_server_is_bounded(store, client):
    for n in range(510):
        store.change({"witness_detector": n % 200}, by="ann", door="cli")
    assert client.llen(LOG_KEY) == 500
    assert store.history(1000)[0].version == store.read().version


def test_names_and_reasons_are_kept_on_one_line(store):
    store.change({"pattern": "minimal"}, by="an\x00n\n", door="cli", reason="a\ud800\x1b[31m\nb")
    (entry,) = store.history()
    assert (entry.changed_by, entry.reason) == ("an n", "a? [31m b")
    with pytest.raises(ConfigurationError, match="1000"):
        store.change({"pattern": "all"}, by="ann", door="cli", reason="x" * 1001)


# Pairs


@pytest.mark.parametrize("info", [{"reason": "intra_FAM"}, {"reason": "INTRA"}, {"focus_z_mm": -1.5, "group_id": "g"}])
def test_the_pairs_pipeline_stays_until_the_second_exposure(store, job_queue, info):
    store.change({"pipelines": {"cwfs": "quicklook"}}, by="ann", door="cli")
    post(job_queue, 1, **info)
    with pytest.raises(BetweenPairError) as refused:
        store.change({"pipelines": {"cwfs": "donut"}}, by="ann", door="cli")
    assert refused.value.facts["field"] == "pipelines.cwfs"
    store.change({"pattern": "minimal", "pipelines": {"science": "quicklook"}}, by="ann", door="cli")
    post(job_queue, 2, reason="extra_FAM", focus_z_mm=1.5)
    assert store.change({"pipelines": {"cwfs": "donut"}}, by="ann", door="cli").state.pipelines["cwfs"] == "donut"


def test_an_older_exposure_neither_begins_nor_ends_a_pair(store, job_queue):
    post(job_queue, 5, reason="intra")
    post(job_queue, 3, image_type="science")
    post(job_queue, 4, reason="extra", priority=Priority.BACKLOG)
    with pytest.raises(BetweenPairError):
        store.change({"pipelines": {"cwfs": "quicklook"}}, by="ann", door="cli")
    post(job_queue, 6, image_type="science")
    post(job_queue, 2, reason="intra")
    store.change({"pipelines": {"cwfs": "quicklook"}}, by="ann", door="cli")


def test_the_wait_for_a_missing_partner_times_out(store, job_queue):
    post(job_queue, 1, reason="intra")
    job_queue.advance_clock(11 * 60_000)
    store.change({"pipelines": {"cwfs": "quicklook"}}, by="ann", door="cli")


# Corrupt data in Redis


def test_an_unreadable_document_raises_a_descriptive_error(store, client):
    client.hset(
        STATE_KEY, mapping={"version": 3, "state": '{"pattern": 5}', "changed_by": "x", "changed_ms": 1, "reason": ""}
    )
    with pytest.raises(StoreError, match="cannot be read") as refused:
        store.read()
    assert refused.value.facts["error"] == "unreadable"


def test_a_key_of_another_type_raises_a_store_error(store, client):
    client.set(STATE_KEY, "x")
    with pytest.raises(StoreError):
        store.read()


@settings(
    max_examples=60, suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow], deadline=None
)
@given(
    document=st.dictionaries(
        st.sampled_from(["version", "state", "changed_by", "changed_ms", "reason", "more"]),
        st.binary(max_size=40) | st.sampled_from([b"1", b"{}", b'{"pattern": "all"}', b"null", b"-5"]),
    ),
    entries=st.lists(st.binary(max_size=40) | st.sampled_from([b"{}", b"[]", b'{"version": 1}']), max_size=3),
)
def test_reading_any_content_gives_a_document_or_a_store_error(store, client, document, entries):
    client.delete(STATE_KEY, LOG_KEY)
    if document:
        client.hset(STATE_KEY, mapping=document)
    if entries:
        client.lpush(LOG_KEY, *entries)
    try:
        assert isinstance(store.read().state, ControlState)
    except StoreError as error:
        assert "cannot be read" in error.message  # noqa: PT017 - the other outcome is a document
    assert isinstance(store.history(), list)


def test_a_corrupt_log_entry_does_not_hide_the_others(store, client):
    store.change({"pattern": "minimal"}, by="ann", door="cli")
    client.lpush(LOG_KEY, "{", json.dumps({"version": "x"}))
    assert [entry.version for entry in store.history()] == [1]


def test_an_unavailable_server_raises_a_store_error(camera, make_store):
    with JobQueue("redis://127.0.0.1:1", "LSSTCam", outage_s=0.1) as job_queue, pytest.raises(StoreError):
        make_store(job_queue).read()


def test_the_functions_are_loaded_where_they_are_missing(store, client: redis.Redis):
    client.execute_command("FUNCTION", "FLUSH")
    assert store.change({"pattern": "minimal"}, by="ann", door="cli").version == 1
