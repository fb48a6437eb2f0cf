"""Role processes are killed, but nothing is lost and nothing counts twice."""

import os
import signal

import redis

from rapid.job_queue.models import EventKind
from rapid.stores.results.models import DetectorState
from tests.support.night import make_plan, take_all
from tests.support.system.freezing import freeze_role
from tests.support.system.small_installation import start_roles
from tests.support.waiting import wait_until

SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]


def test_raws_in_a_directory_become_a_complete_summary(roles):
    start_roles(roles)
    (exposure_id,) = take_all(make_plan(SCIENCE), roles.raws)
    event = roles.wait_for_summary(exposure_id)
    assert event.data["is_complete"]
    (summary,) = roles.results.summaries("SmallCam9", day_obs=20261120)
    assert (summary.n_finished, summary.n_expected, summary.is_complete) == (9, 9, True)
    assert summary.metrics["sky_level_e_median"] > 0
    assert (roles.folder / "data/products" / summary.products["mosaic"]).read_bytes()[:2] == b"\xff\xd8"
    for name in ("worker-0", "gather", "head"):
        assert roles.stop(name) == 0


def test_a_killed_workers_job_is_done_by_another(roles):
    start_roles(roles)
    roles.wait_for(lambda seen: seen.kind is EventKind.WORKER_JOINED)
    (exposure_id,) = take_all(make_plan(SCIENCE), roles.raws)
    roles.wait_for(lambda seen: seen.kind is EventKind.JOB_STARTED)
    roles.kill("worker-0")
    roles.start("worker", "worker-1")
    assert roles.wait_for_summary(exposure_id).data["is_complete"]
    results = roles.results.results(exposure_id)
    assert sorted(result.detector for result in results) == list(range(90, 99))


def test_a_frozen_workers_late_completion_does_not_count(roles):
    start_roles(roles)
    roles.wait_for(lambda seen: seen.kind is EventKind.WORKER_JOINED)
    (exposure_id,) = take_all(make_plan(SCIENCE), roles.raws)
    roles.wait_for(lambda seen: seen.kind is EventKind.JOB_STARTED)
    frozen = roles.processes["worker-0"]
    freeze_role(frozen.pid, roles.folder / "data")
    roles.start("worker", "worker-1")
    assert roles.wait_for_summary(exposure_id).data["is_complete"]
    before = roles.job_queue.status().counters
    os.killpg(frozen.pid, signal.SIGCONT)
    roles.stop("worker-0")
    status = roles.job_queue.status()
    assert status.counters["finished"] == before["finished"] == 9
    assert status.counters["leases_lost"] >= 1


def test_a_standby_head_takes_over_and_nothing_is_lost(roles):
    start_roles(roles)
    roles.start("head", "standby")
    first, second = make_plan(SCIENCE), make_plan(SCIENCE, first_seq_num=2)
    (first_id,) = take_all(first, roles.raws)
    roles.wait_for_summary(first_id)
    leader = roles.job_queue.status().leader
    roles.kill(leader)
    (second_id,) = take_all(second, roles.raws)
    assert roles.wait_for_summary(second_id).data["is_complete"]
    assert roles.job_queue.status().leader not in {leader, ""}


def test_a_flushed_redis_is_rebuilt_and_finished_work_is_not_redone(roles):
    start_roles(roles)
    (first,) = take_all(make_plan(SCIENCE), roles.raws)
    roles.wait_for_summary(first)
    roles.stop("worker-0")
    before = {result.detector: result.finished_at for result in roles.results.results(first)}
    (second,) = take_all(make_plan(SCIENCE, first_seq_num=2), roles.raws)
    roles.wait_for(lambda seen: seen.kind is EventKind.EXPOSURE_POSTED and seen.exposure_id == second)
    with redis.Redis.from_url(roles.valkey.url) as client:
        client.flushall()
    roles.rewind_events()
    roles.start("worker", "worker-1")
    assert roles.wait_for_summary(second).data["is_complete"]
    assert {result.detector: result.finished_at for result in roles.results.results(first)} == before


def test_a_partial_summary_is_completed_if_redis_is_flushed_after_the_last_job(roles):
    start_roles(roles, gather_timeout_s=1)
    (exposure_id,) = take_all(make_plan(SCIENCE), roles.raws, keep=lambda key: "R22_S22" not in key)
    roles.wait_for(lambda seen: seen.kind is EventKind.SUMMARY_READY)
    roles.stop("gather")
    take_all(make_plan(SCIENCE), roles.raws, keep=lambda key: "R22_S22" in key)
    wait_until(lambda: len(roles.results.results(exposure_id)) == 9, "all results")
    with redis.Redis.from_url(roles.valkey.url) as client:
        client.flushall()
    roles.rewind_events()
    roles.start("gather", "gather")
    assert roles.wait_for_summary(exposure_id).data["is_complete"]


def test_a_partial_read_out_is_complete_and_a_missing_raw_is_named(roles):
    start_roles(roles, gather_timeout_s=2, regather_timeout_s=4)
    blocks = [{"kind": "science", "n": 1, "physical_filter": "r_57", "missing": {0: [90, 91]}}]
    (first,) = take_all(make_plan(blocks), roles.raws)
    roles.wait_for_summary(first, n_finished=7)
    (summary,) = roles.results.summaries("SmallCam9", day_obs=20261120)
    assert (summary.n_finished, summary.n_expected, summary.is_complete) == (7, 7, True)
    (second,) = take_all(make_plan(SCIENCE, first_seq_num=2), roles.raws, keep=lambda key: "R22_S22" not in key)
    # No further raw arrives, but the late one is still reported as missing.
    event = roles.wait_for(
        lambda seen: (
            seen.exposure_id == second and seen.data.get("n_finished") == 8 and "the raws of 1 of 9" in str(seen.data)
        ),
    )
    assert (event.data["n_finished"], event.data["n_expected"], event.data["is_complete"]) == (8, 9, False)
    newest = roles.results.summaries("SmallCam9", day_obs=20261120)[0]
    assert newest.detectors[98].state is DetectorState.WAITING
    assert "not arrived" in (newest.detectors[98].reason or "")


def test_a_truncated_raw_is_quarantined_and_its_good_copy_completes_the_exposure(roles):
    start_roles(roles)
    (first,) = take_all(make_plan(SCIENCE), roles.folder / "elsewhere")
    good = roles.folder / "elsewhere" / "20261120" / "SC_O_20261120_000001"
    folder = roles.raws / "20261120" / good.name
    folder.mkdir(parents=True)
    for path in sorted(good.iterdir()):
        data = path.read_bytes()
        (folder / path.name).write_bytes(data[: len(data) // 2] if "S11" in path.name else data)
    roles.wait_for(lambda seen: seen.kind is EventKind.RAW_QUARANTINED)
    (record,) = roles.results.quarantined("SmallCam9")
    assert record.code == "raw_truncated"
    assert record.reason.startswith(("the file ends", "HDU"))
    assert (record.exposure, record.detector) == (first, 94)
    intact = good / f"{good.name}_R22_S11.fits"
    (folder / "new.part").write_bytes(intact.read_bytes())
    (folder / "new.part").replace(folder / intact.name)
    roles.wait_for(
        lambda seen: seen.kind is EventKind.SUMMARY_READY and seen.data["is_complete"] and seen.exposure_id == first
    )
