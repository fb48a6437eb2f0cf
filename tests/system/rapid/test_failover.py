"""The Valkey server with the job queue is killed during the night. A replica takes over, and no raw is lost."""

from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from rapid.job_queue.models import EventKind
from tests.support.cluster import Cluster
from tests.support.failover import Guarded
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.system.roles import Roles
from tests.support.waiting import wait_until

SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]


@pytest.mark.slow("a Valkey must be silent for seconds before a replica takes over")
def test_a_replica_takes_over_and_the_jobs_that_it_missed_are_queued_again(tmp_path, monkeypatch):
    adopt_small_camera(tmp_path, monkeypatch)
    with ExitStack() as stack:
        guarded = Guarded(tmp_path / "servers", stack)
        roles = Roles(tmp_path, guarded)
        stack.callback(roles.close)
        for role in ("head", "gather", "worker"):
            roles.start(role, role)
        (first,) = take_all(make_plan(SCIENCE), roles.raws)
        roles.wait_for_summary(first)
        before = roles.job_queue.server_id()
        guarded.cut_off_replica()
        (second,) = take_all(make_plan(SCIENCE, first_seq_num=2), roles.raws)
        roles.wait_for(lambda event: event.kind is EventKind.EXPOSURE_POSTED and event.exposure_id == second)
        guarded.kill_primary()
        (third,) = take_all(make_plan(SCIENCE, first_seq_num=3), roles.raws)
        wait_until(lambda: len(roles.results.complete_batches("SmallCam9", day_obs=20261120)) == 3)
        assert {summary.exposure for summary in roles.results.summaries("SmallCam9", day_obs=20261120)} == {
            first,
            second,
            third,
        }
        assert roles.job_queue.server_id() != before
        assert {role.poll() for role in roles.processes.values()} == {None}


def test_a_night_continues_when_its_valkey_cluster_node_dies(tmp_path, monkeypatch):
    adopt_small_camera(tmp_path, monkeypatch)
    with ExitStack() as stack:
        cluster = Cluster(tmp_path / "servers", stack, camera="SmallCam9")
        url = cluster.url(cluster.place, (cluster.place + 1) % 3)
        roles = Roles(tmp_path, SimpleNamespace(url=url))
        stack.callback(roles.close)
        for role in ("head", "gather", "worker"):
            roles.start(role, role)
        (first,) = take_all(make_plan(SCIENCE), roles.raws)
        roles.wait_for_summary(first)
        before = roles.job_queue.server_id()
        cluster.kill(cluster.place)
        (second,) = take_all(make_plan(SCIENCE, first_seq_num=2), roles.raws)
        wait_until(lambda: len(roles.results.complete_batches("SmallCam9", day_obs=20261120)) == 2)
        assert {summary.exposure for summary in roles.results.summaries("SmallCam9", day_obs=20261120)} == {
            first,
            second,
        }
        assert roles.job_queue.server_id() != before
        assert {role.poll() for role in roles.processes.values()} == {None}
        # No role asks the wrong node over and over.
        others = [node for index, node in enumerate(cluster.nodes[:3]) if index != cluster.place]
        assert sum(node.info("errorstats").get("errorstat_MOVED", {}).get("count", 0) for node in others) < 100
