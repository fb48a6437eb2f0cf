"""The summit's budget of connections to PostgreSQL, with a real PgBouncer that has the chart's settings."""

import contextlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
import sqlalchemy as sa
from lsst.daf.butler import Config

from rapid.errors import StoreError
from rapid.stores.results.engine import limit_postgresql_waits
from rapid.stores.results.store import open_results
from tests.cluster.chart import SUMMIT, needs_helm, read_pooler_parameters, render_chart
from tests.support.lsst_pipeline.butler_pipeline import make_repository, payload
from tests.support.lsst_pipeline.butler_pipeline import postgres_url as postgres_url
from tests.support.lsst_pipeline.lsst_pipeline import make_frame
from tests.support.pgbouncer import serve_pgbouncer
from tests.support.records import make_result

pytestmark = needs_helm

BUDGET = 100
N_DATABASES = 2
"""The results store and the Butler's registry."""

N_WORKERS = 189


@pytest.fixture
def pooled_url(postgres_url, monkeypatch) -> Iterator[str]:
    """A URL whose host does not exist. As in the chart's pods, a setting leads to the pooler."""
    with serve_pgbouncer(postgres_url, parameters=read_pooler_parameters()) as url:
        monkeypatch.setenv("RAPID_POOLER_HOST", "localhost")
        yield url.replace("127.0.0.1", "postgres.invalid")


def test_the_poolers_of_the_summit_stay_within_the_budget():
    objects = render_chart(*SUMMIT)
    (pooler,) = (item["spec"] for item in objects if item["kind"] == "Pooler")
    (settings,) = (item["data"] for item in objects if item["metadata"]["name"] == "rapid-settings")
    assert settings["RAPID_POOLER_HOST"] == "rapid-pooler.cloudnativepg.svc"
    assert "serviceTemplate" not in pooler
    n_for_logins = 1
    n_per_instance = N_DATABASES * int(read_pooler_parameters()["max_db_connections"]) + n_for_logins
    assert pooler["instances"] * n_per_instance <= BUDGET


def test_the_pooler_is_protected_like_a_head():
    objects = {(item["kind"], item["metadata"]["name"]): item for item in render_chart(*SUMMIT)}
    pooler, budget = objects["Pooler", "rapid-pooler"], objects["PodDisruptionBudget", "rapid-pooler"]
    pod, head = pooler["spec"]["template"]["spec"], objects["Deployment", "rapid-head"]["spec"]["template"]["spec"]
    assert (pod["priorityClassName"], pod["tolerations"]) == (head["priorityClassName"], head["tolerations"])
    assert pod["containers"][0]["resources"]["requests"].keys() >= {"cpu", "memory"}
    assert budget["metadata"] == pooler["metadata"]
    assert budget["spec"]["selector"] == pod["topologySpreadConstraints"][0]["labelSelector"]


def test_a_pooler_that_cannot_be_found_is_an_outage(postgres_url, monkeypatch):
    monkeypatch.setenv("RAPID_POOLER_HOST", "no..name")
    with pytest.raises(StoreError, match="cannot find the pooler"):
        open_results(postgres_url)


def test_all_workers_write_at_once_through_one_pooler(pooled_url):
    with contextlib.closing(open_results(pooled_url)) as results:
        results.engine.pool._max_overflow = N_WORKERS  # each thread stands for a worker with its own connection
        with contextlib.ExitStack() as opened:
            for _ in range(N_WORKERS):
                opened.enter_context(results.engine.connect())
            results.put_result(make_result(1))
        with ThreadPoolExecutor(N_WORKERS) as workers:
            list(workers.map(results.put_result, (make_result(1, detector=number) for number in range(N_WORKERS))))

        assert len(results.results(make_result(1).exposure)) == N_WORKERS
        with results.engine.connect() as connection:
            n_connections = connection.scalar(sa.text("SELECT sum(numbackends) FROM pg_stat_database"))
        assert n_connections <= int(read_pooler_parameters()["max_db_connections"])


def test_a_pipeline_reads_and_writes_a_butler_through_the_pooler(postgres_url, pooled_url, tmp_path):
    limit_postgresql_waits()  # as a worker does
    with psycopg.connect(postgres_url, autocommit=True) as administrator:
        administrator.execute("CREATE EXTENSION btree_gist")
    database = pooled_url.replace("://", "+psycopg://")
    root = make_repository(str(tmp_path), Config({"registry": {"db": database, "namespace": "public"}}))

    payload(root, output_chain="pooled").run(frame := make_frame(None))
    assert frame.metrics["quick_summary_n"] == 2
